/* The StorageClass of the new volumes. */
#include <inttypes.h>
#include <stdlib.h>

#include "input.h"
#include "kube/objects/storage.h"
#include "util/json.h"
#include "util/mem.h"

/* With several default classes older versions of Kubernetes use none, newer ones the newest. */
enum { MINOR_NEWEST_DEFAULT = 26 };

/* One claim template of one set. */
struct wanted {
	const struct apply_object *set;
	const cJSON *template;
	const char *name;
	const char *class; /* NULL: none named; "": by hand */
	int64_t count;     /* of its claims that are not bound yet */
};

static int64_t count_unbound(const struct preflight_input *input, const struct wanted *wanted)
{
	const struct err *err;
	const cJSON *claims = preflight_list(input, FACT_CLAIMS, &err);
	struct ordinals ordinals = preflight_ordinals(wanted->set);
	int64_t unbound = 0;

	for (int64_t i = ordinals.start; i < ordinals.start + ordinals.count; i++) {
		_cleanup_free_ char *name = preflight_claim_name(wanted->set, wanted->template, i);

		unbound += !str_equal(json_string_at(preflight_find(claims, name), "status.phase"), "Bound");
	}
	return unbound;
}

/* Free volumes of this class. -1: they may not be read. */
static int64_t count_free_volumes(const struct preflight_input *input, const char *class)
{
	const struct err *err;
	const cJSON *volumes = preflight_list(input, FACT_VOLUMES, &err);

	return err ? -1 : kube_free_volumes(volumes, class);
}

/* "fast, slow", or "none". */
static char *class_names(const cJSON *classes, bool defaults_only)
{
	_cleanup_strv_ struct strv names = STRV_INIT;
	const cJSON *class;

	cJSON_ArrayForEach (class, classes) {
		const char *name = json_string_at(class, "metadata.name");

		if (name && (!defaults_only || kube_class_is_default(class)))
			strv_add(&names, name);
	}
	return names.count > 0 ? strv_join(&names, ", ", ", ") : xstrdup("none");
}

static bool has_several_nodes(const struct preflight_input *input)
{
	const struct err *err;

	return cJSON_GetArraySize(preflight_list(input, FACT_NODES, &err)) > 1;
}

static void say_class(const struct preflight_input *input, const struct wanted *wanted, const cJSON *class,
                      struct preflight_check *check)
{
	const char *name = json_string_at(class, "metadata.name");
	const char *mode = json_string_at(class, "volumeBindingMode");
	const char *which = wanted->class ? "" : ", the default class";
	int64_t unclaimed = count_free_volumes(input, name ? name : "");

	if (kube_class_is_manual(class) && unclaimed >= 0 && unclaimed < wanted->count) {
		check_say(check, PREFLIGHT_NOTE,
		          "%s: \"%s\"%s does not create volumes, and only %" PRId64 " of the %" PRId64
		          " required ones are free",
		          wanted->name, name, which, unclaimed, wanted->count);
		check_hint(check, PREFLIGHT_NOTE, "servers without a volume wait until you create one");
	} else if (!str_equal(mode, "WaitForFirstConsumer") && has_several_nodes(input)) {
		check_say(
		    check, PREFLIGHT_NOTE,
		    "%s: \"%s\"%s creates volumes before the servers' nodes are chosen (volumeBindingMode Immediate)",
		    wanted->name, name, which);
		check_hint(check, PREFLIGHT_NOTE,
		           "if volumes belong to a zone, all may be in the same one, or out of reach of a server's "
		           "node; a class with WaitForFirstConsumer avoids that");
	} else {
		check_say(check, PREFLIGHT_FINE, "%s: \"%s\"%s", wanted->name, name, which);
	}
}

/* No class, but volumes that were created manually. */
static void say_by_hand(const struct wanted *wanted, int64_t unclaimed, struct preflight_check *check)
{
	if (unclaimed < 0) {
		check_say(check, PREFLIGHT_UNKNOWN,
		          "%s: volumes are created manually, and you have no permission to read them", wanted->name);
	} else if (unclaimed < wanted->count) {
		check_say(check, PREFLIGHT_NOTE,
		          "%s: volumes are created manually, and only %" PRId64 " of the %" PRId64
		          " required ones are free",
		          wanted->name, unclaimed, wanted->count);
		check_hint(check, PREFLIGHT_NOTE, "servers without a volume wait until you create one");
	} else {
		check_say(check, PREFLIGHT_FINE, "%s: %" PRId64 " manually created volumes are free", wanted->name,
		          unclaimed);
	}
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
		           "set it in spec.volumeClaimTemplates in %s; `kubectl get storageclass {context}` lists them",
		           wanted->set->source);
	else
		check_hint(check, PREFLIGHT_PROBLEM,
		           "choose one with --storage-class; `kubectl get storageclass {context}` lists them");
}

static void judge_class(const struct preflight_input *input, const struct wanted *wanted, struct preflight_check *check)
{
	const struct err *err;
	const cJSON *classes = preflight_list(input, FACT_CLASSES, &err), *class;
	int64_t unclaimed = count_free_volumes(input, wanted->class ? wanted->class : "");
	size_t defaults = 0;

	if (str_equal(wanted->class, "")) {
		say_by_hand(wanted, unclaimed, check);
		return;
	}
	if (err) {
		check_unknown(check, "StorageClasses", err);
		return;
	}
	class = wanted->class ? preflight_find(classes, wanted->class) : kube_default_class(classes, &defaults);
	if (!class && wanted->count > 0 && unclaimed >= wanted->count)
		say_by_hand(wanted, unclaimed, check); /* volumes may have a class that does not exist */
	else if (!class)
		say_no_class(wanted, classes, check);
	else
		say_class(input, wanted, class, check);
	if (defaults > 1) {
		bool newest = input->minor == 0 || input->minor >= MINOR_NEWEST_DEFAULT;
		enum preflight_outcome outcome = newest ? PREFLIGHT_NOTE : PREFLIGHT_PROBLEM;
		_cleanup_free_ char *names = class_names(classes, true);

		check_say(check, outcome, "%s: several StorageClasses are the default: %s%s", wanted->name, names,
		          newest ? "; the newest is used" : "; this version of Kubernetes then uses none");
		check_hint(check, outcome, "choose one with --storage-class");
	}
}

void check_storage_class(const struct preflight_input *input, struct preflight_check *check)
{
	const struct apply_list *objects = input->request->objects;
	const cJSON *template;

	for (size_t i = 0; i < objects->count; i++) {
		if (!preflight_is_kind(&objects->items[i], "StatefulSet"))
			continue;
		cJSON_ArrayForEach (template, json_at(objects->items[i].json, "spec.volumeClaimTemplates")) {
			const char *name = json_string_at(template, "metadata.name");
			struct wanted wanted = { .set = &objects->items[i],
				                 .template = template,
				                 .name = name ? name : "",
				                 .class = json_string_at(template, "spec.storageClassName") };

			wanted.count = count_unbound(input, &wanted);
			if (wanted.count == 0)
				check_say(check, PREFLIGHT_FINE, "%s: all servers have their volumes", wanted.name);
			else
				judge_class(input, &wanted, check);
		}
	}
	if (!check->text)
		check_say(check, PREFLIGHT_FINE, "no volume claims are used");
}
