#include "consul/model/logs/failed_request.h"

#include "consul/model/logs/log_lines.h"
#include "util/buf.h"
#include "util/str.h"

#define FORWARDED        "rpc error making call: "
#define NO_TOKEN         "these requests have no token, and the anonymous token lacks that permission"
#define FILE_FAILS       "Consul cannot access a file in its own container"
#define CONNECTION_FAILS "a connection that Consul opens for these requests fails"

/* An error is classified by the first row whose `words` string occurs in the error message, ignoring case. */
static const struct {
	const char *words;
	enum request_failure failure;
	const char *cause;
} errors[] = {
	{ "ACL not found: auth method", REQUEST_FAILED, "the clients log in with an auth method that does not exist" },
	{ "ACL not found", REQUEST_DENIED, "Consul does not recognize the token of these requests" },
	{ "anonymous token", REQUEST_DENIED, NO_TOKEN },
	{ "AccessorID '00000000-0000-0000-0000-000000000002'", REQUEST_DENIED, NO_TOKEN },
	{ ":write'", REQUEST_MAY_NOT_WRITE, "the ACL token of these requests does not allow the write" },
	{ "Permission denied", REQUEST_DENIED, NULL },
	{ "Unknown service", REQUEST_NOT_REGISTERED, NULL },
	{ "Unknown check", REQUEST_NOT_REGISTERED, NULL },
	{ "does not have associated TTL", REQUEST_NOT_REGISTERED, NULL },
	{ "not allowed", REQUEST_MALFORMED, NULL },
	{ "decode failed", REQUEST_MALFORMED, NULL },
	{ "Missing ", REQUEST_MALFORMED, NULL },
	{ "No path to datacenter", REQUEST_FAILED,
	  "the requests are for a datacenter to which these servers have no route" },
};

/* These errors arise in the agent. The case matters: "Permission denied" comes from the ACLs, not from the kernel. */
static const struct {
	const char *words, *cause, *setting;
} agent_errors[] = {
	{ "ACL support disabled", "ACLs are disabled (acl.enabled)", "acl.enabled" },
	{ "Connect must be enabled", "the service mesh is disabled (connect.enabled)", "connect.enabled" },
	{ "peering must be enabled", "cluster peering is disabled (peering.enabled)", "peering.enabled" },
	{ "Scripts are disabled", "script checks are disabled (enable_script_checks)", "enable_script_checks" },
	{ "RPC rate limit exceeded", "Consul limits the rate of requests (limits.rpc_rate)", "limits.rpc_rate" },
	{ "read-only file system", FILE_FAILS, NULL },
	{ "no such file or directory", FILE_FAILS, NULL },
	{ "no space left on device", FILE_FAILS, NULL },
	{ "input/output error", FILE_FAILS, NULL },
	{ "too many open files", FILE_FAILS, NULL },
	{ "not a directory", FILE_FAILS, NULL },
	{ ": permission denied", FILE_FAILS, NULL },
	{ "proxyconnect", "Consul cannot reach the proxy in its variable HTTPS_PROXY or HTTP_PROXY", NULL },
	{ "x509: certificate", CONNECTION_FAILS, NULL },
	{ "dial tcp", CONNECTION_FAILS, NULL },
	{ "write tcp", CONNECTION_FAILS, NULL },
	{ "error getting client", CONNECTION_FAILS, NULL },
	{ FORWARDED "EOF", CONNECTION_FAILS, NULL },
	{ "No known Consul servers", NULL, NULL },
	{ "CA is uninitialized", NULL, NULL },
	{ "CA has not finished initializing", NULL, NULL },
};

/*
 * By default, the first three segments of a path identify the endpoint, as in /v1/health/service. This table lists the
 * exceptions.
 */
static const struct {
	const char *prefix;
	size_t parts;
} depths[] = {
	{ "/v1/kv/", 2 },          { "/v1/query/", 2 },         { "/v1/agent/service/register", 4 },
	{ "/v1/agent/check/", 4 }, { "/v1/agent/connect/", 5 }, { "/v1/agent/service/deregister", 4 },
	{ "/v1/connect/ca/", 4 },  { "/v1/operator/", 4 },
};

static char *endpoint_of(const char *method, const char *url)
{
	size_t parts = 3, length = 0;

	for (size_t i = 0; i < ARRAY_SIZE(depths); i++)
		if (str_starts_with(url, depths[i].prefix))
			parts = depths[i].parts;
	for (; parts > 0 && url[length] == '/'; parts--)
		length += 1 + strcspn(url + length + 1, "/?");
	return xasprintf("%s %.*s", method, (int)length, url);
}

static char *pattern_of(const char *error)
{
	_cleanup_buf_ struct buf without_names = BUF_INIT(strlen(error) + 1);
	bool is_quoted = false;

	for (; *error; error++) {
		is_quoted ^= *error == '"';
		if (!is_quoted)
			buf_addc(&without_names, *error);
	}
	return log_words_pattern(buf_text(&without_names));
}

static void classify(const char *url, const char *error, struct failed_request *request)
{
	for (size_t i = 0; i < ARRAY_SIZE(agent_errors); i++) {
		if (!strstr(error, agent_errors[i].words))
			continue;
		request->failure = REQUEST_AGENT_FAULT;
		request->cause = agent_errors[i].cause;
		request->setting = agent_errors[i].setting;
		return;
	}
	request->failure = REQUEST_FAILED;
	for (size_t i = 0; i < ARRAY_SIZE(errors); i++) {
		if (!strcasestr(request->error, errors[i].words) ||
		    (errors[i].failure == REQUEST_NOT_REGISTERED && !str_starts_with(url, "/v1/agent/")))
			continue;
		request->failure = errors[i].failure;
		request->cause = errors[i].cause;
		return;
	}
}

/*
 * Returns true if the request failed because it read an object that does not exist. For /v1/acl/, this applies even if
 * "not found" was classified as an ACL error. That error is normal after a login, because consul-k8s polls for its new
 * token until the token has been replicated to a follower.
 */
static bool is_absent(const char *url, const struct failed_request *request)
{
	if (!str_starts_with(request->endpoint, "GET ") || !strcasestr(request->error, "not found"))
		return false;
	return request->failure == REQUEST_FAILED || str_starts_with(url, "/v1/acl/");
}

void failed_request_read(const char *words, struct failed_request *ret)
{
	_cleanup_free_ char *method = log_words_field(words, "method"), *url = log_words_field(words, "url");
	_cleanup_free_ char *error = log_words_field(words, "error"), *pattern = NULL;
	const char *reason = error;

	if (!str_starts_with(words, "agent.http: ") || !method || !url || !error || !str_starts_with(url, "/v1/"))
		return;
	while (str_starts_with(reason, FORWARDED))
		reason += strlen(FORWARDED);
	ret->endpoint = endpoint_of(method, url);
	ret->target = xasprintf("%s %s", method, url);
	ret->error = xstrdup(reason);
	classify(url, error, ret);
	if (is_absent(url, ret))
		ret->failure = REQUEST_ABSENT;
	pattern = pattern_of(reason);
	ret->error_pattern = xasprintf("%s %s", pattern, ret->cause ? ret->cause : "");
}

void failed_request_release(struct failed_request *request)
{
	free(request->endpoint);
	free(request->target);
	free(request->error);
	free(request->error_pattern);
	*request = (struct failed_request){ 0 };
}
