#include "consul/clients/machine_files.h"

#include <inttypes.h>

#include "consul/agent/gossip_keys.h"
#include "consul/deploy/read/agents_ca.h"
#include "consul/manifest/clients.h"
#include "consul/manifest/network_policy.h"
#include "consul/manifest/values.h"
#include "consul/model/labels.h"
#include "consul/model/ports.h"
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
	struct machine_files *files;
};

static void making_release(struct making *making)
{
	deploy_existing_release(&making->existing);
	key_pair_release(&making->next_ca);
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
	strv_addf(&files->join_addresses, "%s.%s.svc.%s", state->set.name, state->namespace_name,
	          making->existing.cluster_domain ? making->existing.cluster_domain : CERTIFICATE_DOMAIN);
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

static int make_certificates(struct making *making, struct err *err)
{
	_cleanup_(key_pair_release) struct key_pair pair = KEY_PAIR_INIT;
	char **texts = making->files->texts;

	if (making->settings.tls == MANIFEST_TLS_OFF)
		return 0;
	if (!making->existing.bundle) {
		_cleanup_free_ char *secret =
		    values_tls_secret(making->existing.values, making->request->target.set_name);

		err_set(err, ERR_REFUSED, "cannot read " MANIFEST_KEY_AUTHORITY " of secret/%s", secret);
		return err_hint(err,
		                "check that the Secret has this key, and that you have permission to get the Secret");
	}
	/* certificate_bundle copies only certificates, even if the Secret's value also contains a private key. */
	if (certificate_bundle(making->existing.bundle, NULL, &texts[MACHINE_FILE_CA], err) < 0 ||
	    read_next_ca(making, err) < 0 || (!uses_auto_encrypt(making) && issue_certificate(making, &pair, err) < 0))
		return -1;
	if (pair.certificate)
		texts[MACHINE_FILE_CERTIFICATE] = xasprintf("%s%s", pair.certificate, pair.key);
	return machine_set_certificates(&making->files->machine, texts[MACHINE_FILE_CA], pair.certificate, err);
}

/* --------------------------------------------------------------------------------------- configuration */

static int make_secrets(const struct making *making, const char *token, struct err *err)
{
	_cleanup_json_secret_ cJSON *secret = NULL, *config = NULL;
	_cleanup_secret_ char *file = NULL, *key = NULL;

	if (read_secret(making, "-gossip", &secret, err) < 0 ||
	    secret_text(secret, MANIFEST_GOSSIP_FILE, &file, err) < 0)
		return -1;
	if (json_at(secret, "data.next")) {
		err_set(err, ERR_REFUSED, "a rotation of the gossip key has not finished");
		return printed_hint_command(err, cluster_state_target(making->state), "finish the rotation first",
		                            "rotate gossip-key");
	}
	if (keyring_decode_gossip(file ? file : "", &key, err) < 0)
		return err_wrap(err, "secret/%s-gossip", making->request->target.set_name);
	config = clients_machine_secrets(key, token);
	making->files->texts[MACHINE_FILE_SECRETS] = json_text_pretty(config);
	return 0;
}

static void make_config(const struct making *making)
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

	files->texts[MACHINE_FILE_CONFIG] = json_text_pretty(config);
}

int machine_files_make(struct kube_client *client, const struct clients_request *request,
                       const struct cluster_state *state, const char *name, const char *token, int64_t deadline_ms,
                       struct machine_files *ret_files, struct err *err)
{
	_cleanup_(making_release) struct making making = {
		.client = client, .request = request, .state = state, .deadline_ms = deadline_ms, .files = ret_files
	};

	ret_files->machine =
	    (struct machine){ .name = xstrdup(name), .written_at = request->now_s, .has_token = token != NULL };
	if (clients_read_cluster(client, request, deadline_ms, &making.existing, &making.settings, err) < 0 ||
	    make_secrets(&making, token, err) < 0 || make_certificates(&making, err) < 0 ||
	    find_join_addresses(&making, err) < 0)
		return -1;
	make_config(&making);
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
