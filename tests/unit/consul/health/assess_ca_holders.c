/* The holders of an old CA: what `health` reports, and the steps that `rotate ca` and `deploy` print. */
#include <criterion/criterion.h>

#include "consul/model/inventory/ca_steps.h"
#include "consul/model/labels.h"
#include "consul/model/owners/owner_advice.h"
#include "consul/model/tls/certificate_pem.h"
#include "consul/model/tls/client_copy.h"
#include "tasks/rotate/chart_checks.h"
#include "support/pki.h"
#include "unit/consul/sample.h"
#include "util/base64.h"
#include "util/clock.h"
#include "util/json.h"

#define HOUR_S 3600L
#define YEAR_S (HOUR_S * 24 * 365)

/* The new CA was issued an hour ago. These are the ages of pods. */
#define BEFORE (2 * HOUR_S)
#define AFTER  60L

static struct cluster_state state;
static struct pki_pair old_ca, new_ca;

static struct pki_pair make_ca(long age_s)
{
	return pki_issue(NULL, &(struct pki_request){ .common_name = "CA", .from_s = -age_s, .until_s = YEAR_S });
}

static char *issue(const struct pki_pair *ca, const char *name)
{
	_cleanup_(pki_pair_release) struct pki_pair pair = pki_issue(
	    ca, &(struct pki_request){ .common_name = name, .usage = "serverAuth,clientAuth", .until_s = YEAR_S });

	return xstrdup(pair.certificate);
}

/* Returns the CA with the same key and name, valid from an hour ago. */
static char *renew(const struct pki_pair *ca)
{
	_cleanup_x509s_ STACK_OF(X509) *list = NULL;
	_cleanup_pkey_ EVP_PKEY *key = NULL;
	_cleanup_err_ struct err err = ERR_INIT;
	struct buf pem = BUF_TEXT;

	cr_assert(certificate_load(ca->certificate, &list, &err) == 0 &&
	          certificate_load_key(ca->key, &key, &err) == 0);
	cr_assert(X509_gmtime_adj(X509_getm_notBefore(sk_X509_value(list, 0)), -HOUR_S));
	cr_assert(X509_sign(sk_X509_value(list, 0), key, EVP_sha256()) > 0);
	certificate_add_pem(&pem, sk_X509_value(list, 0));
	return buf_detach(&pem);
}

static void serve(const struct pki_pair *signer, const char *authorities)
{
	strv_release(&state.inventory.ca.certificates);
	strv_take(&state.inventory.ca.certificates, issue(signer, "server.dc1.consul"));
	replace_string(&state.inventory.ca.authorities, xstrdup(authorities));
}

static void begin(void)
{
	old_ca = make_ca(YEAR_S);
	new_ca = make_ca(HOUR_S);
	sample_init(&state, 3);
	state.taken_at = clock_wall_s();
	state.servers[0].view.self.verifies_incoming = 1;
	state.inventory.has_holders = true;
	state.inventory.ca.source =
	    (struct kube_source){ .kind = "secret", .name = xstrdup("consul-tls"), .key = xstrdup("ca.crt") };
	serve(&new_ca, new_ca.certificate);
}

static void end(void)
{
	cluster_state_release(&state);
	pki_pair_release(&old_ca);
	pki_pair_release(&new_ca);
}

TestSuite(ca_holders, .init = begin, .fini = end);

static void record_change(long age_s)
{
	_cleanup_free_ char *text = ca_change_text(state.taken_at - age_s, new_ca.certificate);
	_cleanup_json_ cJSON *config_map = json_object(
	    "metadata", json_object("annotations", json_object(CA_CHANGE_ANNOTATION, json_string(text), NULL), NULL),
	    NULL);

	ca_copies_read_change(&state.inventory.ca, config_map);
}

static void add_pod(struct inventory_workload *workload, long age_s, const char *ca_pem)
{
	*ARRAY_PUSH(workload->pods, workload->pod_count) = (struct inventory_pod){
		.name = xstrdup("pod"),
		.created_at = state.taken_at - age_s,
		.started_at = state.taken_at - age_s,
		.ca_pem = ca_pem,
		.ready = true,
	};
}

/* Workloads must be added in the order of the inventory. */
static struct inventory_workload *add(enum component component, const char *namespace_name, const char *name,
                                      long age_s, const char *ca_pem)
{
	struct inventory_workload *workload = ARRAY_PUSH(state.inventory.workloads, state.inventory.count);

	*workload =
	    (struct inventory_workload){ .component = component,
		                         .namespace_name = xstrdup(namespace_name),
		                         .name = xstrdup(name),
		                         .uses_servers.answer = FACT_YES,
		                         .pods_known = true,
		                         .credentials.ca.kind = ca_pem ? CREDENTIAL_COPIED : CREDENTIAL_UNKNOWN };
	add_pod(workload, age_s, ca_pem);
	return workload;
}

static cJSON *secret_with(const char *name, const char *key, const char *text)
{
	_cleanup_free_ char *encoded = base64_encode(text, strlen(text));

	return json_object("metadata", json_object("name", json_string(name), NULL), "data",
	                   json_object(key, json_string(encoded), NULL), NULL);
}

static struct inventory_workload *mounts(struct inventory_workload *workload, const char *name, const char *pem)
{
	_cleanup_json_ cJSON *secret = secret_with(name, "ca.crt", pem);

	workload->credentials.ca =
	    (struct credential){ .kind = CREDENTIAL_OBJECT,
		                 .source = { .kind = "secret", .name = xstrdup(name), .key = xstrdup("ca.crt") } };
	ca_copies_add(&state.inventory.ca, workload->namespace_name, &workload->credentials.ca.source, secret);
	return workload;
}

static void add_agents(bool is_ours, const struct pki_pair *signer, const char *common_name)
{
	_cleanup_free_ char *certificate = issue(signer, common_name);
	_cleanup_json_ cJSON *secret = secret_with("agent", "tls.crt", certificate);
	struct inventory_workload *agents = add(COMPONENT_AGENT, "ns", "daemonset/agent", BEFORE, NULL);

	agents->is_ours = is_ours;
	agents->template =
	    cJSON_Parse("{\"spec\":{\"containers\":[{\"image\":\"consul\",\"command\":[\"consul\",\"agent\","
	                "\"-retry-join=m-consul-server-0.m-consul-server\"],\"volumeMounts\":[{\"name\":\"tls\"}]}],"
	                "\"volumes\":[{\"name\":\"tls\",\"secret\":{\"secretName\":\"agent\"}}]}}");
	ca_copies_add_agent(&state.inventory.ca, "ns", agents->name, agents->template, secret);
}

/* Returns the findings CON640 to CON644, CON660 and CON661, one on each line, as "CODE MESSAGE -> COMMAND". */
static char *findings(void)
{
	struct assessment assessment;
	struct buf text = BUF_TEXT;

	assess(&state, &assessment);
	ARRAY_FOR_EACH (finding, assessment.findings.items, assessment.findings.count)
		if (str_starts_with(finding->kind->code, "CON64") ||
		    str_starts_with(finding->kind->name, "agent-certificate-"))
			buf_addf(&text, "%s %s -> %s\n", finding->kind->code, finding->message, finding->command);
	assessment_release(&assessment);
	return buf_detach(&text);
}

static void expect_findings(const char *expected)
{
	_cleanup_free_ char *text = findings();

	cr_expect_str_eq(text, expected);
}

static char *steps(enum ca_goal goal)
{
	_cleanup_ca_holders_ struct ca_holders holders = ca_holders_find(&state, goal);
	_cleanup_strv_ struct strv lines = STRV_INIT;

	ca_steps_lines(&holders, false, &lines);
	return strv_join(&lines, "\n", "\n");
}

static void expect_steps(enum ca_goal goal, const char *expected)
{
	_cleanup_free_ char *text = steps(goal);

	cr_expect_str_eq(text, expected);
}

/* ---------------------------------------------------------------------------------------------- health */

Test(ca_holders, reports_own_agents_with_a_certificate_of_the_old_ca)
{
	add_agents(true, &old_ca, "client.dc1.consul");
	state.diagnostics.certs.renewer = "cert-manager";
	expect_findings(
	    "CON640 the servers do not trust the certificate of the client agents in daemonset/agent -> kubectl "
	    "consul deploy --secrets=only -n ns --tls-ca-cert CA-FILE --tls-ca-key CA-KEY-FILE\n");
}

static char *ending_in(long left_s)
{
	_cleanup_(pki_pair_release) struct pki_pair pair =
	    pki_issue(&new_ca, &(struct pki_request){ .common_name = "client.dc1.consul",
	                                              .usage = "serverAuth,clientAuth",
	                                              .from_s = left_s - YEAR_S,
	                                              .until_s = left_s });

	return xstrdup(pair.certificate);
}

static void expect_finding(const char *start, const char *command)
{
	_cleanup_free_ char *text = findings(), *first = xstrndup(text, strcspn(text, "\n") + 1);

	cr_expect(str_starts_with(first, start) && str_ends_with(first, command), "%s", text);
}

Test(ca_holders, names_the_cure_for_an_agents_certificate_that_ends)
{
	struct certificates *certs = &state.diagnostics.certs;
	_cleanup_(pki_pair_release) struct pki_pair ending_ca =
	    pki_issue(NULL, &(struct pki_request){ .common_name = "CA", .from_s = -YEAR_S, .until_s = HOUR_S });

	add_agents(true, &new_ca, "client.dc1.consul");
	replace_string(&state.inventory.ca.agents->pem, ending_in(HOUR_S * (5 * 24 + 1)));
	expect_finding("CON660 the certificate of the client agents in daemonset/agent expires in 5 days",
	               "kubectl consul rotate certs -n ns\n");
	replace_string(&state.inventory.ca.agents->pem, ending_in(-60));
	expect_finding("CON661 the certificate of the client agents in daemonset/agent expired on",
	               "kubectl consul rotate certs -n ns\n");
	certificates_add(certs, 1u << CERT_USE_RPC, NULL, NULL, ending_ca.certificate, "ca.crt");
	expect_finding("CON661", "kubectl consul rotate ca -n ns\n");
	certs->renewer = "cert-manager";
	expect_finding("CON661", "deploy --secrets=only -n ns --tls-ca-cert CA-FILE --tls-ca-key CA-KEY-FILE\n");
	state.inventory.workloads->is_ours = false;
	expect_finding("CON661", "kubectl consul explain agent-certificate-expired\n");
}

Test(ca_holders, reports_the_previous_certificate_only_while_a_pod_may_use_it)
{
	add_agents(true, &new_ca, "client.dc1.consul");
	state.inventory.ca.agents->previous_pem = ending_in(-60);
	state.inventory.ca.agents->written_at = state.taken_at - HOUR_S;
	expect_finding("CON661 the previous certificate of", "kubectl consul rotate certs -n ns\n");
	state.inventory.workloads->pods->created_at = state.taken_at - AFTER;
	expect_findings("");
}

Test(ca_holders, own_agents_need_no_restart_after_a_rotation)
{
	add_agents(true, &new_ca, "client.dc1.consul");
	record_change(HOUR_S);
	expect_findings("");
	expect_steps(CA_GOAL_FUTURE, "");
}

Test(ca_holders, ignores_a_certificate_for_another_purpose)
{
	add_agents(true, &old_ca, "shop.example.com");
	expect_findings("");
}

Test(ca_holders, restarts_the_injector_before_the_mesh_pods)
{
	mounts(add(COMPONENT_INJECTOR, "ns", "deployment/injector", 10 * AFTER, NULL), "consul-tls",
	       new_ca.certificate);
	add(COMPONENT_MESH, "shop", "deployment/fixed", AFTER, new_ca.certificate);
	add(COMPONENT_MESH, "shop", "deployment/web", AFTER, old_ca.certificate);
	expect_findings(
	    "CON642 the pods of deployment/web in namespace shop have a CA certificate that cannot verify the servers' "
	    "certificate -> kubectl rollout restart deployment/injector -n ns && kubectl rollout status "
	    "deployment/injector -n ns && kubectl rollout restart deployment/web -n shop\n"
	    "CON643 the pods of deployment/injector started before the servers' CA was replaced -> kubectl rollout "
	    "restart deployment/injector -n ns && kubectl rollout status deployment/injector -n ns\n");
}

Test(ca_holders, suspects_only_processes_older_than_the_recorded_change)
{
	mounts(add(COMPONENT_APPLICATION, "shop", "deployment/new", AFTER, NULL), "ca", new_ca.certificate);
	mounts(add(COMPONENT_APPLICATION, "shop", "deployment/old", 10 * AFTER, NULL), "ca", new_ca.certificate);
	expect_findings("");
	record_change(5 * AFTER);
	expect_findings(
	    "CON643 the pods of deployment/old in namespace shop started before the servers' CA was replaced -> "
	    "kubectl rollout restart deployment/old -n shop\n");
	/* The Secret already had its present content when the pod started. */
	state.inventory.ca.items[0].written_at = state.taken_at - 20 * AFTER;
	expect_findings("");
}

Test(ca_holders, asks_for_no_restart_while_the_secret_is_outdated)
{
	_cleanup_free_ char *text = NULL;

	mounts(add(COMPONENT_SYNC, "ns", "deployment/sync", BEFORE, NULL), "copy", old_ca.certificate);
	record_change(HOUR_S);
	text = findings();
	cr_expect(str_starts_with(text, "CON641 the CA in secret/copy in namespace ns does not verify"), "%s", text);
	cr_expect(strstr(text, "kubectl patch secret copy -n ns") && !strstr(text, "CON643"), "%s", text);
}

Test(ca_holders, a_renewal_with_the_same_key_is_no_finding)
{
	_cleanup_free_ char *renewed = renew(&old_ca);

	serve(&old_ca, renewed);
	add_agents(true, &old_ca, "client.dc1.consul");
	mounts(add(COMPONENT_INJECTOR, "ns", "deployment/injector", BEFORE, NULL), "consul-tls", renewed);
	mounts(add(COMPONENT_SYNC, "ns", "deployment/sync", BEFORE, NULL), "copy", old_ca.certificate);
	add(COMPONENT_MESH, "shop", "deployment/web", BEFORE, old_ca.certificate);
	replace_string(&state.set.managed_by, xstrdup(MANIFEST_MANAGED_BY));
	expect_findings("");
	replace_string(&state.set.managed_by, xstrdup("Helm"));
	expect_findings(
	    "CON644 did not check whether the CA's key has changed since the pods of deployment/injector and "
	    "deployment/sync started -> kubectl consul explain ca-holders-unchecked\n");
}

Test(ca_holders, a_paused_or_abandoned_rotation_is_no_finding)
{
	_cleanup_free_ char *both = xasprintf("%s%s", old_ca.certificate, new_ca.certificate);

	serve(&old_ca, both);
	record_change(HOUR_S);
	mounts(add(COMPONENT_INJECTOR, "ns", "deployment/injector", BEFORE, NULL), "consul-tls", both);
	add(COMPONENT_MESH, "shop", "deployment/web", BEFORE, old_ca.certificate);
	expect_findings("");
}

Test(ca_holders, does_not_judge_the_ca_of_a_client_that_connects_elsewhere)
{
	mounts(add(COMPONENT_APPLICATION, "shop", "deployment/web", BEFORE, NULL), "proxy", old_ca.certificate)
	    ->uses_servers.answer = FACT_NO;
	record_change(HOUR_S);
	expect_findings("");
}

Test(ca_holders, names_machines_as_not_checked_after_a_change)
{
	sample_add_member(&state, "vm1", "192.0.2.1", MEMBER_ALIVE, false);
	expect_findings("");
	record_change(HOUR_S);
	expect_findings("CON644 did not check whether these client agents, for which no pod was found, have the "
	                "current CA: vm1 -> kubectl consul explain ca-holders-unchecked\n");
}

/* ----------------------------------------------------------------------------------------------- steps */

Test(ca_holders, a_rotation_names_everything_in_order)
{
	sample_add_member(&state, "vm1", "192.0.2.1", MEMBER_ALIVE, false);
	add_agents(false, &new_ca, "client.dc1.consul");
	mounts(add(COMPONENT_INJECTOR, "ns", "deployment/injector", AFTER, NULL), "consul-tls", new_ca.certificate);
	add(COMPONENT_CONTROLLER, "ns", "deployment/without-ca", AFTER, NULL);
	add(COMPONENT_GATEWAY, "ns", "deployment/gateway", AFTER, NULL);
	add(COMPONENT_MESH, "bank", "statefulset/db", AFTER, new_ca.certificate);
	add(COMPONENT_MESH, "shop", "deployment/a", AFTER, new_ca.certificate);
	add(COMPONENT_MESH, "shop", "deployment/b", AFTER, new_ca.certificate);
	add(COMPONENT_MESH, "shop", "pod/c", AFTER, new_ca.certificate);
	mounts(add(COMPONENT_APPLICATION, "ns", "deployment/app", AFTER, NULL), "consul-tls", new_ca.certificate);
	expect_steps(CA_GOAL_FUTURE,
	             "1. the plugin cannot update these client agents, so give them the new CA yourself; agents that "
	             "do not use auto_encrypt also need a certificate signed by the new CA:\n"
	             "   daemonset/agent\n"
	             "   vm1 (no pod found; restart or reload this agent yourself)\n"
	             "2. restart the client agents (daemonset/agent):\n"
	             "   kubectl consul restart --agents -n ns\n"
	             "3. restart the connect injector (deployment/injector):\n"
	             "   kubectl rollout restart deployment/injector -n ns\n"
	             "   kubectl rollout status deployment/injector -n ns\n"
	             "4. restart the gateways (deployment/gateway):\n"
	             "   kubectl rollout restart deployment/gateway -n ns\n"
	             "5. restart the mesh pods (4 pods in 2 namespaces):\n"
	             "   kubectl rollout restart statefulset/db -n bank\n"
	             "   kubectl rollout restart deployment/a deployment/b -n shop\n"
	             "   recreate pod/c in namespace shop yourself\n"
	             "6. restart the applications (deployment/app), unless they reload the CA:\n"
	             "   kubectl rollout restart deployment/app -n ns");
}

Test(ca_holders, a_paused_rotation_names_only_what_is_left)
{
	_cleanup_free_ char *both = xasprintf("%s%s", old_ca.certificate, new_ca.certificate), *all = NULL;

	serve(&old_ca, both);
	mounts(add(COMPONENT_INJECTOR, "ns", "deployment/injector", AFTER, NULL), "consul-tls", both);
	add(COMPONENT_MESH, "shop", "deployment/done", AFTER, both);
	add(COMPONENT_MESH, "shop", "deployment/left", BEFORE, old_ca.certificate);
	/* An earlier release paused without a record. */
	all = steps(CA_GOAL_NEXT);
	cr_expect(strstr(all, "deployment/injector") && strstr(all, "deployment/done"), "%s", all);
	record_change(HOUR_S);
	expect_steps(CA_GOAL_NEXT, "1. restart the mesh pods (deployment/left):\n"
	                           "   kubectl rollout restart deployment/left -n shop");
}

Test(ca_holders, names_a_recorded_machine_until_its_directory_has_the_ca)
{
	struct machine *machine = ARRAY_PUSH(state.inventory.machines.items, state.inventory.machines.count);
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_free_ char *text = NULL;

	machine->name = xstrdup("vm1");
	cr_assert(machine_set_certificates(machine, old_ca.certificate, NULL, &err) == 0);
	text = steps(CA_GOAL_CURRENT);
	cr_expect(strstr(text, "kubectl consul client machine vm1 --overwrite"), "%s", text);
	strv_release(&machine->trusted_cas);
	cr_assert(machine_set_certificates(machine, new_ca.certificate, NULL, &err) == 0);
	expect_steps(CA_GOAL_CURRENT, "");
}

Test(ca_holders, the_steps_for_5000_mesh_pods_are_short_and_complete)
{
	_cleanup_free_ char *text = NULL, *reported = NULL;
	_cleanup_strv_ struct strv lines = STRV_INIT;

	for (int i = 0; i < 500; i++) {
		_cleanup_free_ char *namespace_name = xasprintf("team-%02d", i / 10);
		_cleanup_free_ char *name = xasprintf("deployment/app-%03d", i);
		struct inventory_workload *workload =
		    add(COMPONENT_MESH, namespace_name, name, BEFORE, old_ca.certificate);

		while (workload->pod_count < 10)
			add_pod(workload, BEFORE, old_ca.certificate);
	}
	text = steps(CA_GOAL_CURRENT);
	strv_split(&lines, text, '\n');
	cr_expect_str_eq(lines.items[0], "1. restart the mesh pods (5000 pods in 50 namespaces):");
	cr_expect_eq(lines.count, 51);
	ARRAY_FOR_EACH (workload, state.inventory.workloads, state.inventory.count)
		cr_assert(strstr(text, workload->name), "%s", workload->name);
	reported = findings();
	cr_expect(str_starts_with(reported, "CON642") && strlen(reported) < 2000, "%s", reported);
}

/* ------------------------------------------------------------------------------------------------ Helm */

static void own_by_helm(void)
{
	state.owner = (struct owner){ .kind = OWNER_HELM, .is_chart = true, .replicas_known = true, .replicas = 3 };
	state.owner.title = xstrdup("Helm release m");
	state.owner.release = xstrdup("m");
	state.owner.chart_version = xstrdup("1.4.0");
	add_agents(false, &new_ca, "other");
	state.inventory.workloads[0].release = xstrdup("m");
}

Test(ca_holders, an_agent_of_the_chart_needs_a_new_pod_and_not_only_a_new_container)
{
	_cleanup_free_ char *both = xasprintf("%s%s", new_ca.certificate, old_ca.certificate);
	_cleanup_ca_holders_ struct ca_holders restarted = { 0 }, replaced = { 0 };
	_cleanup_err_ struct err err = ERR_INIT;

	own_by_helm();
	serve(&old_ca, both);
	record_change(HOUR_S);
	state.inventory.workloads[0].pods[0].started_at = state.taken_at - AFTER;
	restarted = ca_holders_find(&state, CA_GOAL_NEXT);
	state.inventory.workloads[0].pods[0].created_at = state.taken_at - AFTER;
	replaced = ca_holders_find(&state, CA_GOAL_NEXT);
	cr_expect_eq(chart_check_agents(&replaced, &err), 0);
	cr_expect_eq(chart_check_agents(&restarted, &err), -1);
}

Test(ca_holders, the_agents_of_the_chart_restart_after_their_clients)
{
	_cleanup_ca_holders_ struct ca_holders holders = { 0 };
	_cleanup_strv_ struct strv lines = STRV_INIT;
	_cleanup_free_ char *text = NULL;
	const char *at;

	own_by_helm();
	add(COMPONENT_MESH, "shop", "deployment/web", AFTER, new_ca.certificate);
	mounts(add(COMPONENT_APPLICATION, "ns", "deployment/app", AFTER, NULL), "consul-tls", new_ca.certificate);
	holders = ca_holders_find(&state, CA_GOAL_FUTURE);
	ca_steps_lines(&holders, true, &lines);
	at = text = strv_join(&lines, "\n", "\n");
	for (const char *const *part =
	         WORDS("deployment/web -n shop", "restart deployment/app", "status deployment/app", "restart --agents");
	     *part; part++) {
		at = strstr(at, *part);
		cr_assert(at, "\"%s\" is missing or too early in:\n%s", *part, text);
	}
	cr_expect(!strstr(text, "cannot update"), "%s", text);
}

static bool needs_ca_with_agent_port(const char *port)
{
	_cleanup_json_ cJSON *secret = secret_with("consul-app-shop", "ca.crt", new_ca.certificate);
	_cleanup_free_ char *template = xasprintf(
	    "{\"spec\":{\"containers\":[{\"name\":\"consul\",\"ports\":[{\"name\":\"%s\",\"hostPort\":8500}]}]}}",
	    port);

	json_set(json_member(secret, "metadata"), "annotations",
	         json_object(CLIENT_ANNOTATION_THROUGH, json_string(CLIENT_THROUGH_AGENT), NULL));
	cJSON_Delete(state.inventory.workloads[0].template);
	state.inventory.workloads[0].template = cJSON_Parse(template);
	return ca_is_needed_with(&state, secret);
}

Test(ca_holders, an_application_needs_the_ca_if_its_agent_serves_https)
{
	own_by_helm();
	replace_string(&state.set.managed_by, xstrdup("Helm"));
	cr_expect(needs_ca_with_agent_port("https"));
	cr_expect(!needs_ca_with_agent_port("http"));
}

Test(ca_holders, a_process_from_before_the_pause_may_reject_a_new_agent)
{
	_cleanup_free_ char *both = xasprintf("%s%s", new_ca.certificate, old_ca.certificate);
	_cleanup_free_ char *of_old_agent = issue(&old_ca, "agent"), *of_new_agent = issue(&new_ca, "agent");

	serve(&old_ca, both);
	record_change(HOUR_S);
	mounts(add(COMPONENT_APPLICATION, "ns", "deployment/early", BEFORE, NULL), "consul-tls", both);
	mounts(add(COMPONENT_APPLICATION, "ns", "deployment/late", AFTER, NULL), "consul-tls", both);
	cr_expect(!ca_holder_may_reject(&state, &state.inventory.workloads[0], of_old_agent));
	cr_expect(ca_holder_may_reject(&state, &state.inventory.workloads[0], of_new_agent));
	cr_expect(!ca_holder_may_reject(&state, &state.inventory.workloads[1], of_new_agent));
}

Test(ca_holders, no_upgrade_of_the_chart_is_advised_during_a_pause)
{
	_cleanup_free_ char *before = NULL, *message = NULL;

	own_by_helm();
	before = owner_advice_command(&state, "ui.enabled=true");
	cr_expect_not_null(before);
	state.unfinished.of[UNFINISHED_CA] =
	    (struct unfinished_change){ .kind = UNFINISHED_CA, .phase = UNFINISHED_PAUSED };
	cr_expect_null(owner_advice_command(&state, "ui.enabled=true"));
	message = owner_advice_message(&state, "ui.enabled=true", "the UI");
	cr_expect(str_starts_with(message, "finish the rotation of the CA"), "%s", message);
}

Test(ca_holders, scale_warns_only_of_agents_that_join_each_server)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;
	_cleanup_free_ char *text = NULL;
	cJSON *container;

	own_by_helm();
	owner_advice_scale(&state, 5, &lines);
	text = strv_join(&lines, "\n", "\n");
	cr_expect(strstr(text, "replaces all client agent pods of daemonset/agent") &&
	              strstr(text, "register their services"),
	          "%s", text);
	container =
	    cJSON_GetObjectItem(json_member(state.inventory.workloads[0].template, "spec"), "containers")->child;
	json_set(container, "command", cJSON_Parse("[\"consul\",\"agent\",\"-retry-join=m-consul-server\"]"));
	cr_expect_null(owner_agents_warning(&state));
}

Test(ca_holders, a_bundle_verifies_both_of_two_cas_with_the_same_name)
{
	_cleanup_free_ char *both = xasprintf("%s%s", old_ca.certificate, new_ca.certificate);
	_cleanup_err_ struct err err = ERR_INIT;

	cr_assert_eq(certificate_verify(old_ca.certificate, both, CERTIFICATE_ANY_TIME, &err), 0, "%s", err.message);
	cr_assert_eq(certificate_verify(new_ca.certificate, both, CERTIFICATE_ANY_TIME, &err), 0, "%s", err.message);
}
