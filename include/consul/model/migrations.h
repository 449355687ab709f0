/*
 * consul/model/migrations.h - the table of what earlier formats have stored differently. Pure.
 *
 * A migration is recognized by the contents of an object, and not by the format number. One cluster can mix formats,
 * because its pod template stays until the servers restart anyway, and because a rollback or an older plugin can bring
 * an earlier template back.
 *
 * The renderer produces the current pod template, and migrations_hold_back then undoes the pending migrations in it.
 * The other migrations need requests, so the module that owns the object applies them.
 */
#ifndef CONSUL_MODEL_MIGRATIONS_H
#define CONSUL_MODEL_MIGRATIONS_H

#include <stdbool.h>

#include <cjson/cJSON.h>

/* Each comment names the object, the first format that needs no migration, and what that format has. */
enum migration {
	MIGRATION_SPREADING,      /* StatefulSet, 2: topologySpreadConstraints */
	MIGRATION_PROBE,          /* StatefulSet, 10: a readiness probe that asks the leader, and awaits a promotion */
	MIGRATION_MEMORY,         /* StatefulSet, 8: the memory request MANIFEST_MEMORY */
	MIGRATION_SHORT_JOIN,     /* StatefulSet, 9: a retry_join without the namespace */
	MIGRATION_REJOIN,         /* StatefulSet, 10: rejoin_after_leave, and consul/manifest/volume_guard.h */
	MIGRATION_DRAIN,          /* StatefulSet, 10: performance.leave_drain_time */
	MIGRATION_TOKEN_FILE,     /* Secret NAME-acl, 2: the key MANIFEST_AGENT_FILE_1_11 */
	MIGRATION_CLIENT_RULES,   /* ACL policy of the client agents, 3: operator = "read" */
	MIGRATION_SNAPSHOT_RULES, /* ACL policy of the snapshot jobs, 4: operator = "read" */
	MIGRATION_JOB_SCRIPTS,    /* Pod template of the CronJob, 6: scripts that limit the holds */
	MIGRATIONS,
};

/* Returns whether the object, which must be of the migration's kind, still has the earlier form. */
bool migration_is_pending(enum migration migration, const cJSON *object);

/* The pending migrations of a StatefulSet. The struct is zero for the current format. */
struct migrations {
	bool is_pending[MIGRATIONS];
	const char *probe; /* The script for MIGRATION_PROBE, borrowed from the StatefulSet. */
};

/* Returns the pending migrations of a StatefulSet. If set is NULL, none is pending. */
struct migrations migrations_of(const cJSON *set);

/*
 * Returns the migrations for servers that have left neither a StatefulSet nor a record. Whatever the pod does not show
 * is assumed to be pending. pod may be NULL.
 */
struct migrations migrations_of_pod(const cJSON *pod);

/*
 * Clears the migrations that can be applied because the servers of `set` restart anyway. is_rendered tells whether a
 * GitOps tool syncs the StatefulSet.
 */
void migrations_apply_on_restart(struct migrations *migrations, const cJSON *set, bool is_rendered);

/* Undoes the pending migrations in a StatefulSet that was just rendered, before any values are added to it. */
void migrations_hold_back(const struct migrations *migrations, cJSON *rendered);

#endif
