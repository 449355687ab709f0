/* consul/health/evidence/pod_spec.h: what a pod's spec says about a quoted error. */
#include "consul/health/evidence/pod_spec.h"

#include <criterion/criterion.h>

#include "util/json.h"
#include "util/yaml.h"

#define CONFIG_MAP   "volumes: [{name: v, configMap: {name: settings}}]"
#define AT_CONFIG    "volumeMounts: [{name: v, mountPath: /consul/config}]"
#define AGENT        "args: [agent, -server]"
#define SCRIPT(text) "command: [sh, -c, \"" text "\"]"

static struct spec_lookup lookup;
static const char *exit_status; /* If set, the words are the log of a container that has terminated in this way. */

static void end(void)
{
	spec_lookup_release(&lookup);
}

TestSuite(pod_spec, .fini = end);

/* container and pod are YAML members of the two specs. text is the cause and all facts, joined by " | ". */
static void expect(const char *container, const char *pod, const char *words, const char *text, enum spec_fix fix)
{
	_cleanup_free_ char *yaml = xasprintf("{metadata: {name: p}, spec: {containers: [{name: consul, "
	                                      "image: hashicorp/consul, %s}], %s}, status: {containerStatuses: "
	                                      "[{name: consul, state: {terminated: {%s}}}]}}",
	                                      container, pod, exit_status ? exit_status : "");
	_cleanup_(container_quote_release) struct container_quote quote = { 0 };
	_cleanup_(kube_pod_release) struct kube_pod decoded = KUBE_POD_INIT;
	_cleanup_strv_ struct strv all = STRV_INIT;
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_json_ cJSON *json = NULL;
	_cleanup_free_ char *joined = NULL;

	cr_assert_eq(yaml_parse_first(yaml, strlen(yaml), &json, &err), 0, "%s", err.message);
	cr_assert_eq(kube_pod_decode(json, &decoded, &err), 0, "%s", err.message);
	spec_lookup_release(&lookup);
	container_quote_read(words, &quote);
	if (exit_status)
		spec_look_up_quote(&decoded, &decoded.containers[0], &quote, &lookup);
	else
		spec_look_up(&decoded, &decoded.containers[0], words, &lookup);
	if (lookup.cause)
		strv_add(&all, lookup.cause);
	strv_add_all(&all, &lookup.facts);
	joined = strv_join(&all, " | ", " | ");
	cr_expect(*text ? strstr(joined, text) != NULL : !*joined, "%s: \"%s\"", words, joined);
	cr_expect_null(strstr(joined, "hunter2"), "%s", joined);
	cr_expect_eq(lookup.fix, fix, "%s", words);
}

Test(pod_spec, names_the_configmap_that_the_entry_point_cannot_chown)
{
	expect(AGENT ", " AT_CONFIG, CONFIG_MAP, "chown: /consul/config: Read-only file system",
	       "entry point cannot change the owner of /consul/config, because configmap/settings is mounted there "
	       "read-only. With CONSUL_DISABLE_PERM_MGMT=true",
	       SPEC_FIX_PERMISSIONS);
	expect("args: [consul, agent]", "", "su-exec: setgroups(1000): Operation not permitted",
	       "cannot switch to the user", SPEC_FIX_PERMISSIONS);
}

Test(pod_spec, does_not_blame_an_entry_point_that_does_not_run)
{
	expect(SCRIPT("chown 100 /consul/config; consul agent") ", " AT_CONFIG, CONFIG_MAP,
	       "chown: /consul/config: Read-only file system",
	       "configmap/settings is mounted at /consul/config, and such a volume is always read-only",
	       SPEC_FIX_TEMPLATE);
}

#define FAILED     "reason: Error, exitCode: 1"
#define DENIED     "some-tool: Operation not permitted"
#define AS_USER    "securityContext: {runAsUser: 100}"
#define DROPS(...) ", securityContext: {capabilities: {" __VA_ARGS__ "}}"

Test(pod_spec, checks_the_needs_of_the_entry_point_whatever_the_error_says)
{
	exit_status = FAILED;
	expect(AGENT, AS_USER, DENIED, "only root may do that, and runAsUser is 100", SPEC_FIX_PERMISSIONS);
	cr_expect_not(lookup.is_guess);
	expect(AGENT, AS_USER, "Vorgang nicht zulaessig", "runAsUser is 100", SPEC_FIX_PERMISSIONS);
	cr_expect(lookup.is_guess);
	expect(AGENT, AS_USER, "", "runAsUser is 100", SPEC_FIX_PERMISSIONS);
	expect(SCRIPT("exec docker-entrypoint.sh consul agent"), AS_USER, DENIED, "runAsUser", SPEC_FIX_PERMISSIONS);
	expect(AGENT DROPS("drop: [ALL]"), "", DENIED, "capability SETUID or SETGID", SPEC_FIX_PERMISSIONS);
	expect(AGENT DROPS("drop: [ALL], add: [SETUID, SETGID]") ", volumeMounts: [{name: v, mountPath: /consul/data}]",
	       "volumes: [{name: v, emptyDir: {}}]", DENIED,
	       "/consul/data, because the container drops the capability CHOWN", SPEC_FIX_PERMISSIONS);
	expect(AGENT ", " AT_CONFIG, CONFIG_MAP, "failed", "/consul/config, because a read-only volume",
	       SPEC_FIX_PERMISSIONS);
}

Test(pod_spec, advises_a_volume_if_the_entry_point_cannot_write_local_config)
{
#define WITH_LOCAL AGENT ", env: [{name: CONSUL_LOCAL_CONFIG, value: hunter2}, {name: CONSUL_DISABLE_PERM_MGMT}]"
	exit_status = FAILED;
	expect(WITH_LOCAL ", securityContext: {readOnlyRootFilesystem: true}", "",
	       "can't create /consul/config/local.json: Read-only file system", "readOnlyRootFilesystem",
	       SPEC_FIX_CONFIG_DIR);
	expect(WITH_LOCAL, "securityContext: {runAsUser: 4711}", DENIED, "neither as root nor", SPEC_FIX_CONFIG_DIR);
	expect(WITH_LOCAL ", " AT_CONFIG, CONFIG_MAP, "failed", "a read-only volume is mounted", SPEC_FIX_TEMPLATE);
	expect(WITH_LOCAL, AS_USER, "failed", "", SPEC_FIX_NONE);
}

Test(pod_spec, does_not_blame_an_entry_point_that_has_what_it_needs_or_has_started_consul)
{
	exit_status = FAILED;
	expect(AGENT, "", DENIED, "", SPEC_FIX_NONE);
	expect(AGENT ", securityContext: {runAsUser: 0}", AS_USER, DENIED, "", SPEC_FIX_NONE);
	expect(AGENT ", securityContext: {readOnlyRootFilesystem: true}", "", DENIED, "", SPEC_FIX_NONE);
	expect(AGENT DROPS("drop: [ALL], add: [SETUID, SETGID]"), "", DENIED, "", SPEC_FIX_NONE);
	expect(AGENT ", env: [{name: CONSUL_DISABLE_PERM_MGMT}]", AS_USER, DENIED, "", SPEC_FIX_NONE);
	expect("command: [consul, agent]", AS_USER, DENIED, "", SPEC_FIX_NONE);
	expect(AGENT, AS_USER, "==> Starting Consul agent...\n" DENIED, "", SPEC_FIX_NONE);
	exit_status = "reason: Error, exitCode: 137";
	expect(AGENT, AS_USER, "", "", SPEC_FIX_NONE);
}

Test(pod_spec, explains_local_config)
{
#define LOCAL ", env: [{name: CONSUL_LOCAL_CONFIG, value: hunter2}]"
	expect(AGENT ", " AT_CONFIG LOCAL, CONFIG_MAP,
	       "line 9: can't create /consul/config/local.json: Read-only file system",
	       "writes CONSUL_LOCAL_CONFIG to /consul/config/local.json, but configmap/settings", SPEC_FIX_TEMPLATE);
	expect("command: [consul, agent]" LOCAL, "", "", "CONSUL_LOCAL_CONFIG does not reach Consul",
	       SPEC_FIX_TEMPLATE);
	expect(SCRIPT("echo $CONSUL_LOCAL_CONFIG >a.json; consul agent") LOCAL, "", "", "", SPEC_FIX_NONE);
}

Test(pod_spec, names_the_volume_at_a_path)
{
	expect(AGENT ", " AT_CONFIG, CONFIG_MAP, "failed to parse /consul/config/a.json: invalid config key x",
	       "configmap/settings is mounted at /consul/config", SPEC_FIX_OBJECT);
	expect(AGENT ", volumeMounts: [{name: v, mountPath: /data, readOnly: true}]",
	       "volumes: [{name: v, persistentVolumeClaim: {claimName: d}}]",
	       "open /data/node-id: read-only file system", "PVC d is mounted at /data with readOnly: true",
	       SPEC_FIX_TEMPLATE);
	expect(AGENT ", volumeMounts: [{name: v, mountPath: /data}], securityContext: {runAsUser: 100}",
	       "volumes: [{name: v, hostPath: {path: /srv}}]", "open \"/data/node-id\": permission denied",
	       "runs as user 100, and fsGroup does not apply to a hostPath volume", SPEC_FIX_NONE);
	expect(AGENT ", " AT_CONFIG, "volumes: [{name: v, configMap: {name: s, items: [{key: a, path: b.json}]}}]",
	       "open /consul/config/a.json: no such file or directory",
	       "the volume's \"items\" list includes only b.json", SPEC_FIX_NONE);
}

Test(pod_spec, says_that_a_path_is_on_no_volume)
{
	expect(AGENT ", " AT_CONFIG, CONFIG_MAP, "open /etc/tls/ca.pem: no such file or directory",
	       "/etc/tls/ca.pem is not on a volume; the container mounts only /consul/config", SPEC_FIX_TEMPLATE);
	expect(AGENT ", securityContext: {readOnlyRootFilesystem: true}", "", "mkdir /tmp/a: read-only file system",
	       "the container has readOnlyRootFilesystem", SPEC_FIX_TEMPLATE);
}

Test(pod_spec, ignores_urls_and_unrelated_paths)
{
	expect(AGENT, "", "Get \"http://vault:8200/ui/x\" url=/a/b /v1/kv/a: permission denied", "", SPEC_FIX_NONE);
	expect(AGENT, "", "panic at /home/runner/agent.go / / $ $(", "", SPEC_FIX_NONE);
}

Test(pod_spec, finds_arguments_that_sh_c_ignores)
{
	expect(SCRIPT("consul agent") ", args: [-server, -encrypt=hunter2]", "", "",
	       "-server and -encrypt do not reach Consul: `sh -c`", SPEC_FIX_TEMPLATE);
	expect(SCRIPT("consul agent $@") ", args: [-server, -ui]", "", "", "-server does not reach", SPEC_FIX_TEMPLATE);
	expect(SCRIPT("consul agent $@") ", args: [sh, -server, -ui]", "", "", "", SPEC_FIX_NONE);
}

Test(pod_spec, finds_flags_after_a_missing_backslash)
{
	expect(SCRIPT("exec consul agent \\\\\\n -server\\n -retry-join=a \\\\\\n -ui"), "", "",
	       "-retry-join and -ui do not reach Consul: in the container's script, the `consul agent` command ends on "
	       "an earlier line",
	       SPEC_FIX_TEMPLATE);
	expect(SCRIPT("consul agent \\\\ -server"), "", "", "begins with a space", SPEC_FIX_TEMPLATE);
	expect(SCRIPT("flags=(\\n-server\\n)\\nconsul agent ${flags[@]} -ui"), "", "", "", SPEC_FIX_NONE);
}

Test(pod_spec, finds_flags_that_consul_does_not_parse)
{
	expect("args: [agent, -server, hunter2, -bootstrap-expect=3]", "", "",
	       "-bootstrap-expect does not reach Consul: Consul stops parsing flags because an argument after -server",
	       SPEC_FIX_TEMPLATE);
	expect("args: [agent, -advertise, -server]", "", "", "it is read as the value of the preceding flag -advertise",
	       SPEC_FIX_TEMPLATE);
	expect("args: [agent, -encrypt hunter2]", "", "", "-encrypt and the text after it are passed as a single",
	       SPEC_FIX_TEMPLATE);
	expect("args: [agent, -old=1]", "", "flag provided but not defined: -old", "Consul receives -old",
	       SPEC_FIX_TEMPLATE);
	expect("args: [agent, -hcl, 'a = 1', -hcl=b = 2, -future, -server, -node, $(NAME), -ui]", "", "", "",
	       SPEC_FIX_NONE);
}

Test(pod_spec, does_not_judge_flags_that_a_script_computes)
{
	expect(SCRIPT("A=$(hostname -i); J=; for p in a b; do\nJ=${J}${J:+ }-retry-join=$p\ndone\n"
	              "consul agent -advertise=${A} ${J} -client=0.0.0.0"),
	       "", "", "", SPEC_FIX_NONE);
	expect(SCRIPT("A=; if true; then A=10.0.0.1; fi; consul agent -advertise $A -server"), "", "", "",
	       SPEC_FIX_NONE);
	expect(SCRIPT("consul agent $(cat /flag) value -server"), "", "", "", SPEC_FIX_NONE);
	expect(SCRIPT("A=1; echo $A; consul agent -server value -ui"), "", "", "-ui does not reach", SPEC_FIX_TEMPLATE);
}

Test(pod_spec, finds_variables_that_nothing_expands)
{
	expect("args: [agent, -advertise=$(IP)]", "", "invalid ip address: $(IP)", "env does not define IP",
	       SPEC_FIX_TEMPLATE);
	expect("args: [agent, -advertise, $IP], env: [{name: IP, value: a}]", "", "invalid ip address: $IP",
	       "no shell expands $IP in -advertise", SPEC_FIX_TEMPLATE);
}
