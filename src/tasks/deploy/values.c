#include "tasks/deploy/values.h"

#include "consul/manifest/values.h"
#include "consul/model/labels.h"
#include "kube/rest/resource.h"
#include "tasks/clients/declared.h"
#include "util/format.h"

/* Adds the values stored on the StatefulSet to the JSON object `file`, after its existing keys. */
static int add_stored(const cJSON *set, cJSON *file, struct err *err)
{
	_cleanup_json_ cJSON *values = NULL, *server = NULL, *config = NULL;

	if (values_stored(json_at(set, "metadata.annotations"), &values, err) < 0 ||
	    manifest_configuration(json_at(set, "spec.template"), &server, &config, err) < 0)
		return -1;
	if (!values)
		values = cJSON_CreateObject();
	/* The Consul settings are taken from the pod template, because --set-config may have changed them. */
	json_set(values, "config", config && (config->child || cJSON_IsString(config)) ? TAKE(config) : NULL);
	while (values->child)
		cJSON_AddItemToArray(file, cJSON_DetachItemViaPointer(values, values->child));
	return 0;
}

static int add_options(struct deploy_run *run, cJSON *file, struct err *err)
{
	_cleanup_(deploy_existing_release) struct deploy_existing existing = { 0 };
	struct cluster_settings definition;
	struct unfinished_change paused;
	cJSON *schedule = NULL;

	if (deploy_read_existing(run->cluster->client, deploy_target(&run->request), deploy_deadline_ms(run), &existing,
	                         err) < 0)
		return -1;
	if (!existing.set)
		return err_set(err, ERR_NOT_FOUND, "statefulset.apps/%s was deleted during this run",
		               run->request.name);
	definition = deploy_definition(&run->request, &existing);
	FOR_EACH_OPTION_SETTING (setting)
		json_set(file, setting->field.name, setting_value(setting, &definition));
	/* A file with these keys would continue or cancel the paused change. */
	paused = unfinished_deploy_of(existing.set);
	if (paused.wants_pause == TRISTATE_YES) {
		if (paused.goal.enables_tls || paused.goal.disables_tls)
			json_set(file, "tls", NULL);
		if (paused.goal.denies)
			json_set(file, "aclDefaultPolicy", NULL);
		progress_notify(&run->user.progress, "Warning: these values omit %s, because that change is paused",
		                unfinished_pause_subject(&paused));
	}
	if (schedule_read(run->cluster, deploy_deadline_ms(run), &schedule, err) < 0)
		return -1;
	json_set(file, SCHEDULE_KEY, schedule);
	return 0;
}

/* A file without the declared clients would revoke them. */
static int add_clients(const struct deploy_run *run, cJSON *file, struct err *err)
{
	_cleanup_(declaration_release) struct declaration stored = { 0 };

	if (declared_read_stored(run->cluster, deploy_deadline_ms(run), &stored, err) == 0) {
		json_set(file, DECLARATION_KEY, declaration_values(&stored));
		return 0;
	}
	if (err->kind != ERR_FORBIDDEN)
		return -1;
	progress_notify(&run->user.progress, "Warning: these values omit any declared clients: %s", err->message);
	err_release(err);
	return 0;
}

static int refuse_foreign(const struct deploy_run *run, const cJSON *set, struct err *err)
{
	const struct command_target target = cluster_target(run->cluster);
	_cleanup_(owner_release) struct owner owner = { 0 };
	_cleanup_free_ char *release = NULL;

	err_set(err, ERR_REFUSED, "statefulset.apps/%s was not created by `deploy`, so there are no values to show",
	        run->request.name);
	owner_read(set, &owner);
	if (owner.kind != OWNER_HELM || (target.connection && target.connection->is_beyond_helm))
		return -1;
	release = shell_quote(owner.release);
	return printed_hint(err, target, "to show the values of its Helm release: helm get values %s {helm}", release);
}

int deploy_read_values(struct deploy_run *run, bool with_options, cJSON **ret_file, struct err *err)
{
	const char *name = run->request.name;
	_cleanup_free_ char *path = kube_object_path(KUBE_STATEFULSETS, run->cluster->namespace_name, name);
	_cleanup_json_ cJSON *set = NULL, *file = cJSON_CreateObject();

	if (kube_client_get(run->cluster->client, path, deploy_deadline_ms(run), &set, err) < 0)
		return -1;
	if (!manifest_is_ours(set))
		return refuse_foreign(run, set, err);
	if (with_options && add_options(run, file, err) < 0)
		return -1;
	if (add_clients(run, file, err) < 0)
		return -1;
	if (add_stored(set, file, err) < 0)
		return err_wrap(err, "statefulset.apps/%s", name);
	*ret_file = TAKE(file);
	return 0;
}
