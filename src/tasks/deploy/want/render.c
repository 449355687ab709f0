#include "render.h"

#include <assert.h>

#include "tasks/deploy/read/last_run.h"
#include "tasks/deploy/want/open_access.h"
#include "tasks/deploy/want/schedule.h"
#include "consul/manifest/merge.h"
#include "consul/manifest/values.h"
#include "selectors.h"

/* Adds the existing Secrets to rendered. They are not modified, and are added only so that the output lists them. */
static void add_kept_secrets(const struct manifest_settings *settings, const struct deploy_existing *existing,
                             cJSON *rendered)
{
	bool tls = settings->tls != MANIFEST_TLS_OFF;
	const struct {
		bool kept;
		const char *suffix;
	} secrets[] = {
		{ tls && existing->authority.there && !settings->secrets.authority, "-ca" },
		{ tls && existing->tls.there && !settings->secrets.server && !values_name_tls_secret(settings->values),
		  "-tls" },
		{ settings->acls && existing->acl.there && !settings->secrets.tokens, "-acl" },
		{ settings->acls && existing->bootstrap.there && !settings->secrets.tokens, "-acl-bootstrap" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(secrets); i++)
		if (secrets[i].kept)
			cJSON_AddItemToArray(rendered, manifest_secret(settings, secrets[i].suffix, NULL));
}

/* The mark is created together with the StatefulSet, so that no interruption can lose the default schedule. */
static void mark_awaited_schedule(cJSON *set)
{
	cJSON *metadata = json_member(set, "metadata");

	if (!json_get(metadata, "annotations"))
		json_set(metadata, "annotations", cJSON_CreateObject());
	json_set(json_member(metadata, "annotations"), MANIFEST_ANNOTATION_AWAITS_SCHEDULE, json_string("true"));
}

static void add_domain(cJSON *set, const char *domain)
{
	cJSON *metadata = json_member(set, "metadata");

	if (domain && !certificate_same_domain(domain, CERTIFICATE_DOMAIN))
		json_set(json_member(metadata, "annotations"), DEPLOY_ANNOTATION_DOMAIN, json_string(domain));
}

/* Returns the item of `objects` that has the same kind and name as `like`, or NULL. */
static cJSON *find_like(const cJSON *objects, const cJSON *like)
{
	cJSON *json;

	cJSON_ArrayForEach (json, objects)
		if (str_equal(json_string_at(json, "kind"), json_string_at(like, "kind")) &&
		    str_equal(json_string_at(json, "metadata.name"), json_string_at(like, "metadata.name")))
			return json;
	return NULL;
}

/*
 * Renders the objects for these settings and adds them to list. Their order and their live versions come from
 * existing->objects.
 */
static void add_objects(const struct manifest_settings *settings, const struct deploy_existing *existing,
                        struct apply_list *list)
{
	_cleanup_json_secret_ cJSON *rendered = manifest_render(settings);

	add_kept_secrets(settings, existing, rendered);
	ARRAY_FOR_EACH (like, existing->objects.items, existing->objects.count) {
		_cleanup_json_secret_ cJSON *json =
		    cJSON_DetachItemViaPointer(rendered, find_like(rendered, like->json));
		const bool has_keys = json_get(json, "stringData");
		struct apply_object *object;

		/*
		 * The existing Secrets of a cluster are left out of the list if the user cannot read them, so that the
		 * apply cannot replace them.
		 */
		if (!json || (existing->set && !existing->gossip.known && apply_is_kind(like, "Secret") && !has_keys))
			continue;
		cJSON_ReplaceItemInObject(json, "apiVersion", json_string(json_string_at(like->json, "apiVersion")));
		json_set(json_member(json, "metadata"), "namespace", json_string(settings->namespace_name));
		object = apply_list_add_like(list, TAKE(json), like);
		object->create_only = apply_is_kind(object, "Secret");
		/*
		 * If another deploy creates one of these Secrets first, the apply must fail. Keys from two deploys must
		 * not be mixed, because a certificate must match its CA, and the tokens must match each other.
		 */
		object->must_be_new = has_keys && existing->gossip.known;
		if (!apply_is_kind(object, "StatefulSet"))
			continue;
		object->takes_strategy = true;
		if (existing->set)
			manifest_keep_immutable(object->json, existing->set);
		add_domain(object->json, existing->cluster_domain);
	}
	assert(!rendered->child);
}

/* ---------------------------------------------------------------------------------------- merging */

/*
 * Replaces *json with a version that includes the fields that users have set in `live`.
 *
 * `present` lists the objects as a deploy without options would render them, and the matching object becomes
 * merge->before. `plain` lists the wanted objects, rendered without the values file, and the matching object becomes
 * merge->plain.
 */
static void merge_object(struct merge *merge, const cJSON *present, const cJSON *plain, const char *resource,
                         cJSON **json, const cJSON *live)
{
	_cleanup_json_ cJSON *wanted = *json;

	merge->before = find_like(present, wanted);
	merge->plain = find_like(plain, wanted);
	*json = merge_user_fields(merge, resource, wanted, live);
}

/* Returns the objects as they would be rendered without any values, or NULL if the user has passed no values. */
static cJSON *render_plain(const struct deploy_request *request, const struct deploy_existing *existing,
                           struct manifest_settings settings)
{
	settings.values = NULL;
	return request->values && !request->rollback ? deploy_render_without_secrets(&settings, existing) : NULL;
}

/*
 * Returns whether the servers' pod template would remain unchanged with `settings`. `present` holds the objects as a
 * deploy without options would render them, and is NULL if the template contains no configuration.
 */
static bool stays(const struct deploy_request *request, const struct deploy_existing *existing,
                  const struct manifest_settings *settings, const cJSON *present)
{
	_cleanup_strv_ struct strv ignored = STRV_INIT;
	struct merge merge = { .overwrites = request->overwrites, .losses = &ignored };
	_cleanup_json_ cJSON *set = NULL, *plain = NULL;

	if (settings->tls != manifest_tls_of(existing->config) || settings->acls != manifest_acls_of(existing->config))
		return false;
	set = manifest_statefulset(settings);
	values_add(settings->values, settings->name, set);
	manifest_keep_immutable(set, existing->set);
	if (present) {
		plain = render_plain(request, existing, *settings);
		merge_object(&merge, present, plain, "", &set, existing->set);
	}
	return !merge_replaces_pods(set, existing->set);
}

static bool comes_from_render(const struct deploy_existing *existing)
{
	_cleanup_json_ cJSON *others = merge_part_of_others(existing->set);

	return existing->is_synced || json_at(others, "spec.selector");
}

/* Chooses between the current and the newest form of the settings that change only when the servers restart anyway. */
static void choose_names(const struct deploy_request *request, const struct deploy_existing *existing,
                         const cJSON *present, struct manifest_settings *settings)
{
	const struct manifest_settings current = deploy_present_settings(deploy_target(request), existing);
	const enum manifest_names newest = manifest_names_of_image(settings->image);
	bool has_token_file = settings->secrets.tokens != NULL;

	settings->names_recovery = current.names_recovery;
	settings->names = current.names;
	if (existing->set && stays(request, existing, settings, present))
		return;
	if (existing->acl.there)
		has_token_file = existing->has_token_file || existing->gets_token_file;
	else if (!existing->acl.known)
		has_token_file = settings->names_recovery;
	if (existing->set)
		migrations_apply_on_restart(&settings->migrations, existing->set, comes_from_render(existing));
	settings->names = newest;
	settings->names_recovery = settings->acls && has_token_file && newest >= MANIFEST_NAMES_1_11;
}

static void render_merged(const struct deploy_request *request, const struct deploy_existing *existing,
                          struct manifest_settings settings, struct deploy_objects *ret, struct strv *losses,
                          struct strv *kept)
{
	struct merge merge = { .overwrites = request->overwrites, .losses = losses, .kept = kept };
	_cleanup_json_ cJSON *present =
	    existing->set && existing->annotated ? deploy_render_present(request, existing) : NULL;
	_cleanup_json_ cJSON *plain = NULL;

	choose_names(request, existing, present, &settings);
	add_objects(&settings, existing, &ret->applied);
	ARRAY_FOR_EACH (object, ret->applied.items, ret->applied.count)
		if (apply_is_kind(object, "Service"))
			selectors_choose(request, existing, object, find_like(present, object->json));
	if (!present)
		return;
	plain = render_plain(request, existing, settings);
	ARRAY_FOR_EACH (object, ret->applied.items, ret->applied.count) {
		const cJSON *live =
		    !object->live && apply_is_kind(object, "StatefulSet") ? existing->set : object->live;
		const char *bundle = json_string_at(object->json, "data|" MANIFEST_KEY_AUTHORITY);

		/*
		 * The ConfigMap NAME-ca always gets the CA from the Secret, even if someone has edited the ConfigMap.
		 */
		if (live && bundle)
			ret->takes_over |= !str_equal(bundle, json_string_at(live, "data|" MANIFEST_KEY_AUTHORITY));
		else if (live && !object->create_only)
			merge_object(&merge, present, plain, object->resource, &object->json, live);
	}
	ret->takes_over |= merge.takes_over;
}

void deploy_render(const struct deploy_request *request, const struct deploy_existing *existing,
                   struct manifest_settings settings, struct deploy_objects *ret, struct strv *losses,
                   struct strv *kept)
{
	const cJSON *exact = existing->earlier.template;
	cJSON *set;

	settings.going_back_to = existing->earlier.name;
	/* Pods without the annotation read their configuration from the ConfigMap. */
	if (exact && !json_at(exact, "metadata.annotations|" MANIFEST_ANNOTATION_SERVER))
		settings.shared_config = existing->shared;
	render_merged(request, existing, settings, ret, losses, exact ? NULL : kept);
	set = apply_list_find(&ret->applied, "StatefulSet", NULL)->json;
	if (!request->only_renders) {
		last_run_copy(existing->set, set);
		selectors_spare_headless(request->name, &ret->applied);
	}
	if (deploy_schedule_action(request, existing) == SCHEDULE_CREATE)
		mark_awaited_schedule(set);
	deploy_record_access(request, existing, settings.acls, set);
	if (exact) {
		json_set(json_member(set, "spec"), "template", cJSON_Duplicate(exact, true));
		ret->takes_over = true;
	}
}
