/* The preflight checks for nodeAddresses: see preflight_scene.h. */
#include <criterion/criterion.h>

#include "preflight_scene.h"
#include "util/mem.h"

#define ON "{\"nodeAddresses\": true}"

#define POD(node, port, protocol, phase, labels)                                                                       \
	"{'metadata':{'namespace':'ns','name':'p','labels':{" labels "}},'status':{'phase':'" phase "'},"              \
	"'spec':{'nodeName':'" node "','containers':[{'ports':[{'hostPort':" port ",'protocol':'" protocol "'}]}]}}"
#define SERVER_LABELS                                                                                                  \
	"'app.kubernetes.io/name':'consul','app.kubernetes.io/instance':'consul','app.kubernetes.io/"                  \
	"component':'server'"
#define LEVEL(name) "{'metadata':{'name':'ns','labels':{'pod-security.kubernetes.io/enforce':'" name "'}}}"

Test(preflight_host_ports, reports_conflicts_too_few_nodes_and_pod_security)
{
	static const struct {
		const char *label;
		struct preflight_case how;
		struct preflight_expected expected;
	} rows[] = {
		{ "free",
		  { .values = ON },
		  { "host ports", PREFLIGHT_FINE, "no other pod uses these ports", NULL, NULL } },
		{ "used on a node that is needed",
		  { .values = ON, .pods = POD("b", "8301", "UDP", "Running", "") },
		  { "host ports", PREFLIGHT_PROBLEM,
		    "on node b, pod ns/p uses host port 8301/UDP; this leaves only 2 usable nodes", "hostPorts",
		    NULL } },
		{ "used on a spare node",
		  { .values = ON, .set = "{'spec':{'replicas':1}}", .pods = POD("b", "8300", "TCP", "Running", "") },
		  { "host ports", PREFLIGHT_NOTE, "no server can run there", "hostPorts", NULL } },
		{ "the agents' port is used",
		  { .values = ON, .pods = POD("b", "8311", "TCP", "Running", "") },
		  { "host ports", PREFLIGHT_NOTE, "no client agent can run there", "hostPorts", NULL } },
		{ "another protocol",
		  { .values = ON, .pods = POD("b", "8300", "UDP", "Running", "") },
		  { "host ports", PREFLIGHT_FINE, "", NULL, NULL } },
		{ "a pod that has ended",
		  { .values = ON, .pods = POD("b", "8300", "TCP", "Failed", "") },
		  { "host ports", PREFLIGHT_FINE, "", NULL, NULL } },
		{ "one of the servers",
		  { .values = ON, .pods = POD("b", "8300", "TCP", "Running", SERVER_LABELS) },
		  { "host ports", PREFLIGHT_FINE, "", NULL, NULL } },
		{ "pods may not be listed",
		  { .values = ON, .pods = "403" },
		  { "host ports", PREFLIGHT_UNKNOWN, "no permission to read the pods of all namespaces", NULL, NULL } },
		{ "too many pods",
		  { .values = ON, .cut = true },
		  { "host ports", PREFLIGHT_UNKNOWN, "too many", NULL, NULL } },
		{ "more servers than nodes",
		  { .values = ON, .set = "{'spec':{'replicas':5}}" },
		  { "nodes", PREFLIGHT_PROBLEM, "host ports: 5 servers need one node each", "add nodes", NULL } },
		{ "Pod Security refuses the test pod",
		  { .values = ON, .trial = "violates PodSecurity baseline:latest: hostPort" },
		  { "pod security", PREFLIGHT_PROBLEM, "hostPort", "level \"privileged\"", "enforce=privileged" } },
		{ "the level is known, but pods may not be tested",
		  { .values = ON, .trial = "403", .namespace_json = LEVEL("restricted") },
		  { "pod security", PREFLIGHT_PROBLEM, "level restricted", "level \"privileged\"",
		    "enforce=privileged" } },
		{ "no level is known, and pods may not be tested",
		  { .values = ON, .trial = "403" },
		  { "pod security", PREFLIGHT_UNKNOWN, "could not check whether the API server would accept", NULL,
		    NULL } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		scene_expect(rows[i].label, &rows[i].how, &rows[i].expected);
}
