#include "tasks/rotate/plan.h"

#include <stdio.h>

#include "chart_checks.h"
#include "consul/model/inventory/ca_steps.h"
#include "consul/model/inventory/federation.h"
#include "consul/model/labels.h"
#include "consul/model/tls/encryption.h"
#include "util/clock.h"

void rotation_observed_release(struct rotation_observed *observed)
{
	cluster_state_release(&observed->state);
	chart_secrets_release(&observed->chart);
	renew_state_release(&observed->tls);
	gossip_state_release(&observed->gossip);
}

void rotation_plan_release(struct rotation_plan *plan)
{
	promises_release(&plan->promises);
	strv_release(&plan->warnings);
	strv_release(&plan->notes);
	strv_release(&plan->secrets);
	strv_release(&plan->steps);
	*plan = (struct rotation_plan){ 0 };
}

/* ------------------------------------------------------------------------------- the unfinished rotation */

static char *fingerprint_of(const char *pem)
{
	_cleanup_err_ struct err invalid = ERR_INIT;
	char *fingerprint = NULL;

	return pem && certificate_fingerprint(pem, &fingerprint, &invalid) == 0 ? fingerprint : NULL;
}

/* Returns whether the recorded rotation has replaced the CA, and was interrupted before it removed its record. */
static bool has_replaced_ca(const struct rotation_observed *observed)
{
	const char *replaced = observed->state.unfinished.of[UNFINISHED_CA].goal.replaced_ca;
	_cleanup_free_ char *current = fingerprint_of(observed->tls.authority.certificate);

	return !observed->tls.next.certificate && current && !str_is_empty(replaced) && !str_equal(replaced, current);
}

/* Returns the unfinished changes, with the phase of the CA's rotation that the Secrets show. */
static struct unfinished_changes unfinished_in_secrets(const struct rotation_observed *observed)
{
	const struct renew_state *tls = &observed->tls;
	struct unfinished_changes changes = observed->state.unfinished;
	struct unfinished_change *ca = &changes.of[UNFINISHED_CA];

	ca->kind = UNFINISHED_CA;
	if (tls->next.certificate || observed->chart.next_ca) {
		changes.of[UNFINISHED_CERTIFICATE].phase = UNFINISHED_ABSENT;
		ca->goal.has_own_ca = tls->next.certificate && !tls->next.key;
		if (tls->next.certificate && renew_is_past_pause(tls, observed->now_s))
			ca->phase = UNFINISHED_PAST_PAUSE;
		else if (ca->phase == UNFINISHED_ABSENT)
			ca->phase = UNFINISHED_STARTED;
	} else if (ca->phase != UNFINISHED_ABSENT && (tls->authority.certificate || observed->is_chart)) {
		/* The user cancels a paused rotation by removing the next CA. */
		const bool has_ended = ca->phase == UNFINISHED_PAUSED || has_replaced_ca(observed);

		ca->phase = has_ended ? UNFINISHED_ABSENT : UNFINISHED_PLANNED;
	}
	return changes;
}

/* ------------------------------------------------------------------------------------------------- checks */

static struct change_request change_request_of(const struct rotation_request *request, bool changes_ca, bool is_chart)
{
	struct change_request asked = { .kind = REQUESTED_GOSSIP_KEY,
		                        .is_on_chart = is_chart,
		                        .forbids_pause = request->pause == TRISTATE_NO };

	if (request->is_renewal)
		asked.kind = REQUESTED_RENEWAL;
	else if (rotation_changes_tls(request))
		asked.kind = changes_ca ? REQUESTED_CA : REQUESTED_CERTIFICATE;
	return asked;
}

static int check_unfinished(const struct unfinished_changes *changes, const struct change_request *asked,
                            const struct cluster_state *state, struct err *err)
{
	const char *action = asked->kind == REQUESTED_CA ? "rotate the CA" : "renew the server certificate";

	return unfinished_check(changes, asked, asked->kind == REQUESTED_GOSSIP_KEY ? "rotate the gossip key" : action,
	                        cluster_state_target(state), err);
}

static int check_chart_certificate(const struct rotation_request *request, const struct rotation_observed *observed,
                                   struct err *err)
{
	const struct unfinished_changes changes = unfinished_in_secrets(observed);
	const struct change_request asked = change_request_of(request, false, true);

	if (check_unfinished(&changes, &asked, &observed->state, err) < 0)
		return -1;
	return chart_check_certificate(&observed->state, &observed->chart, request->own_ca != NULL, err);
}

int rotation_check_chart(const struct rotation_request *request, const struct rotation_observed *observed,
                         struct err *err)
{
	const struct cluster_state *state = &observed->state;
	const struct chart_secrets *chart = &observed->chart;

	if (!observed->is_chart)
		return 0;
	if (chart->lacks_tls && rotation_changes_tls(request))
		return err_set(err, ERR_REFUSED,
		               "statefulset.apps/%s does not use TLS: there is no certificate to change",
		               state->set.name);
	if (request->cluster_domain) {
		err_set(err, ERR_REFUSED, "--cluster-domain does not apply to servers from HashiCorp's chart");
		return err_hint(err, "omit the option; the chart's values determine the names in the certificate");
	}
	if (request->authority && chart_check_ca(state, chart, err) < 0)
		return -1;
	if (request->certificates && !request->authority && check_chart_certificate(request, observed, err) < 0)
		return -1;
	return request->gossip_key ? chart_check_gossip_key(state, chart, err) : 0;
}

/* Consul would change the key in all datacenters, but their new pods would get the old key from their Secrets. */
static int check_unfederated_key(const struct cluster_state *state, struct err *err)
{
	if (unfinished_has(&state->unfinished, UNFINISHED_GOSSIP_KEY) ||
	    rotation_check_one_datacenter(state, "the key", err) == 0)
		return 0;
	err_wrap(err, "the gossip key was not changed");
	return err_hint(err, "rotate the key with `consul keyring`, and update the Secret in every datacenter");
}

int rotation_check_servers(const struct rotation_request *request, const struct rotation_observed *observed,
                           struct err *err)
{
	const struct cluster_state *state = &observed->state;
	const struct change_request asked = change_request_of(request, request->authority, observed->is_chart);
	struct unfinished_changes changes = state->unfinished;

	/* rotation_plan judges this change, because the Secrets show more than the record. */
	changes.of[UNFINISHED_CA].phase = UNFINISHED_ABSENT;
	if (check_unfinished(&changes, &asked, state, err) < 0)
		return -1;
	if (rotation_changes_tls(request))
		return renew_check_servers(state, err);
	if (check_unfederated_key(state, err) < 0)
		return -1;
	return keyring_check(state, err) < 0 ? err_wrap(err, "the gossip key was not changed") : 0;
}

/* ------------------------------------------------------------------------------------------------ clients */

/* Returns the CA that the clients need at the stage that the rotation has reached. */
static enum ca_goal goal_of_clients(const struct rotation_observed *observed)
{
	const char *recorded = observed->state.inventory.ca.new_ca;
	const char *next = observed->tls.next.certificate;
	_cleanup_err_ struct err reason = ERR_INIT;

	if (!certificate_same_bundle(recorded, next ? next : observed->tls.authority.certificate))
		return CA_GOAL_FUTURE;
	return certificate_verify(observed->tls.certificate, recorded, CERTIFICATE_ANY_TIME, &reason) == 0
	           ? CA_GOAL_CURRENT
	           : CA_GOAL_NEXT;
}

static void list_clients(const struct ca_holders *holders, struct rotation_plan *plan)
{
	const struct inventory *inventory = &holders->state->inventory;

	ca_steps_lines(holders, true, &plan->steps);
	gaps_describe(&inventory->gaps, &plan->warnings);
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		plan->has_own_agents |= workload->is_ours;
	JSON_FOR_EACH (secret, inventory->secrets)
		if (json_at(secret, "data|" MANIFEST_KEY_AUTHORITY))
			strv_take(&plan->secrets, client_secret_text(secret));
}

static void warn_of_cut_off_clients(const struct ca_holders *holders, bool can_pause, struct rotation_plan *plan)
{
	const struct cluster_state *state = holders->state;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL, *federated = federation_text(state);

	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		if (ca_holder_is_outdated(ca_holder_of(holders, workload)))
			strv_take(&names, inventory_workload_text(workload, state->namespace_name));
	if (federated)
		strv_addf(&plan->warnings,
		          "%s will be cut off until the servers there trust the new CA and have certificates from it",
		          federated);
	if (names.count == 0 && !can_pause)
		return;
	list = strv_join(&names, ", ", " and ");
	strv_addf(&plan->warnings,
	          "clients that have loaded only the old CA cannot reconnect until they restart%s%s.%s",
	          names.count > 0 ? ": " : "", list,
	          can_pause ? " Use --pause to restart them before the servers switch to the new CA." : "");
}

static void add_cut_off_risks(const struct ca_holders *holders, struct rotation_plan *plan)
{
	const struct cluster_state *state = holders->state;
	_cleanup_free_ char *federated = federation_text(state);

	/* The plugin cannot see which CAs another datacenter has, and the servers there also need new certificates. */
	if (federated)
		promises_add(&plan->promises, RISK_CUTS_OFF, "federation", "%s may be cut off", federated);
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count) {
		_cleanup_free_ char *name = inventory_workload_text(workload, state->namespace_name);

		if (ca_holder_is_outdated(ca_holder_of(holders, workload)))
			promises_add(&plan->promises, RISK_CUTS_OFF, name, "%s is cut off", name);
	}
}

/* A part of the installation that could not be read may contain clients. */
static bool may_have_clients(const struct rotation_observed *observed, const struct ca_holders *holders,
                             const struct rotation_plan *plan)
{
	const struct gaps *gaps = &observed->state.inventory.gaps;

	if (holders->secret_count > 0 || plan->steps.count > 0)
		return true;
	return observed->is_chart ? gaps->count > 0 : gaps_have_denial(gaps);
}

static bool has_reached_pause(const struct unfinished_change *change, const struct rotation_plan *plan)
{
	return change->phase == UNFINISHED_PAUSED || change->phase == UNFINISHED_PAST_PAUSE || plan->renewal.has_begun;
}

static int plan_clients(const struct rotation_request *request, const struct rotation_observed *observed,
                        const struct unfinished_change *change, struct rotation_plan *plan, struct err *err)
{
	const struct cluster_state *state = &observed->state;
	const enum ca_goal goal = plan->is_resumed ? goal_of_clients(observed) : CA_GOAL_FUTURE;
	const bool has_stages = plan->course != RENEW_REPLACES_EXPIRED;
	/* The user has asked for a new CA, and has not said whether to pause. */
	const bool is_undecided = request->pause == TRISTATE_UNSET && plan->renewal.new_authority;
	const bool clients_decide_pause = is_undecided && has_stages && !plan->renewal.prefers_pause;
	const bool needs_all_clients = clients_decide_pause && change->phase != UNFINISHED_PAST_PAUSE;
	_cleanup_ca_holders_ struct ca_holders holders = ca_holders_find(state, goal);
	bool has_clients, continues_unasked;

	if (needs_all_clients && gaps_refuse_failed(&state->inventory.gaps, "which clients would be cut off", err) < 0)
		return err_add_hint(err, "to decide without the list of clients", "add --pause or --pause=false");
	list_clients(&holders, plan);
	has_clients = may_have_clients(observed, &holders, plan);
	plan->follows_pause = has_stages && has_reached_pause(change, plan);
	if (clients_decide_pause && has_clients && !plan->follows_pause) {
		plan->renewal.prefers_pause = true;
		plan->promises.pauses_unasked = true;
	}
	plan->pauses = has_stages && (plan->renewal.pauses || plan->renewal.prefers_pause);
	if (plan->pauses) {
		promises_add(&plan->promises, PROMISE_PAUSES, NULL, "the rotation pauses for the clients");
		return 0;
	}
	continues_unasked = is_undecided && plan->follows_pause;
	if (continues_unasked && observed->tls.next.certificate && chart_check_agents(&holders, err) < 0)
		return -1;
	/* Once the servers have switched to the new CA, waiting no longer helps any client. */
	if (continues_unasked && change->phase == UNFINISHED_PAUSED)
		add_cut_off_risks(&holders, plan);
	if (has_clients)
		warn_of_cut_off_clients(&holders, has_stages && !plan->follows_pause, plan);
	return 0;
}

static void warn_of_manifests(const struct rotation_request *request, const struct rotation_observed *observed,
                              struct rotation_plan *plan)
{
	const struct chart_secrets *chart = &observed->chart;
	const struct chart_secret *const secrets[] = { &chart->ca, &chart->ca_key, &chart->certificate };

	if (!observed->is_chart || !request->authority)
		return;
	for (size_t i = 0; i < ARRAY_SIZE(secrets); i++) {
		_cleanup_free_ char *warning = NULL;

		if (!secrets[i]->is_applied)
			continue;
		warning = xasprintf(
		    "secret/%s was written by `kubectl apply`. Update its manifest after the rotation. If you "
		    "apply the old manifest again, new pods cannot connect.",
		    secrets[i]->source.name);
		strv_add_once(&plan->warnings, warning);
	}
}

/* ------------------------------------------------------------------------------------ certificates and CA */

static const char *datacenter_of(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->view.self.datacenter)
			return server->view.self.datacenter;
	return MANIFEST_DATACENTER;
}

struct renew_request rotation_renewal_of(const struct rotation_request *request,
                                         const struct rotation_observed *observed)
{
	const bool only_loads = observed->is_chart && !request->authority &&
	                        chart_only_loads(&observed->state, &observed->chart, request->own_ca != NULL);

	return (struct renew_request){
		.chart = observed->is_chart ? &observed->chart : NULL,
		.datacenter = request->datacenter ? request->datacenter : datacenter_of(&observed->state),
		.cluster_domain = request->cluster_domain,
		.authority = request->own_ca,
		.key_in_use = request->key_in_use,
		.new_authority = request->authority,
		.added = request->added,
		.dropped = request->dropped,
		.days = request->is_renewal ? request->days : observed->state.certificate_days,
		.renews_agents = !request->is_renewal && !observed->is_chart,
		.only_loads = request->only_loads || only_loads,
		.overwrites = request->overwrites,
		.pauses = request->pause == TRISTATE_YES,
	};
}

/* Users who keep their CA's key pass the current CA for every renewal, which must not count as a change of the CA. */
static bool passes_other_ca(const struct rotation_request *request, const struct rotation_observed *observed)
{
	_cleanup_free_ char *passed = fingerprint_of(request->own_ca ? request->own_ca->certificate : NULL);
	_cleanup_free_ char *current = fingerprint_of(observed->tls.authority.certificate);

	return passed && !str_equal(passed, current);
}

static void plan_intent(const struct rotation_request *request, const struct rotation_observed *observed,
                        const struct unfinished_change *change, struct rotation_plan *plan)
{
	_cleanup_free_ char *current = fingerprint_of(observed->tls.authority.certificate);
	struct unfinished_change *intent = &plan->intent;

	if (request->is_renewal || !(observed->is_chart || statefulset_is_ours(&observed->state.set)))
		return;
	/* Both rotations share one record, so a certificate does not replace the intent to rotate the CA. */
	if (plan->course == RENEW_KEEPS_CA && change->phase == UNFINISHED_PLANNED && !plan->renewal.new_authority)
		return;
	if (plan->renewal.has_begun) {
		*intent = observed->state.unfinished.of[UNFINISHED_CA];
		return;
	}
	*intent = (struct unfinished_change){ .kind = UNFINISHED_CERTIFICATE, .phase = UNFINISHED_STARTED };
	if (plan->course == RENEW_KEEPS_CA)
		return;
	intent->kind = UNFINISHED_CA;
	intent->wants_pause = tristate_of(plan->pauses);
	if (plan->pauses && change->phase == UNFINISHED_PAUSED)
		intent->phase = UNFINISHED_PAUSED;
	intent->goal.has_own_ca = plan->is_resumed ? change->goal.has_own_ca : request->own_ca != NULL;
	snprintf(intent->goal.replaced_ca, sizeof(intent->goal.replaced_ca), "%s", current);
}

static void warn_of_ending_ca(const struct rotation_observed *observed, struct rotation_plan *plan)
{
	_cleanup_(certificate_release) struct certificate authority = CERTIFICATE_INIT;
	_cleanup_err_ struct err invalid = ERR_INIT;
	_cleanup_free_ char *end = NULL, *command = NULL;
	const char *pem = observed->tls.authority.certificate;

	if (!pem || certificate_read(pem, &authority, &invalid) < 0 ||
	    !certificate_ends_soon(&authority, observed->now_s))
		return;
	end = clock_format_rfc3339(authority.not_after);
	command = printed_command(cluster_state_target(&observed->state), "rotate ca");
	strv_addf(&plan->warnings, "the CA expires on %.10s, and so does the new certificate; to change the CA: %s",
	          end, command);
}

static void list_ca_promises(const struct rotation_observed *observed, struct rotation_plan *plan)
{
	_cleanup_free_ char *current = fingerprint_of(observed->tls.authority.certificate);

	promises_add(&plan->promises, PROMISE_TARGET, current, "no other run has replaced the CA");
	if (observed->is_chart)
		promises_add(&plan->promises, RISK_REPLACES, "CA", "the CA of HashiCorp's chart is replaced");
}

/* Returns whether the request changes the CA by passing another one, even if it does not ask for `rotate ca`. */
static bool switches_ca(const struct rotation_request *request, const struct rotation_observed *observed)
{
	if (observed->is_chart || request->is_renewal)
		return false;
	return passes_other_ca(request, observed);
}

/* Returns whether `rotate ca` only has to finish an interrupted rotation that has already replaced the CA. */
static bool finishes_replaced_ca(const struct rotation_request *request, const struct rotation_observed *observed)
{
	if (!request->authority)
		return false;
	/* A pause or another CA asks for a new rotation. */
	if (request->pause == TRISTATE_YES || passes_other_ca(request, observed))
		return false;
	return has_replaced_ca(observed);
}

/* Returns whether another tool issues the certificate, and the user has not asked to overwrite that certificate. */
static bool keeps_other_issuer(const struct rotation_request *request, const struct rotation_observed *observed)
{
	return observed->tls.renewer && !request->overwrites;
}

/*
 * Returns whether the request continues an interrupted run that loads another tool's certificate. The servers may all
 * have loaded that certificate before the interruption, so their state does not show that the run is unfinished.
 */
static bool resumes_loading(const struct rotation_request *request, const struct rotation_observed *observed,
                            const struct unfinished_changes *changes, const struct change_request *asked)
{
	if (asked->kind != REQUESTED_CERTIFICATE || request->cluster_domain)
		return false;
	return keeps_other_issuer(request, observed) && unfinished_has(changes, UNFINISHED_CERTIFICATE);
}

/* Sets plan->is_resumed and plan->course. Fails if the renewal's first step is refused. */
static int plan_course(const struct rotation_observed *observed, struct rotation_plan *plan, struct err *err)
{
	_cleanup_(renew_step_release) struct renew_step step = RENEW_STEP_INIT;
	struct renew_order order = renew_order_of(&plan->renewal, &observed->state);

	plan->is_resumed = observed->tls.next.certificate || plan->renewal.has_begun;
	order.now_s = observed->now_s;
	order.settled = observed->is_settled;
	order.begun = plan->is_resumed;
	if (renew_next(&observed->tls, &order, &step, err) < 0)
		return -1;
	plan->course = plan->renewal.has_begun ? RENEW_CONTINUES_CHANGE : step.course;
	return 0;
}

static void plan_same_ca(const struct rotation_request *request, const struct rotation_observed *observed,
                         struct rotation_plan *plan)
{
	if (keeps_other_issuer(request, observed))
		plan->renewal.renews_agents = false;
	if (!plan->renewal.only_loads)
		warn_of_ending_ca(observed, plan);
	warn_of_manifests(request, observed, plan);
}

static int plan_new_ca(const struct rotation_request *request, const struct rotation_observed *observed,
                       const struct unfinished_change *change, struct rotation_plan *plan, struct err *err)
{
	plan->renewal.renews_agents = false;
	warn_of_manifests(request, observed, plan);
	if (plan_clients(request, observed, change, plan, err) < 0)
		return -1;
	list_ca_promises(observed, plan);
	return 0;
}

static int plan_certificates(const struct rotation_request *request, const struct rotation_observed *observed,
                             struct rotation_plan *plan, struct err *err)
{
	const struct unfinished_changes changes = unfinished_in_secrets(observed);
	const struct unfinished_change *change = &changes.of[UNFINISHED_CA];
	const bool changes_ca = request->authority || switches_ca(request, observed);
	const struct change_request asked = change_request_of(request, changes_ca, observed->is_chart);
	struct renew_request *renewal = &plan->renewal;

	if (check_unfinished(&changes, &asked, &observed->state, err) < 0)
		return -1;
	*renewal = rotation_renewal_of(request, observed);
	renewal->new_authority = changes_ca;
	renewal->prefers_pause = unfinished_decide(change, &asked) == UNFINISHED_CONTINUE_TO_PAUSE;
	renewal->has_begun = finishes_replaced_ca(request, observed);
	if (resumes_loading(request, observed, &changes, &asked))
		renewal->only_loads = true;
	if (plan_course(observed, plan, err) < 0)
		return -1;
	if (plan->course == RENEW_KEEPS_CA)
		plan_same_ca(request, observed, plan);
	else if (plan_new_ca(request, observed, change, plan, err) < 0)
		return -1;
	plan_intent(request, observed, change, plan);
	return 0;
}

/* --------------------------------------------------------------------------------------------- gossip key */

/* Returns a server that lets anyone read the keyring, or NULL. */
static const struct server *find_open_server(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct self *self = &server->view.self;

		if (server->view.self_known && (self->acls_enabled == 0 || self->acls_allow == 1))
			return server;
	}
	return NULL;
}

static int plan_gossip_key(const struct rotation_request *request, const struct rotation_observed *observed,
                           struct rotation_plan *plan, struct err *err)
{
	const struct server *open = find_open_server(&observed->state);
	const struct gossip_state *gossip = &observed->gossip;
	struct keyring_step step;

	if (request->is_unrequested && open)
		return err_set(err, ERR_REFUSED, "%s still allows requests without a token", open->name);
	if (request->is_unrequested && keyring_check_holders(&observed->state, gossip, err) < 0)
		return -1;
	if (keyring_next(&observed->state, gossip, &step, err) < 0)
		return -1;
	plan->ends_exposure = observed->state.open_access.is_key_exposed && !open;
	plan->is_resumed = step.kind != KEYRING_STEP_PREPARE;
	if (observed->is_chart || statefulset_is_ours(&observed->state.set))
		plan->intent = (struct unfinished_change){ .kind = UNFINISHED_GOSSIP_KEY, .phase = UNFINISHED_STARTED };
	if (gossip->is_applied)
		strv_addf(&plan->warnings,
		          "secret/%s was written by `kubectl apply`. Put the new key in its manifest, because applying "
		          "the old key again keeps new agents from joining.",
		          gossip->secret_name);
	keyring_describe_outsiders(&observed->state, &plan->notes);
	return 0;
}

int rotation_plan(const struct rotation_request *request, const struct rotation_observed *observed,
                  struct rotation_plan *ret, struct err *err)
{
	if (rotation_changes_tls(request))
		return plan_certificates(request, observed, ret, err);
	return plan_gossip_key(request, observed, ret, err);
}
