/*
 * `client peer` between two clusters of support/live.h. The peering API is a stand-in that follows Consul 1.14's
 * agent/rpc/peering/service.go, except that every change takes effect at once. tests/e2e/clients/peering.sh uses real
 * servers.
 */
#include "sweep/scenario.h"

#include <pthread.h>
#include <signal.h>

#include "util/json.h"

#define TOKEN_PREFIX "peering-token-secret-"
#define LEASE        "/apis/coordination.k8s.io/v1/namespaces/consul/leases/consul-kubectl-consul"
#define NODE_PORT    "10.0.0.1:30503"
#define PEER         "client peer link --to-context west"
#define FROM_WEST    "client peer --context west --to-context east"

enum { EAST, WEST, SITES };

struct world;

struct site {
	struct world *world;
	const char *name;
	struct live *live;
	cJSON *peering, *exports;
	const char *refused_path; /* Consul or Kubernetes responds to this path with 403 and the request's body. */
	bool denies_mesh;         /* The ACL token lacks mesh:write. */
	int writes;               /* To Consul. */
};

struct world {
	pthread_mutex_t mutex; /* Each site has its own thread. */
	struct site sites[SITES];
	struct running *running;
	int serial, kill_countdown;
	bool edits_exports;   /* Another user writes the entry just before the plugin does. */
	cJSON *token_request; /* For the last token. */
};

/* ------------------------------------------------------------------------------------------ the stand-in */

static struct site *other_of(struct site *site)
{
	return &site->world->sites[site == &site->world->sites[EAST]];
}

static bool has_state(const struct site *site, const char *state)
{
	return str_equal(json_string_at(site->peering, "State"), state);
}

static void create_peering(struct site *site, const cJSON *body)
{
	if (!site->peering)
		site->peering = json_object("ID", json_stringf("id-%d", ++site->world->serial), "Name",
		                            json_copy_at(body, "PeerName"), "Meta", json_copy_at(body, "Meta"), "State",
		                            json_string("PENDING"), NULL);
}

static void generate_token(struct site *site, const cJSON *body, struct http_answer *answer)
{
	create_peering(site, body);
	cJSON_Delete(site->world->token_request);
	site->world->token_request = cJSON_Duplicate(body, true);
	live_answer_json(answer, 200,
	                 json_object("PeeringToken", json_stringf(TOKEN_PREFIX "%d", ++site->world->serial), NULL));
}

static void establish(struct site *site, const cJSON *body, struct http_answer *answer)
{
	struct site *other = other_of(site);
	_cleanup_free_ char *token = xasprintf(TOKEN_PREFIX "%d", site->world->serial);

	if (!str_equal(json_string_at(body, "PeeringToken"), token) || has_state(other, "TERMINATED")) {
		live_answer_text(answer, 403, "a new peering token must be generated");
		return;
	}
	create_peering(site, body);
	json_set(site->peering, "Meta", json_copy_at(body, "Meta"));
	json_set(site->peering, "PeerID", json_copy_at(other->peering, "ID"));
	json_set(site->peering, "PeerServerName", json_stringf("server.dc1.peering.%s.consul", other->name));
	ARRAY_FOR_EACH (each, site->world->sites, SITES) {
		json_set(each->peering, "State", json_string("ACTIVE"));
		json_set(each->peering, "Remote", json_object("Datacenter", json_string("dc1"), NULL));
	}
	live_answer_text(answer, 200, "{}");
}

static void delete_peering(struct site *site)
{
	if (has_state(site, "ACTIVE"))
		json_set(other_of(site)->peering, "State", json_string("TERMINATED"));
	cJSON_Delete(TAKE(site->peering));
}

static void write_exports(struct site *site, const struct apiserver_request *request, struct http_answer *answer)
{
	_cleanup_free_ char *expected = xasprintf("cas=%d", (int)json_int_at(site->exports, "ModifyIndex", 0));
	const bool is_current = str_equal(request->query, expected) && !site->world->edits_exports;

	if (is_current || !strstr(request->query, "cas=")) {
		cJSON_Delete(site->exports);
		site->exports = cJSON_Parse(request->body);
		json_set(site->exports, "ModifyIndex", json_int(100 + site->writes));
	}
	live_answer_json(answer, 200, json_bool(is_current));
}

static bool exports_web(const struct site *site)
{
	const cJSON *service = json_find(json_get(site->exports, "Services"), "Name", "web");

	return json_find(json_get(service, "Consumers"), "Peer", json_string_or(site->peering, "Name", "link"));
}

static bool answer_write(struct site *site, const struct apiserver_request *request, struct http_answer *answer)
{
	_cleanup_json_ cJSON *body = cJSON_Parse(request->body);

	if (str_equal(request->path, "/v1/peering/token")) {
		generate_token(site, body, answer);
	} else if (str_equal(request->path, "/v1/peering/establish")) {
		establish(site, body, answer);
	} else if (str_equal(request->path, "/v1/config")) {
		write_exports(site, request, answer);
	} else if (str_starts_with(request->path, "/v1/peering/")) {
		delete_peering(site);
		live_answer_text(answer, 200, "");
	} else {
		return false;
	}
	return true;
}

static void answer_read(struct site *site, const char *path, struct http_answer *answer)
{
	if (str_equal(path, "/v1/peerings"))
		live_answer_json(answer, 200, json_array(cJSON_Duplicate(site->peering, true)));
	else if (str_equal(path, "/v1/connect/ca/roots"))
		live_answer_json(answer, 200, json_object("TrustDomain", json_stringf("%s.consul", site->name), NULL));
	else if (str_equal(path, "/v1/config/exported-services/default") && site->exports)
		live_answer_json(answer, 200, cJSON_Duplicate(site->exports, true));
	else if (str_starts_with(path, "/v1/config/"))
		live_answer_text(answer, 404, "Config entry not found");
	else if (str_equal(path, "/v1/catalog/services"))
		live_answer_text(answer, 200, "{\"consul\":[],\"web\":[]}");
	else if (str_equal(path, "/v1/health/service/web"))
		live_answer_text(answer, 200,
		                 has_state(site, "ACTIVE") && exports_web(other_of(site)) ? "[{},{}]" : "[]");
	else if (str_ends_with(path, "/acl/authorize") && site->denies_mesh)
		live_answer_text(answer, 200, "[{\"Allow\":true},{\"Allow\":false},{\"Allow\":true},{\"Allow\":true}]");
}

static void on_request(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	struct site *site = context;
	struct world *world = site->world;

	pthread_mutex_lock(&world->mutex);
	if (str_equal(request->path, site->refused_path)) {
		live_answer_text(answer, 403, request->body);
	} else if (answer_write(site, request, answer)) {
		site->writes++;
		if (--world->kill_countdown == 0)
			run_signal(world->running, SIGKILL);
	} else {
		answer_read(site, request->path, answer);
	}
	pthread_mutex_unlock(&world->mutex);
}

/* --------------------------------------------------------------------------------------------- the world */

static void deploy_with_mesh(struct stage *stage)
{
	stage_run(stage, "deploy --image docker.io/hashicorp/consul:2.0.0 --replicas 1 --no-backups --mesh");
}

static struct stage new_stage(void)
{
	return stage_of(&(struct scenario){ .prepare = deploy_with_mesh });
}

static void add_node_port(struct live *live)
{
	cJSON *service =
	    cJSON_Parse("{\"apiVersion\":\"v1\",\"kind\":\"Service\",\"metadata\":{\"name\":\"consul-peering\","
	                "\"namespace\":\"consul\"},\"spec\":{\"type\":\"NodePort\",\"ports\":[{\"port\":8503,"
	                "\"nodePort\":30503}]}}");

	json_set(json_member(service, "spec"), "selector",
	         json_copy_at(json_get(live->objects, LIVE_SET), "spec.selector.matchLabels"));
	live_put(live, service);
}

/* Only east has a node port. Both datacenters are named dc1. */
static struct world *world_new(const struct stage *stage)
{
	struct world *world = xcalloc(1, sizeof(*world));

	pthread_mutex_init(&world->mutex, NULL);
	for (size_t i = 0; i < SITES; i++) {
		struct site *site = &world->sites[i];

		*site = (struct site){ .world = world,
			               .name = i == EAST ? "east" : "west",
			               .live = live_copy(stage->live) };
		if (i == EAST)
			add_node_port(site->live);
		site->live->on_request = on_request;
		site->live->on_request_context = site;
		live_serve(site->live, stage->directory, NULL);
	}
	return world;
}

static void world_free(struct world *world)
{
	if (!world)
		return;
	ARRAY_FOR_EACH (site, world->sites, SITES)
		live_free(site->live);
	ARRAY_FOR_EACH (site, world->sites, SITES) {
		cJSON_Delete(site->peering);
		cJSON_Delete(site->exports);
	}
	cJSON_Delete(world->token_request);
	pthread_mutex_destroy(&world->mutex);
	free(world);
}

DEFINE_POINTER_CLEANUP(struct world *, world_free)
#define _cleanup_world_ _cleanup_(world_free_pointer)

/* Every run asserts that the token appears neither in the most verbose output nor in a request to Kubernetes. */
static struct run_result run(struct world *world, const char *command, const char *const *environment)
{
	_cleanup_free_ char *kubeconfig = xasprintf(
	    "current-context: east\ncontexts:\n- {name: east, context: {cluster: east, namespace: consul}}\n"
	    "- {name: west, context: {cluster: west, namespace: consul}}\n"
	    "clusters:\n- {name: east, cluster: {server: \"%s\"}}\n- {name: west, cluster: {server: \"%s\"}}\n",
	    apiserver_url(world->sites[EAST].live->api), apiserver_url(world->sites[WEST].live->api));
	_cleanup_strv_ struct strv words = STRV_INIT;
	struct run_result result;

	strv_split(&words, command, ' ');
	strv_add(&words, "-v=9");
	pthread_mutex_lock(&world->mutex);
	world->sites[EAST].writes = world->sites[WEST].writes = 0;
	world->running = run_start(&(struct run_options){
	    .argv = (const char *const *)words.items, .kubeconfig = kubeconfig, .environment = environment });
	pthread_mutex_unlock(&world->mutex);
	run_finish(world->running, &result);
	cr_assert_not(strstr(result.output, TOKEN_PREFIX) || strstr(result.error_output, TOKEN_PREFIX),
	              "%s prints the token", command);
	ARRAY_FOR_EACH (site, world->sites, SITES)
		for (size_t i = 0; i < apiserver_request_total(site->live->api); i++) {
			const struct apiserver_request *request = apiserver_request_at(site->live->api, i);

			cr_assert(request->pod || !strstr(request->body, TOKEN_PREFIX), "the token is stored in %s",
			          request->path);
		}
	return result;
}

static void expect(struct world *world, const char *command, int exit_code, const char *text)
{
	_cleanup_result_ struct run_result result = run(world, command, NULL);

	cli_assert_exit(&result, exit_code);
	cli_assert_says(&result, text);
}

static int writes_of(const struct world *world)
{
	return world->sites[EAST].writes + world->sites[WEST].writes;
}

static void assert_peered(const struct world *world, const char *address)
{
	const struct site *east = &world->sites[EAST], *west = &world->sites[WEST];

	cr_assert(str_equal(json_string_at(west->peering, "PeerID"), json_string_at(east->peering, "ID")));
	cr_assert_str_eq(json_first(json_get(world->token_request, "ServerExternalAddresses"))->valuestring, address);
	ARRAY_FOR_EACH (site, world->sites, SITES) {
		cr_assert(has_state(site, "ACTIVE"));
		cr_assert_str_eq(json_string_or(site->peering, "Name", ""), "link");
		cr_assert_str_eq(json_string_or(site->peering, "Meta.kubectl-consul-address", ""), address);
		cr_assert_str_eq(json_string_or(site->peering, "Meta.kubectl-consul-peer-context", ""),
		                 site == east ? "west" : "east");
	}
	cr_assert(exports_web(east));
}

/* ------------------------------------------------------------------------------------------------- tests */

Test(peer, connects_once_and_serves_both_directions)
{
	_cleanup_stage_ struct stage stage = new_stage();
	_cleanup_world_ struct world *world = world_new(&stage);

	expect(world, PEER " --export web --dry-run", 0, "connect west/consul to east/consul at " NODE_PORT);
	cr_assert_eq(writes_of(world), 0);
	expect(world, PEER " --export web", 0, "A lookup in west/consul found 2 instances of web.");
	assert_peered(world, NODE_PORT);
	expect(world, FROM_WEST, 0, "Nothing to change");
	cr_assert_eq(writes_of(world), 0);
	expect(world, FROM_WEST " --export web", 0, "web.service.link.peer.consul");
	cr_assert(writes_of(world) == 1 && exports_web(&world->sites[WEST]));
	expect(world, PEER " --export db", 1, "web is no longer exported to west/consul");
	cr_assert_eq(writes_of(world), 0);
	expect(world, PEER " --export db --yes", 0, "No lookup was tested");
}

Test(peer, is_listed_as_a_client)
{
	_cleanup_stage_ struct stage stage = new_stage();
	_cleanup_world_ struct world *world = world_new(&stage);
	_cleanup_result_ struct run_result result = { 0 };
	_cleanup_json_ cJSON *json = NULL;

	expect(world, PEER, 0, "east/consul exports no service");
	json_set(world->sites[EAST].peering, "StreamStatus",
	         cJSON_Parse("{\"ExportedServices\":[\"web\",\"db\"],\"LastReceive\":\"2020-01-01T00:00:00Z\"}"));
	expect(world, "client list", 0, "link dc1 silent <none> db,web");
	result = run(world, "client list -o json", NULL);
	cli_validate(result.output, "json", RUN_ARGV("src/tasks/clients/clients.schema.json"));
	json = cJSON_Parse(result.output);
	cr_assert_str_eq(json_string_or(json_first(json_get(json, "peers")), "address", ""), NODE_PORT);
	cr_assert_not(json_bool_at(json_first(json_get(json, "peers")), "connected", true));
}

/* Kills the command after each write in turn, and repeats it. Returns the number of writes of a whole run. */
static int kill_and_repeat(const char *before, const char *command, const char *address)
{
	_cleanup_stage_ struct stage stage = new_stage();

	for (int write = 1;; write++) {
		_cleanup_world_ struct world *world = world_new(&stage);
		_cleanup_result_ struct run_result result = { 0 };

		if (before)
			expect(world, before, 0, "The peering is active.");
		world->kill_countdown = write;
		result = run(world, command, NULL);
		if (result.exit_code == 0)
			return write - 1;
		cli_assert_exit(&result, 128 + SIGKILL);
		/* Both Leases are held. Deleting them stands for their expiry. */
		ARRAY_FOR_EACH (site, world->sites, SITES) {
			apiserver_lock(site->live->api);
			cr_assert_not(
			    str_is_empty(json_string_at(json_get(site->live->objects, LEASE), "spec.holderIdentity")));
			live_delete(site->live, LEASE);
			apiserver_unlock(site->live->api);
		}
		expect(world, command, 0, "");
		if (address)
			assert_peered(world, address);
		else
			cr_assert(!world->sites[EAST].peering && !world->sites[WEST].peering &&
			          !exports_web(&world->sites[EAST]));
	}
}

Test(peer, finishes_a_new_peering_after_a_kill_at_each_write)
{
	cr_assert_eq(kill_and_repeat(NULL, PEER " --export web", NODE_PORT), 3);
}

Test(peer, finishes_a_change_of_address_after_a_kill_at_each_write)
{
	cr_assert_eq(kill_and_repeat(PEER " --export web",
	                             "client peer --to-context west --address lb.example:8503 --yes",
	                             "lb.example:8503"),
	             7);
}

Test(peer, finishes_a_removal_after_a_kill_at_each_write)
{
	cr_assert_eq(kill_and_repeat(PEER " --export web", FROM_WEST " --remove --yes", NULL), 3);
}

Test(peer, leaves_the_first_cluster_unchanged_if_the_second_refuses)
{
	_cleanup_stage_ struct stage stage = new_stage();
	_cleanup_world_ struct world *world = world_new(&stage);
	struct site *east = &world->sites[EAST], *west = &world->sites[WEST];

	west->refused_path = "/v1/agent/self";
	expect(world, PEER " --via tunnel", 1, "west/consul: no Consul server of consul in namespace ");
	west->refused_path = NULL;
	west->denies_mesh = true;
	expect(world, PEER " --export web", 1, "west/consul: the ACL token is denied the permission mesh:write");
	west->denies_mesh = false;
	west->peering = cJSON_Parse("{\"ID\":\"third\",\"Name\":\"link\",\"State\":\"FAILING\"}");
	expect(world, PEER " --export web", 4, "peering delete -name link");
	cJSON_Delete(TAKE(west->peering));
	apiserver_lock(west->live->api);
	json_set(json_member(json_member(json_member(west->live->objects, LIVE_SET), "metadata"), "annotations"),
	         "kubectl-consul/format", json_string("9999"));
	apiserver_unlock(west->live->api);
	expect(world, PEER " --export web", 4, "9999");
	cr_assert_eq(
	    apiserver_count(east->live->api, "PUT", "*") + apiserver_count(east->live->api, "POST", "*/leases"), 0);
	cr_assert(!east->peering && !east->exports);
}

Test(peer, writes_nothing_to_consul_without_the_second_lease)
{
	_cleanup_stage_ struct stage stage = new_stage();
	_cleanup_world_ struct world *world = world_new(&stage);

	world->sites[WEST].refused_path = LEASE;
	expect(world, PEER " --export web", 1, "west/consul: ");
	cr_assert_eq(writes_of(world), 0);
}

Test(peer, hides_a_token_that_an_error_repeats)
{
	_cleanup_stage_ struct stage stage = new_stage();
	_cleanup_world_ struct world *world = world_new(&stage);

	world->sites[WEST].refused_path = "/v1/peering/establish";
	expect(world, PEER, 1, "refuses to establish the peering: (the response contains the peering token)");
}

Test(peer, does_not_overwrite_exports_that_have_changed)
{
	_cleanup_stage_ struct stage stage = new_stage();
	_cleanup_world_ struct world *world = world_new(&stage);

	world->edits_exports = true;
	expect(world, PEER " --export web", 1,
	       "to continue: kubectl consul client peer link --to-context west --export web");
	cr_assert_null(world->sites[EAST].exports);
}

Test(peer, sends_the_users_credentials_only_to_the_first_cluster)
{
	_cleanup_stage_ struct stage stage = new_stage();
	_cleanup_world_ struct world *world = world_new(&stage);
	_cleanup_free_ char *variable = xstrdup("CONSUL_HTTP_TOKEN=only-for-east");
	_cleanup_free_ char *token = live_secret(stage.live, "consul-acl-bootstrap", "token");
	_cleanup_result_ struct run_result result = { 0 };
	size_t with_user[SITES] = { 0 }, with_token[SITES] = { 0 };
	const cJSON *known = json_find(json_get(world->sites[EAST].live->data, "tokens"), "SecretID", token);
	cJSON *copy = cJSON_Duplicate(known, true);

	json_set(copy, "SecretID", json_string("only-for-east"));
	live_set_acl(world->sites[EAST].live, "tokens", "copy", copy);
	result = run(world, PEER " --as alice", RUN_ARGV(variable));
	cli_assert_exit(&result, 0);
	for (size_t site = 0; site < SITES; site++)
		for (size_t i = 0; i < apiserver_request_total(world->sites[site].live->api); i++) {
			const char *headers = apiserver_request_at(world->sites[site].live->api, i)->headers;

			with_user[site] += strstr(headers, "alice") != NULL;
			with_token[site] += strstr(headers, "only-for-east") != NULL;
		}
	cr_assert(with_user[EAST] > 0 && with_token[EAST] > 0);
	cr_assert_eq(with_user[WEST] + with_token[WEST], 0);
}

Test(peer, rejects_invalid_options)
{
	static const struct cli_rejection rejections[] = {
		{ { "client", "peer" }, "error: name the other cluster" },
		{ { "client", "peer", "West", "--to-context=a" }, "error: invalid peering name \"West\"" },
		{ { "client", "peer", "--to-namespace=A" }, "error: --to-namespace must be" },
		{ { "client", "peer", "--to-context=a", "--address=host" }, "error: --address must have the form" },
		{ { "client", "peer", "--to-context=a", "--address=host:70000" },
		  "error: --address must have the form" },
		{ { "client", "peer", "--to-context=a", "--export=a,b" },
		  "error: --export takes the name of one service" },
		{ { "client", "peer", "--to-context=a", "--export=consul" },
		  "error: --export: Consul does not export" },
		{ { "client", "peer", "--to-context=a", "--export=a", "--remove" },
		  "error: --remove ends the peering" },
	};

	cli_assert_rejected(rejections, ARRAY_SIZE(rejections));
}
