/* The values of a cluster: from a file, and as a file. */
#include "consul/manifest/values.h"
#include "consul/model/labels.h"
#include "kube/rest/resource.h"
#include "run.h"
#include "util/file.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/yaml.h"

/* Largest values file: comments included, twice what can be stored. */
#define VALUES_FILE_MAX (2 * VALUES_TEXT_MAX)

int deploy_read_values(const char *path, struct values_file *ret_file, struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_INIT(VALUES_FILE_MAX);
	_cleanup_free_ char *shown = str_visible(path, 512);

	if (file_read_text(str_equal(path, "-") ? "/dev/stdin" : path, &text, err) < 0)
		return err_wrap(err, "--values");
	if (values_parse(buf_text(&text), text.len, deploy_file_options, ret_file, err) < 0)
		return err_wrap(err, "--values %s", shown);
	return 0;
}

/* After the keys that file has. */
static int print_values(const cJSON *set, cJSON *file, FILE *output, struct err *err)
{
	_cleanup_json_ cJSON *values = NULL, *server = NULL, *config = NULL;
	_cleanup_free_ char *text = NULL;

	if (values_stored(json_at(set, "metadata.annotations"), &values, err) < 0 ||
	    manifest_configuration(json_at(set, "spec.template"), &server, &config, err) < 0)
		return -1;
	if (!values)
		values = cJSON_CreateObject();
	/* Those in effect: --set-config may have changed them. */
	json_set(values, "config", config && (config->child || cJSON_IsString(config)) ? TAKE(config) : NULL);
	while (values->child)
		cJSON_AddItemToArray(file, cJSON_DetachItemViaPointer(values, values->child));
	text = yaml_text(file);
	fputs(text, output);
	return 0;
}

static int read_keys(struct deploy_run *run, cJSON **ret_file, struct err *err)
{
	cJSON *schedule = NULL;

	if (run->options->show_values != DEPLOY_SHOW_ALL) {
		*ret_file = cJSON_CreateObject();
		return 0;
	}
	if (deploy_read_definition(run->cluster->client, &run->request, deploy_deadline_ms(run), ret_file, err) < 0 ||
	    schedule_read(run->cluster, deploy_deadline_ms(run), &schedule, err) < 0)
		return -1;
	json_set(*ret_file, SCHEDULE_KEY, schedule);
	return 0;
}

int deploy_show_values(struct deploy_run *run, struct err *err)
{
	const char *name = run->request.name;
	_cleanup_free_ char *path = kube_object_path(KUBE_STATEFULSETS, run->cluster->namespace_name, name);
	_cleanup_json_ cJSON *set = NULL, *file = NULL;

	if (kube_client_get(run->cluster->client, path, deploy_deadline_ms(run), &set, err) < 0)
		return -1;
	if (!manifest_is_ours(set))
		return err_set(err, ERR_REFUSED, "statefulset.apps/%s was not created by deploy: it has no values",
		               name);
	if (read_keys(run, &file, err) < 0)
		return -1;
	if (print_values(set, file, run->context->output, err) < 0)
		return err_wrap(err, "statefulset.apps/%s", name);
	return 0;
}
