/*
 * tasks/backup/restore/acls.h - decides whose ACLs a cluster has after a restore. This module sends no requests.
 *
 * By default, the cluster keeps its ACLs. The snapshot's ACLs are restored only on request, or if this installation has
 * provably lost all of them. A rebuild cannot be told from a copy to staging, so for other servers the user must choose.
 */
#ifndef TASKS_BACKUP_RESTORE_ACLS_H
#define TASKS_BACKUP_RESTORE_ACLS_H

#include "consul/model/cluster_state.h"
#include "consul/model/tokens/acl_set.h"
#include "tasks/backup/snapshot/save.h"

/* All pointers are borrowed, and the sets are sorted. */
struct acl_facts {
	const struct snapshot_info *snapshot;
	const struct acl_set *saved;
	bool is_own_backup;    /* The cluster's own schedule has stored the snapshot. */
	enum tristate request; /* --restore-acls */

	bool are_enabled;
	const struct acl_set *current; /* Empty while Consul does not recognize the management token. */
	const struct strv *held;       /* The secrets of the tokens in this installation's Secrets. */
	const char *lost_token;        /* The management token, if Consul did not recognize it during this run. */
};

enum acl_way {
	ACLS_ABSENT, /* Neither side has ACLs, so there is nothing to choose. */
	ACLS_KEPT,
	ACLS_RESTORED, /* See consul/model/tokens/acl_merge.h. */
	ACLS_UNDECIDED,
};

struct acl_choice {
	enum acl_way way;
	bool is_of_other_installation;
	bool follows_loss;  /* The ACLs are restored without a request. */
	const char *reason; /* For ACLS_UNDECIDED, a static clause such as "is of other servers". */
};

/* Returns whether the snapshot has any token other than the anonymous one. */
bool restore_acls_are_saved(const struct acl_facts *facts);

/* `state` must have the journal. */
struct acl_choice restore_acls_choose(const struct cluster_state *state, const struct acl_facts *facts);

#endif
