/* The plan of `client peer`. In the JSON texts, ' stands for ". */
#include <criterion/criterion.h>

#include "tasks/clients/peer_plan.h"
#include "consul/model/labels.h"
#include "util/json.h"

#define META(address, service, other)                                                                                  \
	"'Meta':{'kubectl-consul-address':'" address "'," service "'kubectl-consul-peer-context':'" other "',"         \
	"'kubectl-consul-peer-namespace':'consul','kubectl-consul-peer-cluster':'" other ".consul',"                   \
	"'kubectl-consul-peer-alias':'old-name'}"
#define POINTS_TO(context, cluster)                                                                                    \
	"'Meta':{'kubectl-consul-peer-context':'" context "','kubectl-consul-peer-namespace':'consul',"                \
	"'kubectl-consul-peer-cluster':'" cluster ".consul'}"
#define FROM_SERVICE "'kubectl-consul-service':'np',"
#define NODE         "10.0.0.1:30503"

/* East accepts, and west dials. */
#define ACCEPTOR(state, more) "[{'ID':'a','Name':'west','State':'" state "','Remote':{'Datacenter':'west'}," more "}]"
#define DIALER(state, more)                                                                                            \
	"[{'ID':'d','PeerID':'a','Name':'east','PeerServerName':'server.east.peering.east.consul','State':'" state     \
	"'," more "}]"
#define OUR_ACCEPTOR(state) ACCEPTOR(state, META(NODE, FROM_SERVICE, "west"))
#define OUR_DIALER(state)   DIALER(state, META(NODE, FROM_SERVICE, "east"))
#define FOREIGN             "'Meta':null"

#define SERVICE(name, type, more, status)                                                                              \
	"{'metadata':{'name':'" name "'},'status':{" status "},'spec':{" more "'type':'" type                          \
	"','selector':{'app':'consul'},"                                                                               \
	"'ports':[{'port':8501},{'port':443,'targetPort':'grpc-tls','nodePort':30503}]}}"
#define NODE_PORT     SERVICE("np", "NodePort", "", "")
#define CLUSTER_IP    SERVICE("internal", "ClusterIP", "", "")
#define LOAD_BALANCER SERVICE("lb", "LoadBalancer", "", "'loadBalancer':{'ingress':[{'hostname':'lb.example'}]}")

struct plan_case {
	const char *name;
	const char *peerings[PEER_SIDES], *services[PEER_SIDES], *exports, *policies;
	const char *operand, *address, *export, *managed, *version;
	bool remove, share_kubernetes, same_datacenter, same_cluster, uses_gateways, lacks_tls, lacks_mesh;
	const char *steps; /* Joined by "; ". */
	size_t risks;
	const char *refusal; /* A part of the error or of its hint. */
	const char *entry;   /* The new exported-services of PEER_HERE. */
};

static cJSON *parse(const char *format, const char *argument)
{
	_cleanup_free_ char *text = xasprintf("%s%s%s", format, argument ? argument : "", argument ? "]}" : "");
	cJSON *json;

	for (char *quote = text; (quote = strchr(quote, '\''));)
		*quote = '"';
	json = cJSON_Parse(text);
	cr_assert(json, "%s", text);
	return json;
}

static void fill_server(const struct plan_case *test, size_t i, const char *site, struct server *server)
{
	static char port_name[] = "grpc-tls";
	static struct kube_port port = { port_name, 8503 };
	static const struct kube_container container = { .ports = &port, .port_count = 1 };
	struct self *self = &server->view.self;

	server->name = xstrdup("consul-0");
	server->container = &container;
	server->pod.host_ip = xasprintf("10.0.%zu.1", i);
	self->datacenter = xstrdup(test->same_datacenter ? "dc1" : site);
	self->version = xstrdup(test->version && i == PEER_THERE ? test->version : "1.14.11");
	self->network.dns_domain = xstrdup("consul.");
	self->has_peering = true;
	self->has_mesh = !(test->lacks_mesh && i == PEER_THERE);
	self->loaded = json_object("GRPCTLSPort", json_int(test->lacks_tls && i == PEER_HERE ? -1 : 8503), NULL);
}

static void fill_side(const struct plan_case *test, size_t i, struct peer_side *side)
{
	const char *site = i == PEER_HERE ? "east" : "west";
	struct server *server = ARRAY_PUSH(side->state.servers, side->state.server_count);
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_free_ char *text = NULL;

	fill_server(test, i, site, server);
	side->leader = server;
	side->context = site;
	side->title = xstrdup(site);
	side->cluster_id = xasprintf("%s.consul", test->same_cluster ? "east" : site);
	side->state.namespace_name = xstrdup("consul");
	side->state.set.name = xstrdup("consul");
	side->state.set.managed_by = xstrdup(MANIFEST_MANAGED_BY);
	side->state.set.selector = xstrdup("app=consul");
	side->template = parse("{'metadata':{'labels':{'app':'consul'}}}", NULL);
	side->services = parse("{'items':[", test->services[i] ? test->services[i] : "");
	side->policies = parse("{'items':[", test->policies ? test->policies : "");
	side->listed = parse(test->peerings[i] ? test->peerings[i] : "[]", NULL);
	text = json_text(side->listed);
	cr_assert_eq(peerings_decode(text, strlen(text), &side->peerings, &err), 0);
	side->exports = test->exports && i == PEER_HERE ? parse(test->exports, NULL) : NULL;
	side->uses_gateways = test->uses_gateways && i == PEER_THERE;
	if (test->managed && i == PEER_THERE)
		strv_add(&side->managed, test->managed);
}

static void check_case(const struct plan_case *test)
{
	_cleanup_(peer_sites_release) struct peer_sites sites = { .share_kubernetes = test->share_kubernetes };
	_cleanup_(peer_plan_release) struct peer_plan plan = { 0 };
	_cleanup_strv_ struct strv addresses = STRV_INIT, exports = STRV_INIT, texts = STRV_INIT;
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_json_ cJSON *entry = test->entry ? parse(test->entry, NULL) : NULL;
	_cleanup_free_ char *text = NULL;

	for (size_t i = 0; i < PEER_SIDES; i++)
		fill_side(test, i, &sites.sides[i]);
	if (test->address)
		strv_add(&addresses, test->address);
	if (test->export)
		strv_add(&exports, test->export);
	if (peer_check_servers(&sites, &err) < 0 ||
	    peer_plan(&sites, &(struct peer_request){ test->operand, addresses, exports, test->remove }, &plan, &err) <
	        0) {
		text = xasprintf("%s\n%s", err.message, err.hint ? err.hint : "");
		cr_expect(test->refusal && strstr(text, test->refusal), "%s: %s", test->name, text);
		return;
	}
	ARRAY_FOR_EACH (step, plan.steps, plan.step_count)
		strv_add(&texts, step->text);
	text = strv_join(&texts, "; ", "; ");
	cr_expect(str_equal(text, test->steps), "%s: %s", test->name, text);
	cr_expect_eq(promises_count_risks(&plan.promises), test->risks, "%s: %zu risks", test->name,
	             promises_count_risks(&plan.promises));
	cr_expect(!entry || json_equal(entry, plan.ends[PEER_HERE].entry), "%s: another entry", test->name);
}

#define CHECK_CASES(...)                                                                                               \
	static const struct plan_case cases[] = { __VA_ARGS__ };                                                       \
	ARRAY_FOR_EACH (test, cases, ARRAY_SIZE(cases))                                                                \
	check_case(test)

#define CONNECT(address) "connect west to east at " address
#define RECREATE(address)                                                                                              \
	"delete the peering west in east; create the peering west in east; delete the peering east in west; " CONNECT( \
	    address)

/* clang-format off */
Test(peer_plan, chooses_an_address_that_outlives_the_pods)
{
	CHECK_CASES(
		{ "node port", .services = { CLUSTER_IP "," NODE_PORT }, .steps = CONNECT(NODE) },
		{ "load balancer first", .services = { NODE_PORT "," LOAD_BALANCER }, .steps = CONNECT("lb.example:443") },
		{ "one Kubernetes", .services = { NODE_PORT "," CLUSTER_IP }, .share_kubernetes = true,
		  .steps = CONNECT("internal.consul.svc:443") },
		{ "the other side", .services = { CLUSTER_IP, NODE_PORT }, .steps = "connect east to west at 10.0.1.1:30503" },
		{ "given", .services = { NULL, NODE_PORT }, .address = "[::1]:1", .steps = CONNECT("[::1]:1") },
		{ "none", .services = { CLUSTER_IP }, .refusal = "--type NodePort --port 8503 --selector app=consul" },
		{ "headless", .services = { SERVICE("h", "ClusterIP", "'clusterIP':'None',", "") }, .share_kubernetes = true,
		  .refusal = "--type ClusterIP" },
		{ "affinity", .services = { SERVICE("np", "NodePort", "'sessionAffinity':'ClientIP',", "") }, .refusal = "no lasting" },
		{ "local", .services = { SERVICE("np", "NodePort", "'externalTrafficPolicy':'Local',", "") }, .refusal = "no lasting" },
		{ "pending", .services = { SERVICE("lb", "LoadBalancer", "", "") }, .refusal = "has no address yet" },
		{ "no TLS here", .services = { NODE_PORT }, .lacks_tls = true, .refusal = "the servers in west have no lasting" },
		{ "given without TLS", .address = "a:1", .lacks_tls = true, .refusal = "kubectl consul deploy --tls" },
		{ "denied in both directions", .services = { NODE_PORT }, .steps = CONNECT(NODE), .risks = 2,
		  .policies = "{'metadata':{'name':'p'},'spec':{'podSelector':{},'policyTypes':['Ingress','Egress']}}" },
		{ "allowed", .services = { NODE_PORT }, .steps = CONNECT(NODE),
		  .policies = "{'metadata':{'name':'p'},'spec':{'podSelector':{},'policyTypes':['Ingress','Egress'],"
		              "'ingress':[{'ports':[{'port':8503}]}],'egress':[{'ports':[{'port':30503}]}]}}" });
}

Test(peer_plan, repairs_with_the_fewest_changes)
{
	CHECK_CASES(
		{ "working", { OUR_ACCEPTOR("ACTIVE"), OUR_DIALER("ACTIVE") }, { LOAD_BALANCER }, .steps = "" },
		{ "failing", { OUR_ACCEPTOR("FAILING"), OUR_DIALER("FAILING") }, { NODE_PORT }, .steps = CONNECT(NODE) },
		{ "keeps its direction", { OUR_ACCEPTOR("FAILING"), OUR_DIALER("FAILING") }, { NULL, NODE_PORT }, .steps = CONNECT(NODE) },
		{ "new Service", { OUR_ACCEPTOR("FAILING"), OUR_DIALER("FAILING") }, { LOAD_BALANCER },
		  .steps = RECREATE("lb.example:443"), .risks = 1 },
		{ "keeps a given address", { ACCEPTOR("FAILING", META("nat:1", "", "west")) }, { NODE_PORT }, .steps = CONNECT("nat:1") },
		{ "after a failed test", { OUR_ACCEPTOR("ACTIVE"), DIALER("ACTIVE", META("wrong:1", "", "east")) }, { NODE_PORT },
		  .steps = CONNECT(NODE) },
		{ "after a failed test of a foreign peering", { ACCEPTOR("ACTIVE", FOREIGN), DIALER("ACTIVE", META("wrong:1", "", "east")) },
		  { NODE_PORT }, .steps = "test the connection from west to east at " NODE "; " RECREATE(NODE), .risks = 2 },
		{ "rebuilt and named", { ACCEPTOR("FAILING", POINTS_TO("west", "former")) }, { NODE_PORT }, .operand = "west",
		  .steps = "delete the peering west in east; " CONNECT(NODE), .risks = 2 },
		{ "a standby asks first", { NULL, DIALER("FAILING", POINTS_TO("original", "east")) }, { NODE_PORT },
		  .steps = CONNECT(NODE), .risks = 1 },
		{ "another mesh CA", { OUR_ACCEPTOR("ACTIVE"), DIALER("ACTIVE", META(NODE, FROM_SERVICE, "former")) }, { NODE_PORT },
		  .steps = CONNECT(NODE) },
		{ "terminated acceptor", { OUR_ACCEPTOR("TERMINATED") }, { NODE_PORT },
		  .steps = "delete the peering west in east; " CONNECT(NODE) },
		{ "terminated dialer has the names", { NULL, OUR_DIALER("TERMINATED") }, { NODE_PORT },
		  .steps = "create the peering old-name in east; delete the peering east in west; " CONNECT(NODE) },
		{ "being deleted", { "[{'ID':'x','Name':'west','State':'DELETING'}]" }, { NODE_PORT },
		  .steps = "delete the peering west in east; " CONNECT(NODE) },
		{ "foreign", { ACCEPTOR("ACTIVE", FOREIGN), DIALER("ACTIVE", FOREIGN) }, { NODE_PORT },
		  .steps = "test the connection from west to east at " NODE "; " RECREATE(NODE), .risks = 2 },
		{ "foreign and terminated", { ACCEPTOR("TERMINATED", FOREIGN) }, { NODE_PORT },
		  .steps = "delete the peering west in east; " CONNECT(NODE), .risks = 1 });
}

Test(peer_plan, refuses_what_belongs_to_others_or_cannot_work)
{
	CHECK_CASES(
		{ "third cluster", { ACCEPTOR("ACTIVE", FOREIGN) }, { NODE_PORT }, .refusal = "pass another name" },
		{ "failing third cluster", { ACCEPTOR("FAILING", FOREIGN) }, { NODE_PORT }, .refusal = "nothing proves" },
		{ "terminated third cluster", { ACCEPTOR("TERMINATED", META(NODE, "", "north")) }, .refusal = "nothing proves" },
		{ "another cluster in the same context", { ACCEPTOR("FAILING", POINTS_TO("west", "former")) }, { NODE_PORT },
		  .refusal = "add the operand west" },
		{ "removal of a third cluster", { ACCEPTOR("FAILING", FOREIGN) }, .remove = true, .steps = "" },
		{ "removal of a presumed half", { ACCEPTOR("TERMINATED", FOREIGN) }, .remove = true,
		  .refusal = "peering delete -name west" },
		{ "removal beside a third cluster", { "[{'ID':'x','Name':'old-name','State':'ACTIVE'}]", OUR_DIALER("TERMINATED") },
		  .exports = "{'Services':[{'Name':'web','Consumers':[{'Peer':'old-name'}]}]}", .remove = true, .risks = 1,
		  .steps = "delete the peering east in west" },
		{ "beside a third cluster", { ACCEPTOR("ACTIVE", FOREIGN) }, { NODE_PORT }, .operand = "two", .steps = CONNECT(NODE) },
		{ "connected to the original", { ACCEPTOR("ACTIVE", META(NODE, "", "north")), OUR_DIALER("FAILING") },
		  .refusal = "is connected, but not to west" },
		{ "connected half", { OUR_ACCEPTOR("ACTIVE") }, .remove = true, .refusal = "is connected, but not to west" },
		{ "another name", { OUR_ACCEPTOR("ACTIVE"), OUR_DIALER("ACTIVE") }, .operand = "two", .refusal = "which is named west" },
		{ "address of the dialer", { "[{'ID':'d','PeerID':'a','Name':'west','State':'ACTIVE'}]", ACCEPTOR("ACTIVE", FOREIGN) },
		  .address = "a:1", .refusal = "from the other side" },
		{ "equal datacenters", .same_datacenter = true, .refusal = "needs a name" },
		{ "itself", .same_cluster = true, .refusal = "the same cluster" },
		{ "old", .version = "1.13.9", .refusal = "west runs Consul 1.13.9" },
		{ "no mesh", .lacks_mesh = true, .refusal = "disabled in west\nto enable the mesh: kubectl consul deploy --mesh" },
		{ "gateways", .services = { NODE_PORT }, .uses_gateways = true, .refusal = "through mesh gateways" },
		{ "controller", { ACCEPTOR("ACTIVE", FOREIGN), DIALER("ACTIVE", FOREIGN) }, .managed = "east", .remove = true,
		  .refusal = "controller manages the peering" },
		{ "left intact", { ACCEPTOR("ACTIVE", FOREIGN), DIALER("ACTIVE", FOREIGN) }, { NODE_PORT }, .uses_gateways = true,
		  .export = "web", .steps = "export web from east to west" });
}

#define WORKING        .peerings = { OUR_ACCEPTOR("ACTIVE"), OUR_DIALER("ACTIVE") }
#define ENTRY(items)   "{'Kind':'exported-services','Name':'default','Future':1,'Services':[" items "]}"
#define ITEM(name, to) "{'Name':'" name "','Consumers':[" to "]}"
#define WEST           "{'Peer':'west'}"
#define OTHERS         "{'Peer':'north'},{'SamenessGroup':'g'}"
#define IN_TEAM        "{'Name':'web','Namespace':'team','Consumers':[" WEST "]}"
#define BEFORE         ENTRY(ITEM("db", WEST "," OTHERS) "," ITEM("old", WEST) "," IN_TEAM "," ITEM("web", OTHERS))

Test(peer_plan, changes_only_the_exports_to_this_peer)
{
	CHECK_CASES(
		{ "kept", WORKING, .exports = BEFORE, .steps = "" },
		{ "equal", WORKING, .exports = ENTRY(ITEM("web", WEST)), .export = "web", .steps = "" },
		{ "replaced", WORKING, .exports = BEFORE, .export = "web", .steps = "export web from east to west", .risks = 2,
		  .entry = ENTRY(ITEM("db", OTHERS) "," IN_TEAM "," ITEM("web", OTHERS "," WEST)) },
		{ "all", WORKING, .exports = ENTRY(ITEM("web", WEST)), .export = "*", .steps = "export * from east to west",
		  .entry = ENTRY(ITEM("*", WEST)) },
		{ "none", WORKING, .exports = ENTRY(ITEM("web", WEST)), .export = "", .risks = 1, .entry = ENTRY(""),
		  .steps = "export no service from east to west" },
		{ "removed", WORKING, .exports = BEFORE, .remove = true, .risks = 2, .entry = ENTRY(ITEM("db", OTHERS) "," ITEM("web", OTHERS)),
		  .steps = "export no service from east to west; delete the peering west in east; delete the peering east in west" },
		{ "controller", WORKING, .exports = "{'Meta':{'external-source':'kubernetes'}}", .export = "web",
		  .refusal = "ExportedServices" });
}
/* clang-format on */
