/* `client machine`: the files, the token and the record. tests/e2e/machines/machines.sh runs a real agent with them. */
#include "cli.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "consul/model/tls/certificate.h"
#include "kept.h"
#include "support/installation.h"
#include "util/base64.h"
#include "util/clock.h"
#include "util/file.h"
#include "util/json.h"

#define RECORD CORE "configmaps/consul-machines"
#define DAY_S  86400L
#define SELF                                                                                                           \
	"{\"Config\":{\"Datacenter\":\"dc1\",\"NodeName\":\"consul-0\",\"Server\":true,\"Version\":\"1.14.11\"},"      \
	"\"DebugConfig\":{\"ACLsEnabled\":true,\"ACLDefaultPolicy\":\"deny\",\"DNSDomain\":\"consul.\"},"              \
	"\"Stats\":{\"raft\":{\"state\":\"Leader\"}}}"

enum { REFUSED = 4 };

static const char *const file_names[] = { "agent.json", "agent-secrets.json", "agent.pem", "ca.pem" };

static struct kept kept;
static struct cluster *cluster;
static char *kubeconfig, *scratch, *directory;
static cJSON *token; /* the machine's token in the scripted Consul; NULL if it has none */
static bool refuses_tokens;
static const char *catalog_path, *catalog_body; /* the only entry in the scripted catalog */

static void answer_acl(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	_cleanup_free_ char *text = NULL;

	(void)context;
	if (str_equal(request->method, "PUT") && refuses_tokens) {
		answer->status = 403;
		answer->body = "Permission denied";
		return;
	}
	if (str_equal(request->method, "PUT")) {
		cr_assert(!token || str_ends_with(request->path, json_string_at(token, "AccessorID")));
		cJSON_Delete(token);
		token = cJSON_Parse(request->body);
	} else if (str_equal(request->method, "DELETE")) {
		cJSON_Delete(TAKE(token));
	}
	text = token ? json_text(token) : xstrdup("");
	answer->scratch.max = BUF_TEXT_MAX;
	buf_addf(&answer->scratch, str_ends_with(request->path, "/tokens") ? "[%s]" : "%s", text);
	answer->body = buf_text(&answer->scratch);
}

static void answer_catalog(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	(void)context;
	if (catalog_path && str_equal(request->path, catalog_path))
		answer->body = catalog_body;
	else
		answer->body = strstr(request->path, "/node/") ? "null" : "[]";
}

static void begin(void)
{
	static struct apiserver_route routes[8] = {
		{ .pod = "consul-0", .path = "/v1/agent/self", .answer.body = SELF },
		{ .pod = "*", .path = "/v1/acl/token*", .make = answer_acl },
		{ .pod = "*", .path = "/v1/catalog/*/*", .make = answer_catalog },
		{ .pod = "*", .path = "/v1/acl/policy", .answer.body = "{}" },
		{ .pod = "*", .path = "/v1/acl/policy/name/*", .answer = { .status = 404, .body = "ACL not found" } },
	};
	char template[] = "/tmp/kubectl-consul-machine-XXXXXX";

	kept = (struct kept){ .merges = true };
	kept_start(&kept);
	kept_expect(kept.kubeconfig, RUN_ARGV("deploy", "--no-acls", "--tls", "--wait=false", "--skip-preflight"), NULL,
	            0, "statefulset.apps/consul created");
	routes[5] = kept.routes[0];
	routes[6] = (struct apiserver_route){
		.path = CORE "configmaps/consul-*s",
		.answer = { .status = 404, .body = "{\"kind\":\"Status\",\"reason\":\"NotFound\",\"code\":404}" },
	};
	cluster = cluster_start(&(struct cluster_options){ .count = 3, .deployed = true, .api.routes = routes });
	kubeconfig = cluster_kubeconfig(cluster);
	scratch = xstrdup(mkdtemp(template));
	directory = file_join(scratch, "vm1");
}

static void end(void)
{
	for (size_t i = 0; i < ARRAY_SIZE(file_names); i++) {
		_cleanup_free_ char *path = file_join(directory, file_names[i]);

		unlink(path);
	}
	remove(directory);
	cr_expect_eq(rmdir(scratch), 0, "%s contains unexpected files", scratch);
	cluster_stop(cluster);
	kept_end(&kept);
	cJSON_Delete(token);
	free(kubeconfig);
	free(scratch);
	free(directory);
}

TestSuite(machine, .init = begin, .fini = end);

#define EXPECT(exit_code, text, ...)                                                                                   \
	kept_expect(kubeconfig, RUN_ARGV("client", "machine", __VA_ARGS__), NULL, exit_code, text)

static char *read_file(const char *name)
{
	_cleanup_free_ char *path = file_join(directory, name);
	_cleanup_err_ struct err err = ERR_INIT;
	struct buf text = BUF_TEXT;

	cr_assert_eq(file_read(path, &text, &err), 0, "%s", err.message);
	return buf_detach(&text);
}

static void set_secret_key(const char *path, const char *key, const char *text)
{
	_cleanup_free_ char *encoded = text ? base64_encode(text, strlen(text)) : NULL;

	json_set(json_member(json_member(kept.objects, path), "data"), key, json_string(encoded));
}

static bool is_signed_by(const char *ca)
{
	_cleanup_free_ char *certificate = read_file("agent.pem");
	_cleanup_err_ struct err err = ERR_INIT;

	return certificate_verify(certificate, ca, clock_wall_s(), &err) == 0;
}

static bool has_only_machine_policy(void)
{
	const cJSON *policies = json_get(token, "Policies");

	return cJSON_GetArraySize(policies) == 1 &&
	       str_equal(json_string_at(json_first(policies), "Name"), "kubectl-consul-machine");
}

static void expect_nothing_written(void)
{
	cr_expect_neq(access(directory, F_OK), 0);
	cr_expect_null(token);
	cr_expect_null(json_get(kept.objects, RECORD));
}

Test(machine, writes_private_files_without_the_key_of_the_ca)
{
	_cleanup_free_ char *ca = kept_secret_text(&kept, CORE "secrets/consul-ca", "tls.crt");
	_cleanup_free_ char *ca_key = kept_secret_text(&kept, CORE "secrets/consul-ca", "tls.key");
	_cleanup_free_ char *output = NULL, *secrets = NULL, *config = NULL, *objects = NULL;
	struct stat info;

	output = kept_output(kubeconfig, RUN_ARGV("client", "machine", "vm1", directory), NULL, 0,
	                     "the machine needs a route to the pod network");
	cr_expect(stat(directory, &info) == 0 && (info.st_mode & 0777) == 0700);
	for (size_t i = 0; i < ARRAY_SIZE(file_names); i++) {
		_cleanup_free_ char *path = file_join(directory, file_names[i]), *text = read_file(file_names[i]);

		cr_expect(stat(path, &info) == 0 && (info.st_mode & 0777) == 0600, "%s", path);
		cr_expect_null(strstr(text, ca_key));
	}
	cr_expect(is_signed_by(ca));
	secrets = read_file("agent-secrets.json");
	config = read_file("agent.json");
	objects = kept_text(&kept);
	cr_assert_not_null(token);
	cr_expect(strstr(secrets, json_string_at(token, "SecretID")));
	cr_expect_null(strstr(output, json_string_at(token, "SecretID")));
	cr_expect_null(strstr(objects, json_string_at(token, "SecretID")));
	cr_expect_null(strstr(config, scratch), "the directory must work at another path");
	cr_expect_str_eq(json_string_at(json_first(json_get(token, "NodeIdentities")), "NodeName"), "vm1");
	cr_expect(has_only_machine_policy());
	cr_expect(strstr(json_string_at(json_get(kept.objects, RECORD), "data.vm1"), "notAfter"));
}

Test(machine, renews_the_certificate_only_with_overwrite_and_keeps_the_token)
{
	_cleanup_free_ char *first = NULL, *second = NULL, *third = NULL, *secrets = NULL, *secrets_after = NULL;

	EXPECT(0, "ACL token: created", "vm1", directory);
	first = read_file("agent.pem");
	secrets = read_file("agent-secrets.json");
	EXPECT(1, "add --overwrite", "vm1", directory);
	second = read_file("agent.pem");
	cr_expect_str_eq(first, second);
	EXPECT(0, "ACL token: unchanged", "vm1", directory, "--overwrite");
	third = read_file("agent.pem");
	secrets_after = read_file("agent-secrets.json");
	cr_expect_str_neq(first, third);
	cr_expect_str_eq(secrets, secrets_after);
}

Test(machine, a_renewal_adds_the_policy_to_the_token_of_an_earlier_release)
{
	EXPECT(0, "ACL token: created", "vm1", directory);
	json_set(token, "Policies", NULL);
	EXPECT(0, "would get operator:read", "vm1", directory, "--overwrite", "--dry-run");
	cr_expect_null(json_get(token, "Policies"));
	EXPECT(0, "now also has operator:read", "vm1", directory, "--overwrite");
	cr_expect(has_only_machine_policy());
	cr_expect(json_get(token, "NodeIdentities") && json_get(token, "ServiceIdentities"));
}

Test(machine, remove_revokes_the_token_and_removes_the_record)
{
	EXPECT(0, "written", "vm1", directory);
	EXPECT(0, "revoked (dry run)", "vm1", "--remove", "--dry-run");
	cr_expect(token && json_at(json_get(kept.objects, RECORD), "data.vm1"));
	EXPECT(0, "revoked", "vm1", "--remove");
	cr_expect(!token && !json_at(json_get(kept.objects, RECORD), "data.vm1"));
	EXPECT(0, "not found", "vm1", "--remove");
}

Test(machine, invalid_names_and_a_dry_run_write_nothing)
{
	static const char *const names[] = { "VM", "vm-", "../vm", "vm.example", "a\"b", "\033[2J", "", "consul" };

	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		EXPECT(1, "invalid machine name", names[i], directory);
	EXPECT(REFUSED, "reserved for a server", "consul-7", directory);
	EXPECT(1, "--remove writes no files", "vm1", directory, "--remove");
	EXPECT(0, "(dry run)", "vm1", directory, "--dry-run");
	expect_nothing_written();
}

Test(machine, refuses_the_name_of_a_node_in_the_catalog_unless_it_is_recorded)
{
	catalog_path = "/v1/catalog/node/vm1";
	catalog_body = "{\"Node\":{\"Node\":\"vm1\"},\"Services\":{}}";
	EXPECT(REFUSED, "already has a node", "vm1", directory);
	expect_nothing_written();
	catalog_path = NULL;
	EXPECT(0, "written", "vm1", directory);
	catalog_path = "/v1/catalog/node/vm1";
	EXPECT(0, "written", "vm1", directory, "--overwrite");
}

Test(machine, refuses_the_name_of_a_service_on_another_node)
{
	catalog_body = "[{\"Node\":\"vault\"},{\"Node\":\"worker-1\"}]";
	catalog_path = "/v1/catalog/service/vault";
	EXPECT(REFUSED, "worker-1", "vault", directory);
	catalog_path = "/v1/catalog/service/vault-sidecar-proxy";
	EXPECT(REFUSED, "vault-sidecar-proxy", "vault", directory);
	expect_nothing_written();
	catalog_body = "[{\"Node\":\"vault\"}]";
	EXPECT(0, "vault-sidecar-proxy", "vault", directory);
}

Test(machine, refuses_the_name_of_an_agent_in_another_namespace)
{
	static const struct scripted_workload workloads[] = {
		{ .name = "agent", .component = "client", .namespace_name = "mesh", .desired = 1 }, { 0 }
	};
	static struct installation_script script = { .workloads = workloads };

	installation_add(cluster, &script);
	EXPECT(REFUSED, "pod agent-0", "worker-0", directory);
	expect_nothing_written();
}

Test(machine, does_not_follow_symbolic_links)
{
	_cleanup_free_ char *link = file_join(directory, "agent.pem"), *slashed = xasprintf("%s/", directory);

	cr_assert_eq(symlink(".", directory), 0);
	EXPECT(1, "is a symbolic link", "vm1", slashed, "--overwrite");
	cr_assert(unlink(directory) == 0 && mkdir(directory, 0700) == 0 && symlink("../target", link) == 0);
	EXPECT(1, "not a regular file", "vm1", directory, "--overwrite");
	cr_expect_null(token);
}

Test(machine, leaves_no_files_if_the_token_cannot_be_created)
{
	refuses_tokens = true;
	EXPECT(1, "create an ACL token", "vm1", directory);
	expect_nothing_written();
}

Test(machine, refuses_without_the_key_of_the_ca_and_during_a_gossip_key_rotation)
{
	set_secret_key(CORE "secrets/consul-ca", "tls.key", NULL);
	EXPECT(REFUSED, "--tls-ca-key", "vm1", directory);
	set_secret_key(CORE "secrets/consul-gossip", "next", "key");
	EXPECT(REFUSED, "rotate gossip-key", "vm1", directory);
	expect_nothing_written();
}

Test(machine, uses_the_new_ca_during_a_ca_rotation)
{
	_cleanup_(pki_pair_release) struct pki_pair next =
	    pki_issue(NULL, &(struct pki_request){ .common_name = "next", .from_s = -DAY_S, .until_s = 999 * DAY_S });
	_cleanup_free_ char *old = kept_secret_text(&kept, CORE "secrets/consul-ca", "tls.crt");
	_cleanup_free_ char *both = xasprintf("%s%s", old, next.certificate), *written = NULL;

	set_secret_key(CORE "secrets/consul-tls", "ca.crt", both);
	set_secret_key(CORE "secrets/consul-ca", "next.crt", next.certificate);
	EXPECT(REFUSED, "pass the new CA", "vm1", directory);
	set_secret_key(CORE "secrets/consul-ca", "next.key", next.key);
	EXPECT(0, "signed by the new CA", "vm1", directory);
	cr_expect(is_signed_by(next.certificate));
	written = read_file("ca.pem");
	cr_expect_str_eq(written, both);
}
