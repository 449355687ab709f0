/* consul/model/tls/tls_secret.h: who renews the servers' Secret, and whether a server can use it. */
#include <criterion/criterion.h>
#include <string.h>

#include "consul/model/tls/tls_secret.h"
#include "support/pki.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

#define DAY_S 86400L
#define BOTH  "serverAuth,clientAuth"
#define NAME  "server.dc1.consul"

static struct pki_pair root, middle, other;

static struct pki_pair authority(const struct pki_pair *by, const char *name)
{
	return pki_issue(by, &(struct pki_request){ .common_name = name, .from_s = -DAY_S, .until_s = DAY_S });
}

static void make_authorities(void)
{
	root = authority(NULL, "root");
	middle = authority(&root, "middle");
	other = authority(NULL, "other");
}

static void release_authorities(void)
{
	pki_pair_release(&root);
	pki_pair_release(&middle);
	pki_pair_release(&other);
}

TestSuite(tls_secret, .init = make_authorities, .fini = release_authorities);

Test(tls_secret, what_would_cost_a_server_its_vote)
{
	/* NULL: what a good Secret has. */
	const struct {
		const char *error;
		const char *usage, *san, *key, *authorities;
		bool omits_middle, is_only_server;
		long from_s;
	} rows[] = {
		{ .error = NULL },
		{ NULL, .authorities = middle.certificate, .omits_middle = true },
		{ NULL, .san = "DNS:*.dc1.consul" },
		{ NULL, .usage = "serverAuth", .is_only_server = true },
		{ NULL, .from_s = -10 * DAY_S },
		{ "its private key does not match", .key = other.key },
		{ "its key", .key = "" },
		{ "cannot be verified with its CA", .omits_middle = true },
		{ "cannot be verified with its CA", .authorities = other.certificate },
		{ "cannot be verified with its CA", .authorities = "" },
		{ "lacks the extended key usage clientAuth", .usage = "serverAuth" },
		{ "lacks the extended key usage serverAuth", .usage = "clientAuth" },
		{ "is not valid for " NAME, .san = "DNS:server.dc2.consul" },
		{ "is not valid for " NAME, .san = "IP:127.0.0.1" },
		{ "is not valid before", .from_s = DAY_S },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		const struct pki_request request = { .common_name = NAME,
			                             .san = row->san ? row->san : "DNS:" NAME,
			                             .usage = row->usage ? row->usage : BOTH,
			                             .from_s = row->from_s,
			                             .until_s = row->from_s + DAY_S };
		_cleanup_(pki_pair_release) struct pki_pair leaf = pki_issue(&middle, &request);
		_cleanup_free_ char *chain =
		    xasprintf("%s%s", leaf.certificate, row->omits_middle ? "" : middle.certificate);
		const struct server_tls tls = { chain, row->key ? row->key : leaf.key,
			                        row->authorities ? row->authorities : root.certificate, NAME,
			                        !row->is_only_server };
		_cleanup_err_ struct err err = ERR_INIT;

		if (server_tls_check(&tls, clock_wall_s(), &err) == 0)
			cr_expect_null(row->error, "row %td passes", row - rows);
		else
			cr_expect(row->error && err.kind == ERR_INVALID && strstr(err.message, row->error),
			          "row %td: %s", row - rows, err.message);
	}
}

#define OURS                   "\"labels\":{\"app.kubernetes.io/managed-by\":\"kubectl-consul\"}"
#define WROTE(manager, fields) OURS ",\"managedFields\":[{\"manager\":\"" manager "\",\"fieldsV1\":{" fields "}}]"
#define DATA                   "\"f:data\":{\"f:tls.crt\":{}}"
#define LABELS                 "\"f:metadata\":{\"f:labels\":{\"f:app.kubernetes.io/managed-by\":{}}}"

Test(tls_secret, the_tool_that_writes_the_certificate_renews_it)
{
	static const char *const rows[][2] = {
		{ OURS, NULL },
		{ WROTE("kubectl-consul", DATA), NULL },
		{ WROTE("kubectl-patch", DATA), NULL },
		{ WROTE("velero", DATA "," LABELS), NULL },
		{ WROTE("reflector", "\"f:metadata\":{\"f:annotations\":{}}"), NULL },
		{ "", "another tool" },
		{ WROTE("external-secrets", DATA), "another tool" },
		{ WROTE("cert-manager-certificates-issuing", DATA), "cert-manager" },
		{ OURS ",\"annotations\":{\"cert-manager.io/certificate-name\":\"c\"}", "cert-manager" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_free_ char *text = xasprintf("{\"metadata\":{%s}}", rows[i][0]);
		_cleanup_json_ cJSON *secret = cJSON_Parse(text);
		const char *renewer = tls_secret_renewer(secret);

		cr_assert_not_null(secret, "%s", text);
		cr_expect(rows[i][1] ? str_equal(renewer, rows[i][1]) : !renewer, "%s", text);
	}
}
