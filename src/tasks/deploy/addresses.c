#include "exposure.h"

#include "apply.h"
#include "tasks/deploy/want/exposure.h"
#include "consul/manifest/ui_service.h"
#include "kube/rest/batch.h"

int deploy_test_exposure(const struct deploy_run *run, const struct deploy_objects *objects, struct err *err)
{
	const struct apply_options options = deploy_apply_options(run, objects, APPLY_ON_SERVER);
	_cleanup_free_ char *name = xasprintf("%s" UI_SUFFIX, run->request.name);
	_cleanup_(apply_list_release) struct apply_list copies = APPLY_LIST_INIT;

	ARRAY_FOR_EACH (object, objects->applied.items, objects->applied.count) {
		_cleanup_err_ struct err refusal = ERR_INIT;
		struct apply_object *copy;

		if (!str_equal(json_string_at(object->json, "metadata.name"), name) || !deploy_object_changes(object))
			continue;
		copy = apply_list_add_like(&copies, cJSON_Duplicate(object->json, true), object);
		if (apply_send(run->cluster->client, copy, &options, &refusal) == 0 || refusal.kind == ERR_FORBIDDEN)
			continue;
		err_move(err, &refusal);
		if (err->kind == ERR_INVALID)
			err_hint(err, "correct \"" VALUES_UI "\" in the values file; nothing was changed");
		return -1;
	}
	return 0;
}

/*
 * Adds a request to the batch for the object whose name is settings->name followed by `suffix`. If `exists` is false,
 * adds no request and returns NULL.
 */
static struct kube_call *start_read(struct kube_batch *batch, const struct manifest_settings *settings, bool exists,
                                    enum kube_resource resource, const char *suffix)
{
	_cleanup_free_ char *name = xasprintf("%s%s", settings->name, suffix);

	return exists ? kube_batch_get(batch, kube_object_path(resource, settings->namespace_name, name)) : NULL;
}

static const cJSON *object_of(const struct kube_call *call, struct strv *notes)
{
	if (!call)
		return NULL;
	if (!err_is_set(&call->err))
		return call->json;
	strv_addf(notes, "Cannot determine an address for access from outside Kubernetes: %s", call->err.message);
	return NULL;
}

static const struct server *find_ready_server(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->pod.ready && server->pod.host_ip)
			return server;
	return NULL;
}

static void print_addresses(const struct deploy_run *run, const struct strv *addresses)
{
	const struct term *term = &run->context->output_term;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	for (size_t i = 0; i < addresses->count; i++) {
		_cleanup_free_ char *shown = term_visible(term, addresses->items[i]);
		_cleanup_free_ char *line = xasprintf("%-8s %s", "outside", shown);

		term_add_line(&out, term, line, "  ");
	}
	fputs(buf_text(&out), run->context->output);
}

void deploy_print_exposure(const struct deploy_run *run, const struct manifest_settings *settings, struct strv *notes)
{
	const cJSON *ui = json_get(settings->values, VALUES_UI);
	const char *secret_name = json_string_at(ui, "ingress.tls.secretName");
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(run->cluster->client, deploy_deadline_ms(run));
	const struct kube_call *client_service =
	    start_read(&batch, settings, exposure_includes_client_service(settings->values), KUBE_SERVICES, "-client");
	const struct kube_call *ui_service = start_read(&batch, settings, ui, KUBE_SERVICES, UI_SUFFIX);
	const struct kube_call *ingress =
	    start_read(&batch, settings, json_get(ui, "ingress"), KUBE_INGRESSES, UI_SUFFIX);
	const struct kube_call *secret = NULL;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_strv_ struct strv addresses = STRV_INIT;
	_cleanup_err_ struct err ignored = ERR_INIT;
	struct exposure_observed observed = { 0 };

	if (secret_name)
		secret = kube_batch_get(&batch, kube_object_path(KUBE_SECRETS, settings->namespace_name, secret_name));
	if (batch.count == 0 || kube_batch_wait(&batch, &ignored) < 0)
		return;
	observed.client_service = object_of(client_service, notes);
	observed.ui_service = object_of(ui_service, notes);
	observed.ingress = object_of(ingress, notes);
	observed.lacks_ingress_secret = secret && secret->err.kind == ERR_NOT_FOUND;
	if (deploy_observe(run, settings->name, &state, &ignored) == 0)
		observed.server = find_ready_server(&state);
	exposure_describe(settings, &observed, &addresses, notes);
	print_addresses(run, &addresses);
}
