/* restore_stage.h - what the tests of a full restore on the stages of sweep/scenarios.c have in common. */
#ifndef CLI_RESTORE_STAGE_H
#define CLI_RESTORE_STAGE_H

#include "sweep/scenario.h"
#include "util/json.h"

#define RESTORE "snapshot restore DIR/old.snap"
#define NO_HOOKS ((struct trial_options){ 0 })

/* Works like stage_advance, and asserts the exit code, and that the output has no token's secret. */
struct trial restore_try(struct stage *stage, const char *command, struct trial_options options, int exit_code);

/* Works like restore_try without hooks, and asserts that the output has the text. */
void restore_expect(struct stage *stage, const char *command, int exit_code, const char *text);

/* Returns the arguments of the first command that follows `label` in the output, as a new string. */
char *restore_printed_command(const struct trial *trial, const char *label);

/* Saves the stage's data as DIR/NAME. See live_save_snapshot for `extra`. */
void restore_write_snapshot(struct stage *stage, const char *name, const void *extra, size_t length);

/* Returns a new object with all ACL objects of the cluster. */
cJSON *restore_copy_acls(const struct live *live);
void restore_expect_acls(const struct live *live, const cJSON *expected);

/* Returns the first token whose description contains the text, or NULL. */
const cJSON *restore_find_token(const struct live *live, const char *text);

/* Adds a token, whose IDs are derived from `number`. `method` is NULL unless the token is from a login. */
void restore_add_token(struct live *live, int number, const char *description, const char *method);
void restore_delete_token(struct live *live, const char *text);

bool restore_has_key(const struct live *live, const char *key);
bool restore_is_request(const struct apiserver_request *request, const char *method, const char *path);
size_t restore_count_uploads(const struct trial *trial);

#endif
