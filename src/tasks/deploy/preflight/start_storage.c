/* This file reports what start_judge has found about the volumes for new PVCs. */
#include <inttypes.h>

#include "input.h"
#include "kube/objects/storage.h"
#include "util/json.h"

/*
 * This struct describes the PVCs that one PVC template of a StatefulSet creates. It can also describe a standalone PVC,
 * in which case `set` points to that PVC instead of a StatefulSet.
 */
struct wanted {
	const struct apply_object *set;
	const cJSON *template;
	const char *name;
	const char *class; /* NULL for the default class, or "" for manually created volumes. */
	int64_t count;     /* How many of the PVCs are not bound yet. */
};

static int64_t count_unbound(const struct preflight_input *input, const struct wanted *wanted)
{
	const cJSON *claims = input->claims.json;
	struct ordinals ordinals = preflight_ordinals(wanted->set);
	int64_t unbound = 0;

	for (int64_t i = ordinals.start; i < ordinals.start + ordinals.count; i++) {
		_cleanup_free_ char *name = preflight_claim_name(wanted->set, wanted->template, i);

		unbound += !str_equal(json_string_at(kube_find_named(claims, name), "status.phase"), "Bound");
	}
	return unbound;
}

/* Returns the names of the StorageClasses as a new string, for example "fast, slow" or "none". */
static char *class_names(const cJSON *classes, bool defaults_only)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	JSON_FOR_EACH (class, classes) {
		const char *name = json_string_at(class, "metadata.name");

		if (name && (!defaults_only || kube_class_is_default(class)))
			strv_add(&names, name);
	}
	return names.count > 0 ? strv_join(&names, ", ", ", ") : xstrdup("none");
}

static void say_class(const struct preflight_input *input, const struct wanted *wanted,
                      const struct volume_supply *supply, struct preflight_check *check)
{
	const char *which = wanted->class ? "" : " (the default class)";

	if (supply->kind == SUPPLY_TOO_FEW) {
		check_say(check, PREFLIGHT_NOTE,
		          "%s: \"%s\"%s does not create volumes, and there are too few PersistentVolumes (%" PRId64
		          " available, %" PRId64 " required)",
		          wanted->name, supply->name, which, supply->free_count, wanted->count);
	} else if (!str_equal(json_string_at(supply->class, "volumeBindingMode"), "WaitForFirstConsumer") &&
	           cJSON_GetArraySize(input->facts.nodes.json) > 1) {
		check_say(
		    check, PREFLIGHT_NOTE,
		    "%s: \"%s\"%s creates volumes before the servers' nodes are chosen (volumeBindingMode Immediate)",
		    wanted->name, supply->name, which);
		check_hint(check, PREFLIGHT_NOTE,
		           "if each volume is tied to a zone, all volumes may be created in the same zone, or in a "
		           "zone that a server's node cannot reach; to avoid this, use a StorageClass with "
		           "volumeBindingMode WaitForFirstConsumer");
	} else {
		check_say(check, PREFLIGHT_FINE, "%s: \"%s\"%s", wanted->name, supply->name, which);
	}
}

static void say_unread_volumes(const struct preflight_input *input, const struct wanted *wanted,
                               struct preflight_check *check)
{
	if (start_facts_gap(&input->facts, &input->facts.volumes)->err.kind != ERR_FORBIDDEN) {
		check_unread(input, &input->facts.volumes, "PersistentVolumes", check);
		return;
	}
	check_say(check, PREFLIGHT_UNKNOWN,
	          "%s: the PersistentVolumes must be created manually, and you have no permission to check whether "
	          "enough exist",
	          wanted->name);
}

static void say_no_class(const struct wanted *wanted, const cJSON *classes, struct preflight_check *check)
{
	_cleanup_free_ char *names = class_names(classes, false);

	if (wanted->class)
		check_say(check, PREFLIGHT_PROBLEM, "%s: StorageClass \"%s\" does not exist (existing: %s)",
		          wanted->name, wanted->class, names);
	else
		check_say(check, PREFLIGHT_PROBLEM, "%s: there is no default StorageClass (existing: %s)", wanted->name,
		          names);
	if (wanted->set->source)
		check_hint(check, PREFLIGHT_PROBLEM,
		           "set the StorageClass in spec.volumeClaimTemplates in %s; `kubectl get storageclass "
		           "{context}` lists the StorageClasses",
		           wanted->set->source);
	else
		check_hint(
		    check, PREFLIGHT_PROBLEM, "choose one with %s; `kubectl get storageclass {context}` lists them",
		    apply_is_kind(wanted->set, "StatefulSet") ? "--storage-class" : "snapshotSchedule.storageClass");
}

static void say_manual_volumes(const struct wanted *wanted, const struct volume_supply *supply,
                               struct preflight_check *check)
{
	if (supply->kind == SUPPLY_FREE)
		check_say(check, PREFLIGHT_FINE, "%s: %" PRId64 " manually created volume%s free", wanted->name,
		          supply->free_count, supply->free_count == 1 ? " is" : "s are");
	else
		check_say(check, PREFLIGHT_NOTE,
		          "%s: volumes are created manually, and there are too few (%" PRId64 " available, %" PRId64
		          " required)",
		          wanted->name, supply->free_count, wanted->count);
}

static void say_several_defaults(const struct wanted *wanted, const cJSON *classes, bool is_blocked,
                                 struct preflight_check *check)
{
	const enum preflight_outcome outcome = is_blocked ? PREFLIGHT_PROBLEM : PREFLIGHT_NOTE;
	_cleanup_free_ char *names = class_names(classes, true);

	check_say(check, outcome, "%s: several StorageClasses are marked as the default: %s; %s", wanted->name, names,
	          is_blocked ? "with several defaults, this version of Kubernetes uses none of them"
	                     : "the newest is used");
	check_hint(check, outcome, "choose one with --storage-class");
}

static void report_claims(const struct preflight_input *input, const struct wanted *wanted,
                          struct preflight_check *check)
{
	const struct start_question question = { .topics = START_VOLUMES,
		                                 .target = input->target,
		                                 .claims = { .spec.class = wanted->class, .count = wanted->count } };
	_cleanup_start_verdict_ struct start_verdict verdict = start_judge(&question, &input->facts);
	const struct volume_supply *supply = &verdict.supply;
	const cJSON *classes = input->facts.classes.json;

	gaps_add_all(&input->start->gaps, &verdict.blockers.gaps);
	if (supply->kind == SUPPLY_UNKNOWN_CLASS)
		check_unread(input, &input->facts.classes, "StorageClasses", check);
	else if (supply->kind == SUPPLY_UNKNOWN_VOLUMES)
		say_unread_volumes(input, wanted, check);
	else if (start_verdict_find(&verdict, BLOCKED_BY_MISSING_CLASS))
		say_no_class(wanted, classes, check);
	else if (supply->class)
		say_class(input, wanted, supply, check);
	else
		say_manual_volumes(wanted, supply, check);
	if (start_verdict_find(&verdict, BLOCKED_BY_TOO_FEW_VOLUMES))
		check_hint(check, PREFLIGHT_NOTE, "servers without a volume wait until you create one");
	if (supply->defaults > 1)
		say_several_defaults(wanted, classes, start_verdict_find(&verdict, BLOCKED_BY_SEVERAL_DEFAULTS) != NULL,
		                     check);
}

void check_storage_class(const struct preflight_input *input, struct preflight_check *check)
{
	const struct apply_list *objects = input->request->objects;

	ARRAY_FOR_EACH (object, objects->items, objects->count) {
		if (apply_is_kind(object, "PersistentVolumeClaim") && !object->live && !object->source)
			report_claims(input,
			              &(struct wanted){ object, object->json, preflight_name(object),
			                                json_string_at(object->json, "spec.storageClassName"), 1 },
			              check);
		if (!apply_is_kind(object, "StatefulSet"))
			continue;
		JSON_FOR_EACH (template, json_at(object->json, "spec.volumeClaimTemplates")) {
			const char *name = json_string_at(template, "metadata.name");
			struct wanted wanted = { .set = object,
				                 .template = template,
				                 .name = name ? name : "",
				                 .class = json_string_at(template, "spec.storageClassName") };

			wanted.count = count_unbound(input, &wanted);
			if (wanted.count == 0)
				check_say(check, PREFLIGHT_FINE, "%s: all servers have their volumes", wanted.name);
			else
				report_claims(input, &wanted, check);
		}
	}
	if (!check->text)
		check_say(check, PREFLIGHT_FINE, "no PVCs are used");
}
