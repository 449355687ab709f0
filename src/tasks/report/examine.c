#include "tasks/report/examine.h"

#include "consul/health/machine_symptoms.h"
#include "consul/model/owners/owner_advice.h"
#include "consul/model/owners/producers.h"
#include "consul/model/tls/encryption.h"
#include "consul/observe/inventory/helm_release.h"
#include "consul/observe/inventory/inventory.h"
#include "consul/observe/inventory/owner_state.h"
#include "tasks/advice/advice.h"

/*
 * Returns whether the servers need further investigation. That includes a restarted container, which does not change
 * the verdict, but whose cause is worth finding. It also includes ACLs that deny all queries, because their setup may
 * be unfinished.
 */
static bool is_wrong(const struct assessment *assessment)
{
	for (size_t i = 0; i < assessment->findings.count; i++)
		if (finding_is(&assessment->findings.items[i], FINDING_POD_RESTARTED) ||
		    finding_is(&assessment->findings.items[i], FINDING_ACL_DENIED) ||
		    finding_is(&assessment->findings.items[i], FINDING_SIDECAR_CRASHING))
			return true;
	return assessment->verdict >= VERDICT_DEGRADED;
}

/*
 * Fills `questions` with the additional data about clients that is needed to explain the findings. Returns true if
 * there is anything to read. The pods behind a finding's addresses are looked up if the finding is more than
 * informational, or in a deep check (state->diagnostics.is_deep). Denied senders, failing health checks and
 * unregistered services are looked up at any severity.
 */
static bool find_questions(const struct cluster_state *state, const struct findings *findings,
                           struct client_questions *questions)
{
	ARRAY_FOR_EACH (finding, findings->items, findings->count) {
		if (finding->kind->severity > SEVERITY_INFO || finding->is_about_denials || state->diagnostics.is_deep)
			strv_add_all(&questions->addresses, &finding->addresses);
		questions->instances |= finding_is(finding, FINDING_NOT_REGISTERED);
		questions->checks |= finding->is_about_checks;
	}
	namesakes_list_addresses(state, false, &questions->addresses);
	questions->workloads = inventory_has_questions(state);
	machines_to_test(state, &questions->machines);
	return questions->addresses.count > 0 || questions->machines.count > 0 || questions->workloads ||
	       questions->instances || questions->checks;
}

static bool lacks_chart_version(const struct cluster_state *state)
{
	return state->owner.is_chart && owner_takes_helm(state) && !state->owner.chart_version;
}

/* Returns whether a finding could print a Helm command. That needs the chart's version, from the large release. */
static bool may_advise_helm(const struct findings *findings)
{
	ARRAY_FOR_EACH (finding, findings->items, findings->count)
		if (str_equal(finding->command, "kubectl consul explain helm") ||
		    finding_is(finding, FINDING_LOG_ERRORS) || finding_is(finding, FINDING_LOGINS_FAIL))
			return true;
	return false;
}

static bool is_denied_by_owned_servers(const struct cluster_state *state, const struct findings *findings)
{
	ARRAY_FOR_EACH (finding, findings->items, findings->count)
		if (finding_is(finding, FINDING_ACL_DENIED))
			return (state->owner.is_chart || state->owner.kind != OWNER_NONE) &&
			       !statefulset_is_ours(&state->set);
	return false;
}

static bool has_owner_questions(const struct cluster_state *state)
{
	return release_is_unfinished(&state->release) || producers_are_wanted(state);
}

/* Call this after the clients have been investigated, because their events and logs name the missing objects. */
static int ask_about_owner(struct consul_cluster *cluster, bool is_denied, bool of_release, struct cluster_state *state,
                           struct err *err)
{
	const bool has_questions = is_denied || has_owner_questions(state);

	if (is_denied && owner_state_read_bootstrap(cluster->client, &cluster->access, state,
	                                            cluster_deadline(cluster, REQUEST_OPTIONAL), err) < 0)
		return -1;
	if (has_questions &&
	    owner_state_read(cluster_store(cluster, cluster_deadline(cluster, REQUEST_OPTIONAL)), state, err) < 0)
		return -1;
	if (!of_release && !(has_questions && lacks_chart_version(state)))
		return 0;
	return helm_release_read(cluster->client, state, cluster_deadline(cluster, REQUEST_OPTIONAL), err);
}

int examine(struct consul_cluster *cluster, struct cluster_state *state, struct assessment *ret_assessment,
            struct err *err)
{
	struct client_questions questions = { 0 };
	bool of_servers, of_clients, of_release, is_denied;
	int status = 0;

	advice_assess(state, ret_assessment);
	of_servers = is_wrong(ret_assessment);
	of_clients = find_questions(state, &ret_assessment->findings, &questions);
	of_release = lacks_chart_version(state) && (of_servers || may_advise_helm(&ret_assessment->findings));
	is_denied = is_denied_by_owned_servers(state, &ret_assessment->findings);
	if (!of_servers && !of_clients && !of_release && !has_owner_questions(state))
		return 0;
	assessment_release(ret_assessment);
	if (of_servers)
		status = cluster_investigate(cluster, state, err);
	if (status == 0 && of_clients)
		status = cluster_investigate_clients(cluster, &questions, state, err);
	if (status == 0)
		status = ask_about_owner(cluster, is_denied, of_release, state, err);
	if (status == 0)
		advice_assess(state, ret_assessment);
	strv_release(&questions.addresses);
	strv_release(&questions.machines);
	return status;
}
