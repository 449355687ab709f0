/*
 * consul/manifest/merge.h - what users and other tools have set in an object stays when deploy applies it. Pure.
 *
 * Without this, an apply removes fields that `deploy -f` has set, because they have the same field manager; and it fails with a
 * conflict where `kubectl edit` has changed a value. So each field is compared in three versions of the object:
 *   before   what deploy makes of the settings that the cluster has
 *   wanted   what deploy makes of the settings that are requested
 *   live     what the cluster has
 * A field that is the same in before and wanted was not requested to change: its live value stays. A field that is in
 * neither of them was added, and stays, too. Everything else is as wanted. Where this overwrites a value that a user or
 * another tool has set, it is a loss, which the user must agree to.
 *
 * So a default that a later version changes does not reach running clusters (no server restarts for it) unless that version
 * renders before with the former default, as with the names of settings (enum manifest_names).
 *
 * Who has set a field is in metadata.managedFields (Kubernetes' documentation, "Server-Side Apply"). A live object without them
 * is replaced by wanted.
 */
#ifndef CONSUL_MANIFEST_MERGE_H
#define CONSUL_MANIFEST_MERGE_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "util/str.h"

struct merge {
	const cJSON *before;
	const cJSON *plain; /* wanted without the values that are given in this run, which win over live; NULL: none are given */
	bool overwrites;    /* wanted wins everywhere: only additions stay */

	/* Results; they accumulate over several objects. */
	struct strv *losses; /* "statefulset.apps/consul: spec.template.spec.nodeSelector.disktype \"nvme\"" */
	struct strv *kept;   /* in the same form: what differs from wanted, and stays; may be NULL */
	bool takes_over;     /* at least one of them belongs to another field manager: the apply must be forced */
};

/* The object to apply, new. resource names it in losses. */
cJSON *merge_user_fields(struct merge *merge, const char *resource, const cJSON *wanted, const cJSON *live)
	__attribute__((warn_unused_result));

/*
 * What an apply of wanted makes of live (NULL: there is none), for users who may not ask the API server. New. It lacks new
 * defaults and what admission adds, and an item of a list without keys does not lose a field.
 */
cJSON *merge_predict(const cJSON *wanted, const cJSON *live) __attribute__((warn_unused_result));

/* The fields of live that other field managers have set. New; NULL: none. */
cJSON *merge_part_of_others(const cJSON *live) __attribute__((warn_unused_result));

/* Whether Kubernetes would replace the pods of the StatefulSet live when set is applied. */
bool merge_replaces_pods(const cJSON *set, const cJSON *live);

#endif
