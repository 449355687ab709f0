#include "consul/observe/discovery/namespace.h"

#include "consul/observe/discovery/statefulset.h"
#include "util/json.h"

struct search {
	struct store *store;
	const struct discover_input *input;
	const cJSON *sets; /* a StatefulSetList */
};

static struct command_target target_of(const struct search *search)
{
	return kube_client_target(store_client(search->store), search->input->namespace_name, search->input->wanted);
}

/*
 * Fails if the namespace does not exist. `own` is the request for the Namespace object. The check always passes if
 * `list` contains a StatefulSet, which proves that the namespace exists. It also passes if the user has no permission
 * to read namespaces.
 */
static int check_namespace(struct command_target target, const cJSON *list, const struct store_entry *own,
                           struct err *err)
{
	const cJSON *items = json_get(list, "items");

	/*
	 * The message is checked too, because a server that is not a Kubernetes API server may respond with "not found"
	 * to any path.
	 */
	if ((items && items->child) || !store_is_absent(own) ||
	    !str_starts_with(store_error(own)->message, "namespaces "))
		return 0;
	err_copy(err, store_error(own));
	return printed_hint(err, target, "kubectl get namespaces {context} lists the namespaces; select one with -n");
}

static int read_maps(const struct search *search, const struct strv *names, struct err *err)
{
	return config_maps_read(search->store, search->input->namespace_name, names, search->input->maps, err);
}

static int find_set(const struct search *search, struct workload *ret, struct err *err)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	if (discover_missing(search->sets, &names, err) < 0 || read_maps(search, &names, err) < 0)
		return -1;
	return discover_other(search->sets, search->input->maps->list, target_of(search), search->input->is_explicit,
	                      &ret->name, err);
}

/* Looks for servers in a Deployment or DaemonSet, or in several StatefulSets. Leaves ret empty if there are none. */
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

int discover_in_namespace(struct store *store, const struct discover_input *input, struct workload *ret,
                          struct err *err)
{
	struct search search = { .store = store, .input = input };
	struct store_entry *sets = store_list(store, KUBE_STATEFULSETS, input->namespace_name, NULL);
	struct store_entry *own = store_get(store, KUBE_NAMESPACES, NULL, input->namespace_name);

	if (store_wait_for(sets, err) < 0 || store_wait_for(own, err) < 0)
		return -1;
	if (store_require(sets, &search.sets, err) < 0)
		return -1;
	if (check_namespace(target_of(&search), search.sets, own, err) < 0)
		return -1;
	return find(&search, ret, err);
}
