#include "tasks/clients/peer_run.h"

#include <inttypes.h>

#include "consul/agent/acl_rights.h"
#include "consul/run/poller.h"
#include "consul/run/server_choice.h"
#include "kube/rest/batch.h"
#include "util/clock.h"
#include "util/format.h"

#define CHART_API   "/apis/consul.hashicorp.com/v1alpha1/"
#define POLL_MS     ((int64_t)500)
#define CONNECT_MS  ((int64_t)30 * 1000) /* A new Service or a new leader may need some time to accept connections. */
#define PEERING_ACL "peering = \"write\""
#define MESH_ACL    "mesh = \"write\""
#define CATALOG_ACL "read access to all services and nodes"

void peer_run_release(struct peer_run *run)
{
	peer_plan_release(&run->plan);
	peer_sites_release(&run->sites);
}

static int send_call(const struct peer_run *run, size_t i, struct agent_call *call, struct err *err)
{
	const struct consul_cluster *cluster = run->clusters[i];

	call->server = run->sites.sides[i].leader;
	for (size_t j = 0; j < PEER_SIDES && call->method != KUBE_GET; j++)
		if (cluster_check_lease(run->clusters[j], err) < 0)
			return -1;
	return agent_call(cluster->client, call->server, &cluster->access, call, cluster->deadline_ms, err);
}

/* *ret_json stays NULL if the object does not exist. */
static int get_json(const struct peer_run *run, size_t i, const char *path, const char *right, cJSON **ret_json,
                    struct err *err)
{
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.method = KUBE_GET, .path = path);
	_cleanup_free_ char *what = xasprintf("read %s", path);

	if (send_call(run, i, &call, err) < 0)
		return -1;
	return call.http_status == 404 ? 0 : agent_json(&call, what, right, ret_json, err);
}

/* The caller releases *ret_peerings. ret_json may be NULL. */
static int list_peerings(const struct peer_run *run, size_t i, struct peerings *ret_peerings, cJSON **ret_json,
                         int64_t *ret_now, struct err *err)
{
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.method = KUBE_GET, .path = "/v1/peerings");
	_cleanup_json_ cJSON *json = NULL;

	if (send_call(run, i, &call, err) < 0 || agent_json(&call, "list the peerings", PEERING_ACL, &json, err) < 0)
		return -1;
	*ret_now = call.answered_at ? call.answered_at : clock_wall_s();
	if (ret_json)
		*ret_json = TAKE(json);
	return peerings_decode(buf_text(&call.answer), call.answer.len, ret_peerings, err);
}

/* -------------------------------------------------------------------------------------------- reading */

static int observe_side(struct peer_run *run, size_t i, struct err *err)
{
	struct peer_side *side = &run->sites.sides[i];
	struct consul_cluster *cluster = run->clusters[i];
	_cleanup_free_ char *title = xasprintf("%s%s%s", run->contexts[i] ? run->contexts[i] : "",
	                                       run->contexts[i] ? "/" : "", cluster->namespace_name);

	side->context = run->contexts[i];
	side->title = str_visible(title, 0);
	side->state = (struct cluster_state)CLUSTER_STATE_INIT;
	if (cluster_observe(cluster, OBSERVE_ANY_WORKLOAD, CLUSTER_OBSERVE_MS, &side->state, err) < 0)
		return -1;
	side->leader = cluster_state_claimed_leader(&side->state);
	if (side->leader && side->leader->container)
		return 0;
	return server_fail_no_leader(&side->state, err);
}

static int check_rights(struct peer_run *run, size_t i, struct err *err)
{
	struct acl_right rights[] = { { "peering", "", "write", false },
		                      { "mesh", "", "write", false },
		                      { "service", "", "read", false },
		                      { "node", "", "read", false } };
	const struct consul_cluster *cluster = run->clusters[i];
	struct peer_side *side = &run->sites.sides[i];

	if (side->leader->view.self.acls_enabled != 1)
		return 0;
	if (acl_rights_ask(cluster->client, side->leader, &cluster->access, NULL, rights, ARRAY_SIZE(rights),
	                   cluster->deadline_ms, err) < 0) {
		if (err->kind == ERR_INTERRUPTED)
			return -1;
		gaps_add(&side->gaps, GAP_FEDERATION, "the permissions of the ACL token", err, NULL);
		err_release(err);
		return 0;
	}
	ARRAY_FOR_EACH (right, rights, ARRAY_SIZE(rights))
		if (!right->is_granted) {
			err_set(err, ERR_FORBIDDEN, "the ACL token is denied the permission %s:%s", right->resource,
			        right->access);
			return err_hint(err, "the token needs " PEERING_ACL ", " MESH_ACL ", and " CATALOG_ACL);
		}
	return 0;
}

static int read_consul(struct peer_run *run, size_t i, struct err *err)
{
	struct peer_side *side = &run->sites.sides[i];
	_cleanup_json_ cJSON *roots = NULL, *mesh = NULL;

	if (check_rights(run, i, err) < 0 || get_json(run, i, "/v1/connect/ca/roots", MESH_ACL, &roots, err) < 0 ||
	    get_json(run, i, "/v1/config/mesh/mesh", MESH_ACL, &mesh, err) < 0 ||
	    get_json(run, i, "/v1/config/exported-services/default", MESH_ACL, &side->exports, err) < 0)
		return -1;
	if (str_is_empty(json_string_at(roots, "TrustDomain")))
		return err_set(err, ERR_UNAVAILABLE, "the CA of the service mesh is not initialized yet");
	side->cluster_id = xstrdup(json_string_at(roots, "TrustDomain"));
	side->uses_gateways = json_bool_at(mesh, "Peering.PeerThroughMeshGateways", false);
	return list_peerings(run, i, &side->peerings, &side->listed, &side->listed_at, err);
}

static void note_unread(struct peer_side *side, const char *subject, const struct kube_call *call)
{
	if (call->err.kind != ERR_NOT_FOUND)
		gaps_add(&side->gaps, GAP_FEDERATION, subject, &call->err, NULL);
}

static char *workload_path(const struct peer_side *side)
{
	return observe_workload_path(side->state.set.workload, side->state.namespace_name, side->state.set.name);
}

static int read_kubernetes(struct peer_run *run, size_t i, struct err *err)
{
	struct peer_side *side = &run->sites.sides[i];
	const char *home = side->state.namespace_name;
	_cleanup_batch_ struct kube_batch batch =
	    KUBE_BATCH(run->clusters[i]->client, cluster_deadline(run->clusters[i], REQUEST_VERDICT));
	struct kube_call *workload = kube_batch_get(&batch, workload_path(side));
	struct kube_call *services = kube_batch_get(&batch, kube_list_path(KUBE_SERVICES, home, NULL));
	struct kube_call *policies = kube_batch_get(&batch, kube_list_path(KUBE_NETWORK_POLICIES, home, NULL));
	const struct kube_call *labeled = kube_batch_get(&batch, kube_object_path(KUBE_NAMESPACES, NULL, home));
	const struct kube_call *acceptors = kube_batch_get(&batch, xstrdup(CHART_API "peeringacceptors"));
	const struct kube_call *dialers = kube_batch_get(&batch, xstrdup(CHART_API "peeringdialers"));
	const struct kube_call *other = NULL;

	if (i == PEER_HERE && run->shares_api_server)
		other = kube_batch_get(&batch, workload_path(&run->sites.sides[PEER_THERE]));
	if (kube_batch_wait(&batch, err) < 0 || err_move(err, &workload->err) < 0)
		return -1;
	if (other && other->json)
		run->sites.share_kubernetes =
		    str_equal(json_string_at(other->json, "metadata.uid"), run->sites.sides[PEER_THERE].state.set.uid);
	side->template = json_copy_at(workload->json, "spec.template");
	side->services = TAKE(services->json);
	err_move(&side->services_err, &services->err);
	side->policies = TAKE(policies->json);
	side->namespace_labels = json_copy_at(labeled->json, "metadata.labels");
	JSON_FOR_EACH (item, json_get(acceptors->json, "items"))
		strv_add(&side->managed, json_string_or(item, "metadata.name", ""));
	JSON_FOR_EACH (item, json_get(dialers->json, "items"))
		strv_add(&side->managed, json_string_or(item, "metadata.name", ""));
	note_unread(side, "NetworkPolicies", policies);
	note_unread(side, "whether HashiCorp's controller manages the peering",
	            err_is_set(&dialers->err) ? dialers : acceptors);
	return 0;
}

static int fail_in(const struct peer_run *run, size_t i, struct err *err)
{
	return err->kind == ERR_INTERRUPTED ? -1 : err_wrap(err, "%s", run->sites.sides[i].title);
}

int peer_run_plan(struct peer_run *run, struct err *err)
{
	peer_run_release(run);
	for (size_t i = 0; i < PEER_SIDES; i++)
		if (observe_side(run, i, err) < 0)
			return fail_in(run, i, err);
	if (peer_check_servers(&run->sites, err) < 0)
		return -1;
	for (size_t i = 0; i < PEER_SIDES; i++)
		if (read_consul(run, i, err) < 0 || read_kubernetes(run, i, err) < 0)
			return fail_in(run, i, err);
	return peer_plan(&run->sites, &run->request, &run->plan, err);
}

/* ---------------------------------------------------------------------------------------------- steps */

/* Waits until the side's peering works, or until it is gone. */
static int await_peering(const struct peer_run *run, size_t i, bool is_wanted, struct err *err)
{
	struct poller poller = poller_on(run->clusters[i], POLL_MS, run->clusters[i]->deadline_ms);

	while (poller_next(&poller, err)) {
		_cleanup_(peerings_release) struct peerings peerings = { 0 };
		const struct peering *peering;
		int64_t now = 0;

		if (list_peerings(run, i, &peerings, NULL, &now, err) < 0) {
			if (poller_retries(&poller, err))
				continue;
			return -1;
		}
		peering = peerings_find(&peerings, run->plan.ends[i].name);
		if (is_wanted ? peering && peering_works(peering, now) : !peering)
			return 0;
		if (poller_is_last(&poller))
			return err_set(err, ERR_TIMEOUT, "the peering %s is still %s", run->plan.ends[i].name,
			               peering ? peering_state_name(peering->state) : "missing");
	}
	return -1;
}

static int delete_peering(const struct peer_run *run, size_t i, struct err *err)
{
	_cleanup_free_ char *path = format_url("/v1/peering/", run->plan.ends[i].name, "");
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.method = KUBE_DELETE, .path = path);

	if (send_call(run, i, &call, err) < 0)
		return -1;
	if (call.http_status != 200)
		return agent_refused(&call, call.server, "delete the peering", PEERING_ACL, err);
	return await_peering(run, i, false, err);
}

static cJSON *peering_body(const struct peer_run *run, size_t i, const char *key, cJSON *value)
{
	return json_object("PeerName", json_string(run->plan.ends[i].name), "Meta",
	                   peer_plan_meta(&run->sites, &run->plan, i), key, value, NULL);
}

/* The caller wipes *ret_token. */
static int generate_token(const struct peer_run *run, char **ret_token, struct err *err)
{
	const size_t i = run->plan.acceptor;
	_cleanup_free_ char *body =
	    json_text_take(peering_body(run, i, "ServerExternalAddresses", json_strings(&run->plan.addresses)));
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.method = KUBE_POST, .path = "/v1/peering/token", .body = body);
	_cleanup_json_secret_ cJSON *json = NULL;

	if (send_call(run, i, &call, err) < 0 ||
	    agent_json(&call, "generate a peering token", PEERING_ACL, &json, err) < 0)
		return -1;
	*ret_token = xstrdup(json_string_or(json, "PeeringToken", ""));
	if (!**ret_token)
		return err_set(err, ERR_PROTOCOL, "the response from %s has no peering token", call.server->name);
	return 0;
}

static int establish(const struct peer_run *run, size_t i, const char *token, struct err *err)
{
	_cleanup_secret_ char *body = json_text_take(peering_body(run, i, "PeeringToken", json_string(token)));
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.method = KUBE_POST, .path = "/v1/peering/establish", .body = body);

	if (send_call(run, i, &call, err) < 0)
		return -1;
	if (call.http_status == 200)
		return 0;
	if (strstr(buf_text(&call.answer), token)) {
		buf_clear(&call.answer);
		buf_adds(&call.answer, "(the response contains the peering token)");
	}
	return agent_refused(&call, call.server, "establish the peering", PEERING_ACL, err);
}

/* A token can be used only once, so each attempt gets a new one. */
static int connect_sides(const struct peer_run *run, size_t dialer, struct err *err)
{
	struct poller poller =
	    poller_on(run->clusters[dialer], 4 * POLL_MS, cluster_wait_end(run->clusters[dialer], CONNECT_MS));

	while (poller_next(&poller, err)) {
		_cleanup_secret_ char *token = NULL;

		if (generate_token(run, &token, err) < 0)
			return fail_in(run, !dialer, err);
		if (establish(run, dialer, token, err) == 0)
			return 0;
		if (err->cause != ERR_CAUSE_AGENT_FAILED)
			return fail_in(run, dialer, err);
		if (poller_is_last(&poller)) {
			err_hint(
			    err,
			    "check that firewalls and NetworkPolicies let the servers in %s connect to the address. "
			    "For another address, use --address.",
			    run->sites.sides[dialer].title);
			return fail_in(run, dialer, err);
		}
		err_release(err);
	}
	return -1;
}

static int write_exports(const struct peer_run *run, size_t i, struct err *err)
{
	_cleanup_free_ char *path =
	    xasprintf("/v1/config?cas=%" PRId64, json_int_at(run->sites.sides[i].exports, "ModifyIndex", 0));
	_cleanup_free_ char *body = json_text(run->plan.ends[i].entry);
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.method = KUBE_PUT, .path = path, .body = body);
	_cleanup_json_ cJSON *is_written = NULL;

	if (send_call(run, i, &call, err) < 0 || agent_json(&call, "write the exports", MESH_ACL, &is_written, err) < 0)
		return -1;
	if (!cJSON_IsTrue(is_written))
		return err_set(err, ERR_CONFLICT,
		               "the config entry exported-services has changed since the plan, and was not written");
	return 0;
}

static int perform(const struct peer_run *run, const struct peer_step *step, struct err *err)
{
	_cleanup_secret_ char *unused = NULL;
	int status = 0;

	switch (step->kind) {
	case PEER_CONNECT:
		return connect_sides(run, step->side, err);
	case PEER_DELETE:
		status = delete_peering(run, step->side, err);
		break;
	case PEER_PREPARE:
		status = generate_token(run, &unused, err);
		break;
	case PEER_EXPORT:
		status = write_exports(run, step->side, err);
		break;
	}
	return status < 0 ? fail_in(run, step->side, err) : 0;
}

int peer_run_steps(struct peer_run *run, struct err *err)
{
	for (size_t i = 0; i < run->plan.step_count; i++) {
		progress_notify(&run->progress, "step %zu of %zu: %s", i + 1, run->plan.step_count,
		                run->plan.steps[i].text);
		if (perform(run, &run->plan.steps[i], err) < 0)
			return -1;
	}
	for (size_t i = 0; i < PEER_SIDES && !run->request.remove; i++)
		if (await_peering(run, i, true, err) < 0)
			return fail_in(run, i, err);
	return 0;
}

/* ------------------------------------------------------------------------------------------ the proof */

static int count_imported(const struct peer_run *run, size_t i, struct peer_lookup *lookup, struct err *err)
{
	_cleanup_free_ char *query = format_url("?peer=", run->plan.ends[i].name, "");
	_cleanup_free_ char *path = format_url("/v1/health/service/", lookup->service, query);
	_cleanup_json_ cJSON *instances = NULL;

	if (get_json(run, i, path, CATALOG_ACL, &instances, err) < 0)
		return fail_in(run, i, err);
	lookup->instances = cJSON_GetArraySize(instances);
	return 0;
}

/* Chooses an exported service that has an instance. Consul never exports its own service, a proxy or a gateway. */
static int choose_service(const struct peer_run *run, size_t i, struct peer_lookup *lookup, struct err *err)
{
	const struct strv *exported = &run->plan.ends[i].exported;
	_cleanup_json_ cJSON *services = NULL;

	if (get_json(run, i, "/v1/catalog/services?filter=ServiceKind%3D%3D%22%22", CATALOG_ACL, &services, err) < 0)
		return fail_in(run, i, err);
	JSON_FOR_EACH (service, services) {
		const char *name = service->string ? service->string : "consul";

		if (!lookup->service && !str_equal(name, "consul") &&
		    (strv_contains(exported, name) || strv_contains(exported, "*")))
			lookup->service = str_visible(name, 0);
	}
	return 0;
}

int peer_run_look_up(struct peer_run *run, size_t side, struct peer_lookup *ret_lookup, struct err *err)
{
	struct poller poller = poller_on(run->clusters[!side], POLL_MS, run->clusters[!side]->deadline_ms);

	if (run->plan.ends[side].exported.count == 0)
		return 0;
	if (choose_service(run, side, ret_lookup, err) < 0)
		return -1;
	if (!ret_lookup->service)
		return 0;
	while (poller_next(&poller, err)) {
		if (count_imported(run, !side, ret_lookup, err) < 0)
			return -1;
		if (ret_lookup->instances > 0)
			return 0;
		if (poller_is_last(&poller))
			return err_set(err, ERR_TIMEOUT, "the peering is active, but %s finds no instance of %s",
			               run->sites.sides[!side].title, ret_lookup->service);
	}
	return -1;
}
