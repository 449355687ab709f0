/* From a request and what exists to a plan. */
#include "consul/deploy/deploy.h"

#include <inttypes.h>
#include <stdlib.h>

#include "consul/deploy/upgrade_path.h"
#include "consul/manifest/diff.h"
#include "consul/manifest/merge.h"
#include "consul/manifest/user_config.h"
#include "consul/manifest/values.h"
#include "consul/model/labels.h"
#include "consul/model/parse.h"
#include "consul/model/user.h"
#include "existing.h"
#include "util/buf.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/yaml.h"

void deploy_plan_release(struct deploy_plan *plan)
{
	apply_list_release(&plan->objects);
	apply_list_release(&plan->schedule);
	apply_list_release(&plan->removed);
	strv_release(&plan->sets);
	strv_release(&plan->unsaid);
	cJSON_Delete(plan->former.claim);
	free(plan->tls_secret);
	strv_release(&plan->warnings);
	strv_release(&plan->losses);
	strv_release(&plan->kept);
	strv_release(&plan->changes);
	strv_release(&plan->changed_keys);
	early_expiry_release(&plan->renewal.early_expiry);
	strv_release(&plan->renewal.added);
	strv_release(&plan->renewal.dropped);
	cJSON_Delete(plan->definition);
	free(plan->former.summary);
	free(plan->former.image);
	free(plan->former.wanted_image);
	free(plan->going_back_to);
	*plan = (struct deploy_plan)DEPLOY_PLAN_INIT;
}

static const char *or_else(const char *value, const char *otherwise)
{
	return value ? value : otherwise;
}

int deploy_check(const struct deploy_request *request, struct err *err)
{
	struct manifest_settings settings = deploy_resolve(request, &(struct deploy_existing){ 0 });

	settings.license_secret = request->license_secret;
	if (request->extra && user_config_check(request->extra, err) < 0)
		return err_wrap(err, "--set-config");
	return manifest_check(&settings, err);
}

/* ------------------------------------------------------------------------------------ TLS and ACLs */

/* TRISTATE_UNSET means the value of the last deploy, even if that was interrupted. */
enum manifest_tls deploy_wanted_tls(const struct deploy_request *request, const struct deploy_existing *existing)
{
	const enum manifest_tls live = manifest_tls_of(existing->config);
	const char *kept = json_string_at(existing->set, "metadata.annotations|" MANIFEST_ANNOTATION_TLS);

	if (request->tls != TRISTATE_UNSET)
		return request->tls == DEPLOY_YES ? MANIFEST_TLS_ON : MANIFEST_TLS_OFF;
	if (!existing->set)
		return MANIFEST_TLS_ON;
	/* Only --rollback leaves servers between two modes, which is not a goal. */
	return manifest_tls_named(kept, live) == MANIFEST_TLS_OFF ? MANIFEST_TLS_OFF : MANIFEST_TLS_ON;
}

/* Whether the servers may have different templates, so that no further change may begin. */
static bool is_unsettled(const struct deploy_existing *existing)
{
	return existing->state == DEPLOY_ORPHANED || manifest_is_rolling(existing->set);
}

/* Running servers change one mode at a time, and all of them before the next mode. */
static void set_tls(const struct deploy_request *request, const struct deploy_existing *existing,
                    struct manifest_settings *settings, struct deploy_plan *plan)
{
	enum manifest_tls live = manifest_tls_of(existing->config), wanted = deploy_wanted_tls(request, existing);
	bool exists = deploy_has_servers(existing);

	settings->tls_wanted = settings->tls = wanted;
	if (exists)
		settings->tls = is_unsettled(existing) ? live : manifest_next_tls(live, wanted);
	plan->tls = settings->tls;
	plan->unfinished = settings->tls != wanted;
	if (exists && wanted == MANIFEST_TLS_OFF && live == wanted && request->tls == TRISTATE_UNSET)
		strv_add(
		    &plan->warnings,
		    "RPC and the HTTP API of this cluster are not encrypted; --tls turns TLS on, one server at a time");
	if (existing->unpublished && wanted != MANIFEST_TLS_OFF)
		strv_addf(&plan->warnings, "deploy does not write the CA certificate to configmap/%s-ca: %s",
		          request->name, existing->unpublished);
	plan->publishes = !existing->unpublished && (existing->tls.known || !existing->set);
	if (exists && wanted == MANIFEST_TLS_ON && live < MANIFEST_TLS_SPOKEN)
		strv_add(&plan->warnings,
		         "in the end plain HTTP is refused: clients need HTTPS on port 8501 and the CA certificate");
}

enum manifest_acls deploy_wanted_acls(const struct deploy_request *request, const struct deploy_existing *existing)
{
	const enum manifest_acls live = existing->set ? manifest_acls_of(existing->config) : MANIFEST_ACLS_OFF;

	switch (request->acls) {
	case DEPLOY_ACLS_DENY:
		return MANIFEST_ACLS_DENY;
	case DEPLOY_ACLS_ALLOW:
		return MANIFEST_ACLS_ALLOW;
	case DEPLOY_ACLS_ON:
		if (live == MANIFEST_ACLS_OFF)
			return deploy_has_servers(existing) ? MANIFEST_ACLS_ALLOW : MANIFEST_ACLS_DENY;
		break;
	case DEPLOY_ACLS_AS_IS:
	case DEPLOY_ACLS_OFF:
		break;
	}
	return live;
}

/* Running servers without ACLs get them with the default policy allow first; a change that has begun is finished first.
 */
static void set_acls(const struct deploy_request *request, const struct deploy_existing *existing,
                     struct manifest_settings *settings, struct deploy_plan *plan)
{
	enum manifest_acls live = existing->set ? manifest_acls_of(existing->config) : MANIFEST_ACLS_OFF;
	bool running = deploy_has_servers(existing);
	enum manifest_acls wanted = deploy_wanted_acls(request, existing);

	settings->acls = wanted;
	if (running && live != wanted && is_unsettled(existing))
		settings->acls = live;
	else if (running && live == MANIFEST_ACLS_OFF && wanted == MANIFEST_ACLS_DENY)
		settings->acls = MANIFEST_ACLS_ALLOW;
	plan->unfinished |= settings->acls != wanted;
	plan->acls = settings->acls != MANIFEST_ACLS_OFF;
	plan->acls_before = live;
	plan->acls_after = settings->acls;
	/* If the user has deleted the management token, there is nothing to set up. */
	plan->sets_up_acls = settings->acls && (!existing->set || existing->bootstrap.there || request->reset_acls);
}

/* ------------------------------------------------------------------------------------------ planning */

struct manifest_settings deploy_resolve(const struct deploy_request *request, const struct deploy_existing *existing)
{
	const cJSON *container = manifest_consul_container(existing->set), *claim = deploy_live_claim(existing->set);
	const char *image = or_else(json_string_at(container, "image"), MANIFEST_IMAGE);
	const char *size = or_else(json_string_at(claim, "spec.resources.requests.storage"), MANIFEST_STORAGE_SIZE);
	const char *datacenter = or_else(json_string_at(existing->config, "datacenter"), MANIFEST_DATACENTER);
	int64_t wanted = request->replicas ? request->replicas : MANIFEST_REPLICAS;
	int64_t replicas = existing->set ? json_int_at(existing->set, "spec.replicas", 1) : wanted;
	int64_t expect = json_int_at(existing->shared, "bootstrap_expect", replicas);
	/* In the ConfigMap of an earlier release, telemetry is the user's own. */
	bool has_metrics = existing->annotated && json_at(existing->config, "telemetry.prometheus_retention_time");

	return (struct manifest_settings){
		.namespace_name = request->namespace_name,
		.name = request->name,
		.image = or_else(request->image, image),
		.datacenter = or_else(request->datacenter, datacenter),
		.storage_size = or_else(request->storage_size, size),
		.storage_class = or_else(request->storage_class, json_string_at(claim, "spec.storageClassName")),
		.extra = request->extra ? request->extra : existing->extra,
		.values = existing->values,
		.bundle = existing->unpublished ? NULL : existing->bundle,
		.shared_config = existing->set && !existing->annotated ? existing->shared : NULL,
		.replicas = replicas,
		/* Without servers nothing was ever frozen: a ConfigMap alone is left over. */
		.bootstrap_expect = deploy_has_servers(existing) ? expect : replicas,
		/* Servers that were granted Consul's own user keep it. */
		.platform_ids =
		    existing->assigns_ids &&
		    json_int_at(existing->set, "spec.template.spec.securityContext.runAsUser", 0) != CONSUL_USER,
		.mesh =
		    request->mesh == TRISTATE_UNSET ? manifest_mesh_of(existing->config) : request->mesh == DEPLOY_YES,
		.metrics = request->metrics == TRISTATE_UNSET ? has_metrics : request->metrics == DEPLOY_YES,
		.reloads = existing->annotated && json_bool_at(existing->config, "auto_reload_config", false),
		.cluster_domain = existing->cluster_domain,
		.spreads = !existing->set || json_at(existing->set, "spec.template.spec.topologySpreadConstraints"),
	};
}

static bool is_kind(const struct apply_object *object, const char *kind)
{
	return str_equal(json_string_at(object->json, "kind"), kind);
}

/* Existing Secrets that stay unchanged, for the output. */
static void add_kept_secrets(const struct manifest_settings *settings, const struct deploy_existing *existing,
                             struct apply_list *list)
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
			apply_list_add(list, manifest_secret(settings, secrets[i].suffix, NULL))->create_only = true;
}

static void add_domain(cJSON *set, const char *domain)
{
	cJSON *metadata = json_member(set, "metadata");

	if (domain && !certificate_same_domain(domain, CERTIFICATE_DOMAIN))
		json_set(json_member(metadata, "annotations"), DEPLOY_ANNOTATION_DOMAIN, json_string(domain));
}

void deploy_add_objects(const struct manifest_settings *settings, const struct deploy_existing *existing,
                        struct apply_list *list)
{
	cJSON *rendered = manifest_render(settings), *item;

	while ((item = cJSON_DetachItemFromArray(rendered, 0))) {
		struct apply_object *object;

		/* It is in use and may not be read: do not replace it. */
		if (existing->set && !existing->gossip.known && !settings->secrets.gossip_key &&
		    str_equal(json_string_at(item, "kind"), "Secret") && !json_get(item, "stringData")) {
			cJSON_Delete(item);
			continue;
		}
		object = apply_list_add(list, item);
		object->create_only = is_kind(object, "Secret");
		object->takes_strategy = is_kind(object, "StatefulSet");
		/* A certificate belongs to its authority, and tokens to each other. */
		object->must_be_new = json_get(item, "stringData") && existing->gossip.known;
		if (existing->set && is_kind(object, "StatefulSet"))
			manifest_keep_immutable(item, existing->set);
		if (is_kind(object, "StatefulSet"))
			add_domain(item, existing->cluster_domain);
	}
	cJSON_Delete(rendered);
	add_kept_secrets(settings, existing, list);
}

/* The cluster that an object belongs to; NULL: unknown. */
static const char *instance_of(const cJSON *object)
{
	return json_string_at(object, "metadata.labels|app.kubernetes.io/instance");
}

/* Another tool may have created the ServiceAccount. (deploy_check_existing checks the Secrets.) */
static int check_owners(const struct apply_list *list, struct err *err)
{
	ARRAY_FOR_EACH (object, list->items, list->count) {
		const char *instance = instance_of(object->live);

		if (!object->live || is_kind(object, "ServiceAccount") || is_kind(object, "Secret"))
			continue;
		if (!manifest_is_ours(object->live))
			return deploy_refuse_foreign(object->resource, object->live, err);
		/* "x" and "x-client" both have a Service of the second name. */
		if (instance && !str_equal(instance, instance_of(object->json)))
			return deploy_refuse_other_cluster(object->resource, instance, err);
	}
	return 0;
}

struct apply_object *deploy_plan_object(const struct deploy_plan *plan, const char *kind)
{
	for (size_t i = 0; i < plan->objects.count; i++)
		if (is_kind(&plan->objects.items[i], kind))
			return &plan->objects.items[i];
	return NULL;
}

struct apply_object *deploy_plan_set(const struct deploy_plan *plan)
{
	return deploy_plan_object(plan, "StatefulSet");
}

int deploy_locate(struct kube_client *client, const struct manifest_settings *settings, int64_t deadline_ms,
                  struct deploy_plan *plan, struct err *err)
{
	strv_add(&plan->sets, settings->name);
	if (apply_locate(client, MANIFEST_MANAGED_BY, &plan->objects, settings->namespace_name, deadline_ms, err) < 0)
		return err->kind == ERR_INVALID && deploy_plan_object(plan, "Certificate")
		           ? err_hint(err, VALUES_ISSUER " needs cert-manager: install it first")
		           : -1;
	if (plan->blind)
		return client ? apply_read_what_may_be(client, &plan->objects, deadline_ms, err) : 0;
	return apply_read(client, &plan->objects, deadline_ms, err) < 0 ? -1 : check_owners(&plan->objects, err);
}

/* "maxUnavailable 2 and partition 1": what keeps servers from being updated one by one. NULL: nothing does. */
static char *foreign_strategy(const struct kube_statefulset *set)
{
	_cleanup_strv_ struct strv settings = STRV_INIT;

	if (str_equal(set->update_strategy, "Recreate"))
		strv_add(&settings, "type Recreate");
	else if (kube_statefulset_at_once(set) > 1)
		strv_addf(&settings, "maxUnavailable %s", set->max_unavailable);
	if (set->partition > 0)
		strv_addf(&settings, "partition %" PRId64, set->partition);
	return settings.count > 0 ? strv_join(&settings, ", ", " and ") : NULL;
}

static void warn_strategy(const cJSON *live, struct deploy_plan *plan)
{
	_cleanup_(kube_statefulset_release) struct kube_statefulset set = KUBE_STATEFULSET_INIT;
	_cleanup_err_ struct err ignored = ERR_INIT;
	_cleanup_free_ char *foreign = NULL;

	if (live && kube_statefulset_decode(live, &set, &ignored) == 0)
		foreign = foreign_strategy(&set);
	if (foreign)
		strv_addf(&plan->warnings,
		          "the updateStrategy of statefulset.apps/%s has %s: deploy resets it, so that every server is "
		          "updated, one at a time",
		          set.name, foreign);
}

/* Kubernetes would refuse the Service, when other objects are changed already. */
static int check_address(const struct deploy_request *request, const struct apply_list *list, struct err *err)
{
	ARRAY_FOR_EACH (object, list->items, list->count) {
		const char *wanted = json_string_at(object->json, "spec.clusterIP");
		const char *live = json_string_at(object->live, "spec.clusterIP");

		if (!wanted || !live || !parse_is_ip(wanted) || !parse_is_ip(live) || str_equal(wanted, live))
			continue;
		err_set(err, ERR_REFUSED, "%s has the clusterIP %s, which cannot be changed to %s", object->resource,
		        live, wanted);
		return printed_hint(err, deploy_target(request),
		                    "write that address in the values; or deploy again after this command, which cuts "
		                    "off its clients until then: kubectl delete service %s-client {namespace}",
		                    request->name);
	}
	return 0;
}

static int plan_existing(struct kube_client *client, const struct deploy_request *request,
                         const struct deploy_existing *existing, int64_t deadline_ms, struct deploy_plan *plan,
                         struct err *err)
{
	struct manifest_settings settings = deploy_resolve(request, existing);
	_cleanup_(deploy_secrets_release) struct deploy_secrets secrets = DEPLOY_SECRETS_INIT;
	_cleanup_(deploy_values_release) struct deploy_values values = { 0 };
	int status;

	deploy_take_values(request, existing, &settings, &values, plan);
	set_tls(request, existing, &settings, plan);
	set_acls(request, existing, &settings, plan);
	deploy_plan_renewal(request, existing, &settings, plan);
	deploy_plan_issuer(existing, &settings, plan);
	if (deploy_plan_early_expiry(client, request, existing, deadline_ms, plan, err) < 0)
		return -1;
	warn_strategy(existing->set, plan);
	status = existing->set ? user_config_check_backend(existing->extra, settings.extra, err)
	                       : manifest_check_volume(&settings, err);
	if (status < 0 || deploy_make_secrets(request, existing, &settings, &secrets, err) < 0)
		return -1;
	/* New tokens must be registered with Consul. */
	plan->sets_up_acls |= settings.secrets.tokens != NULL;
	plan->new_secrets = secrets.any;
	plan->exists = existing->state == DEPLOY_LIVE;
	plan->stopped_s = existing->stopped_s;
	plan->rejoin_age_max_s = user_config_rejoin_age_max_s(settings.extra);
	deploy_set_names(request, existing, &settings);
	if (!existing->set)
		manifest_warn_replicas(settings.replicas, &plan->warnings);
	deploy_add_objects(&settings, existing, &plan->objects);
	if (deploy_locate(client, &settings, deadline_ms, plan, err) < 0 ||
	    check_address(request, &plan->objects, err) < 0)
		return -1;
	if (!plan->blind)
		deploy_merge(request, existing, &settings, plan);
	return deploy_plan_removed(client, request, existing, deadline_ms, plan, err);
}

/* ----------------------------------------------------------------------- a cluster that comes back */

static char *summary_of(const struct deploy_request *request, const struct deploy_existing *existing)
{
	const struct deploy_request nothing = { .namespace_name = request->namespace_name, .name = request->name };
	struct manifest_settings was = deploy_resolve(&nothing, existing);
	_cleanup_free_ char *text = xasprintf(
	    "%" PRId64 " server%s of %s, datacenter %s, %s, %s%s", was.replicas, PLURAL(was.replicas), was.image,
	    was.datacenter, manifest_tls_of(existing->config) == MANIFEST_TLS_OFF ? "no TLS" : "TLS",
	    manifest_acls_of(existing->config) == MANIFEST_ACLS_OFF ? "no ACLs" : "ACLs",
	    manifest_mesh_of(existing->config) ? ", service mesh" : "");

	return str_visible(text, 0);
}

static bool has_other_volumes(const struct deploy_request *request, const struct deploy_data *data)
{
	return (request->storage_size && data->size && !manifest_same_quantity(request->storage_size, data->size)) ||
	       (request->storage_class && data->class && !str_equal(request->storage_class, data->class));
}

/*
 * Stopped servers all start at once, so they can take any change but that of their number and volumes. Pods that are
 * left have to be adopted first: only the servers of a StatefulSet can be replaced one at a time.
 */
static int plan_former(struct kube_client *client, const struct deploy_request *request,
                       const struct deploy_existing *existing, int64_t deadline_ms, struct deploy_plan *plan,
                       struct err *err)
{
	const struct deploy_request as_it_was = { .connection = request->connection,
		                                  .namespace_name = request->namespace_name,
		                                  .name = request->name,
		                                  .authority = request->authority,
		                                  .now_s = request->now_s };
	const cJSON *names = json_get(existing->values, VALUES_NAMES);
	/* Only servers that run get a certificate without some names, and only the former values tell which. */
	bool renames = request->values && names && !cJSON_Compare(names, json_get(request->values, VALUES_NAMES), true);
	bool adopts = existing->state == DEPLOY_ORPHANED, waits = adopts || request->needs_servers || renames;
	const struct apply_object *set;

	plan->former = (struct deploy_recreate){
		.summary = summary_of(request, existing),
		.image = xstrdup_null(json_string_at(manifest_consul_container(existing->set), "image")),
		.wanted_image = xstrdup_null(request->image),
		.claim = cJSON_Duplicate(existing->former_claim, true),
		.adopts = adopts,
	};
	if (waits && existing->mounted.name) {
		err_set(err, ERR_REFUSED, "cluster \"%s\" must come back with secret/%s, which it had", request->name,
		        existing->mounted.name);
		return err_hint(err, "run deploy without --values first");
	}
	if (existing->known_by_pod && !request->values)
		strv_add(&plan->losses,
		         "values and edits of the pod template, if the cluster had any (give --values FILE, or "
		         "allow list on controllerrevisions)");
	if (plan_existing(client, waits ? &as_it_was : request, existing, deadline_ms, plan, err) < 0)
		return -1;
	set = deploy_plan_set(plan);
	if (set && existing->has_old_pods)
		manifest_set_rolling(set->json, false);
	plan->unfinished |= waits || has_other_volumes(request, &existing->data) ||
	                    (request->replicas && request->replicas != json_int_at(existing->set, "spec.replicas", 1));
	return 0;
}

/* -------------------------------------------------------------------------------------- every plan */

/* A version alone ("1.21") is one of the image in use, or of the default one. */
static char *wanted_image(const struct deploy_request *request, const struct deploy_existing *existing)
{
	return upgrade_image_for(
	    request->image, or_else(json_string_at(manifest_consul_container(existing->set), "image"), MANIFEST_IMAGE));
}

int deploy_plan(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
                struct deploy_plan *ret_plan, struct err *err)
{
	_cleanup_(deploy_existing_release) struct deploy_existing existing = DEPLOY_EXISTING_INIT;
	struct deploy_request full = *request;
	_cleanup_free_ char *image = NULL;

	if (deploy_read_existing(client, request, deadline_ms, &existing, err) < 0 ||
	    (!existing.set && (deploy_read_former(client, request, deadline_ms, &existing, err) < 0 ||
	                       deploy_read_named_tls(client, request, deadline_ms, &existing, err) < 0)))
		return -1;
	image = wanted_image(request, &existing);
	full.image = image;
	if ((!existing.set && deploy_complete_request(&existing, &full, ret_plan, err) < 0) ||
	    deploy_check_existing(&full, &existing, err) < 0)
		return -1;
	deploy_define(&full, &existing, ret_plan);
	if (existing.set && existing.state != DEPLOY_LIVE)
		return plan_former(client, &full, &existing, deadline_ms, ret_plan, err);
	return plan_existing(client, &full, &existing, deadline_ms, ret_plan, err);
}

int deploy_plan_as_new(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
                       struct deploy_plan *ret_plan, struct err *err)
{
	_cleanup_free_ char *domain = xstrdup_null(request->cluster_domain);
	/* As if nothing existed; the new Secrets are not sent. */
	struct deploy_existing existing = {
		.gossip.known = true,
		.authority.known = true,
		.tls.known = true,
		.acl.known = true,
		.bootstrap.known = true,
		.authority_pair = KEY_PAIR_INIT,
		.cluster_domain = domain,
		.is_blind = true,
	};
	_cleanup_free_ char *image = wanted_image(request, &existing);
	struct deploy_request full = *request;

	full.image = image;
	ret_plan->blind = true;
	deploy_define(&full, &existing, ret_plan);
	return plan_existing(client, &full, &existing, deadline_ms, ret_plan, err);
}

/* ------------------------------------------------------------------------------- what it comes to */

/* Kubernetes does not replace them by itself: an earlier deploy was interrupted, or a partition is set. */
static bool keeps_old_pods(const cJSON *live)
{
	if (str_equal(json_string_at(live, "spec.updateStrategy.type"), "OnDelete"))
		return true;
	return json_int_at(live, "spec.updateStrategy.rollingUpdate.partition", 0) > 0 &&
	       !str_equal(json_string_at(live, "status.currentRevision"),
	                  json_string_at(live, "status.updateRevision"));
}

bool deploy_would_restart(const struct deploy_plan *plan)
{
	const struct apply_object *set = deploy_plan_set(plan);

	if (!set || !set->live)
		return false;
	return keeps_old_pods(set->live) ||
	       (set->result ? difference_restarts(set->live, set->result) : merge_replaces_pods(set->json, set->live));
}

/* -------------------------------------------------------------------------------------- files' plan */

static int plan_file_set(struct apply_object *object, struct command_target target, struct deploy_plan *plan,
                         struct err *err)
{
	cJSON *spec = json_member(object->json, "spec");
	const char *name = json_string_at(object->json, "metadata.name");
	int64_t wanted = json_int_at(spec, "replicas", 0), live = json_int_at(object->live, "spec.replicas", 1);

	if (manifest_runs_consul(object->json))
		strv_add(&plan->sets, name);
	if (!object->live || !cJSON_IsObject(spec))
		return 0;
	if (json_get(spec, "template") && json_at(object->live, "metadata.annotations|" MANIFEST_ANNOTATION_VALUES) &&
	    !json_at(object->json, "metadata.annotations|" MANIFEST_ANNOTATION_VALUES))
		strv_addf(&plan->losses, "%s: the values that `deploy --values` has set", object->resource);
	apply_take_defaults(object->json, object->live);
	object->is_part = !json_get(spec, "template");
	if (!json_get(spec, "replicas"))
		json_set(spec, "replicas", json_int(live));
	else if (wanted != live)
		return deploy_refuse_scaling((struct command_target){ target.connection, target.namespace_name, name },
		                             wanted, live, err);
	return 0;
}

bool deploy_is_cluster(const struct deploy_plan *plan, const struct apply_object *object)
{
	const char *name = json_string_at(object->json, "metadata.name");

	return object->live && is_kind(object, "StatefulSet") && name && strv_contains(&plan->sets, name);
}

int deploy_plan_files(struct kube_client *client, const char *namespace_name, int64_t deadline_ms,
                      struct deploy_plan *plan, struct err *err)
{
	if (apply_locate(client, MANIFEST_MANAGED_BY, &plan->objects, namespace_name, deadline_ms, err) < 0 ||
	    apply_read(client, &plan->objects, deadline_ms, err) < 0)
		return -1;
	ARRAY_FOR_EACH (object, plan->objects.items, plan->objects.count)
		if (is_kind(object, "StatefulSet") &&
		    plan_file_set(object, kube_client_target(client, namespace_name, NULL), plan, err) < 0)
			return err_wrap(err, "%s", object->source);
	return 0;
}

/* ---------------------------------------------------------------------------------------- as text */

/* Existing Secrets are not applied, and not shown. */
static bool is_shown(const struct apply_object *object)
{
	return !(object->create_only && object->live);
}

char *deploy_plan_yaml(const struct deploy_plan *plan)
{
	struct buf out = { .max = BUF_TEXT_MAX, .secret = true };

	for (size_t i = 0; i < plan->objects.count; i++) {
		_cleanup_secret_ char *text = yaml_text(plan->objects.items[i].json);

		if (is_shown(&plan->objects.items[i]))
			buf_addf(&out, "---\n%s", text);
	}
	return buf_detach(&out);
}

char *deploy_plan_json(const struct deploy_plan *plan)
{
	cJSON *items = cJSON_CreateArray();
	_cleanup_json_ cJSON *list =
	    json_object("apiVersion", json_string("v1"), "kind", json_string("List"), "items", items, NULL);

	/* References: the list borrows the objects. */
	for (size_t i = 0; i < plan->objects.count; i++)
		if (is_shown(&plan->objects.items[i]))
			cJSON_AddItemReferenceToArray(items, plan->objects.items[i].json);
	return json_text_pretty(list);
}
