/* How jobs reach servers that deploy did not make. include/tasks/backup/schedule/job_access.h. */
#include <criterion/criterion.h>

#include "tasks/backup/schedule/job_access.h"
#include "util/json.h"
#include "util/yaml.h"

#define TEXT(text) ((char[]){ text })

static const char workload[] = "spec: {template: {spec: {volumes: ["
                               "{name: ca, secret: {secretName: authority, items: [{key: root, path: tls.crt}]}},"
                               "{name: own, secret: {secretName: server}}, {name: vault, emptyDir: {}}]}}}";

static struct kube_mount mounts[] = { { .volume = TEXT("ca"), .path = TEXT("/tls/ca/") },
	                              { .volume = TEXT("own"), .path = TEXT("/tls/own") },
	                              { .volume = TEXT("vault"), .path = TEXT("/vault") } };
static struct kube_port ports[] = { { .name = TEXT("api"), .number = 8500 } };
static struct kube_container container = { .mounts = mounts, .mount_count = 3, .ports = ports, .port_count = 1 };
static struct service_port by_name = { .port = 80, .target_name = TEXT("api") };
static struct service_view services[] = {
	{ .name = TEXT("ui"), .selects_servers = true, .ports = &by_name, .port_count = 1 },
	{ .name = TEXT("servers"), .selects_servers = true, .is_headless = true },
};
static struct cluster_state state = { .namespace_name = TEXT("ns"),
	                              .set = { .name = TEXT("consul"), .service_name = TEXT("servers") },
	                              .diagnostics.clients = { .services = services, .service_count = 2 } };
static struct server server = { .container = &container, .view.self.datacenter = TEXT("west") };

/* wanted: parts of the variables and files as JSON, or of the error. */
static bool expect(const char *const *wanted)
{
	_cleanup_(job_access_release) struct job_access access = { 0 };
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_json_ cJSON *set = NULL;
	_cleanup_free_ char *text = NULL;

	cr_assert_eq(yaml_parse_first(workload, strlen(workload), &set, &err), 0);
	if (job_access_find(&state, &server, set, &access, &err) < 0)
		text = xstrdup(err.message);
	else
		text = json_text_take(json_array(TAKE(access.environment), TAKE(access.files)));
	for (; *wanted; wanted++)
		cr_expect(strstr(text, *wanted), "no %s in %s", *wanted, text);
	return access.lacks_authority;
}

#define EXPECT(...) expect((const char *const[]){ __VA_ARGS__, NULL })

Test(job_access, takes_the_service_of_the_statefulset_or_else_another)
{
	EXPECT("http://servers:8500");
	state.diagnostics.clients.service_count = 1;
	EXPECT("http://ui:80");
	server.view.self.https_port = 8501;
	EXPECT("no Service forwards to port 8501 of consul");
}

Test(job_access, mounts_the_authority_from_where_the_servers_have_it)
{
	server.view.self.https_port = 8501;
	server.view.self.ca_files[CERT_USE_HTTPS] = TEXT("/tls/ca/tls.crt");
	cr_expect_not(EXPECT(
	    "https://servers:8501", "server.west.consul",
	    "[{\"secret\":{\"name\":\"authority\",\"items\":[{\"key\":\"root\",\"path\":\"CONSUL_CACERT\"}]}}]"));
	server.view.self.ca_files[CERT_USE_HTTPS] = TEXT("/vault/ca.crt");
	cr_expect(EXPECT("https://servers:8501"));
}

Test(job_access, mounts_a_client_certificate_if_the_servers_want_one)
{
	server.view.self.https_port = 8501;
	server.agent = (struct agent_settings){ .wants_certificate = true,
		                                .cert_file = TEXT("/tls/own/tls.crt"),
		                                .key_file = TEXT("/tls/own/tls.key") };
	EXPECT("\"key\":\"tls.crt\",\"path\":\"CONSUL_CLIENT_CERT\"",
	       "\"key\":\"tls.key\",\"path\":\"CONSUL_CLIENT_KEY\"");
	server.agent.key_file = TEXT("/vault/key");
	EXPECT("require a client certificate");
}
