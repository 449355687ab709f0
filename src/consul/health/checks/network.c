/*
 * Findings 314 to 316 report the results of connection tests, DNS lookups and configuration comparisons between servers
 * that cannot reach each other.
 */
#include "consul/health/evidence/evidence.h"

#include <inttypes.h>

#include "consul/health/remedies/remedy.h"
#include "consul/model/node_addresses.h"
#include "consul/model/parse.h"
#include "consul/model/traffic.h"
#include "kube/objects/selector.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"

#define FOR_EACH_TEST(test_, diagnosis_)                                                                               \
	ARRAY_FOR_EACH (test_, (diagnosis_)->state->diagnostics.investigation.tests,                                   \
	                (diagnosis_)->state->diagnostics.investigation.test_count)

/* ---------------------------------------------------------------------------------------- connections */

/*
 * This struct summarizes connection tests between servers. count_tests fills it with the tests from the server `from`
 * to the server `to`. If either argument is NULL, it matches every server.
 */
struct tally {
	size_t tried, failed;
	struct strv sources, targets, ports, failures; /* These lists describe only the failed tests. */
};

static void tally_release(struct tally *tally)
{
	strv_release(&tally->sources);
	strv_release(&tally->targets);
	strv_release(&tally->ports);
	strv_release(&tally->failures);
}

/* Returns whether the target may have refused the connection because the kubelet was stopping its container. */
static bool was_being_stopped(const struct cluster_state *state, const struct connection_test *test)
{
	const struct server *target = cluster_state_server_by_name(state, test->to);

	return test->failure && !test->timed_out && target && target->container &&
	       investigation_has_fatal_probe(&state->diagnostics.investigation, test->to,
	                                     target->container->started_at);
}

static void count_tests(const struct diagnosis *diagnosis, const char *from, const char *to, struct tally *tally)
{
	FOR_EACH_TEST (test, diagnosis) {
		_cleanup_free_ char *port = xasprintf("%" PRId64, test->port);

		if (!test->to || (from && !str_equal(test->from, from)) || (to && !str_equal(test->to, to)) ||
		    was_being_stopped(diagnosis->state, test))
			continue;
		tally->tried++;
		if (!test->failure)
			continue;
		tally->failed++;
		strv_add_once(&tally->sources, test->from);
		strv_add_once(&tally->targets, test->to);
		strv_add_once(&tally->ports, port);
		strv_add_once(&tally->failures, test->failure);
	}
}

/*
 * Returns the server that is the source or the destination of every failed connection, or NULL if there is none. If two
 * servers qualify, prefers the one that reports no leader. Sets *ret_is_cut_off if all tested connections to and from
 * that server failed.
 */
static struct server_info *find_center(const struct diagnosis *diagnosis, size_t failed, bool *ret_is_cut_off)
{
	struct server_info *center = NULL;

	FOR_EACH_SERVER (info, diagnosis) {
		_cleanup_(tally_release) struct tally own = { 0 };

		count_tests(diagnosis, server_name(info), NULL, &own);
		count_tests(diagnosis, NULL, server_name(info), &own);
		if (own.failed < failed || (center && info->server->view.self.leader_address))
			continue;
		center = info;
		*ret_is_cut_off = own.failed == own.tried;
	}
	return center;
}

static char *with_nodes(const struct diagnosis *diagnosis, const struct strv *names)
{
	_cleanup_strv_ struct strv parts = STRV_INIT;

	for (size_t i = 0; i < names->count; i++) {
		const struct server *server = cluster_state_server_by_name(diagnosis->state, names->items[i]);

		strv_addf(&parts, "%s (on %s)", names->items[i],
		          server && server->pod.node ? server->pod.node : "no node");
	}
	return list_names(&parts);
}

static void add_failures(const struct diagnosis *diagnosis, const char *from, const char *to, struct finding *finding)
{
	_cleanup_(tally_release) struct tally tally = { 0 };
	_cleanup_free_ char *sources = NULL, *targets = NULL, *ports = NULL, *failures = NULL;

	count_tests(diagnosis, from, to, &tally);
	if (tally.failed == 0)
		return;
	sources = from ? with_nodes(diagnosis, &tally.sources) : list_names(&tally.sources);
	targets = from ? with_nodes(diagnosis, &tally.targets) : list_names(&tally.targets);
	ports = list_names(&tally.ports);
	failures = list_names(&tally.failures);
	finding_add_evidence(finding, EVIDENCE_TEST, "from %s to %s, port%s %s: %s", sources, targets,
	                     PLURAL(tally.ports.count), ports, failures);
}

static void list_selecting(const struct network_policies *policies, struct strv *names)
{
	JSON_FOR_EACH (policy, policies->items)
		if (json_string_at(policy, "metadata.name") &&
		    kube_selector_matches(json_at(policy, "spec.podSelector"),
		                          json_at(policies->servers, "metadata.labels")))
			strv_add(names, json_string_at(policy, "metadata.name"));
}

static void guess_barrier(const struct diagnosis *diagnosis, struct finding *finding)
{
	const struct network_policies *policies = &diagnosis->state->diagnostics.policies;
	const struct traffic_party servers = traffic_servers(diagnosis->state, policies->servers, policies->items);
	_cleanup_denied_traffic_ struct denied_traffic denied = { 0 };
	_cleanup_strv_ struct strv selecting = STRV_INIT;
	_cleanup_free_ char *text = NULL;

	traffic_check_servers(diagnosis->state, &servers, &denied);
	list_selecting(policies, &selecting);
	remedy_list_pods(finding);
	if (!denied.has_tcp && finding_blame_proxy(diagnosis, finding))
		return;
	if (denied.has_tcp) {
		text = denied_traffic_text(&denied);
		finding_suspect(finding, CURE_POLICY_BLOCKS_SERVERS, "%s", text);
		remedy_policies(diagnosis, &denied.policies, "servers", finding);
	} else if (selecting.count > 0) {
		text = list_names(&selecting);
		finding_suspect(finding, CURE_TRAFFIC_BLOCKED,
		                "either %s %s, which select%s these pods, or a firewall blocks the traffic",
		                selecting.count == 1 ? "NetworkPolicy" : "NetworkPolicies", text,
		                selecting.count == 1 ? "s" : "");
		remedy_policies(diagnosis, &selecting, NULL, finding);
	} else if (policies->items) {
		finding_suspect(finding, CURE_TRAFFIC_BLOCKED,
		                "a firewall on or between the nodes, or the network plugin, blocks the traffic; "
		                "no NetworkPolicy selects these pods");
	} else {
		finding_suspect(finding, CURE_TRAFFIC_BLOCKED, "a NetworkPolicy, a firewall, or the network plugin");
	}
}

static void check_connections(struct diagnosis *diagnosis)
{
	_cleanup_(tally_release) struct tally all = { 0 };
	_cleanup_group_ struct group group = GROUP_INIT;
	_cleanup_free_ char *ports = NULL;
	struct server_info *center;
	struct finding *finding;
	bool is_cut_off = false;

	count_tests(diagnosis, NULL, NULL, &all);
	if (all.failed == 0)
		return;
	center = find_center(diagnosis, all.failed, &is_cut_off);
	ports = list_names(&all.ports);
	finding = diagnosis_add(
	    diagnosis, FINDING_CANNOT_CONNECT, center, "%s%sTCP connections %s currently fail on port%s %s",
	    center && is_cut_off ? server_name(center) : "", center && is_cut_off ? " is cut off: " : "",
	    center && is_cut_off ? "with the other servers" : "between servers", PLURAL(all.ports.count), ports);
	guess_barrier(diagnosis, finding);
	FOR_EACH_SERVER (info, diagnosis) {
		if (center && info != center)
			continue;
		add_failures(diagnosis, server_name(info), NULL, finding);
		if (center)
			add_failures(diagnosis, NULL, server_name(info), finding);
		else if (strv_contains(&all.sources, server_name(info)) ||
		         strv_contains(&all.targets, server_name(info)))
			group_add(&group, info);
	}
	group_mark(&group, finding, false);
	if (center && center->server->pod.ready && center->server->view.self_known &&
	    !center->server->view.self.leader_address)
		finding_add_evidence(
		    finding, EVIDENCE_STATE,
		    "%s knows of no leader, but its pod is Ready, so Services still send clients to it",
		    server_name(center));
}

/*
 * Adds evidence if the server advertises an address other than its pod's address. That is a frequent reason why
 * connections fail or reach the wrong host.
 */
static void add_advertised(const struct server_info *info, struct finding *finding)
{
	const struct agent_network *network = &info->server->view.self.network;

	if (node_addresses_advertised_by(info->server->container) &&
	    parse_address_is(network->gossip_address, info->server->pod.host_ip))
		finding_add_evidence(finding, EVIDENCE_STATE, "%s advertises %s, a host port on its node",
		                     server_name(info), network->gossip_address);
	else if (network->gossip_address && info->server->pod.ip &&
	         !parse_address_is(network->gossip_address, info->server->pod.ip))
		finding_add_evidence(finding, EVIDENCE_STATE, "%s advertises %s, but its pod has the address %s",
		                     server_name(info), network->gossip_address, info->server->pod.ip);
}

void evidence_of_connections(struct diagnosis *diagnosis)
{
	FOR_EACH_FINDING (finding, diagnosis) {
		_cleanup_(tally_release) struct tally tally = { 0 };
		bool blames_network = finding->basis == CAUSE_GUESS_NETWORK;

		FOR_EACH_SERVER (info, diagnosis)
			if ((blames_network || finding_is(finding, FINDING_CANNOT_CONNECT)) && !finding->cause_id &&
			    (finding->servers.count == 0 || strv_contains(&finding->servers, server_name(info))))
				add_advertised(info, finding);
		count_tests(diagnosis, finding->server, NULL, &tally);
		if (!blames_network || finding_blame_proxy(diagnosis, finding) || tally.tried == 0 || tally.failed > 0)
			continue;
		finding_drop_guess(finding);
		finding_add_evidence(
		    finding, EVIDENCE_TEST,
		    "TCP connections between the servers succeed; UDP, which gossip needs, was not tested");
	}
}

/* ---------------------------------------------------------------------------------------------- names */

static bool sees_only_itself(const struct diagnosis *diagnosis, const struct server_info *info)
{
	FOR_EACH_SERVER (other, diagnosis)
		if (other != info && server_sees_alive(info->server, other->server))
			return false;
	return true;
}

/* Returns the server's first DNS lookup if all of its lookups failed. Otherwise returns NULL. */
static const struct connection_test *failed_lookup(const struct diagnosis *diagnosis, const struct server_info *info)
{
	const struct connection_test *first = NULL;

	FOR_EACH_TEST (test, diagnosis) {
		if (test->to || !str_equal(test->from, server_name(info)))
			continue;
		if (!test->failure)
			return NULL;
		first = first ? first : test;
	}
	return first;
}

static void check_names(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	const struct connection_test *test = NULL;
	struct finding *finding;

	FOR_EACH_SERVER (info, diagnosis) {
		if (!failed_lookup(diagnosis, info) || !sees_only_itself(diagnosis, info))
			continue;
		test = test ? test : failed_lookup(diagnosis, info);
		group_add(&group, info);
	}
	if (!test)
		return;
	finding = diagnosis_add(diagnosis, FINDING_NAME_UNRESOLVED, group_single(&group),
	                        "none of the host names in retry_join can be resolved from %s", group_names(&group));
	group_mark(&group, finding, false);
	finding_add_evidence(finding, EVIDENCE_TEST, "the lookup of %s in %s failed: %s", test->host, test->from,
	                     test->failure);
	if (test->is_silent) {
		finding_suspect(
		    finding, CURE_DNS_DOWN,
		    "the cluster DNS is down, or port 53 is blocked; joining by IP address is only a temporary fix");
		finding_set_lookup(finding, "kubectl get pods -A -l k8s-app=kube-dns -o wide {context}");
	} else {
		finding_suspect(finding, CURE_JOIN_NAME,
		                "the DNS name contains the wrong Service, namespace or cluster domain, or the "
		                "pod's dnsPolicy is wrong");
		finding_set_lookup(finding, "kubectl get services,endpoints {namespace}");
	}
}

/* ------------------------------------------------------------------------------------------- settings */

/*
 * Returns a description of the setting that prevents two servers from working together, as a new string. Returns NULL
 * if the settings that they report are compatible.
 */
static char *difference_of(const struct server *server, const struct server *other)
{
	const struct self *own = &server->view.self, *its = &other->view.self;
	bool is_member = server_sees_alive(server, other) && server_sees_alive(other, server);

	if (!is_member && own->datacenter && its->datacenter && !str_equal(own->datacenter, its->datacenter))
		return xasprintf("%s is in datacenter %s, but %s is in datacenter %s", server->name, own->datacenter,
		                 other->name, its->datacenter);
	if (!is_member && own->gossip_known && its->gossip_known && own->gossip_encrypted != its->gossip_encrypted)
		return xasprintf("%s has a gossip key, and %s has none",
		                 own->gossip_encrypted ? server->name : other->name,
		                 own->gossip_encrypted ? other->name : server->name);
	if (own->leader_address && its->leader_address)
		return NULL;
	if ((own->verifies_incoming == 1 && its->verifies_outgoing == 0 && !its->cert_files[CERT_USE_RPC]) ||
	    (its->verifies_incoming == 1 && own->verifies_outgoing == 0 && !own->cert_files[CERT_USE_RPC]))
		return xasprintf("%s accepts RPC only with TLS, and %s has no certificate",
		                 own->verifies_incoming == 1 ? server->name : other->name,
		                 own->verifies_incoming == 1 ? other->name : server->name);
	return NULL;
}

static bool check_settings(struct diagnosis *diagnosis, struct server_info *info)
{
	const struct server *other = diagnosis->members_of;
	_cleanup_free_ char *difference = NULL;

	if (other && other->view.self_known && info->server->view.self_known && other != info->server)
		difference = difference_of(info->server, other);
	if (difference)
		remedy_describe_pod(info, diagnosis_add(diagnosis, FINDING_SETTINGS_DIFFER, info, "%s", difference));
	return false;
}

const struct diagnosis_check network_checks[] = {
	{ .cluster = check_connections }, { .server = check_settings }, { .cluster = check_names }, { 0 }
};
