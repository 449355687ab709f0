/*
 * cmd/deploy.h - the core of `deploy` and `upgrade`: options in, objects applied and servers replaced. Its parts are in
 * src/cmd/deploy.
 */
#ifndef CMD_DEPLOY_H
#define CMD_DEPLOY_H

#include <stdbool.h>
#include <stdint.h>

#include "cmd/cmd.h"
#include "cmd/common/key_files.h"
#include "cmd/schedule.h"
#include "consul/deploy/agents_manifest.h"
#include "consul/manifest/settings.h"
#include "consul/deploy/upgrade.h"
#include "consul/manifest/values.h"
#include "util/err.h"

enum deploy_output { DEPLOY_OUTPUT_YAML, DEPLOY_OUTPUT_JSON, DEPLOY_OUTPUT_NAME };

enum deploy_show { DEPLOY_SHOW_NOTHING, DEPLOY_SHOW_STORED, DEPLOY_SHOW_ALL };

/* Of --secrets. */
enum deploy_secrets_part { DEPLOY_SECRETS_ALL, DEPLOY_SECRETS_NONE, DEPLOY_SECRETS_ONLY };

/* What a run does. All but the first and the last change no server. */
enum deploy_mode {
	DEPLOY_APPLY,
	DEPLOY_PREFLIGHT,
	DEPLOY_DIFF,
	DEPLOY_PRINT, /* -o */
	DEPLOY_PRINT_CLIENT,
	DEPLOY_SHOW_VALUES,
	DEPLOY_SCHEMA,
	DEPLOY_ROTATE,
};

struct deploy_options {
	struct cluster_settings given;
	const char *config_path;
	const char *values_path;
	enum deploy_show show_values;
	enum deploy_secrets_part secrets;
	bool values_schema;
	bool yes;
	const char *license_path;
	bool no_tls;
	struct authority_files authority;
	const char *key_in_use_path;
	int print_client; /* enum clients_kind, if the option was given */
	struct agent_choices agent_choices;
	bool reset_acls;
	bool preflight;
	bool skip_preflight;
	bool diff;
	bool via_versions;
	bool force;
	const char *snapshot_path;
	bool rollback;
	bool rotate_certs;
	bool rotate_authority;
	bool rotate_gossip_key;
	struct strv files;
	bool recursive;
	bool wait;
	bool force_conflicts;
	enum cmd_dry_run dry_run;
	enum deploy_output output;

	/* From the others. */
	enum deploy_mode mode;
	bool is_upgrade; /* the verb: no cluster is created */
	bool is_diff;    /* the verb: it refuses what deploy would, and its exit code says whether anything differs */
	struct values_file file;          /* owned; other members borrow from it */
	struct schedule_options schedule; /* counts if is_of_file is set */
};

/* Both tables begin with the options in the table of settings. They are filled before main starts, and never change. */
#define DEPLOY_OPTIONS_MAX 64
extern struct option deploy_option_table[DEPLOY_OPTIONS_MAX], diff_option_table[DEPLOY_OPTIONS_MAX];
extern const char *const deploy_client_choices[]; /* by enum clients_kind */

/* The groups of other commands' options in the values file. */
extern const struct values_options deploy_file_options[];

/*
 * The options of `deploy` as parsed, then the keys of the values file, with the members below "from the others" filled in.
 * ERR_USAGE: they cannot be combined. The caller releases ret_options->file in any case.
 */
int deploy_options_read(const struct cmd_context *context, struct deploy_options *ret_options, struct err *err)
    __attribute__((warn_unused_result));

/* Returns whether the options print objects in a way that works without a cluster. */
bool deploy_prints_on_client(const struct deploy_options *options);

/* Does what options say, to the StatefulSet of this name. Not for DEPLOY_SCHEMA and DEPLOY_ROTATE. */
int deploy_run(const struct cmd_context *context, const struct deploy_options *options, const char *set_name,
               int *ret_exit_code, struct err *err) __attribute__((warn_unused_result));

/* The commands that take the servers to upgrade->image, one on each line. New string. */
char *deploy_next_versions(struct command_target target, const struct deploy_options *options,
			   const struct upgrade *upgrade) __attribute__((warn_unused_result));

#endif
