#include "migration.h"

#include "consul/agent/operation.h"
#include "consul/health/assess.h"
#include "consul/model/labels.h"
#include "consul/run/state_annotations.h"

static cJSON *annotations_of(const struct apply_object *set)
{
	return json_member(json_member(set->json, "metadata"), "annotations");
}

static bool is_marked(const cJSON *set)
{
	return json_get(json_at(set, "metadata.annotations"), MANIFEST_ANNOTATION_MIGRATION) != NULL;
}

/*
 * Returns whether any server in this server's member list runs Consul Enterprise. Such members report a version like
 * "1.18.3+ent" or "2.1.0+ent.fips1403".
 */
static bool is_enterprise(const struct server *server)
{
	const struct agent_view *view = &server->view;

	for (size_t i = 0; i < view->member_count; i++)
		if (view->members[i].is_server && view->members[i].version && strstr(view->members[i].version, "+ent"))
			return true;
	return false;
}

/* Returns the leader, which has the autopilot settings, or NULL. */
static const struct server *find_leader(const struct cluster_state *state)
{
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;

	assess(state, &assessment);
	return assessment.leader;
}

static int migrates(const struct deploy_run *run, struct cluster_state *state, bool *ret_migrates, struct err *err)
{
	const struct server *leader = find_leader(state);

	if (!leader || !is_enterprise(leader))
		return 0;
	if (autopilot_read(run->cluster->client, leader, &run->cluster->access,
	                   cluster_deadline(run->cluster, REQUEST_REQUIRED), &state->autopilot, err) < 0)
		return -1;
	*ret_migrates = state->autopilot.known && state->autopilot.migrates;
	return 0;
}

int deploy_mark_migration(const struct deploy_run *run, struct cluster_state *state, struct apply_object *set,
                          struct err *err)
{
	bool marks = is_marked(set->live);

	if (!marks && migrates(run, state, &marks, err) < 0)
		return -1;
	if (marks)
		json_set(annotations_of(set), MANIFEST_ANNOTATION_MIGRATION, json_string("on"));
	return 0;
}

int deploy_switch_migration(struct deploy_run *run, const struct apply_object *set, bool on, struct err *err)
{
	const struct operation order = { OPERATION_STOP_MIGRATION, on ? "0" : "1" };
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	const struct server *leader = NULL;
	int status;

	if (!is_marked(set->json))
		return 0;
	status = deploy_observe(run, json_string_at(set->json, "metadata.name"), &state, err);
	if (status == 0)
		leader = find_leader(&state);
	if (status == 0 && !leader)
		status = err_set(err, ERR_UNAVAILABLE, "there is no leader");
	/*
	 * Before upgrade migration is disabled, protect the StatefulSet's annotation from a sync by Flux. The
	 * annotation is the only record that migration must be enabled again later. Flux does not remove the fields of
	 * the field manager MANIFEST_STATE_MANAGER, so make that manager an owner of the annotation.
	 */
	if (status == 0 && !on)
		status = state_annotations_adopt(run->cluster->client, set->path, deploy_deadline_ms(run), err);
	if (status == 0)
		status = operation_send(run->cluster->client, leader, &order, &run->cluster->access,
		                        cluster_deadline(run->cluster, REQUEST_REQUIRED), err);
	if (status == 0 && on)
		status = state_annotation_set(run->cluster->client, set->path, MANIFEST_ANNOTATION_MIGRATION, NULL,
		                              deploy_deadline_ms(run), err);
	if (status == 0) {
		progress_notify(&run->user.progress, "Consul Enterprise's upgrade migration is %s",
		                on ? "on again" : "off while servers are replaced");
		return 0;
	}
	err_wrap(err, "cannot turn Consul Enterprise's upgrade migration %s", on ? "on again" : "off");
	return err->hint ? -1 : err_hint(err, "to continue, run the same command again");
}
