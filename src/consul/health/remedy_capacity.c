/* See include/consul/health/remedy.h: commands that give servers more room, or free some. */
#include "consul/health/remedy.h"

#include <inttypes.h>
#include <string.h>

#include "consul/model/data_volume.h"
#include "consul/model/encryption.h"
#include "consul/model/owner_advice.h"
#include "kube/objects/quota.h"
#include "util/format.h"
#include "util/mem.h"

/* More names make a command that cannot be read. */
#define CLIENTS_NAMED_MAX 8

/* Twice a quantity as the API server returns it, an integer and a unit: "10Gi". New string; NULL: it is none. */
static char *doubled(const char *quantity)
{
	size_t digits = quantity ? strspn(quantity, "0123456789") : 0;
	_cleanup_free_ char *number = digits > 0 ? xstrndup(quantity, digits) : NULL;
	int64_t amount;

	if (!number || str_to_int64(number, &amount) < 0 || amount > INT64_MAX / 2 ||
	    quantity[digits + strspn(quantity + digits, "EPTGMKkim")])
		return NULL;
	return xasprintf("%" PRId64 "%s", 2 * amount, quantity + digits);
}

/* Twice the largest claim, for all servers: they store the same. */
static char *deploy_size(const struct snapshot *snapshot)
{
	const char *largest = NULL;

	for (size_t i = 0; i < snapshot->server_count; i++) {
		const struct kube_claim *claim = data_home_claim(snapshot, &snapshot->servers[i]);

		if (claim && kube_quantity(claim->requested) > kube_quantity(largest))
			largest = claim->requested;
	}
	return snapshot->other_count == 0 && encryption_is_ours(&snapshot->set) ? doubled(largest) : NULL;
}

/* One command for each size that the claims have. */
static void patch_claims(const struct diagnosis *diagnosis, const struct group *group, struct finding *finding)
{
	_cleanup_strv_ struct strv sizes = STRV_INIT, commands = STRV_INIT;
	_cleanup_free_ char *text = NULL;

	for (size_t i = 0; i < group->count; i++) {
		const struct kube_claim *claim = data_home_claim(diagnosis->snapshot, group->places[i]->server);
		_cleanup_free_ char *size = claim ? doubled(claim->requested) : NULL;

		if (!size) {
			finding_set_command(finding, "kubectl consul explain volume-full");
			return;
		}
		strv_add_once(&sizes, claim->requested);
	}
	for (size_t k = 0; k < sizes.count; k++) {
		_cleanup_strv_ struct strv names = STRV_INIT;
		_cleanup_free_ char *size = doubled(sizes.items[k]), *words = NULL;

		for (size_t i = 0; i < group->count; i++) {
			const struct kube_claim *claim = data_home_claim(diagnosis->snapshot, group->places[i]->server);

			if (claim && str_equal(claim->requested, sizes.items[k]))
				strv_add(&names, claim->name);
		}
		words = shell_words(&names);
		strv_take(&commands, where_text(finding->where,
		                                "kubectl patch pvc%s {namespace} -p "
		                                "'{\"spec\":{\"resources\":{\"requests\":{\"storage\":\"%s\"}}}}'",
		                                words, size));
	}
	text = strv_join(&commands, " && ", " && ");
	finding_set_command(finding, "%s", text);
}

void remedy_volumes(const struct diagnosis *diagnosis, const struct group *group, struct finding *finding)
{
	_cleanup_free_ char *size = deploy_size(diagnosis->snapshot);

	if (size)
		finding_set_command(finding, "kubectl consul deploy --storage-size %s {set}", size);
	else
		patch_claims(diagnosis, group, finding);
}

bool remedy_replace(const struct diagnosis *diagnosis, const struct place *place, struct finding *finding)
{
	const struct snapshot *snapshot = diagnosis->snapshot;

	if (!diagnosis_works(diagnosis) || snapshot_size(snapshot) < 3 || place->server->ordinal < 0 ||
	    !data_home_claim(snapshot, place->server))
		return false;
	FOR_EACH_PLACE (other, diagnosis)
		if (other != place && other->wanted && !other->live)
			return false;
	finding_set_command(finding, "kubectl consul replace %s {set}", place->word);
	return true;
}

/* Kubernetes does not replace pods while others are not ready. Those whose data would go with them are left to the
 * user. */
static char *delete_killed(const struct diagnosis *diagnosis, const struct kube_statefulset *set)
{
	_cleanup_strv_ struct strv pods = STRV_INIT;
	_cleanup_free_ char *words = NULL;

	FOR_EACH_PLACE (place, diagnosis) {
		const struct data_home home = data_home_of(diagnosis->snapshot, place->server);

		if (snapshot_set_of(diagnosis->snapshot, place->server) == set && place_is_out_of_memory(place) &&
		    !place->server->pod.ready && !(diagnosis_works(diagnosis) && place->live) &&
		    data_home_outlives_pod(&home))
			strv_add(&pods, place_name(place));
	}
	words = shell_words(&pods);
	return pods.count > 0
	           ? where_text(snapshot_where(diagnosis->snapshot), " && kubectl delete pod%s {namespace}", words)
	           : xstrdup("");
}

/* While the cluster works, a partition leaves the update to `restart`. False: there is no owner. */
static bool remedy_owners_memory(const struct diagnosis *diagnosis, const char *limit, struct finding *finding)
{
	const struct snapshot *snapshot = diagnosis->snapshot;
	bool works = diagnosis_works(diagnosis);
	_cleanup_free_ char *values = xasprintf("server.resources.limits.memory=%s,server.updatePartition=%" PRId64,
	                                        limit, works ? snapshot->set.replicas : 0);
	_cleanup_free_ char *command = NULL, *then = NULL;

	if (snapshot->owner.kind == OWNER_NONE)
		return false;
	command = owner_way_command(snapshot, values);
	if (!command)
		return remedy_owner(diagnosis, values, "a higher memory limit", finding);
	then = works ? where_text(snapshot_where(snapshot), " && kubectl consul restart {set}")
	             : delete_killed(diagnosis, &snapshot->set);
	finding_set_command(finding, "%s%s", command, then);
	return true;
}

void remedy_memory(const struct diagnosis *diagnosis, const struct place *place, struct finding *finding)
{
	const struct kube_statefulset *set = snapshot_set_of(diagnosis->snapshot, place->server);
	const struct kube_container *container = place->server->container;
	const struct data_home home = data_home_of(diagnosis->snapshot, place->server);
	_cleanup_free_ char *limit = container ? doubled(container->memory_limit) : NULL;
	_cleanup_free_ char *name = NULL, *set_word = NULL, *then = NULL;

	if (limit && set == &diagnosis->snapshot->set && remedy_owners_memory(diagnosis, limit, finding))
		return;
	/* The update replaces every pod. */
	if (!limit || set->workload != KUBE_STATEFULSET || !data_home_outlives_pod(&home)) {
		finding_set_command(finding, "kubectl consul explain memory-near-limit");
		return;
	}
	name = shell_word(container->name);
	set_word = shell_word(set->name);
	then = delete_killed(diagnosis, set);
	finding_set_command(finding, "kubectl set resources statefulset/%s {namespace} -c %s --limits=memory=%s%s",
	                    set_word, name, limit, then);
}

void remedy_connections(const struct diagnosis *diagnosis, int64_t limit, struct finding *finding)
{
	if (limit > 0 && limit < INT32_MAX && encryption_is_ours(&diagnosis->snapshot->set))
		finding_set_command(finding,
		                    "kubectl consul deploy --set-config 'limits { http_max_conns_per_client = %" PRId64
		                    " }' {set}",
		                    limit < 100 ? 200 : 2 * limit);
	else
		remedy_explain(finding);
}

char *remedy_forget_clients(const struct snapshot *snapshot, const struct strv *names)
{
	const struct where where = snapshot_where(snapshot);
	_cleanup_free_ char *words = shell_words(names);

	if (names->count == 1)
		return where_text(where, "kubectl consul exec {set} -- force-leave -prune --%s", words);
	if (names->count <= CLIENTS_NAMED_MAX)
		return where_text(
		    where, "for n in%s; do kubectl consul exec {set} -- force-leave -prune -- \"$n\"; done", words);
	return where_text(where,
	                  "kubectl consul health {set} -o jsonpath='{range .members[?(@.status==\"failed\")]}{.server} "
	                  "{.name}{\"\\n\"}{end}' "
	                  "| sed -n 's/^false //p' | xargs -r -n 1 kubectl consul exec {set} -- force-leave -prune --");
}
