#include "consul/discovery/namespace.h"

#include <stdlib.h>
#include <string.h>

#include "consul/discovery/statefulset.h"
#include "util/buf.h"
#include "util/json.h"
#include "util/mem.h"

struct search {
	struct kube_client *client;
	const struct discover_input *input;
	const cJSON *sets; /* a StatefulSetList */
};

static struct command_target target_of(const struct search *search)
{
	return kube_client_target(search->client, search->input->namespace_name, search->input->wanted);
}

/* If there is no StatefulSet at all, the namespace may not exist. Only users who may read namespaces get this error. */
static int check_namespace(struct command_target target, const cJSON *list, struct kube_call *call, struct err *err)
{
	const cJSON *items = json_get(list, "items");

	/* Other servers than Kubernetes' may answer "not found" to any path. */
	if ((items && items->child) || call->err.kind != ERR_NOT_FOUND ||
	    !str_starts_with(call->err.message, "namespaces "))
		return 0;
	err_move(err, &call->err);
	return printed_hint(err, target, "kubectl get namespaces {context} lists the namespaces; -n chooses one");
}

static int read_maps(const struct search *search, const struct strv *names, struct err *err)
{
	return config_maps_read(search->client, search->input->namespace_name, names, search->input->deadline_ms,
	                        search->input->maps, err);
}

static int find_set(const struct search *search, struct workload *ret, struct err *err)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	if (discover_missing(search->sets, &names, err) < 0 || read_maps(search, &names, err) < 0)
		return -1;
	return discover_other(search->sets, search->input->maps->list, target_of(search), search->input->is_explicit,
	                      &ret->name, err);
}

/* Another workload, or several StatefulSets. ret stays empty if there is none. */
static int find_workload(const struct search *search, struct workload *ret, struct err *err)
{
	struct workload_input input = { .connection = target_of(search).connection,
		                        .namespace_name = search->input->namespace_name,
		                        .sets = search->sets,
		                        .pods = search->input->pods,
		                        .wanted = search->input->wanted,
		                        .is_explicit = search->input->is_explicit };
	_cleanup_strv_ struct strv names = STRV_INIT;

	workload_missing(&input, &names);
	if (read_maps(search, &names, err) < 0)
		return -1;
	input.config_maps = search->input->maps->list;
	if (workload_find(&input, ret, err) < 0)
		return -1;
	if (!ret->name || search->input->any_workload)
		return 0;
	if (ret->kind != KUBE_STATEFULSET)
		workload_refuse(&input, ret, err);
	workload_release(ret);
	return err_is_set(err) ? -1 : 0;
}

static int find(const struct search *search, struct workload *ret, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;

	if (find_set(search, ret, &failure) == 0)
		return 0;
	if (failure.kind == ERR_NOT_FOUND && search->input->pods && find_workload(search, ret, err) < 0)
		return -1;
	if (!ret->name)
		return err_move(err, &failure);
	err_move(&ret->otherwise, &failure);
	return 0;
}

int discover_in_namespace(struct kube_client *client, const struct discover_input *input, struct workload *ret,
                          struct err *err)
{
	struct search search = { .client = client, .input = input };
	_cleanup_free_ char *sets_path = kube_path("/apis/apps/v1", input->namespace_name, "statefulsets", NULL);
	_cleanup_buf_ struct buf namespace_path = BUF_TEXT;
	struct kube_call calls[2] = { { .method = KUBE_GET }, { .method = KUBE_GET } };
	int status;

	buf_adds(&namespace_path, "/api/v1/namespaces/");
	buf_add_url(&namespace_path, input->namespace_name);
	calls[0].path = sets_path;
	calls[1].path = buf_text(&namespace_path);
	status = kube_client_perform(client, calls, ARRAY_SIZE(calls), input->deadline_ms, err);
	if (status == 0 && err_is_set(&calls[0].err))
		status = err_move(err, &calls[0].err);
	if (status == 0)
		status = check_namespace(target_of(&search), calls[0].json, &calls[1], err);
	search.sets = calls[0].json;
	if (status == 0)
		status = find(&search, ret, err);
	for (size_t i = 0; i < ARRAY_SIZE(calls); i++)
		kube_call_release(&calls[i]);
	return status;
}
