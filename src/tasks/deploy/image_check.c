#include "tasks/deploy/image_check.h"

/* Pulling an image may take minutes. */
#define POD_TIMEOUT_MS ((int64_t)5 * 60 * 1000)
/* A progress line is shown if the check takes longer than this. */
#define QUIET_MS 3000

/* This struct holds the state of the progress line while the plugin waits for the pod. */
struct checking {
	const struct deploy_wait_output *output;
	char *line;
	int64_t started_ms;
	bool shown;
};

static const char *image_of(const struct apply_object *set)
{
	const char *image = json_string_at(manifest_consul_container(set->json), "image");

	return image ? image : "";
}

/*
 * Returns a new string that identifies the StatefulSet, its image and its Consul settings. run->validated stores these
 * strings, so that later rounds of the deploy do not validate the same combination again.
 */
static char *key_of(const struct apply_object *set)
{
	_cleanup_(validate_files_release) struct validate_files files = { 0 };

	if (validate_files(set->json, &files) < 0)
		return xasprintf("%s %s", set->resource, image_of(set));
	return xasprintf("%s %s %s %s", set->resource, image_of(set), files.server, files.extra);
}

static int conclude(struct deploy_run *run, const struct apply_object *set, const struct validation *validation,
                    struct err *err)
{
	const char *words = validation->words ? validation->words : "no reason was given";

	if (validation->outcome == VALIDATE_ACCEPTED)
		strv_take(&run->validated, key_of(set));
	if (validation->outcome == VALIDATE_REFUSED) {
		err_set(err, ERR_REFUSED, "Consul rejects the settings: %s", words);
		return err_hint(err, "no server was changed; correct the settings, and run the command again");
	}
	if (validation->outcome != VALIDATE_NO_IMAGE && validation->outcome != VALIDATE_UNFIT)
		return 0;
	err_set(err, ERR_REFUSED, "the image %s cannot be used: %s", image_of(set), words);
	if (validation->outcome == VALIDATE_UNFIT)
		return err_hint(
		    err, "no server was changed; use an image that contains this program, such as " MANIFEST_IMAGE
		         ", or your own manifests with a different readiness probe (-f)");
	err_set_cause(err, ERR_CAUSE_OPTION, "image");
	return err_hint(
	    err, "no server was changed; check the name and the tag, and whether the nodes can reach the registry%s",
	    set->source ? "" : "; use --image IMAGE to choose a different image");
}

/* ------------------------------------------------------------------------------------------ in a server */

static const struct server *find_server(const struct cluster_state *state, const char *image)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server_is_running(server) && str_equal(server->container->image, image))
			return server;
	return NULL;
}

static int ask_server(const struct deploy_run *run, const struct apply_object *set, struct validation *ret,
                      struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_err_ struct err failure = ERR_INIT;
	const struct server *server;

	if (deploy_observe(run, json_string_at(set->json, "metadata.name"), &state, &failure) < 0)
		return failure.kind == ERR_INTERRUPTED ? err_move(err, &failure) : 0;
	server = find_server(&state, image_of(set));
	if (!server)
		return 0;
	return validate_in_server(run->cluster->client, server, set->json,
	                          cluster_deadline(run->cluster, REQUEST_VERDICT), ret, err);
}

/* --------------------------------------------------------------------------------------------- in a pod */

static void show_waiting(void *context)
{
	struct checking *checking = context;

	if (!checking->shown && clock_monotonic_ms() - checking->started_ms >= QUIET_MS) {
		_cleanup_free_ char *block = xasprintf("%s\n", checking->line);

		checking->output->show(checking->output->context, block, checking->line);
		checking->shown = true;
	}
}

static const struct apply_object *find_planned(const struct apply_list *objects, const char *kind, const char *name)
{
	return name ? apply_list_find(objects, kind, name) : NULL;
}

/*
 * Returns whether the ServiceAccount of the StatefulSet already exists. A ServiceAccount that is not in the list
 * `objects` is assumed to exist.
 */
static bool has_account(const struct apply_list *objects, const cJSON *set)
{
	const struct apply_object *account =
	    find_planned(objects, "ServiceAccount", json_string_at(set, "spec.template.spec.serviceAccountName"));

	return !account || account->live;
}

static const char *secret_to_come(const struct apply_list *objects, const cJSON *references)
{
	JSON_FOR_EACH (reference, references) {
		const struct apply_object *secret = find_planned(objects, "Secret", json_string_at(reference, "name"));

		if (secret && !secret->live)
			return secret->resource;
	}
	return NULL;
}

/*
 * Returns the name of an object that is needed to pull the image and has not been created yet, or NULL if there is
 * none. The user's files may contain the image pull Secret or its ServiceAccount, and the image cannot be pulled until
 * they are applied.
 */
static const char *pull_secret_to_come(const struct apply_list *objects, const cJSON *set)
{
	const cJSON *spec = json_at(set, "spec.template.spec");
	const char *account_name = json_string_at(spec, "serviceAccountName");
	const struct apply_object *account =
	    find_planned(objects, "ServiceAccount", account_name ? account_name : "default");
	const char *of_pod = secret_to_come(objects, json_get(spec, "imagePullSecrets"));

	if (of_pod || !account)
		return of_pod;
	if (!account->live && json_get(account->json, "imagePullSecrets"))
		return account->resource;
	return secret_to_come(objects, json_get(account->json, "imagePullSecrets"));
}

static int ask_pod(const struct deploy_run *run, const struct apply_list *objects, const struct apply_object *set,
                   struct validation *ret, struct err *err)
{
	const struct deploy_wait_output *output = &run->user.waiting;
	struct consul_cluster *cluster = run->cluster;
	struct checking checking = { .output = output, .started_ms = clock_monotonic_ms() };
	struct validate_pod_options options = {
		.namespace_name = cluster->namespace_name,
		.set_name = json_string_at(set->json, "metadata.name"),
		.set = set->result ? set->result : set->json,
		.has_account = has_account(objects, set->json),
		.deadline_ms = cluster_timeout_end(cluster, POD_TIMEOUT_MS),
		.lease = lease_check_of(cluster),
		.waiting = show_waiting,
		.context = &checking,
	};
	_cleanup_free_ char *path = NULL;
	int status, interrupt_fd;

	if (run->mode == DEPLOY_PREFLIGHT)
		progress_notify(&run->user.progress,
		                "Checking the image %s in a temporary pod, which is deleted afterwards.",
		                image_of(set));
	checking.line = xasprintf("waiting for a pod that checks the image %s", image_of(set));
	output->begin(output->context, cluster);
	status = validate_in_pod(cluster->client, &options, &path, ret, err);
	/* Interrupts are disabled here so that the pod is deleted even after Ctrl-C. */
	interrupt_fd = loop_set_interrupt(kube_client_loop(cluster->client), -1);
	validate_delete_pod(cluster->client, path, kube_deadline(cluster->client, REQUEST_OPTIONAL, CLOCK_NEVER));
	loop_set_interrupt(kube_client_loop(cluster->client), interrupt_fd);
	output->end(output->context, cluster, NULL);
	free(checking.line);
	return status;
}

/* ------------------------------------------------------------------------------------------------ both */

int deploy_ask_consul(const struct deploy_run *run, const struct apply_list *objects, const struct apply_object *set,
                      bool in_pod, struct validation *ret, struct err *err)
{
	return in_pod ? ask_pod(run, objects, set, ret, err) : ask_server(run, set, ret, err);
}

static int validate(struct deploy_run *run, const struct apply_list *objects, const struct apply_object *set,
                    bool in_pod, struct err *err)
{
	_cleanup_(validation_release) struct validation validation = VALIDATION_INIT;

	if (run->effects->validate(run, objects, set, in_pod, &validation, err) < 0 ||
	    conclude(run, set, &validation, err) < 0)
		return -1;
	if (in_pod && validation.outcome == VALIDATE_UNKNOWN) {
		progress_notify(&run->user.progress,
		                "Warning: Consul could not validate the settings and the image in advance: %s",
		                validation.words ? validation.words : "no reason was given");
		strv_take(&run->validated, key_of(set));
	}
	return 0;
}

int deploy_validate(struct deploy_run *run, const struct apply_list *objects, const struct apply_object *set,
                    const cJSON *live, bool in_pod, struct err *err)
{
	_cleanup_free_ char *key = key_of(set);
	const char *waits_for = pull_secret_to_come(objects, set->json);

	if (run->request.unchecked || run->request.rollback || !validate_is_needed(set->json, live) ||
	    strv_contains(&run->validated, key))
		return 0;
	if (!in_pod)
		return set->live ? validate(run, objects, set, false, err) : 0;
	if (run->apply_mode != APPLY_FOR_REAL)
		strv_addf(&run->unchecked,
		          "not checked, because a dry run starts no pod: whether the nodes can pull %s, and whether "
		          "Consul in that image accepts the settings; use --preflight to check both",
		          image_of(set));
	else if (waits_for)
		progress_notify(
		    &run->user.progress,
		    "Warning: the image was not checked in advance, because pulling it requires %s, which does "
		    "not exist yet",
		    waits_for);
	else
		return validate(run, objects, set, true, err);
	return 0;
}

int deploy_validate_stages(struct deploy_run *run, const struct deploy_round *round, bool in_pod, struct err *err)
{
	const struct deploy_existing *existing = &round->observed.existing;
	const cJSON *live = deploy_has_servers(existing) ? existing->set : NULL;

	ARRAY_FOR_EACH (stage, round->plan.stages, round->plan.count) {
		const struct apply_list *objects = &stage->objects.applied;

		if (stage->kind == STAGE_OBJECTS &&
		    (stage->is_final || stage->step.image != round->wanted.settings.image) &&
		    deploy_validate(run, objects, apply_list_find(objects, "StatefulSet", NULL), live, in_pod, err) < 0)
			return -1;
	}
	return 0;
}
