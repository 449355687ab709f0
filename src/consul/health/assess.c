/* This file runs the checks on a state and computes the verdict. */
#include "consul/health/assess.h"

#include <inttypes.h>
#include <stdlib.h>

#include "consul/health/clients_summary.h"
#include "consul/health/evidence/acl_denial.h"
#include "consul/health/evidence/evidence.h"
#include "consul/health/remedies/remedy.h"
#include "util/format.h"
#include "util/mem.h"

#define SEPARATOR " \xc2\xb7 " /* " · " */

const char *verdict_name(enum verdict verdict)
{
	static const char *const names[] = { "HEALTHY", "UNKNOWN", "DEGRADED", "CRITICAL", "UNKNOWN" };

	return names[verdict];
}

static int compare_places(const void *a, const void *b)
{
	return strcmp((*(const struct server_info *const *)a)->member->name,
	              (*(const struct server_info *const *)b)->member->name);
}

static int compare_to_name(const void *name, const void *info)
{
	return strcmp(name, (*(const struct server_info *const *)info)->member->name);
}

/* Counts, for each server, the member lists that show the server as alive. */
static void count_alive(const struct diagnosis *diagnosis)
{
	struct assessment *assessment = diagnosis->assessment;
	_cleanup_free_ const struct server_info **by_name = xcalloc(assessment->server_count + 1, sizeof(*by_name));
	size_t named = 0;
	int64_t asked = 0;

	FOR_EACH_SERVER (info, diagnosis)
		if (info->member)
			by_name[named++] = info;
	qsort(by_name, named, sizeof(*by_name), compare_places);
	FOR_EACH_SERVER (viewer, diagnosis) {
		const struct agent_view *view = &viewer->server->view;

		asked += view->members_known;
		ARRAY_FOR_EACH (member, view->members, view->member_count) {
			const struct server_info *const *found =
			    bsearch(member->name, by_name, named, sizeof(*by_name), compare_to_name);

			if (found && member->is_server && member->status == MEMBER_ALIVE)
				assessment->servers[*found - diagnosis->infos].seen_alive_by++;
		}
	}
	for (size_t i = 0; i < assessment->server_count; i++)
		assessment->servers[i].asked = asked;
}

/* ------------------------------------------------------------------------------------------- summary */

/*
 * Adds a text such as "2/3 voters". The first number counts the live voters. The second is the desired number of voting
 * servers, or the number of voters in the peer set if that is larger.
 */
static void add_voters(const struct diagnosis *diagnosis, struct strv *parts)
{
	const struct quorum *quorum = &diagnosis->assessment->quorum;
	int64_t replicas = cluster_state_size(diagnosis->state);
	size_t answering = 0;

	FOR_EACH_SERVER (info, diagnosis)
		replicas -= info->wanted && info->reserve;
	FOR_EACH_SERVER (info, diagnosis)
		answering += info->answered || info->server->view.status.known;
	if (quorum->known)
		strv_addf(parts, "%" PRId64 "/%" PRId64 " voters", quorum->live_voters,
		          quorum->voters > replicas ? quorum->voters : replicas);
	else
		strv_addf(parts, "%zu/%" PRId64 " servers respond", answering, replicas);
}

static char *make_summary(const struct diagnosis *diagnosis)
{
	const struct assessment *assessment = diagnosis->assessment;
	const struct quorum *quorum = &assessment->quorum;
	int64_t size = cluster_state_size(diagnosis->state);
	_cleanup_strv_ struct strv parts = STRV_INIT;

	if (diagnosis->state->set.replicas == 0 && diagnosis->state->server_count == 0)
		return xstrdup("scaled to 0 servers");
	if (diagnosis->answered == 0 && !diagnosis_has_only_status(diagnosis))
		return size < 2 ? xstrdup("no server responds")
		                : xasprintf("none of %" PRId64 " servers responds", size);
	add_voters(diagnosis, &parts);
	if (diagnosis->leaders_disagree)
		strv_add(&parts, "leaders disagree");
	else if (assessment->leader_name)
		strv_addf(&parts, "leader %s", assessment->leader_name);
	else
		strv_add(&parts, acl_denial_hides_leader(diagnosis) && !diagnosis_has_only_status(diagnosis)
		                     ? "leader unknown"
		                     : "no leader");
	if (quorum->known && quorum->live_voters < quorum->quorum)
		strv_addf(&parts, "quorum of %" PRId64 " %s", quorum->quorum,
		          assessment->leader_name ? "not confirmed" : "lost");
	else if (diagnosis_is_stalled(diagnosis))
		strv_add(&parts, "writes do not commit");
	else if (quorum->known && assessment->leader_name && quorum->tolerance == 0)
		strv_add(&parts, "tolerates no failure");
	else if (quorum->known && assessment->leader_name)
		strv_addf(&parts, "tolerates %" PRId64 " failure%s", quorum->tolerance, PLURAL(quorum->tolerance));
	if (assessment->hidden != GAP_HIDES_NOTHING)
		strv_add(&parts, "result incomplete");
	return strv_join(&parts, SEPARATOR, SEPARATOR);
}

/* ------------------------------------------------------------------------------------------- findings */

/* Orders NULL, which stands for the whole cluster, before any server name, and consul-2 before consul-10. */
static int compare_names(const char *a, const char *b)
{
	if (!a || !b)
		return (a != NULL) - (b != NULL);
	if (strlen(a) != strlen(b))
		return strlen(a) < strlen(b) ? -1 : 1;
	return strcmp(a, b);
}

/* Lost data is reported first, because the advice of other findings can lead to a healthy but empty cluster. */
static bool is_data_loss(const struct finding *finding)
{
	return finding_is(finding, FINDING_DATA_LOST) || finding_is(finding, FINDING_DATA_MAYBE_LOST);
}

static int compare_findings(const void *a, const void *b)
{
	const struct finding *left = a, *right = b;
	int order;

	if (is_data_loss(left) != is_data_loss(right))
		return is_data_loss(left) ? -1 : 1;
	if (finding_severity(left) != finding_severity(right))
		return finding_severity(left) > finding_severity(right) ? -1 : 1;
	if (left->is_denial != right->is_denial)
		return left->is_denial ? -1 : 1;
	/* Open access explains no fault, and must not push a warning that does off the screen. */
	if (finding_is(left, FINDING_ACCESS_OPEN) != finding_is(right, FINDING_ACCESS_OPEN))
		return finding_is(left, FINDING_ACCESS_OPEN) ? 1 : -1;
	order = strcmp(left->kind->code, right->kind->code);
	if (order == 0)
		order = compare_names(left->server, right->server);
	return order ? order : strcmp(left->message, right->message);
}

static enum verdict judge(const struct diagnosis *diagnosis)
{
	if (diagnosis->answered == 0 && !diagnosis_has_only_status(diagnosis))
		return VERDICT_UNKNOWN;
	if (diagnosis_has(diagnosis, SEVERITY_CRITICAL))
		return VERDICT_CRITICAL;
	if (diagnosis_has(diagnosis, SEVERITY_DEGRADED))
		return VERDICT_DEGRADED;
	return diagnosis->assessment->hidden == GAP_HIDES_NOTHING ? VERDICT_HEALTHY : VERDICT_INCOMPLETE;
}

static void run_check(struct diagnosis *diagnosis, const struct diagnosis_check *check)
{
	if (check->cluster) {
		check->cluster(diagnosis);
		return;
	}
	FOR_EACH_SERVER (info, diagnosis)
		if (info->wanted && !info->explained)
			info->explained = check->server(diagnosis, info);
}

static void run_checks(struct diagnosis *diagnosis)
{
	const struct diagnosis_check *const tables[] = {
		manifest_checks,     pod_checks,
		workload_checks,     data_checks,
		agent_api_checks,    network_checks,
		policy_checks,       join_checks,
		member_checks,       leader_checks,
		capacity_checks,     commit_checks,
		datacenter_checks,   certificate_checks,
		raft_checks,         setup_checks,
		budget_checks,       snapshot_checks,
		update_checks,       encryption_checks,
		restart_risk_checks, owner_checks,
		client_checks,       installation_checks,
		controller_checks,   client_agent_checks,
		credential_checks,   anonymous_checks,
		request_checks,      machine_checks,
		ca_holder_checks,    agent_certificate_checks,
		client_mode_checks,  running_config_checks,
		applied_once_checks, job_checks,
		lost_data_checks,    sidecar_checks,
		namesake_checks,     release_checks,
		not_read_checks,
	};

	for (size_t i = 0; i < ARRAY_SIZE(tables); i++)
		for (const struct diagnosis_check *check = tables[i]; check->cluster || check->server; check++)
			run_check(diagnosis, check);
}

static void add_evidence(struct diagnosis *diagnosis)
{
	causes_link(diagnosis);
	evidence_of_pods(diagnosis);
	evidence_of_connections(diagnosis);
	evidence_of_changes(diagnosis);
	evidence_of_logs(diagnosis);
	evidence_of_specs(diagnosis);
	evidence_of_producers(diagnosis);
	evidence_of_past(diagnosis);
}

/* The finding's page covers all of its causes, so the cure for the observed cause takes the page's place. */
static void prefer_cures(struct diagnosis *diagnosis)
{
	FOR_EACH_FINDING (finding, diagnosis) {
		_cleanup_free_ char *page = xasprintf("kubectl consul explain %s", finding->kind->name);

		if (finding->cure && str_equal(finding->command, page))
			remedy_explain(finding);
	}
}

void assess(const struct cluster_state *state, struct assessment *ret_assessment)
{
	struct diagnosis diagnosis;

	*ret_assessment = (struct assessment)ASSESSMENT_INIT;
	diagnosis_begin(&diagnosis, state, ret_assessment);
	diagnosis_infer_from_leader(&diagnosis);
	count_alive(&diagnosis);
	run_checks(&diagnosis);
	diagnosis_infer_from_status(&diagnosis);
	diagnosis_add_denied_gaps(&diagnosis);
	ret_assessment->verdict = judge(&diagnosis);
	add_evidence(&diagnosis);
	prefer_cures(&diagnosis);
	ret_assessment->summary = make_summary(&diagnosis);
	ret_assessment->clients =
	    clients_summary(&state->inventory, diagnosis.members_of ? &diagnosis.members_of->view : NULL);
	for (size_t i = 0; i < ret_assessment->server_count; i++)
		ret_assessment->servers[i].worst = diagnosis.infos[i].worst;
	if (ret_assessment->findings.count > 1)
		qsort(ret_assessment->findings.items, ret_assessment->findings.count, sizeof(struct finding),
		      compare_findings);
	diagnosis_release(&diagnosis);
}

void assessment_release(struct assessment *assessment)
{
	free(assessment->leader_name);
	free(assessment->servers);
	findings_release(&assessment->findings);
	gaps_release(&assessment->gaps);
	free(assessment->summary);
	free(assessment->clients);
	strv_release(&assessment->changes);
	strv_release(&assessment->recent);
	*assessment = (struct assessment)ASSESSMENT_INIT;
}
