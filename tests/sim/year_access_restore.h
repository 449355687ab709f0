/*
 * The ACLs' part of one `snapshot restore` in an operator's year. The choice, the merge, the list of changes and the
 * comparison with the copy are the plugin's own. The order of the steps stands in for tasks/backup/restore/upload.c.
 * The ACLs change between the copy and the last comparison, but the upload follows that comparison at once.
 *
 * These rules know only the truth, and judge every step, so they also apply to runs that are killed:
 *   widens   No restore widens access unless the user asked for the snapshot's ACLs, or all data was lost.
 *   staging  A snapshot of another installation widens access only if the user asked for its ACLs.
 *   keeps    In all other restores, no token loses access. Only a pod that logs in after the last copy must log in again.
 *   secrets  Directly after an upload of the snapshot's ACLs, the tokens in the Secrets work, with their permissions.
 *   returns  That upload has each token of the snapshot, unless the user has asked the plugin to revoke it.
 *   planned  The plan has named each token that becomes valid or gains a permission. It only counts the logins.
 *   unique   An upload has no secret and no name twice.
 */
#ifndef SIM_YEAR_ACCESS_RESTORE_H
#define SIM_YEAR_ACCESS_RESTORE_H

#include "tasks/backup/restore/plan.h"
#include "year_access.h"

/* The caller sets the members of the first group, and zero-initializes the others. */
struct access_restore {
	struct year_access *access;
	const struct acl_data *snapshot;
	enum tristate request; /* --restore-acls */
	int kill_permille;

	struct acl_set saved, current, copy, merged;
	struct strv held;
	char *lost_token;
	struct promises approved;
	int last_copied_token;
};

void access_restore_release(struct access_restore *restore);

/* Sets target->lacks_token and target->acls, which borrows from `restore`, except for the members about the file. */
void access_restore_read(struct access_restore *restore, struct restore_target *target);

/* Makes the plan's list of changes, which the user approves. */
void access_restore_approve(struct access_restore *restore);

/* These functions are the steps of a run, in their order. */
int access_restore_prepare(struct access_restore *restore, const struct acl_choice *choice, struct err *err);
void access_restore_take_copy(struct access_restore *restore);
int access_restore_build(struct access_restore *restore, enum acl_way way, struct err *err);
int access_restore_check(struct access_restore *restore, enum acl_way way, bool is_last_copy, bool *ret_is_current,
                         struct err *err);
void access_restore_upload(struct access_restore *restore, enum acl_way way);

/* `was_entitled` is the result of access_rules_may_widen at the upload, which an earlier run may have made. */
int access_restore_repair(struct access_restore *restore, enum acl_way way, bool was_entitled, struct err *err);

/* --------------------------------------------------------------------------- year_rules_access_restore.c */

bool access_rules_may_widen(const struct access_restore *restore);

/* These functions compare Consul's data with `before`. */
void access_rules_not_wider(const struct access_restore *restore, const struct acl_data *before);
void access_rules_uploaded(const struct access_restore *restore, const struct acl_data *before, enum acl_way way);

#endif
