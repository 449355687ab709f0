/* consul/health/assess.h: certificates, what goes in plain, and tokens. consul/model/tls/encryption.h: the same in one
 * line. */
#include <criterion/criterion.h>

#include "consul/health/assess.h"
#include "consul/model/tls/certificate.h"
#include "consul/model/tls/encryption.h"
#include "unit/consul/sample.h"
#include "util/mem.h"
#include "util/str.h"

#define DAY ((int64_t)86400)

/* The server presents a certificate with so many days left. */
static void present(struct cluster_state *snapshot, size_t server, int64_t days, const char *fingerprint)
{
	struct certificate *certificate = &snapshot->servers[server].view.certificate;

	certificate_release(certificate);
	certificate->known = true;
	certificate->not_after = SAMPLE_NOW + days * DAY + 1;
	certificate->not_before = certificate->not_after - 365 * DAY;
	certificate->fingerprint = xstrdup(fingerprint);
	certificate->subject = xstrdup("CN=server.dc1.consul");
	strv_add(&certificate->names, "server.dc1.consul");
	replace_string(&snapshot->servers[server].view.self.datacenter, xstrdup("dc1"));
}

static void present_all(struct cluster_state *snapshot, int64_t days)
{
	for (size_t i = 0; i < snapshot->server_count; i++)
		present(snapshot, i, days, "aa");
}

/* As deploy makes them; with its certificates or without. */
static void make_ours(struct cluster_state *snapshot, bool has_certificates)
{
	replace_string(&snapshot->set.managed_by, xstrdup("kubectl-consul"));
	if (has_certificates)
		strv_add(&snapshot->set.secrets, "consul-tls");
}

static void set_rpc(struct cluster_state *snapshot, size_t server, int64_t outgoing, int64_t incoming)
{
	snapshot->servers[server].view.self.verifies_outgoing = outgoing;
	snapshot->servers[server].view.self.verifies_incoming = incoming;
}

static void set_rpc_all(struct cluster_state *snapshot, int64_t outgoing, int64_t incoming)
{
	for (size_t i = 0; i < snapshot->server_count; i++)
		set_rpc(snapshot, i, outgoing, incoming);
}

/* The first finding of this name, and all of them; releases the snapshot. NULL: not compared. */
static void expect_finding(struct cluster_state *snapshot, const char *name, const char *message, const char *cause,
                           const char *command, const char *judgement)
{
	sample_check_finding(snapshot, name, message, cause, command);
	sample_expect(snapshot, judgement);
}

/* ---------------------------------------------------------------------------------------- certificates */

Test(assess_encryption, certificate_findings_follow_from_the_days_left)
{
	static const struct {
		int64_t days;
		const char *judgement;
	} cases[] = {
		{ 364, "HEALTHY" },
		{ 30, "HEALTHY" },
		{ 29, "HEALTHY certificate-expires" },
		{ 1, "HEALTHY certificate-expires" },
		{ 0, "HEALTHY certificate-expires" },
		{ -1, "DEGRADED certificate-expired" },
		{ -400, "DEGRADED certificate-expired" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct cluster_state snapshot;

		sample_init(&snapshot, 3);
		present_all(&snapshot, cases[i].days);
		sample_expect(&snapshot, cases[i].judgement);
	}
}

Test(assess_encryption, deploy_replaces_only_its_own_certificates)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	make_ours(&snapshot, true);
	present_all(&snapshot, 12);
	expect_finding(&snapshot, "certificate-expires",
	               "the certificate of consul-0, consul-1 and consul-2 expires in 12 days, on 2023-11-26", NULL,
	               "kubectl consul rotate certs -n ns", "HEALTHY certificate-expires");
	sample_init(&snapshot, 3);
	present(&snapshot, 2, 1, "cc");
	expect_finding(&snapshot, "certificate-expires", "the certificate of consul-2 expires in 1 day, on 2023-11-15",
	               NULL, "kubectl consul explain certificate-expires", "HEALTHY certificate-expires");
	sample_init(&snapshot, 3);
	make_ours(&snapshot, true);
	present_all(&snapshot, -3);
	expect_finding(&snapshot, "certificate-expired",
	               "the certificate of consul-0, consul-1 and consul-2 expired on 2023-11-11", NULL,
	               "kubectl consul rotate certs -n ns", "DEGRADED certificate-expired");
}

Test(assess_encryption, a_rotation_that_is_not_finished)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	make_ours(&snapshot, true);
	present_all(&snapshot, 364);
	present(&snapshot, 0, 12, "old");
	expect_finding(&snapshot, "certificates-differ", "consul-0 does not use the newest certificate yet", NULL,
	               "kubectl consul rotate certs -n ns", "HEALTHY certificates-differ");
	sample_init(&snapshot, 3);
	make_ours(&snapshot, true);
	present_all(&snapshot, 12);
	present(&snapshot, 2, 14, "newer");
	expect_finding(&snapshot, "certificates-differ", "consul-0 and consul-1 do not use the newest certificate yet",
	               NULL, NULL, "HEALTHY certificate-expires certificates-differ");
	/* Somebody else's may well have one each. */
	sample_init(&snapshot, 3);
	present_all(&snapshot, 364);
	present(&snapshot, 0, 300, "bb");
	sample_expect(&snapshot, "HEALTHY");
}

Test(assess_encryption, a_short_lived_certificate_is_warned_of_in_its_last_quarter)
{
	for (int64_t days = 3; days < 20; days++) {
		struct cluster_state snapshot;
		struct encryption encryption;

		sample_init(&snapshot, 3);
		present_all(&snapshot, days);
		ARRAY_FOR_EACH (server, snapshot.servers, snapshot.server_count)
			server->view.certificate.not_before = server->view.certificate.not_after - 20 * DAY;
		encryption_of(&snapshot, &encryption);
		cr_expect_eq(encryption.warning_days, 5);
		sample_expect(&snapshot, days < 5 ? "HEALTHY certificate-expires" : "HEALTHY");
	}
}

/* Three servers of deploy present a certificate with so many days left, and their Secret has one with 364. */
static void renew_secret(struct cluster_state *snapshot, int64_t days)
{
	struct certificates *certs = &snapshot->diagnostics.certs;

	sample_init(snapshot, 3);
	make_ours(snapshot, true);
	present_all(snapshot, days);
	*ARRAY_PUSH(certs->items, certs->count) = (struct cert_in_use){
		.certificate = { .known = true,
		                 .not_before = SAMPLE_NOW - DAY,
		                 .not_after = SAMPLE_NOW + 364 * DAY + 1 },
		.is_leaf = true,
		.uses = 1u << CERT_USE_RPC | 1u << CERT_USE_HTTPS,
		.place = xstrdup("tls.crt of secret/consul-tls"),
	};
	certs->renewer = "cert-manager";
}

Test(assess_encryption, a_secret_that_is_newer_than_what_servers_present)
{
	static const char cause[] = "tls.crt of secret/consul-tls contains a newer certificate (valid until "
	                            "2024-11-12), which has not been loaded yet";
	static const char command[] = "kubectl consul rotate certs -n ns";
	struct cluster_state snapshot;

	renew_secret(&snapshot, 364);
	sample_expect(&snapshot, "HEALTHY");
	renew_secret(&snapshot, 100);
	expect_finding(&snapshot, "certificate-not-loaded",
	               "consul-0, consul-1 and consul-2 still present an older certificate", cause, command,
	               "HEALTHY certificate-not-loaded");
	/* Another tool has replaced a certificate that lasts much longer. */
	renew_secret(&snapshot, 3000);
	for (size_t i = 0; i < snapshot.server_count; i++)
		snapshot.servers[i].view.certificate.not_before = SAMPLE_NOW - 650 * DAY;
	expect_finding(&snapshot, "certificate-not-loaded", NULL, cause, command, "HEALTHY certificate-not-loaded");
	renew_secret(&snapshot, 12);
	expect_finding(&snapshot, "certificate-expires", NULL, cause, command, "HEALTHY certificate-expires");
	renew_secret(&snapshot, -1);
	expect_finding(&snapshot, "certificate-expired", NULL, cause, command, "DEGRADED certificate-expired");
	/* Loading it would do harm. */
	renew_secret(&snapshot, 100);
	err_set(&snapshot.diagnostics.certs.unusable, ERR_INVALID, "its private key does not match");
	expect_finding(&snapshot, "certificate-unusable", NULL, "its private key does not match",
	               "kubectl describe secret consul-tls -n ns", "DEGRADED certificate-unusable");
}

Test(assess_encryption, a_late_issuer_is_not_answered_with_rotate)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	make_ours(&snapshot, true);
	present_all(&snapshot, 12);
	snapshot.diagnostics.certs.renewer = "cert-manager";
	expect_finding(&snapshot, "certificate-expires", NULL, NULL, "kubectl consul explain certificate-expires",
	               "HEALTHY certificate-expires");
}

Test(assess_encryption, a_certificate_must_name_a_server_if_hostnames_are_verified)
{
	static const struct {
		const char *name;
		int64_t verifies;
		const char *datacenter;
		bool fits;
	} cases[] = {
		{ "server.dc1.consul", 1, "dc1", true },   { "*.dc1.consul", 1, "dc1", true },
		{ "server.dc1.example", 1, "dc1", true },  { "server.dc2.consul", 1, "dc1", false },
		{ "consul.example.com", 1, "dc1", false }, { "consul.example.com", 0, "dc1", true },
		{ "consul.example.com", -1, "dc1", true }, { "consul.example.com", 1, NULL, true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct cluster_state snapshot;
		struct agent_view *view;

		sample_init(&snapshot, 3);
		present_all(&snapshot, 100);
		view = &snapshot.servers[1].view;
		strv_release(&view->certificate.names);
		view->certificate.names = (struct strv)STRV_INIT;
		strv_add(&view->certificate.names, cases[i].name);
		view->self.verifies_hostname = cases[i].verifies;
		replace_string(&view->self.datacenter, xstrdup_null(cases[i].datacenter));
		if (cases[i].fits)
			sample_expect(&snapshot, "HEALTHY");
		else
			expect_finding(&snapshot, "certificate-name",
			               "the certificate of consul-1 is not valid for server.dc1.consul", NULL,
			               "kubectl consul explain certificate-name", "HEALTHY certificate-name");
	}
}

/* --------------------------------------------------------------------------------------------- in plain */

Test(assess_encryption, plain_rpc_is_one_warning)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	set_rpc_all(&snapshot, 0, 0);
	expect_finding(&snapshot, "rpc-unencrypted", "RPC and the HTTP API are not encrypted", NULL,
	               "kubectl consul explain rpc-unencrypted", "HEALTHY rpc-unencrypted");
	sample_init(&snapshot, 3);
	set_rpc_all(&snapshot, 0, 0);
	present_all(&snapshot, 100);
	expect_finding(&snapshot, "rpc-unencrypted", "RPC is not encrypted", NULL, NULL, "HEALTHY rpc-unencrypted");
	sample_init(&snapshot, 3);
	make_ours(&snapshot, false);
	set_rpc_all(&snapshot, 0, 0);
	expect_finding(&snapshot, "rpc-unencrypted", NULL, "the cluster was deployed without TLS",
	               "kubectl consul deploy --tls -n ns", "HEALTHY rpc-unencrypted");
}

Test(assess_encryption, servers_that_do_not_report_encryption_have_no_finding)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	set_rpc_all(&snapshot, -1, -1);
	sample_expect(&snapshot, "HEALTHY");
	sample_init(&snapshot, 3);
	set_rpc_all(&snapshot, 0, 0);
	set_rpc(&snapshot, 1, -1, -1);
	sample_expect(&snapshot, "HEALTHY rpc-unencrypted");
	sample_init(&snapshot, 3);
	set_rpc(&snapshot, 2, 1, -1);
	sample_expect(&snapshot, "HEALTHY");
	sample_init(&snapshot, 3);
	set_rpc_all(&snapshot, 0, 0);
	for (size_t i = 0; i < 3; i++) {
		self_release(&snapshot.servers[i].view.self);
		snapshot.servers[i].view.self_known = false;
	}
	{
		_cleanup_free_ char *judgement = sample_judge(&snapshot);

		cr_expect_null(strstr(judgement, "rpc-"), "%s", judgement);
	}
	cluster_state_release(&snapshot);
}

Test(assess_encryption, tls_on_some_servers)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	set_rpc(&snapshot, 0, 1, 0);
	set_rpc(&snapshot, 1, 0, 0);
	expect_finding(&snapshot, "rpc-unverified",
	               "unencrypted or unverified RPC is possible on consul-0 and consul-1", NULL,
	               "kubectl consul explain rpc-unverified", "HEALTHY rpc-unverified");
	sample_init(&snapshot, 3);
	make_ours(&snapshot, true);
	set_rpc(&snapshot, 2, 1, 0);
	expect_finding(&snapshot, "rpc-unverified", "unencrypted or unverified RPC is possible on consul-2", NULL,
	               "kubectl consul deploy -n ns", "HEALTHY rpc-unverified");
	/* deploy has begun to turn it on: the certificates are there, and nobody uses them. */
	sample_init(&snapshot, 3);
	make_ours(&snapshot, true);
	set_rpc_all(&snapshot, 0, 0);
	expect_finding(&snapshot, "rpc-unverified", NULL, NULL, "kubectl consul deploy -n ns",
	               "HEALTHY rpc-unverified");
}

/* One cause, told once. */
Test(assess_encryption, tls_that_is_just_being_rolled_out)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_new_template(&snapshot);
	make_ours(&snapshot, true);
	set_rpc(&snapshot, 2, 1, 0);
	sample_expect(&snapshot, "HEALTHY rollout-unfinished");
}

static void expect_line(struct cluster_state *snapshot, const char *expected)
{
	struct encryption encryption;
	_cleanup_free_ char *line = NULL;

	encryption_of(snapshot, &encryption);
	line = encryption_line(&encryption);
	cr_expect_str_eq(line ? line : "(nothing)", expected);
	cluster_state_release(snapshot);
}

Test(assess_encryption, the_encryption_line)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	present_all(&snapshot, 364);
	expect_line(&snapshot,
	            "encrypted  gossip \xc2\xb7 RPC, verified \xc2\xb7 HTTPS; server certificate: 364 days left");
	sample_init(&snapshot, 3);
	present_all(&snapshot, 3649);
	expect_line(&snapshot,
	            "encrypted  gossip \xc2\xb7 RPC, verified \xc2\xb7 HTTPS; server certificate: 9 years left");
	sample_init(&snapshot, 3);
	present_all(&snapshot, 364);
	present(&snapshot, 1, 1, "bb");
	set_rpc(&snapshot, 1, 1, 0);
	expect_line(&snapshot, "encrypted  gossip \xc2\xb7 RPC in part \xc2\xb7 HTTPS; server certificate: 1 day left");
	sample_init(&snapshot, 3);
	set_rpc_all(&snapshot, 0, 0);
	expect_line(&snapshot, "encrypted  gossip; plain: RPC and HTTP API");
	sample_init(&snapshot, 3);
	set_rpc_all(&snapshot, 0, 0);
	for (size_t i = 0; i < 3; i++)
		snapshot.servers[i].view.self.gossip_encrypted = false;
	expect_line(&snapshot, "plain  gossip, RPC and HTTP API");
	sample_init(&snapshot, 3);
	set_rpc_all(&snapshot, -1, -1);
	present_all(&snapshot, -2);
	snapshot.servers[0].view.self.gossip_encrypted = false;
	expect_line(&snapshot, "encrypted  gossip on some servers \xc2\xb7 HTTPS; server certificate: expired");
	sample_init(&snapshot, 3);
	for (size_t i = 0; i < 3; i++)
		sample_silence(&snapshot, i, ERR_TIMEOUT, "no answer");
	expect_line(&snapshot, "(nothing)");
}

/* ----------------------------------------------------------------------------------------------- tokens */

static void refuse(struct err *err, const char *words)
{
	err_set(err, ERR_FORBIDDEN, "Consul refuses /v1/x: %s", words);
}

static void refuse_all(struct cluster_state *snapshot, const char *words)
{
	for (size_t i = 0; i < snapshot->server_count; i++) {
		_cleanup_free_ char *message = xasprintf("Consul refuses /v1/agent/self: %s", words);

		sample_silence(snapshot, i, ERR_FORBIDDEN, message);
	}
}

#define ALL_RULES                                                                                                      \
	"node_prefix \"\" { policy = \"read\" }, agent_prefix \"\" { policy = \"read\" } and operator = \"read\""

Test(assess_encryption, a_refusal_names_the_missing_rule)
{
	static const char *const rules[] = { "node_prefix \"\" { policy = \"read\" }",
		                             "agent_prefix \"\" { policy = \"read\" }", "operator = \"read\"" };

	for (size_t plane = 0; plane < 3; plane++) {
		_cleanup_free_ char *cause = xasprintf("the specified token is missing %s", rules[plane]);
		struct cluster_state snapshot;
		struct assessment assessment;

		sample_init(&snapshot, 3);
		snapshot.token.source = TOKEN_GIVEN;
		for (size_t i = 0; i < 3; i++) {
			struct agent_view *view = &snapshot.servers[i].view;

			refuse(plane == 0   ? &view->members_err
			       : plane == 1 ? &view->self_err
			                    : &view->peers_err,
			       "Permission denied");
			view->members_known = plane != 0;
			view->self_known = plane != 1;
			view->peers_known = plane != 2;
		}
		assess(&snapshot, &assessment);
		cr_expect_str_eq(sample_finding(&assessment, "acl-limited")->cause, cause);
		cr_expect_str_eq(sample_finding(&assessment, "acl-limited")->command,
		                 "kubectl consul explain acl-denied");
		assessment_release(&assessment);
		cluster_state_release(&snapshot);
	}
}

/* That nobody may say who leads does not mean that nobody leads. */
Test(assess_encryption, a_leader_hidden_by_acls_is_not_missing)
{
	struct cluster_state snapshot;
	struct assessment assessment;

	sample_init(&snapshot, 3);
	for (size_t i = 0; i < 3; i++) {
		struct agent_view *view = &snapshot.servers[i].view;

		self_release(&view->self);
		view->self = (struct self)SELF_INIT;
		view->self_known = false;
		agent_view_clear_peers(view);
		refuse(&view->self_err, "Permission denied");
		refuse(&view->peers_err, "Permission denied");
	}
	assess(&snapshot, &assessment);
	cr_expect_str_eq(assessment.summary, "3/3 servers respond \xc2\xb7 leader unknown \xc2\xb7 result incomplete");
	cr_expect(strstr(sample_finding(&assessment, "acl-limited")->cause, "operator = \"read\""));
	assessment_release(&assessment);
	sample_expect(&snapshot, "UNKNOWN acl-limited");
}

Test(assess_encryption, a_refusal_names_the_token)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	refuse_all(&snapshot, "Permission denied");
	expect_finding(&snapshot, "acl-denied", NULL,
	               "no token was specified; pass a token with --token-file FILE or CONSUL_HTTP_TOKEN; the token "
	               "needs " ALL_RULES,
	               "kubectl consul health --via exec -n ns", "UNKNOWN acl-denied");
	sample_init(&snapshot, 3);
	refuse_all(&snapshot, "Permission denied");
	snapshot.token.source = TOKEN_GIVEN;
	expect_finding(&snapshot, "acl-denied", NULL, "the specified token is missing " ALL_RULES,
	               "kubectl consul explain acl-token-needed", "UNKNOWN acl-denied");
	sample_init(&snapshot, 3);
	refuse_all(&snapshot, "ACL not found");
	snapshot.token.source = TOKEN_GIVEN;
	expect_finding(&snapshot, "acl-denied", NULL,
	               "Consul does not recognize the specified token: it was deleted, or belongs to another cluster",
	               "kubectl consul explain acl-token-unknown", "UNKNOWN acl-denied");
	sample_init(&snapshot, 3);
	refuse_all(&snapshot, "ACL not found");
	snapshot.token.source = TOKEN_FOUND;
	expect_finding(&snapshot, "acl-denied", NULL,
	               "Consul does not recognize the token in secret/consul-acl-bootstrap: the ACL setup is "
	               "incomplete, or the ACLs were reset, or the servers have had no leader since they started; the "
	               "denied queries need a token with " ALL_RULES,
	               "kubectl consul deploy --reset-acls -n ns", "UNKNOWN acl-denied");
}

/* Until its first leader, Consul does not recognize the anonymous token. */
Test(assess_encryption, no_token_is_not_called_a_deleted_token)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	refuse_all(&snapshot, "ACL not found");
	expect_finding(&snapshot, "acl-denied", NULL,
	               "no token was specified, and Consul denied access: either the servers have had no leader since "
	               "they started, or they do not recognize the token that is set in the container",
	               NULL, "UNKNOWN acl-denied");
}

/* It told about itself to its recovery token. */
static void get_round(struct agent_view *view)
{
	view->peers_source = PEERS_SELF;
	refuse(&view->peers_err, "ACL not found");
}

Test(assess_encryption, a_token_unknown_without_a_leader_is_no_finding)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	snapshot.token.source = TOKEN_FOUND;
	sample_no_leader(&snapshot);
	for (size_t i = 0; i < 3; i++)
		get_round(&snapshot.servers[i].view);
	sample_expect(&snapshot, "CRITICAL no-leader");
	/* Nor while it has not caught up with the leader. */
	sample_init(&snapshot, 3);
	snapshot.token.source = TOKEN_FOUND;
	get_round(&snapshot.servers[2].view);
	sample_expect(&snapshot, "HEALTHY");
}

Test(assess_encryption, a_token_that_the_leader_does_not_know_is_unknown)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	snapshot.token.source = TOKEN_FOUND;
	for (size_t i = 0; i < 3; i++)
		get_round(&snapshot.servers[i].view);
	expect_finding(&snapshot, "acl-limited", NULL,
	               "Consul does not recognize the token in secret/consul-acl-bootstrap: the ACL setup is "
	               "incomplete, or the ACLs were reset; the denied queries need a token with operator = \"read\"",
	               "kubectl consul deploy --reset-acls -n ns", "HEALTHY acl-limited");
}

Test(assess_encryption, a_token_that_the_leader_accepts_needs_no_reset)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	snapshot.token.source = TOKEN_FOUND;
	sample_silence(&snapshot, 2, ERR_FORBIDDEN, "Consul refuses /v1/agent/self: ACL not found");
	expect_finding(&snapshot, "acl-denied", NULL,
	               "the leader, consul-0, accepts the token in secret/consul-acl-bootstrap; another server cannot "
	               "verify the token until it has rejoined the cluster and caught up",
	               "kubectl consul logs --errors -n ns", "DEGRADED acl-denied(consul-2)");
}

/* Deployed without a recovery token. */
Test(assess_encryption, a_refusal_without_a_leader_names_that_cause)
{
	struct cluster_state snapshot;

	for (int given = 0; given < 2; given++) {
		sample_init(&snapshot, 3);
		sample_no_leader(&snapshot);
		snapshot.token.source = given ? TOKEN_GIVEN : TOKEN_FOUND;
		sample_silence(&snapshot, 2, ERR_FORBIDDEN, "Consul refuses /v1/agent/self: ACL not found");
		expect_finding(&snapshot, "acl-denied", NULL,
		               given ? "there is no leader, and after a server starts, it cannot verify the specified "
		                       "token or any other token until it has had a leader"
		                     : "there is no leader, and after a server starts, it cannot verify the token in "
		                       "secret/consul-acl-bootstrap or any other token until it has had a leader",
		               "kubectl consul logs --errors -n ns", "CRITICAL no-leader acl-denied(consul-2)");
	}
}

/* Exec was tried after the tunnel, and may not be: that is not what is in the way. */
Test(assess_encryption, a_refusal_by_tunnel_leaves_out_the_error_of_exec)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	snapshot.token.source = TOKEN_GIVEN;
	for (size_t i = 0; i < 3; i++) {
		sample_silence(&snapshot, i, ERR_FORBIDDEN, "Consul refuses /v1/agent/self: Permission denied");
		sample_silence_cause(&snapshot, i, ERR_CAUSE_ACL, NULL,
		                     "pods \"consul-0\" is forbidden: User \"u\" cannot get resource \"pods/exec\"");
	}
	expect_finding(&snapshot, "acl-denied",
	               "Consul's ACLs deny access to consul-0, consul-1 and consul-2: Consul refuses "
	               "/v1/agent/self: Permission denied",
	               NULL, NULL, "UNKNOWN acl-denied");
}

Test(assess_encryption, names_the_secret_that_could_not_be_read)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	refuse_all(&snapshot, "Permission denied");
	sample_gap(&snapshot, GAP_KEY_TOKEN, ERR_FORBIDDEN,
	           "secrets \"consul-acl-bootstrap\" is forbidden: User \"jane d\" cannot get "
	           "resource \"secrets\"");
	expect_finding(
	    &snapshot, "acl-denied", NULL,
	    "no token was specified, and you do not have permission to get secret/consul-acl-bootstrap, which contains "
	    "a token; pass a token with --token-file FILE or CONSUL_HTTP_TOKEN; the token needs " ALL_RULES,
	    "kubectl create role consul-token -n ns --verb=get --resource=secrets "
	    "--resource-name=consul-acl-bootstrap && kubectl create rolebinding consul-token -n ns "
	    "--role=consul-token --user='jane d'",
	    "UNKNOWN acl-denied");
	sample_init(&snapshot, 3);
	refuse_all(&snapshot, "Permission denied");
	sample_gap(&snapshot, GAP_KEY_TOKEN, ERR_NOT_FOUND, "secret/consul-acl-bootstrap has no token yet");
	expect_finding(
	    &snapshot, "acl-denied", NULL,
	    "no token was specified, and none could be read from Kubernetes: secret/consul-acl-bootstrap has no token "
	    "yet; pass a token with --token-file FILE or CONSUL_HTTP_TOKEN; the token needs " ALL_RULES,
	    "kubectl consul deploy --reset-acls -n ns", "UNKNOWN acl-denied");
}
