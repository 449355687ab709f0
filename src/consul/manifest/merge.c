#include "consul/manifest/merge.h"

#include "consul/manifest/manifest.h"
#include "consul/model/labels.h"
#include "kube/apply/apply.h"
#include "kube/objects/sync_marks.h"
#include "util/buf.h"
#include "util/json.h"
#include "util/mem.h"

/* A reported value is truncated to this length. */
#define SHOWN_BYTES 60

/*
 * This struct holds the value of one field in each version of the object: before, wanted, plain and live (see
 * consul/manifest/merge.h). A value is NULL if that version does not have the field.
 */
struct field {
	const struct field *above;
	const char *name; /* The field's key. NULL for a list item. For the root, the resource name or NULL. */
	const cJSON *key; /* for a list item: the value of its merge key */
	bool in_template;
	const cJSON *before, *wanted, *plain, *live;
	/*
	 * These nodes of managedFields show who has set the field. `ours` is for the plugin's server-side applies, and
	 * `others` is for other field managers. `created` is for the plugin's other writes, such as a create or a
	 * patch. Kubernetes treats those writes as coming from a separate manager, so they can conflict with the
	 * plugin's own apply.
	 */
	const cJSON *ours, *others, *created;
};

/* --------------------------------------------------------------------------------------- owners
 * In managedFields, a node has "f:KEY" for a key of an object, "k:{...}" for an item of a list, and "." for the object
 * or item itself. A node without children owns everything below it.
 */

static void add_owner(cJSON **tree, const cJSON *fields)
{
	if (!*tree)
		*tree = cJSON_CreateObject();
	JSON_FOR_EACH (item, fields) {
		cJSON *present = json_member(*tree, item->string);

		if (present)
			add_owner(&present, item);
		else
			cJSON_AddItemToObject(*tree, item->string, cJSON_Duplicate(item, true));
	}
}

/*
 * This struct owns one merged managedFields tree for each group of field managers. A tree is NULL if its group has set
 * no field.
 */
struct owners {
	cJSON *ours, *others, *created;
};

/* Reads the object's managedFields into ret. Returns false if Kubernetes has not recorded who set the fields. */
static bool read_owners(const cJSON *live, struct owners *ret)
{
	JSON_FOR_EACH (entry, json_at(live, "metadata.managedFields")) {
		bool is_state = str_equal(json_string_at(entry, "manager"), MANIFEST_STATE_MANAGER);
		bool is_ours = is_state || str_equal(json_string_at(entry, "manager"), MANIFEST_MANAGED_BY);
		bool is_applied = !is_state && str_equal(json_string_at(entry, "operation"), "Apply");
		const cJSON *fields = json_get(entry, "fieldsV1");

		if (fields && fields->child)
			add_owner(!is_ours ? &ret->others : is_applied ? &ret->ours : &ret->created, fields);
	}
	return ret->ours || ret->others || ret->created;
}

static void release_owners(struct owners *owners)
{
	cJSON_Delete(owners->ours);
	cJSON_Delete(owners->others);
	cJSON_Delete(owners->created);
}

static const cJSON *owner_of_key(const cJSON *owner, const char *key)
{
	if (!owner || !owner->child)
		return owner;
	JSON_FOR_EACH (node, owner)
		if (str_starts_with(node->string, "f:") && str_equal(node->string + 2, key))
			return node;
	return NULL;
}

static const cJSON *owner_of_item(const cJSON *owner, const cJSON *item)
{
	if (!owner || !owner->child)
		return owner;
	JSON_FOR_EACH (node, owner) {
		_cleanup_json_ cJSON *keys = str_starts_with(node->string, "k:") ? cJSON_Parse(node->string + 2) : NULL;

		if (keys && apply_is_part(keys, item))
			return node;
	}
	return NULL;
}

/*
 * Copies the "name" field of the list item into `part`, and returns `part`. `part` holds the fields of the item that a
 * field manager owns. These fields do not always include the name, which is needed to identify the item.
 */
static cJSON *with_name(cJSON *part, const cJSON *item)
{
	if (cJSON_IsObject(part) && !json_get(part, "name"))
		json_set(part, "name", json_copy_at(item, "name"));
	return part;
}

/* Returns a new copy of the parts of `value` that are listed in `owner`, which is a node of a managedFields tree. */
static cJSON *owned_part(const cJSON *value, const cJSON *owner)
{
	cJSON *part;

	if (!owner->child || !(cJSON_IsObject(value) || cJSON_IsArray(value)))
		return cJSON_Duplicate(value, true);
	part = cJSON_IsObject(value) ? cJSON_CreateObject() : cJSON_CreateArray();
	JSON_FOR_EACH (item, value) {
		const cJSON *below = item->string ? owner_of_key(owner, item->string) : owner_of_item(owner, item);

		if (below && item->string)
			cJSON_AddItemToObject(part, item->string, owned_part(item, below));
		else if (below)
			cJSON_AddItemToArray(part, with_name(owned_part(item, below), item));
	}
	return part;
}

cJSON *merge_part_of_others(const cJSON *live)
{
	_cleanup_(release_owners) struct owners owners = { 0 };

	return read_owners(live, &owners) && owners.others ? owned_part(live, owners.others) : NULL;
}

/* ---------------------------------------------------------------------------------------- fields */

/*
 * The items of these lists are identified by merge keys. Every other list is treated as a single value, as it is by
 * server-side apply.
 */
static const struct list {
	const char *name;
	const char *keys[2];
} lists[] = {
	{ "containers", { "name" } },
	{ "initContainers", { "name" } },
	{ "volumes", { "name" } },
	{ "env", { "name" } },
	{ "imagePullSecrets", { "name" } },
	{ "volumeMounts", { "mountPath" } },
	{ "volumeDevices", { "devicePath" } },
	{ "topologySpreadConstraints", { "topologyKey", "whenUnsatisfiable" } },
	{ "ports", { "containerPort", "protocol" } },
	{ "ports", { "port", "protocol" } },
};

static const struct list *list_of(const struct field *field)
{
	const cJSON *sample = field->wanted ? field->wanted : field->before ? field->before : field->live;

	if (!cJSON_IsArray(sample) || !field->name)
		return NULL;
	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		if (str_equal(field->name, lists[i].name) && json_get(sample->child, lists[i].keys[0]))
			return &lists[i];
	return NULL;
}

static const cJSON *same_item(const cJSON *items, const cJSON *item, const struct list *list)
{
	JSON_FOR_EACH (other, items) {
		const cJSON *a = json_get(item, list->keys[0]), *b = json_get(other, list->keys[0]);
		const char *second = list->keys[1];

		if (a && b && cJSON_Compare(a, b, true) &&
		    (!second || str_equal(json_string_at(item, second), json_string_at(other, second))))
			return other;
	}
	return NULL;
}

static struct field field_of_key(const struct field *above, const char *key)
{
	return (struct field){
		.above = above,
		.name = key,
		.in_template = above->in_template || str_equal(key, "template"),
		.before = json_get(above->before, key),
		.wanted = json_get(above->wanted, key),
		.plain = json_get(above->plain, key),
		.live = json_get(above->live, key),
		.ours = owner_of_key(above->ours, key),
		.others = owner_of_key(above->others, key),
		.created = owner_of_key(above->created, key),
	};
}

static struct field field_of_item(const struct field *above, const cJSON *item, const struct list *list)
{
	return (struct field){
		.above = above,
		.key = json_get(item, list->keys[0]),
		.in_template = above->in_template,
		.before = same_item(above->before, item, list),
		.wanted = same_item(above->wanted, item, list),
		.plain = same_item(above->plain, item, list),
		.live = same_item(above->live, item, list),
		.ours = owner_of_item(above->ours, item),
		.others = owner_of_item(above->others, item),
		.created = owner_of_item(above->created, item),
	};
}

static bool is_map(const struct field *field)
{
	return (!field->live || cJSON_IsObject(field->live)) && (!field->wanted || cJSON_IsObject(field->wanted)) &&
	       (!field->before || cJSON_IsObject(field->before));
}

/*
 * Returns true if the live value satisfies the wanted value. The values do not have to be identical: "0.5" CPU equals
 * "500m", and Kubernetes adds default values.
 */
static bool is_met(const struct field *field)
{
	const char *group = field->above ? field->above->name : NULL;

	if (cJSON_IsString(field->wanted) && cJSON_IsString(field->live) &&
	    (str_equal(group, "limits") || str_equal(group, "requests")))
		return manifest_same_quantity(field->wanted->valuestring, field->live->valuestring);
	return apply_is_part(field->wanted, field->live);
}

/*
 * Returns true if the live field still has the value that deploy renders from the cluster's current settings
 * (field->before).
 */
static bool is_as_made(const struct field *field)
{
	struct field made = *field;

	made.wanted = field->before;
	return field->before && is_met(&made);
}

/* ---------------------------------------------------------------------------------------- merging */

static cJSON *merge_field(struct merge *merge, const struct field *field);

static void add_path(const struct field *field, struct buf *path)
{
	if (!field->above)
		return;
	add_path(field->above, path);
	if (cJSON_IsNumber(field->key))
		buf_addf(path, "[%d]", field->key->valueint);
	else if (field->key)
		buf_addf(path, "[%s]", cJSON_IsString(field->key) ? field->key->valuestring : "");
	else if (field->name)
		buf_addf(path, "%s%s", field->above->above ? "." : "", field->name);
}

/* Adds a description of the field and its value to list. value is NULL if the field was removed. */
static void add_field(struct strv *list, const struct field *field, const cJSON *value)
{
	_cleanup_buf_ struct buf path = BUF_TEXT;
	_cleanup_free_ char *text = value ? json_text(value) : xstrdup("(removed)");
	_cleanup_free_ char *shown = str_visible(text, SHOWN_BYTES), *place = NULL;
	const struct field *object = field;

	while (object->above)
		object = object->above;
	add_path(field, &path);
	place = str_visible(buf_text(&path), 0);
	strv_addf(list, "%s: %s %s", object->name, place, shown);
}

/* Records a loss: the request overwrites or removes a live value that a user or another tool has set. */
static void lose(struct merge *merge, const struct field *field)
{
	/* A field without a field manager holds a Kubernetes default, so overwriting it is not a loss. */
	if (field->ours || field->others)
		add_field(merge->losses, field, field->live);
}

/*
 * Returns true if value is the Kubernetes default for the field. managedFields does not always distinguish a default
 * from a value that a user chose. If a tool creates an object without server-side apply, Kubernetes also lists that
 * tool as the owner of the defaults.
 */
static bool is_default(const char *name, const cJSON *value)
{
	static const char *const defaults[][2] = {
		{ "defaultMode", "420" },
		{ "dnsPolicy", "\"ClusterFirst\"" },
		{ "externalTrafficPolicy", "\"Cluster\"" },
		{ "allocateLoadBalancerNodePorts", "true" },
		{ "imagePullPolicy", "\"IfNotPresent\"" },
		{ "internalTrafficPolicy", "\"Cluster\"" },
		{ "restartPolicy", "\"Always\"" },
		{ "revisionHistoryLimit", "10" },
		{ "schedulerName", "\"default-scheduler\"" },
		{ "sessionAffinity", "\"None\"" },
		{ "suspend", "false" },
		{ "terminationGracePeriodSeconds", "30" },
		{ "terminationMessagePath", "\"/dev/termination-log\"" },
		{ "terminationMessagePolicy", "\"File\"" },
		{ "type", "\"ClusterIP\"" },
		{ "volumeMode", "\"Filesystem\"" },
		{ "whenDeleted", "\"Retain\"" },
		{ "whenScaled", "\"Retain\"" },
	};
	_cleanup_free_ char *text = json_text(value);

	for (size_t i = 0; i < ARRAY_SIZE(defaults); i++)
		if (str_equal(name, defaults[i][0]))
			return str_equal(text, defaults[i][1]);
	return false;
}

static bool is_bookkeeping(const char *name)
{
	static const char *const names[] = { "status",
		                             "finalizers",
		                             "namespace",
		                             "serviceAccount",
		                             "creationTimestamp",
		                             "kubectl.kubernetes.io/last-applied-configuration",
		                             NULL };

	return str_is_one_of(name, names) || sync_marks_is_mark(name) ||
	       (name && (str_starts_with(name, "pv.kubernetes.io/") || str_starts_with(name, "volume.") ||
	                 str_equal(name, "volumeName")));
}

/*
 * Reduces an added field's value to the parts that a user chose, by removing default values and bookkeeping fields (see
 * is_bookkeeping). Returns true if anything remains.
 */
static bool keep_choices(const char *name, cJSON *value)
{
	cJSON *next;

	if (is_bookkeeping(name) || is_default(name, value))
		return false;
	if (!cJSON_IsObject(value) || !name)
		return true;
	for (cJSON *item = value->child; item; item = next) {
		next = item->next;
		if (!keep_choices(item->string, item))
			cJSON_Delete(cJSON_DetachItemViaPointer(value, item));
	}
	return value->child != NULL;
}

static void keep(struct merge *merge, const struct field *field, const cJSON *value)
{
	if (merge->kept && !is_bookkeeping(field->name))
		add_field(merge->kept, field, value);
}

/*
 * Handles a field that deploy does not render. Returns the part of the field that the plugin has applied earlier. That
 * part must be sent again, because server-side apply removes the fields that their manager stops sending.
 */
static cJSON *keep_addition(struct merge *merge, const struct field *field)
{
	const cJSON *owner = field->others ? field->others : field->ours;
	_cleanup_json_ cJSON *added = field->live && owner ? owned_part(field->live, owner) : NULL;

	if (added && keep_choices(field->name, added))
		keep(merge, field, added);
	return field->live && field->ours ? owned_part(field->live, field->ours) : NULL;
}

static bool is_requested(const struct merge *merge, const struct field *field)
{
	return merge->overwrites || !json_equal(field->before, field->wanted) ||
	       (merge->plain && !json_equal(field->plain, field->wanted));
}

/* Returns true for fields that deploy alone controls. Their live values are never preserved as a user's edits. */
static bool is_own(const struct field *field)
{
	static const char *const names[] = { "apiVersion", "kind", "updateStrategy", "server.json", NULL };

	return !field->in_template &&
	       (str_is_one_of(field->name, names) || str_starts_with(field->name, MANIFEST_ANNOTATION_PREFIX));
}

/*
 * Merges the Consul configuration one setting at a time. The configuration is stored as JSON text in an annotation of
 * the pod template. Returns NULL if the field is not such an annotation.
 */
static cJSON *merge_text(struct merge *merge, const struct field *field)
{
	static const cJSON everything = { 0 };
	_cleanup_json_ cJSON *before = NULL, *wanted = NULL, *live = NULL, *merged = NULL;
	struct field inner = *field;
	_cleanup_free_ char *text = NULL;

	if (!field->name || !str_starts_with(field->name, MANIFEST_ANNOTATION_PREFIX) || !field->wanted)
		return NULL;
	before = field->before ? cJSON_Parse(field->before->valuestring) : NULL;
	wanted = cJSON_Parse(field->wanted->valuestring);
	live = cJSON_Parse(field->live->valuestring);
	if (!cJSON_IsObject(wanted) || !cJSON_IsObject(live))
		return NULL;
	inner.before = before;
	inner.wanted = wanted;
	/*
	 * Setting `plain` to `wanted` disables the special handling of values that the values file specifies (see
	 * is_requested). It is not needed here, because values_config merges the Consul settings from that file.
	 */
	inner.plain = wanted;
	inner.live = live;
	inner.ours = &everything;
	merged = merge_field(merge, &inner);
	if (json_equal(merged, live))
		return cJSON_Duplicate(field->live, true);
	/*
	 * Kubernetes treats the whole annotation as one field. Even adding a setting therefore conflicts with any other
	 * field manager that owns the annotation.
	 */
	merge->takes_over |= field->others || field->created;
	text = json_text(merged);
	return json_string(text);
}

static cJSON *merge_value(struct merge *merge, const struct field *field)
{
	cJSON *text;

	if (!field->wanted) {
		if (field->ours && !field->others && !is_as_made(field))
			lose(merge, field);
		return NULL;
	}
	/*
	 * If another field manager owns the field and the live value is equivalent to the wanted value, send the live
	 * value unchanged. Server-side apply reports a conflict for any difference, such as "0.5" instead of "500m", or
	 * default values that were added to a list.
	 */
	if (is_met(field))
		return cJSON_Duplicate(field->others ? field->live : field->wanted, true);
	if (merge->overwrites)
		return cJSON_Duplicate(field->wanted, true);
	if (!is_requested(merge, field)) {
		keep(merge, field, field->live);
		return cJSON_Duplicate(field->live, true);
	}
	text = merge_text(merge, field);
	if (text)
		return text;
	merge->takes_over |= field->others || field->created;
	/*
	 * Report the overwritten value as a loss if it differs from what deploy rendered earlier, or if another field
	 * manager also owns the field.
	 */
	if (field->others || !is_as_made(field))
		lose(merge, field);
	return cJSON_Duplicate(field->wanted, true);
}

/*
 * Returns the wanted value of a field that deploy controls. A GitOps tool that syncs the rendered objects can be a
 * field manager of the same field. If another manager owns a string field and its value changes, this function sets
 * merge->takes_over, which forces the apply.
 *
 * updateStrategy is an object and not a string, so changing it does not force the apply here. Only a rollout takes that
 * field over from another field manager.
 */
static cJSON *take_own(struct merge *merge, const struct field *field)
{
	merge->takes_over |= field->others && cJSON_IsString(field->wanted) && !json_equal(field->wanted, field->live);
	return cJSON_Duplicate(field->wanted, true);
}

static cJSON *merge_map(struct merge *merge, const struct field *field)
{
	const cJSON *const versions[] = { field->wanted, field->live };
	_cleanup_json_ cJSON *merged = cJSON_CreateObject();

	for (size_t i = 0; i < ARRAY_SIZE(versions); i++)
		JSON_FOR_EACH (item, versions[i]) {
			struct field below = field_of_key(field, item->string);
			cJSON *value;

			if (i > 0 && below.wanted)
				continue;
			value = is_own(&below) ? take_own(merge, &below) : merge_field(merge, &below);
			if (value)
				cJSON_AddItemToObject(merged, item->string, value);
		}
	return merged->child || field->wanted ? TAKE(merged) : NULL;
}

/* The items keep their live order, because a different order would change the pod template. */
static cJSON *merge_list(struct merge *merge, const struct field *field, const struct list *list)
{
	const cJSON *const versions[] = { field->live, field->wanted };
	_cleanup_json_ cJSON *merged = cJSON_CreateArray();

	for (size_t i = 0; i < ARRAY_SIZE(versions); i++)
		JSON_FOR_EACH (item, versions[i]) {
			struct field below = field_of_item(field, item, list);
			cJSON *value = i > 0 && below.live ? NULL : merge_field(merge, &below);

			if (value)
				cJSON_AddItemToArray(merged, value);
		}
	return merged->child || field->wanted ? TAKE(merged) : NULL;
}

/* Returns the value to send for a field, or NULL to omit the field. The caller frees the value. */
static cJSON *merge_field(struct merge *merge, const struct field *field)
{
	const struct list *list = list_of(field);

	if (!field->wanted && !field->before)
		return keep_addition(merge, field);
	if (!field->live) {
		/*
		 * The field is missing from the live object, for example because a user removed it. It stays missing
		 * unless this deploy requests a change to it. The exception is a list item outside the pod template,
		 * such as a port of a Service. Such an item is always added again, because a later version may need
		 * more ports.
		 */
		bool stays_away = field->wanted && (field->in_template || !field->key) && !is_requested(merge, field);

		if (stays_away)
			keep(merge, field, NULL);
		return stays_away ? NULL : cJSON_Duplicate(field->wanted, true);
	}
	/*
	 * Remove an unwanted list item completely, including the fields that other managers added. An item with only
	 * those fields would be invalid.
	 */
	if (field->key && !field->wanted)
		return merge_value(merge, field);
	if (is_map(field))
		return merge_map(merge, field);
	return list ? merge_list(merge, field, list) : merge_value(merge, field);
}

cJSON *merge_user_fields(struct merge *merge, const char *resource, const cJSON *wanted, const cJSON *live)
{
	_cleanup_(release_owners) struct owners owners = { 0 };

	if (!read_owners(live, &owners))
		return cJSON_Duplicate(wanted, true);
	return merge_field(merge, &(struct field){ .name = resource,
	                                           .before = merge->before,
	                                           .wanted = wanted,
	                                           .plain = merge->plain,
	                                           .live = live,
	                                           .ours = owners.ours,
	                                           .others = owners.others,
	                                           .created = owners.created });
}

/* ------------------------------------------------------------------------------ predicting an apply */

static cJSON *predict(const struct field *field);

/*
 * Predicts the value that a JSON object has after an apply. If `list` is not NULL, the field is a JSON array instead,
 * and `list` describes its items. Existing members or items keep their order from the live object.
 */
static cJSON *predict_parts(const struct field *field, const struct list *list)
{
	const cJSON *const versions[] = { field->live, field->wanted };
	_cleanup_json_ cJSON *parts = list ? cJSON_CreateArray() : cJSON_CreateObject();

	for (size_t i = 0; i < ARRAY_SIZE(versions); i++)
		JSON_FOR_EACH (item, versions[i]) {
			struct field below =
			    list ? field_of_item(field, item, list) : field_of_key(field, item->string);
			cJSON *value;

			if (i == 0)
				below.live = item;
			value = i > 0 && below.live ? NULL : predict(&below);
			if (value && list)
				cJSON_AddItemToArray(parts, value);
			else if (value)
				cJSON_AddItemToObject(parts, item->string, value);
		}
	return parts->child || field->wanted || !field->live->child ? TAKE(parts) : NULL;
}

/* An apply removes a field if the plugin is its only owner and no longer sends it. */
static cJSON *predict(const struct field *field)
{
	const struct list *list = list_of(field);
	const bool is_shared = field->others || field->created;

	if (!field->live)
		return cJSON_Duplicate(field->wanted, true);
	if (!field->wanted && !field->ours)
		return cJSON_Duplicate(field->live, true);
	if (!field->wanted && (!field->ours->child || (field->key && !is_shared)))
		return is_shared ? cJSON_Duplicate(field->live, true) : NULL;
	if (list || is_map(field))
		return predict_parts(field, list);
	if (!field->wanted)
		return is_shared ? cJSON_Duplicate(field->live, true) : NULL;
	return cJSON_Duplicate(is_met(field) ? field->live : field->wanted, true);
}

cJSON *merge_predict(const cJSON *wanted, const cJSON *live)
{
	_cleanup_(release_owners) struct owners owners = { 0 };

	(void)read_owners(live, &owners);
	return predict(&(struct field){
	    .wanted = wanted, .live = live, .ours = owners.ours, .others = owners.others, .created = owners.created });
}

bool merge_replaces_pods(const cJSON *set, const cJSON *live)
{
	_cleanup_json_ cJSON *result = merge_predict(set, live);

	return !json_equal(json_at(result, "spec.template"), json_at(live, "spec.template"));
}
