#include "support/catalog.h"

#include <stdlib.h>
#include <string.h>

#include "util/str.h"

#define UID                   "00000000-0000-4000-8000-%012zu"
#define IP                    "10.%zu.%zu.%zu"
#define IP_OF(base_, number_) (size_t)(base_) + ((number_) >> 16), ((number_) >> 8) & 255, (number_)&255

enum { PODS = 100, HOSTS = 200, PAGE = 250, POD_PADDING = 4000 };

static struct buf *begin(struct http_answer *answer)
{
	answer->scratch.max = (size_t)1 << 30;
	return &answer->scratch;
}

static void add_instance(size_t i, struct buf *out)
{
	buf_addf(out,
	         "{\"ID\":\"web-%zu-s%zu\",\"Service\":\"s%zu\",\"Tags\":[],\"Address\":\"" IP
	         "\",\"Port\":80,\"Meta\":{\"pod-name\":\"web-%zu\","
	         "\"pod-uid\":\"" UID
	         "\",\"k8s-namespace\":\"shop\",\"managed-by\":\"consul-k8s-endpoints-controller\"},"
	         "\"Weights\":{\"Passing\":1,\"Warning\":1},\"Proxy\":{\"MeshGateway\":{},\"Expose\":{}},"
	         "\"ModifyIndex\":%zu}",
	         i, i / 20, i / 20, IP_OF(PODS, i), i, i, i + 1);
}

static void answer_nodes(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct catalog_script *script = context;
	struct buf *out = begin(answer);

	(void)request;
	for (size_t first = 0, node = 0; first < script->count; first += script->per_node, node++) {
		buf_addf(out,
		         "%c{\"ID\":\"\",\"Node\":\"n%zu-virtual\",\"Address\":\"" IP
		         "\",\"Meta\":{\"synthetic-node\":\"true\"},\"Services\":",
		         first ? ',' : '[', node, IP_OF(HOSTS, node));
		for (size_t i = first; i < first + script->per_node; i++) {
			buf_addc(out, i > first ? ',' : '[');
			add_instance(i, out);
		}
		buf_adds(out, "],\"Checks\":");
		for (size_t i = first; i < first + script->per_node; i++)
			buf_addf(out,
			         "%c{\"CheckID\":\"shop/"
			         "%zu\",\"Status\":\"passing\",\"ServiceID\":\"web-%zu-s%zu\",\"Type\":\"kubernetes-"
			         "readiness\"}",
			         i > first ? ',' : '[', i, i, i / 20);
		buf_adds(out, "]}");
	}
	buf_addc(out, ']');
	answer->body = buf_text(out);
}

static void answer_tokens(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct catalog_script *script = context;
	struct buf *out = begin(answer);

	(void)request;
	for (size_t i = 0; i < script->count; i++)
		buf_addf(out,
		         "%c{\"AccessorID\":\"" UID "\",\"SecretID\":\"" CATALOG_SECRET
		         "%012zu\",\"AuthMethod\":\"k8s\",\"Local\":true,"
		         "\"Description\":\"token created via login: "
		         "{\\\"pod\\\":\\\"shop/web-%zu\\\",\\\"pod-uid\\\":\\\"" UID "\\\"}\","
		         "\"ServiceIdentities\":[{\"ServiceName\":\"web\"}],\"ModifyIndex\":7}",
		         i ? ',' : '[', i, i, i, i);
	buf_addc(out, ']');
	answer->body = buf_text(out);
}

/* The padding stands for the rest of a pod. */
static void add_pod(const struct catalog_script *script, size_t i, struct buf *out)
{
	buf_addf(out,
	         "{\"kind\":\"Pod\",\"metadata\":{\"namespace\":\"shop\",\"name\":\"%s-%zu\",\"uid\":\"" UID
	         "\",\"annotations\":{\"a\":\"%*s\"}},"
	         "\"spec\":{\"nodeName\":\"n%zu\"},\"status\":{\"phase\":\"Running\",\"podIP\":\"" IP
	         "\",\"hostIP\":\"" IP "\"}}",
	         i % 2 ? "other" : "web", i, i % 2 ? script->count + i : i, POD_PADDING, "", i / script->per_node,
	         IP_OF(PODS, i), IP_OF(HOSTS, i / script->per_node));
}

static void answer_pods(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct catalog_script *script = context;
	const char *from = strstr(request->query, "continue=");
	const size_t first = from ? strtoul(from + strlen("continue="), NULL, 10) : 0;
	struct buf *out = begin(answer);

	buf_adds(out, "{\"metadata\":{");
	if (first + PAGE < script->count)
		buf_addf(out, "\"continue\":\"%zu\"", first + PAGE);
	buf_adds(out, "},\"items\":");
	for (size_t i = first; i < first + PAGE && i < script->count; i++) {
		buf_addc(out, i > first ? ',' : '[');
		add_pod(script, i, out);
	}
	buf_adds(out, "]}");
	answer->body = buf_text(out);
}

/* Answers the GET of one pod or node. Pods with even numbers exist; nodes do not. */
static void answer_object(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct catalog_script *script = context;
	const char *name = strrchr(request->path, '/') + 1,
	           *plural = strstr(request->path, "/pods/") ? "pods" : "nodes";
	const size_t i = str_starts_with(name, "web-") ? strtoul(name + strlen("web-"), NULL, 10) : 1;
	struct buf *out = begin(answer);

	if (i % 2 == 0) {
		add_pod(script, i, out);
	} else {
		answer->status = 404;
		buf_addf(out,
		         "{\"kind\":\"Status\",\"status\":\"Failure\",\"message\":\"%s \\\"%s\\\" not found\","
		         "\"reason\":\"NotFound\",\"details\":{\"name\":\"%s\",\"kind\":\"%s\"},\"code\":404}",
		         plural, name, name, plural);
	}
	answer->body = buf_text(out);
}

struct cluster *catalog_start(struct catalog_script *script, const struct apiserver_route *first)
{
	const struct apiserver_route routes[] = {
		{ .pod = "*", .path = "/v1/internal/ui/nodes", .make = answer_nodes, .context = script },
		{ .pod = "*", .path = "/v1/acl/tokens", .make = answer_tokens, .context = script },
		{ .pod = "*", .path = "/v1/acl/token/*", .answer.body = "true" },
		{ .pod = "*", .path = "/v1/txn", .answer.body = "{}" },
		{ .path = "/api/v1/pods", .make = answer_pods, .context = script },
		{ .path = "/api/v1/nodes", .answer.body = "{\"items\":[]}" },
		{ .path = "/api/v1/namespaces/shop/pods/*", .make = answer_object, .context = script },
		{ .path = "/api/v1/nodes/n*", .make = answer_object, .context = script },
	};
	size_t count = 0;

	for (; first && first[count].path; count++)
		script->routes[count] = first[count];
	memcpy(script->routes + count, routes, sizeof(routes));
	return cluster_start(
	    &(struct cluster_options){ .count = 3,
	                               .acl_token = "any",
	                               .acl_allows = true,
	                               .api = { .tls = !script->plain_http, .routes = script->routes } });
}
