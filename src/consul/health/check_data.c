/* Findings 114 to 117: whether the servers' data survives a restart. */
#include "consul/health/diagnosis.h"
#include "consul/health/remedy.h"
#include "consul/model/data_volume.h"
#include "consul/observe/data_dir.h"
#include "util/format.h"
#include "util/mem.h"

/* The servers with their data in such a place. A lasting volume counts only while its claim is being deleted. */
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
	finding =
	    diagnosis_add(diagnosis, FINDING_DATA_ON_NO_VOLUME, NULL,
	                  "the data of %s is on no volume: it is erased when the container ends", group_names(&group));
	if (group.infos[0]->server->agent.in_memory)
		finding_set_cause(finding, "Consul runs with -dev, and keeps its data in memory");
	else
		finding_set_cause(finding, "no volume is mounted at the data directory, %s", data_dir);
	remedy_save(diagnosis, finding);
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
	finding_set_cause(finding, "volume %s belongs to the pod, like an emptyDir",
	                  data_volume_of(diagnosis->state, group.infos[0]->server).volume);
	remedy_save(diagnosis, finding);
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
	                        "the volume with the data of %s is not known", group_names(&group));
	finding_set_cause(finding, "the server does not report its data directory, and no volume is mounted at %s",
	                  data_dir);
	remedy_explain(finding);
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
	finding = diagnosis_add(diagnosis, FINDING_CLAIM_BEING_DELETED, NULL,
	                        "the data of %s is erased when the pod is deleted: claim%s %s %s being deleted",
	                        group_names(&group), PLURAL(names.count), claims, names.count == 1 ? "is" : "are");
	finding_set_cause(finding, "the PersistentVolumeClaim%s deleted; Kubernetes keeps %s while the pod exists",
	                  names.count == 1 ? " was" : "s were", names.count == 1 ? "it" : "each");
	remedy_save(diagnosis, finding);
	group_mark(&group, finding, false);
}

const struct diagnosis_check data_checks[] = {
	{ .cluster = check_no_volume },
	{ .cluster = check_pod_volume },
	{ .cluster = check_deleted_claims },
	{ .cluster = check_unknown },
	{ 0 },
};
