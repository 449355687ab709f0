/* Upgrade migration of Consul Enterprise while servers are replaced: see run.h. */
#include <string.h>

#include "consul/agent/operation.h"
#include "consul/health/assess.h"
#include "consul/model/labels.h"
#include "run.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

#define TELL_TIMEOUT_MS ((int64_t)15 * 1000)

static cJSON *annotations_of(const struct apply_object *set)
{
	return cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(set->json, "metadata"), "annotations");
}

static bool is_marked(const cJSON *set)
{
	return json_get(json_at(set, "metadata.annotations"), MANIFEST_ANNOTATION_MIGRATION) != NULL;
}

/* Members report "1.18.3+ent" or "2.1.0+ent.fips1403". */
static bool is_enterprise(const struct server *server)
{
	const struct view *view = &server->view;

	for (size_t i = 0; i < view->member_count; i++)
		if (view->members[i].is_server && view->members[i].version && strstr(view->members[i].version, "+ent"))
			return true;
	return false;
}

/* The leader, which has the settings. The caller releases ret_snapshot in any case. */
static int find_leader(struct deploying *deploying, const char *set_name, struct snapshot *ret_snapshot,
                       const struct server **ret_leader, struct err *err)
{
	struct assessment assessment = ASSESSMENT_INIT;

	if (deploy_observe(deploying, set_name, ret_snapshot, err) < 0)
		return -1;
	assess(ret_snapshot, &assessment);
	*ret_leader = assessment.leader;
	assessment_release(&assessment);
	return 0;
}

static int migrates(struct deploying *deploying, const char *set_name, bool *ret_migrates, struct err *err)
{
	struct snapshot snapshot = SNAPSHOT_INIT;
	const struct server *leader = NULL;
	int status = find_leader(deploying, set_name, &snapshot, &leader, err);

	if (status == 0 && leader && is_enterprise(leader))
		status = tell_autopilot(deploying->handle->client, leader, &deploying->handle->access,
		                        clock_monotonic_ms() + TELL_TIMEOUT_MS, &snapshot.autopilot, err);
	*ret_migrates = snapshot.autopilot.known && snapshot.autopilot.migrates;
	snapshot_release(&snapshot);
	return status;
}

int deploy_mark_migration(struct deploying *deploying, struct apply_object *set, struct err *err)
{
	bool marks = is_marked(set->live);

	if (!marks && migrates(deploying, json_string_at(set->json, "metadata.name"), &marks, err) < 0)
		return -1;
	if (marks)
		json_set(annotations_of(set), MANIFEST_ANNOTATION_MIGRATION, json_string("on"));
	return 0;
}

int deploy_switch_migration(struct deploying *deploying, const struct apply_object *set, bool on, struct err *err)
{
	const struct tell order = { TELL_STOP_MIGRATION, on ? "0" : "1" };
	struct snapshot snapshot = SNAPSHOT_INIT;
	const struct server *leader = NULL;
	int status;

	if (!is_marked(set->json))
		return 0;
	status = find_leader(deploying, json_string_at(set->json, "metadata.name"), &snapshot, &leader, err);
	if (status == 0 && !leader)
		status = err_set(err, ERR_UNAVAILABLE, "there is no leader");
	if (status == 0)
		status = tell(deploying->handle->client, leader, &order, &deploying->handle->access,
		              clock_monotonic_ms() + TELL_TIMEOUT_MS, err);
	snapshot_release(&snapshot);
	if (status == 0) {
		cmd_tell(deploying->context, "Consul Enterprise's upgrade migration is %s",
		         on ? "on again" : "off while servers are replaced");
		return 0;
	}
	err_wrap(err, "cannot turn Consul Enterprise's upgrade migration %s", on ? "on again" : "off");
	return err->hint ? -1 : err_hint(err, "to continue, run the same command again");
}
