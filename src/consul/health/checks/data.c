/* Findings 114 to 117 and 119 report data that would not survive a restart, or that was left behind on older PVCs. */
#include "consul/health/diagnosis.h"
#include "consul/health/remedies/remedy.h"
#include "consul/model/settings/data_volume.h"
#include "util/format.h"
#include "util/mem.h"

/*
 * A finding reports older PVCs that no pod mounts, because they may hold the servers' former data. The finding appears
 * only while the servers' current PVCs are younger than this limit. After that, the current data matters more than the
 * old data.
 */
#define NEW_CLAIMS_S ((int64_t)7 * 24 * 3600)

/*
 * Adds to group the servers that keep their data in this kind of storage. For DATA_VOLUME_VOLUME (a persistent volume),
 * adds only the servers whose PVC is being deleted.
 */
static void add_servers(struct diagnosis *diagnosis, enum data_volume_kind kind, struct group *group)
{
	FOR_EACH_SERVER (info, diagnosis) {
		struct data_volume home = data_volume_of(diagnosis->state, info->server);

		if (info->wanted && info->server->has_pod && info->server->container && home.kind == kind &&
		    (kind != DATA_VOLUME_VOLUME || home.claim_deleting))
			group_add(group, info);
	}
}

static void check_no_volume(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	_cleanup_free_ char *data_dir = NULL;
	struct finding *finding;

	add_servers(diagnosis, DATA_VOLUME_CONTAINER, &group);
	if (group.count == 0)
		return;
	data_dir = data_volume_path(group.infos[0]->server);
	finding = diagnosis_add(diagnosis, FINDING_DATA_ON_NO_VOLUME, NULL,
	                        "the data of %s is not on a volume, and is erased when the container exits",
	                        group_names(&group));
	if (group.infos[0]->server->agent.in_memory)
		finding_set_cause(finding, "Consul runs with -dev, and keeps its data in memory");
	else
		finding_set_cause(finding, "no volume is mounted at the data directory, %s", data_dir);
	remedy_save(diagnosis, finding);
	remedy_move(diagnosis, finding);
}

static void check_pod_volume(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	struct finding *finding;

	add_servers(diagnosis, DATA_VOLUME_POD, &group);
	if (group.count == 0)
		return;
	finding = diagnosis_add(diagnosis, FINDING_DATA_IN_POD, NULL,
	                        "the data of %s is erased when the pod is deleted or evicted", group_names(&group));
	finding_set_cause(finding, "volume %s is deleted together with the pod, like an emptyDir",
	                  data_volume_of(diagnosis->state, group.infos[0]->server).volume);
	remedy_save(diagnosis, finding);
	remedy_move(diagnosis, finding);
}

static void check_unknown(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	_cleanup_free_ char *data_dir = NULL;
	struct finding *finding;

	add_servers(diagnosis, DATA_VOLUME_UNKNOWN, &group);
	if (group.count == 0)
		return;
	data_dir = data_volume_path(group.infos[0]->server);
	finding = diagnosis_add(diagnosis, FINDING_DATA_VOLUME_UNKNOWN, NULL,
	                        "cannot determine which volume holds the data of %s", group_names(&group));
	finding_set_cause(finding, "the server does not report its data directory, and no volume is mounted at %s",
	                  data_dir);
	remedy_describe_pod(group.infos[0], finding);
}

static void check_deleted_claims(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *claims = NULL;
	struct finding *finding;

	add_servers(diagnosis, DATA_VOLUME_VOLUME, &group);
	if (group.count == 0)
		return;
	for (size_t i = 0; i < group.count; i++)
		strv_add(&names, data_volume_of(diagnosis->state, group.infos[i]->server).claim);
	claims = list_names(&names);
	finding = diagnosis_add(
	    diagnosis, FINDING_CLAIM_BEING_DELETED, NULL,
	    "the data of %s will be erased as soon as the pod is deleted, because PVC%s %s %s being deleted",
	    group_names(&group), PLURAL(names.count), claims, names.count == 1 ? "is" : "are");
	finding_set_cause(finding, "the PersistentVolumeClaim%s deleted; Kubernetes keeps %s while the pod exists",
	                  names.count == 1 ? " was" : "s were", names.count == 1 ? "it" : "each");
	group_mark(&group, finding, false);
	remedy_save(diagnosis, finding);
	finding->is_lookup = true; /* A snapshot does not end the finding, so it is only the fallback. */
	remedy_replace(diagnosis, group.infos[0], finding);
}

/* A restore shows that the servers were given data on purpose, as after a move from other servers. */
static void explain_former_claims(const struct diagnosis *diagnosis, int64_t created_at, struct finding *finding)
{
	const struct journal_runs *runs = &diagnosis->state->runs;

	finding_suspect(finding, CURE_CLAIMS_RENAMED,
	                "the StatefulSet or its volumeClaimTemplate was renamed, and the servers started "
	                "without their data; the contents of the older PVCs were not checked");
	ARRAY_FOR_EACH (run, runs->items, runs->count)
		if (run->restore.is_finished && run->began_at >= created_at)
			finding_explain(finding, CURE_CLAIMS_RESTORED,
			                "the servers got their data from a snapshot restore; delete the older "
			                "PVCs when you no longer need their contents, which were not checked");
}

static void check_former_claims(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL, *age = NULL, *words = NULL;
	int64_t oldest_at = state->taken_at;
	/*
	 * Whether one of the older, unused PVCs has ordinal 0. If so, the StatefulSet or its PVC template was probably
	 * renamed. If not, the PVCs are assumed to be left over from a scale-down, which removes the highest ordinals
	 * first, and no finding is added.
	 */
	bool has_first = false;
	struct finding *finding;

	ARRAY_FOR_EACH (claim, state->claims, state->claim_count)
		oldest_at = claim->created_at < oldest_at ? claim->created_at : oldest_at;
	ARRAY_FOR_EACH (claim, state->unused_claims, state->unused_claim_count) {
		if (claim->created_at >= oldest_at)
			continue;
		strv_add(&names, claim->name);
		has_first |= str_ends_with(claim->name, "-0");
	}
	if (!has_first || state->claim_count == 0 || state->taken_at - oldest_at > NEW_CLAIMS_S)
		return;
	list = list_names(&names);
	age = diagnosis_age(diagnosis, oldest_at);
	finding = diagnosis_add(diagnosis, FINDING_FORMER_CLAIMS, NULL,
	                        "the servers' PVCs are only %s old, and there are older PVCs that no pod mounts: %s",
	                        age, list);
	explain_former_claims(diagnosis, oldest_at, finding);
	words = shell_quote_all(&names);
	finding_set_lookup(finding, "kubectl describe pvc%s {namespace}", words);
}

const struct diagnosis_check data_checks[] = {
	{ .cluster = check_former_claims },  { .cluster = check_no_volume }, { .cluster = check_pod_volume },
	{ .cluster = check_deleted_claims }, { .cluster = check_unknown },   { 0 },
};
