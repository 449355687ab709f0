/* This file collects everything that was not read into assessment->gaps, and decides whether the result is complete. */
#include "consul/health/remedies/remedy.h"

#include "consul/model/acl_summary.h"
#include "util/mem.h"

#define NO_EXEC "no permission to exec into the pods"
#define NO_LOGS "no permission to get pods/log"

/* A server that does not respond at all has its own finding. */
static void add_server_gaps(const struct diagnosis *diagnosis, const struct server *server, struct gaps *gaps)
{
	const struct agent_view *view = &server->view;
	_cleanup_free_ char *subject = xasprintf("the state of %s", server->name);

	gaps_add_failure(gaps, GAP_SERVER, subject, &view->self_err);
	gaps_add_failure(gaps, GAP_SERVER, subject, &view->members_err);
	if (!view->peers_known && diagnosis->leader_address)
		gaps_add_failure(gaps, GAP_SERVER, subject, &view->peers_err);
	gaps_add_failure(gaps, GAP_CONFIGURATION, "autopilot's view of the servers", &view->autopilot.err);
	gaps_add(gaps, GAP_LOGS, "elections and errors in the logs", &server->diagnostics.log.err, NO_LOGS);
	gaps_add(gaps, GAP_LOGS, "damage reported in older logs", &server->diagnostics.damage.unread, NO_LOGS);
	gaps_add(gaps, GAP_VOLUMES, "volume and memory usage", &server->diagnostics.usage_err, NO_EXEC);
}

static void add_diagnostic_gaps(const struct diagnostics *diagnostics, struct gaps *gaps)
{
	const struct investigation *investigation = &diagnostics->investigation;
	_cleanup_err_ struct err unknown_rules = ERR_INIT;

	gaps_add(gaps, GAP_NETWORK, "Consul's DNS", &diagnostics->clients.dns_err, "no permission to forward ports");
	gaps_add(gaps, GAP_CATALOG, diagnostics->instances.known ? "some service instances" : "service instances",
	         &diagnostics->instances.err, NULL);
	gaps_add(gaps, GAP_CATALOG, "whether services have healthy instances", &diagnostics->clients.unhealthy_err,
	         NULL);
	gaps_add(gaps, GAP_CLIENTS, "the ACL tokens of some clients", &diagnostics->tokens.err, NULL);
	gaps_add(gaps, GAP_CLIENTS, "access without a token", &diagnostics->tokens.anonymous_err, NULL);
	if (diagnostics->tokens.anonymous && fact_is_unknown(acl_can_write(diagnostics->tokens.anonymous)))
		err_set(&unknown_rules, ERR_REFUSED, "some rules of the anonymous token are unknown");
	gaps_add(gaps, GAP_CLIENTS, "access without a token", &unknown_rules, NULL);
	gaps_add(gaps, GAP_CAUSES, "connections between the servers", &investigation->tests_err, NO_EXEC);
	/* The state's own gaps name the objects whose requests have failed. */
	if (!err_is_transient(&diagnostics->certs.err))
		gaps_add(gaps, GAP_CERTIFICATES, "certificate authorities", &diagnostics->certs.err, NULL);
	gaps_add(gaps, GAP_CERTIFICATES, "the service mesh CA", &diagnostics->certs.mesh_err, NULL);
	gaps_add(gaps, GAP_FEDERATION, "ACL replication", &diagnostics->replication.err, NULL);
}

static void add_client_gaps(const struct cluster_state *state, struct gaps *gaps)
{
	const struct client_pods *pods = &state->inventory.inspected;
	_cleanup_err_ struct err skipped = ERR_INIT;

	ARRAY_FOR_EACH (pod, pods->items, pods->count)
		gaps_add(gaps, GAP_CLIENTS, "the logs of client agents", &pod->log.err, NO_LOGS);
	gaps_add_all(gaps, &state->inventory.gaps);
	if (state->inventory.count > 0)
		gaps_add(gaps, GAP_CLIENTS, "the logs of ready agents and controllers",
		         gaps_error(&state->gaps, GAP_KEY_ALL_PODS), NULL);
	if (state->diagnostics.is_deep && pods->unread_agents > 0)
		err_set(&skipped, ERR_TOO_LARGE, "%zu skipped", pods->unread_agents);
	gaps_add(gaps, GAP_CLIENTS, "the logs of some client agents", &skipped, NULL);
}

static void add_datacenter_gaps(const struct diagnosis *diagnosis, struct gaps *gaps)
{
	const struct datacenters *datacenters = &diagnosis->state->inventory.datacenters;

	if (!diagnosis->state->diagnostics.is_read)
		return;
	gaps_add(gaps, GAP_FEDERATION, "other datacenters", &datacenters->federated_err, NULL);
	/* Without a leader, a finding already says why nothing else can be read. */
	if (cluster_state_claimed_leader(diagnosis->state))
		gaps_add(gaps, GAP_FEDERATION, "peerings", &datacenters->peerings_err, NULL);
}

static void collect_gaps(const struct diagnosis *diagnosis, struct gaps *gaps)
{
	const struct cluster_state *state = diagnosis->state;
	_cleanup_err_ struct err undecided = ERR_INIT;

	gaps_add_reported(gaps, &state->gaps, state->diagnostics.is_deep);
	if (state->diagnostics.stall.is_undecided)
		err_set(&undecided, ERR_TIMEOUT, "the leader did not respond to a second query");
	gaps_add(gaps, GAP_COMMITS, "whether writes commit", &undecided, NULL);
	FOR_EACH_SERVER (info, diagnosis)
		if (info->answered)
			add_server_gaps(diagnosis, info->server, gaps);
	ARRAY_FOR_EACH (gap, state->blockers.gaps.items, state->blockers.gaps.count)
		gaps_add_failure(gaps, GAP_POD_START, "the objects that the servers' pods need", &gap->err);
	add_diagnostic_gaps(&state->diagnostics, gaps);
	add_datacenter_gaps(diagnosis, gaps);
	add_client_gaps(state, gaps);
}

/* The result is never incomplete if the verdict cannot become worse. */
static bool makes_incomplete(const struct diagnosis *diagnosis, const struct gap *gap)
{
	const enum gap_effect least = diagnosis->state->inventory.is_judged ? GAP_HIDES_CLIENTS : GAP_HIDES_DEGRADED;

	return gap_effect(gap) >= least && diagnosis->answered > 0 && !diagnosis_has(diagnosis, SEVERITY_CRITICAL);
}

static void check_not_read(struct diagnosis *diagnosis)
{
	struct assessment *assessment = diagnosis->assessment;
	_cleanup_strv_ struct strv failed = STRV_INIT, skipped = STRV_INIT;
	_cleanup_free_ char *failures = NULL, *others = NULL;

	collect_gaps(diagnosis, &assessment->gaps);
	ARRAY_FOR_EACH (gap, assessment->gaps.items, assessment->gaps.count) {
		const bool matters = makes_incomplete(diagnosis, gap);

		strv_addf(matters ? &failed : &skipped, "%s (%s)", gap->subject, gap->err.message);
		if (matters && gap_effect(gap) > assessment->hidden)
			assessment->hidden = gap_effect(gap);
	}
	failures = strv_join(&failed, ", ", " and ");
	others = strv_join(&skipped, ", ", " and ");
	if (failed.count > 0)
		finding_set_cause(
		    diagnosis_add(diagnosis, FINDING_RESULT_INCOMPLETE, NULL, "could not check %s", failures),
		    "a request failed, so a fault can be missing from this report; check again, and use a "
		    "longer --timeout if the cluster is slow");
	if (skipped.count > 0)
		remedy_explain(diagnosis_add(diagnosis, FINDING_NOT_CHECKED, NULL, "not checked: %s", others));
}

void diagnosis_add_denied_gaps(struct diagnosis *diagnosis)
{
	const bool has_verdict = diagnosis->answered > 0 || diagnosis_has_only_status(diagnosis);

	if (!diagnosis_has_denial(diagnosis))
		return;
	FOR_EACH_SERVER (info, diagnosis) {
		const struct err *err = agent_view_first_err(&info->server->view);
		_cleanup_free_ char *subject = xasprintf("the state of %s", server_name(info));

		if (err && err->kind == ERR_FORBIDDEN)
			gaps_add(&diagnosis->assessment->gaps, GAP_SERVER, subject, err, NULL);
	}
	if (has_verdict && !diagnosis_has(diagnosis, SEVERITY_CRITICAL))
		diagnosis->assessment->hidden = GAP_HIDES_CRITICAL;
}

const struct diagnosis_check not_read_checks[] = { { .cluster = check_not_read }, { 0 } };
