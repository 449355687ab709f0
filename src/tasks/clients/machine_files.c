#include "tasks/clients/machine_files.h"

#include <inttypes.h>

#include "consul/agent/gossip_keys.h"
#include "consul/definition/agents_ca.h"
#include "consul/manifest/clients.h"
#include "consul/manifest/network_policy.h"
#include "consul/manifest/values.h"
#include "consul/model/labels.h"
#include "consul/model/ports.h"
#include "consul/observe/inventory/chart_secrets.h"
#include "consul/model/tls/lifetime.h"
#include "consul/security/client_credentials.h"
#include "kube/objects/secret.h"
#include "kube/rest/batch.h"
#include "util/json.h"

/*
 * The number of nodes is limited because Consul tries the join addresses in sequence, and each address that does not
 * respond takes ten seconds.
 */
#define NODES_QUERY "limit=16"

struct making {
	struct kube_client *client;
	const struct clients_request *request;
	const struct cluster_state *state;
	int64_t deadline_ms;
	struct deploy_existing existing;
	struct manifest_settings settings;
	struct key_pair next_ca; /* The new CA during a rotation, once the servers trust both CAs. Otherwise empty. */
	struct chart_secrets chart; /* Read instead of `existing` for servers from HashiCorp's chart. */
	char *gossip_key;           /* Secret. NULL if gossip is not encrypted. */
	struct machine_files *files;
};

static void making_release(struct making *making)
{
	deploy_existing_release(&making->existing);
	key_pair_release(&making->next_ca);
	chart_secrets_release(&making->chart);
	free_secret(making->gossip_key);
}

const char *machine_file_name(enum machine_file file)
{
	static const char *const names[MACHINE_FILES] = {
		[MACHINE_FILE_CA] = "ca.pem",
		[MACHINE_FILE_CERTIFICATE] = "agent.pem",
		[MACHINE_FILE_SECRETS] = "agent-secrets.json",
		[MACHINE_FILE_CONFIG] = "agent.json",
	};

	return names[file];
}

static int read_secret(const struct making *making, const char *suffix, cJSON **ret_secret, struct err *err)
{
	_cleanup_free_ char *name = xasprintf("%s%s", making->request->target.set_name, suffix);

	return secret_read(making->client, making->request->target.namespace_name, name, making->deadline_ms,
	                   ret_secret, err);
}

static int refuse_unavailable(const char *what, const struct chart_secret *secret, struct err *err)
{
	err_set(err, ERR_REFUSED, "cannot read %s for the machine: %s", what, secret->unavailable.message);
	return err_hint(
	    err,
	    "this command needs %s in a Secret that you may read; otherwise, configure the machine's agent manually",
	    what);
}

/* ------------------------------------------------------------------------------------------- addresses */

static void add_address(struct machine_files *files, const char *host, int64_t port)
{
	_cleanup_free_ char *address =
	    strchr(host, ':') ? xasprintf("[%s]:%" PRId64, host, port) : xasprintf("%s:%" PRId64, host, port);

	strv_add_once(&files->join_addresses, address);
}

/*
 * Adds the addresses of other nodes as join addresses, because a server's pod can move to another node. Adds nothing if
 * the user lacks permission to list nodes.
 */
static int add_other_nodes(const struct making *making, int64_t port, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(making->client, making->deadline_ms);
	const struct kube_call *nodes = kube_batch_get(&batch, kube_list_path(KUBE_NODES, NULL, NODES_QUERY));

	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	JSON_FOR_EACH (node, json_get(nodes->json, "items"))
		JSON_FOR_EACH (address, json_at(node, "status.addresses")) {
			const char *host = json_string_at(address, "address");

			if (!host || !str_equal(json_string_at(address, "type"), "InternalIP"))
				continue;
			add_address(making->files, host, port);
			break;
		}
	return 0;
}

static int find_join_addresses(const struct making *making, struct err *err)
{
	const struct cluster_state *state = making->state;
	struct machine_files *files = making->files;
	int64_t port = PORT_SERF_LAN;
	_cleanup_free_ char *service = NULL;
	size_t at_pods = 0;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct member *member = server_member_in(&server->view, server);

		if (!member)
			continue;
		port = member->port > 0 ? member->port : PORT_SERF_LAN;
		at_pods += !str_equal(member->address, server->pod.host_ip);
		add_address(files, member->address, port);
	}
	files->joins_nodes = at_pods == 0 && files->join_addresses.count > 0;
	if (files->joins_nodes)
		return add_other_nodes(making, port, err);
	service = xasprintf("%s.%s.svc.%s", state->set.name, state->namespace_name,
	                    making->existing.cluster_domain ? making->existing.cluster_domain : CERTIFICATE_DOMAIN);
	if (port == PORT_SERF_LAN)
		strv_add(&files->join_addresses, service);
	else
		add_address(files, service, port);
	return 0;
}

/* ---------------------------------------------------------------------------------------- certificates */

static int read_next_ca(struct making *making, struct err *err)
{
	_cleanup_json_secret_ cJSON *secret = NULL;
	struct key_pair *next = &making->next_ca;
	bool is_trusted = false;

	if (!making->existing.authority.there || making->existing.renewer)
		return 0;
	if (read_secret(making, "-ca", &secret, err) < 0 ||
	    secret_text(secret, "next.crt", &next->certificate, err) < 0 ||
	    secret_text(secret, "next.key", &next->key, err) < 0 ||
	    (next->certificate &&
	     certificate_is_part(next->certificate, making->existing.bundle, &is_trusted, err) < 0))
		return -1;
	if (!is_trusted)
		key_pair_release(next);
	return 0;
}

/*
 * Selects the new CA as the signer during a CA rotation. A certificate from the old CA would stop working when the
 * rotation finishes.
 */
static int choose_next_ca(const struct making *making, struct client_credentials_request *keys, struct err *err)
{
	const struct key_pair *given = making->request->authority;
	bool is_given = false;

	if (given && certificate_is_part(given->certificate, making->next_ca.certificate, &is_given, err) < 0)
		return -1;
	if (!making->next_ca.key && !is_given) {
		err_set(err, ERR_REFUSED,
		        "a CA rotation is in progress, and the cluster does not store the new CA's key");
		return err_hint(err, "pass the new CA with --tls-ca-cert and --tls-ca-key");
	}
	keys->authority = is_given ? given : &making->next_ca;
	keys->bundle = making->next_ca.certificate;
	keys->days = lifetime_days(making->existing.values);
	making->files->uses_next_ca = true;
	return 0;
}

/*
 * Returns whether the agent gets its certificate from the servers through auto_encrypt. This requires the service mesh,
 * and is used only if the plugin cannot issue the certificate.
 */
static bool uses_auto_encrypt(const struct making *making)
{
	const struct key_pair *stored =
	    making->next_ca.certificate ? &making->next_ca : &making->existing.authority_pair;

	return !clients_have_certificate(&making->settings) && !making->request->authority &&
	       (making->existing.renewer || !stored->key);
}

static int issue_certificate(const struct making *making, struct key_pair *ret_pair, struct err *err)
{
	struct client_credentials_request keys = { .datacenter = making->settings.datacenter,
		                                   .now_s = making->request->now_s };

	if (making->next_ca.certificate
	        ? choose_next_ca(making, &keys, err) < 0
	        : deploy_find_agents_authority(making->request->target, making->request->authority, &making->existing,
	                                       &keys, err) < 0)
		return -1;
	return client_credentials_issue(&keys, ret_pair, err);
}

/* `pair` is empty if the agent uses auto_encrypt. */
static int add_tls_files(struct machine_files *files, const char *bundle, const struct key_pair *pair, struct err *err)
{
	/* certificate_bundle copies only certificates, even if the Secret's value also contains a private key. */
	if (certificate_bundle(bundle, NULL, &files->texts[MACHINE_FILE_CA], err) < 0)
		return -1;
	if (pair->certificate)
		files->texts[MACHINE_FILE_CERTIFICATE] = xasprintf("%s%s", pair->certificate, pair->key);
	return machine_set_certificates(&files->machine, files->texts[MACHINE_FILE_CA], pair->certificate, err);
}

static int make_certificates(struct making *making, struct err *err)
{
	_cleanup_(key_pair_release) struct key_pair pair = KEY_PAIR_INIT;

	if (making->settings.tls == MANIFEST_TLS_OFF)
		return 0;
	if (!making->existing.bundle) {
		_cleanup_free_ char *secret =
		    values_tls_secret(making->existing.values, making->request->target.set_name);

		err_set(err, ERR_REFUSED, "cannot read " MANIFEST_KEY_AUTHORITY " of secret/%s", secret);
		return err_hint(err,
		                "check that the Secret has this key, and that you have permission to get the Secret");
	}
	if (read_next_ca(making, err) < 0 || (!uses_auto_encrypt(making) && issue_certificate(making, &pair, err) < 0))
		return -1;
	return add_tls_files(making->files, making->existing.bundle, &pair, err);
}

static int make_chart_certificates(const struct making *making, struct err *err)
{
	const struct chart_secrets *chart = &making->chart;
	const struct key_pair stored = { chart->ca.text, chart->ca_key.text };
	const struct client_credentials_request keys = {
		.datacenter = making->settings.datacenter,
		.authority = making->request->authority ? making->request->authority : &stored,
		.bundle = chart->ca.text,
		.servers_chain = chart->certificate.text,
		.now_s = making->request->now_s,
	};
	_cleanup_(key_pair_release) struct key_pair pair = KEY_PAIR_INIT;

	if (!keys.bundle)
		return refuse_unavailable("the CA", &chart->ca, err);
	if (!keys.authority->key) {
		err_set(err, ERR_REFUSED, "the CA's key is needed to sign the machine's certificate: %s",
		        chart->ca_key.unavailable.message);
		return err_hint(err, "specify your CA with --tls-ca-cert and --tls-ca-key");
	}
	if (client_credentials_check_authority(&keys, err) < 0 || client_credentials_issue(&keys, &pair, err) < 0)
		return -1;
	return add_tls_files(making->files, keys.bundle, &pair, err);
}

/* --------------------------------------------------------------------------------------- configuration */

/* The Secret shows whether its key is about to be replaced, even if the rotation was not recorded. */
static int check_rotation(const struct making *making, bool has_next_key, struct err *err)
{
	struct unfinished_changes changes = making->state->unfinished;

	changes.of[UNFINISHED_GOSSIP_KEY] = (struct unfinished_change){
		.kind = UNFINISHED_GOSSIP_KEY,
		.phase = has_next_key ? UNFINISHED_STARTED : UNFINISHED_ABSENT,
	};
	return unfinished_check(&changes, &(struct change_request){ .kind = REQUESTED_MACHINE }, "set up a machine",
	                        cluster_state_target(making->state), err);
}

/* Reads the settings and the gossip key of a cluster that deploy created, and makes the TLS files. */
static int prepare_from_deploy(struct making *making, struct err *err)
{
	_cleanup_json_secret_ cJSON *secret = NULL;
	_cleanup_secret_ char *file = NULL;

	if (clients_read_cluster(making->client, making->request, making->deadline_ms, &making->existing,
	                         &making->settings, err) < 0 ||
	    read_secret(making, "-gossip", &secret, err) < 0 ||
	    secret_text(secret, MANIFEST_GOSSIP_FILE, &file, err) < 0)
		return -1;
	if (check_rotation(making, json_at(secret, "data.next") != NULL, err) < 0)
		return -1;
	if (keyring_decode_gossip(file ? file : "", &making->gossip_key, err) < 0)
		return err_wrap(err, "secret/%s-gossip", making->request->target.set_name);
	return make_certificates(making, err);
}

/* Does the work of prepare_from_deploy for the chart's servers, using the settings that the leader reports. */
static int prepare_from_chart(struct making *making, const struct self *self, struct err *err)
{
	const struct chart_secret *key = &making->chart.gossip_key;
	_cleanup_free_ char *image = xasprintf("consul:%s", self->version ? self->version : "unknown");

	if (chart_secrets_read(making->client, making->state, making->deadline_ms, &making->chart, err) < 0)
		return -1;
	making->settings.datacenter = self->datacenter;
	making->settings.names = manifest_names_of_image(image);
	making->settings.tls = making->chart.lacks_tls ? MANIFEST_TLS_OFF : MANIFEST_TLS_ON;
	if (self->acls_enabled)
		making->settings.acls = self->acls_allow == 1 ? MANIFEST_ACLS_ALLOW : MANIFEST_ACLS_DENY;
	if (check_rotation(making, key->has_next, err) < 0)
		return -1;
	if (!making->chart.lacks_gossip_key) {
		if (!key->text)
			return refuse_unavailable("the gossip key", key, err);
		making->gossip_key = str_trim(key->text, strlen(key->text));
	}
	return making->chart.lacks_tls ? 0 : make_chart_certificates(making, err);
}

static void make_config(const struct making *making, const char *token)
{
	struct machine_files *files = making->files;
	const struct clients_tls_files tls = {
		.ca = machine_file_name(MACHINE_FILE_CA),
		.certificate =
		    files->texts[MACHINE_FILE_CERTIFICATE] ? machine_file_name(MACHINE_FILE_CERTIFICATE) : NULL,
		.key = files->texts[MACHINE_FILE_CERTIFICATE] ? machine_file_name(MACHINE_FILE_CERTIFICATE) : NULL,
	};
	_cleanup_json_ cJSON *config =
	    clients_machine(&making->settings, files->machine.name, &files->join_addresses, &tls);
	_cleanup_json_secret_ cJSON *secrets = clients_machine_secrets(making->gossip_key, token);

	/* The agent expects the name server.DATACENTER.DOMAIN in the servers' certificate. */
	json_set(config, "domain", json_string(making->chart.domain));
	files->texts[MACHINE_FILE_SECRETS] = json_text_pretty(secrets);
	files->texts[MACHINE_FILE_CONFIG] = json_text_pretty(config);
}

int machine_files_make(struct kube_client *client, const struct clients_request *request,
                       const struct cluster_state *state, const struct self *self, const char *name, const char *token,
                       int64_t deadline_ms, struct machine_files *ret_files, struct err *err)
{
	_cleanup_(making_release) struct making making = {
		.client = client, .request = request, .state = state, .deadline_ms = deadline_ms, .files = ret_files
	};

	ret_files->machine =
	    (struct machine){ .name = xstrdup(name), .written_at = request->now_s, .has_token = token != NULL };
	if ((chart_runs_servers(state) ? prepare_from_chart(&making, self, err) : prepare_from_deploy(&making, err)) <
	        0 ||
	    find_join_addresses(&making, err) < 0)
		return -1;
	make_config(&making, token);
	ret_files->has_network_policy = json_get(making.existing.values, VALUES_NETWORK_POLICY) != NULL;
	return 0;
}

void machine_files_release(struct machine_files *files)
{
	for (size_t i = 0; i < MACHINE_FILES; i++)
		free_secret(files->texts[i]);
	machine_release(&files->machine);
	strv_release(&files->join_addresses);
	*files = (struct machine_files){ 0 };
}
