#include "consul/observe/tls/certificates.h"

#include <string.h>

#include "consul/model/tls/client_copy.h"
#include "consul/model/tls/encryption.h"
#include "consul/model/labels.h"
#include "consul/model/parse.h"
#include "consul/model/tls/tls_secret.h"
#include "kube/objects/secret.h"
#include "util/json.h"
#include "util/str.h"

static size_t add_pair(struct tls_pair *pairs, size_t count, struct tls_pair added)
{
	if (!added.leaf && !added.authorities)
		return count;
	for (size_t i = 0; i < count; i++)
		if (str_equal(pairs[i].leaf, added.leaf) && str_equal(pairs[i].authorities, added.authorities)) {
			pairs[i].uses |= added.uses;
			return count;
		}
	pairs[count] = added;
	return count + 1;
}

size_t tls_files_of(const struct server *server, struct tls_pair ret_pairs[static TLS_PORTS])
{
	const struct self *self = &server->view.self;
	size_t count = 0;

	/*
	 * A server reports its full configuration only through the HTTP API. If data_dir is unset, that report is
	 * missing, so use the RPC files from the settings in the server's pod spec.
	 */
	if (!self->data_dir)
		return add_pair(
		    ret_pairs, 0,
		    (struct tls_pair){ server->agent.cert_file, server->agent.ca_file, 1u << CERT_USE_RPC });
	for (unsigned int port = 0; port < TLS_PORTS; port++)
		count = add_pair(ret_pairs, count,
		                 (struct tls_pair){ self->cert_files[port], self->ca_files[port], 1u << port });
	return count;
}

/*
 * The function knows only the certificate that each server presented on its HTTPS port. It therefore does nothing in
 * two cases. In the first case, the certificate file contains a chain. The presented certificate is stored without its
 * intermediate CAs, so it could not be verified. In the second case, RPC and HTTPS use different files, so the
 * presented certificate says nothing about RPC.
 */
void tls_files_find_untrusted(struct cluster_state *state, const struct tls_pair *pair, const char *leaf_pem,
                              const char *authorities_pem)
{
	static const char begin[] = "-----BEGIN CERTIFICATE";
	const unsigned int both = 1u << CERT_USE_RPC | 1u << CERT_USE_HTTPS;
	const char *first = strstr(leaf_pem, begin);
	_cleanup_err_ struct err unreadable = ERR_INIT;
	_cleanup_free_ char *fingerprint = NULL;

	if ((pair->uses & both) != both || !first || strstr(first + 1, begin) ||
	    certificate_fingerprint(leaf_pem, &fingerprint, &unreadable) < 0)
		return;
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct certificate *loaded = &server->view.certificate;
		_cleanup_err_ struct err refusal = ERR_INIT;

		if (server->other || !loaded->pem || str_equal(loaded->fingerprint, fingerprint) ||
		    loaded->not_after < state->taken_at || server->view.self.verifies_outgoing != 1)
			continue;
		server->diagnostics.cert_untrusted =
		    certificate_verify(loaded->pem, authorities_pem, state->taken_at, &refusal) < 0;
	}
}

/* Returns the key that the volume source stores in the given file, or NULL if there is none. */
static const char *key_of(const cJSON *source, const char *file)
{
	const cJSON *items = json_get(source, "items");

	if (cJSON_GetArraySize(items) == 0)
		return strchr(file, '/') ? NULL : file;
	return json_string_at(json_find(items, "path", file), "key");
}

/*
 * Appends the Secret or ConfigMap key that provides file, if any, and returns the new count. holder is a volume, or one
 * source of a projected volume.
 */
static size_t add_source(const cJSON *holder, const char *file, struct tls_source *sources, size_t count)
{
	const cJSON *secret = json_get(holder, "secret"), *source = secret ? secret : json_get(holder, "configMap");
	const char *name = json_string_at(source, json_get(source, "secretName") ? "secretName" : "name");
	const char *key = name ? key_of(source, file) : NULL;

	if (!key || count == TLS_SOURCES_MAX)
		return count;
	sources[count] = (struct tls_source){ .is_secret = secret != NULL, .name = name, .key = key };
	return count + 1;
}

size_t tls_files_sources(const struct kube_container *container, const cJSON *volumes, const char *path,
                         struct tls_source ret_sources[static TLS_SOURCES_MAX])
{
	const struct kube_mount *mount = container ? kube_container_mount(container, path) : NULL;
	const cJSON *volume = mount ? json_named(volumes, mount->volume) : NULL;
	const cJSON *projected = json_at(volume, "projected.sources");
	const char *file;
	size_t count;

	if (!volume || !str_starts_with(path, mount->path))
		return 0;
	file = path + strlen(mount->path);
	file += strspn(file, "/");
	if (mount->sub_path)
		file = *file ? "" : mount->sub_path;
	if (!*file)
		return 0;
	count = add_source(volume, file, ret_sources, 0);
	JSON_FOR_EACH (source, projected)
		count = add_source(source, file, ret_sources, count);
	return count;
}

/* ------------------------------------------------------------------------------------------- reading */

static const struct store_entry *object_of(struct store *store, const struct cluster_state *state,
                                           const struct tls_source *source)
{
	return store_get(store, source->is_secret ? KUBE_SECRETS : KUBE_CONFIGMAPS, state->namespace_name,
	                 source->name);
}

/*
 * Finds the Secrets and ConfigMaps that can provide the file at `path`, and returns their number. The function uses the
 * volumes of the pod template, because a newly created pod would mount those volumes.
 */
static size_t sources_of(const struct cluster_state *state, const cJSON *set, const char *path,
                         struct tls_source ret_sources[static TLS_SOURCES_MAX])
{
	const cJSON *volumes = json_at(set, "spec.template.spec.volumes");

	return path ? tls_files_sources(state->agent.container, volumes, path, ret_sources) : 0;
}

static void request_file(struct store *store, const struct cluster_state *state, const cJSON *set, const char *path)
{
	struct tls_source sources[TLS_SOURCES_MAX];
	size_t count = sources_of(state, set, path, sources);

	for (size_t i = 0; i < count; i++)
		object_of(store, state, &sources[i]);
}

/*
 * Returns the server whose TLS file paths are used. A server that has reported its own configuration is preferred. One
 * server is enough, because all servers of a StatefulSet mount the same objects.
 */
static const struct server *best_server(const struct cluster_state *state)
{
	const struct server *best = NULL;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		if (server->other || !server->has_pod || cluster_state_has_old_pod(state, server))
			continue;
		if (!best || (server->view.self.data_dir && !best->view.self.data_dir))
			best = server;
	}
	return !best && state->server_count > 0 ? &state->servers[0] : best;
}

static size_t pairs_of(const struct cluster_state *state, struct tls_pair ret_pairs[static TLS_PORTS])
{
	const struct server *best = best_server(state);

	return best ? tls_files_of(best, ret_pairs) : 0;
}

enum rpc_file { RPC_LEAF, RPC_KEY, RPC_AUTHORITIES, RPC_FILES };

/*
 * Returns the path of an RPC file, or NULL if it is unknown. The paths for clusters created by `deploy` are hard-coded,
 * because the plugin does not read that configuration, and Consul does not report the path of its private key.
 */
static const char *rpc_path(const struct cluster_state *state, enum rpc_file file)
{
	static const char *const ours[RPC_FILES] = { TLS_SECRET_DIRECTORY MANIFEST_KEY_CERTIFICATE,
		                                     TLS_SECRET_DIRECTORY MANIFEST_KEY_KEY,
		                                     TLS_SECRET_DIRECTORY MANIFEST_KEY_AUTHORITY };
	const struct server *best = best_server(state);
	struct tls_pair pairs[TLS_PORTS];

	if (encryption_has_our_certificates(&state->set))
		return ours[file];
	if (!best || cluster_state_has_old_pod(state, best) || tls_files_of(best, pairs) == 0 ||
	    !(pairs[0].uses & 1u << CERT_USE_RPC))
		return NULL;
	if (file == RPC_KEY)
		return str_equal(best->agent.cert_file, pairs[0].leaf) ? best->agent.key_file : NULL;
	return file == RPC_LEAF ? pairs[0].leaf : pairs[0].authorities;
}

/*
 * Returns the request for the ConfigMap in which the CA is published for clients. Returns NULL unless `deploy`
 * created the servers with TLS.
 */
static const struct store_entry *published_of(struct store *store, const struct cluster_state *state)
{
	const char *secret = encryption_tls_secret(&state->set);
	_cleanup_free_ char *name = xasprintf("%s" AUTHORITY_CONFIGMAP_SUFFIX, state->set.name);

	return secret ? object_of(store, state, &(struct tls_source){ .name = name }) : NULL;
}

static const struct store_entry *secret_of(struct store *store, const struct cluster_state *state)
{
	const struct tls_source source = { .is_secret = true, .name = encryption_tls_secret(&state->set) };

	return source.name ? object_of(store, state, &source) : NULL;
}

void certificates_request(struct store *store, const struct cluster_state *state, const cJSON *set)
{
	struct tls_pair pairs[TLS_PORTS];
	size_t count = pairs_of(state, pairs);

	for (size_t i = 0; i < count; i++) {
		request_file(store, state, set, pairs[i].leaf);
		request_file(store, state, set, pairs[i].authorities);
	}
	request_file(store, state, set, rpc_path(state, RPC_KEY));
	secret_of(store, state);
	published_of(store, state);
}

/* Holds the result of an attempt to read a file. */
struct file {
	struct buf text;
	char *place;         /* Where the file was found, or NULL if it was not read. */
	char *object;        /* "secret/consul-tls" */
	const cJSON *source; /* The JSON of that Secret or ConfigMap (borrowed). */
	struct tls_source origin;
};

static void file_release(struct file *file)
{
	buf_release(&file->text);
	free(file->place);
	free(file->object);
}

static int read_key(const struct store_entry *entry, const struct tls_source *source, struct file *ret_file,
                    struct err *err)
{
	const cJSON *object = store_peek(entry);
	const struct err *failure = store_error(entry);
	const char *value = cJSON_GetStringValue(json_get(json_get(object, "data"), source->key));
	const char *kind = source->is_secret ? "secret" : "configmap";

	if (failure->kind == ERR_FORBIDDEN)
		return err_set(err, ERR_FORBIDDEN, "you are not allowed to get %s/%s", kind, source->name);
	if (err_is_set(failure))
		return err_set(err, failure->kind, "%s/%s: %s", kind, source->name, failure->message);
	if (!value)
		return err_set(err, ERR_NOT_FOUND, "%s/%s has no key %s", kind, source->name, source->key);
	if (!source->is_secret)
		buf_adds(&ret_file->text, value);
	else if (secret_bytes(object, source->key, &ret_file->text, err) < 0)
		return err_wrap(err, "%s/%s", kind, source->name);
	ret_file->source = object;
	ret_file->origin = *source;
	ret_file->object = xasprintf("%s/%s", kind, source->name);
	ret_file->place = xasprintf("%s of %s", source->key, ret_file->object);
	return 0;
}

/*
 * Reads the file at path from its Secret or ConfigMap. If that fails, the reason is stored in
 * state->diagnostics.certs.err.
 */
static void read_file(struct store *store, struct cluster_state *state, const cJSON *set, const char *path,
                      struct file *ret_file)
{
	struct tls_source sources[TLS_SOURCES_MAX];
	size_t count = sources_of(state, set, path, sources);
	_cleanup_err_ struct err failure = ERR_INIT;

	if (path && count == 0)
		err_set(&failure, ERR_NOT_FOUND, "%s is not in a Secret or ConfigMap; use --deep to read it", path);
	for (size_t i = 0; i < count && !ret_file->place; i++) {
		err_release(&failure);
		buf_clear(&ret_file->text);
		(void)read_key(object_of(store, state, &sources[i]), &sources[i], ret_file, &failure);
	}
	if (!err_is_set(&state->diagnostics.certs.err))
		err_move(&state->diagnostics.certs.err, &failure);
}

/*
 * Reads one of the TLS files that the servers use for RPC: the certificate, the key or the CAs. Fails only if the file
 * is known to be missing: all objects that could contain it were read, and none of them contains it.
 */
static int read_for_check(struct store *store, const struct cluster_state *state, const cJSON *set, enum rpc_file which,
                          struct file *ret_file, struct err *err)
{
	struct tls_source sources[TLS_SOURCES_MAX];
	const size_t count = sources_of(state, set, rpc_path(state, which), sources);
	_cleanup_err_ struct err failure = ERR_INIT;

	for (size_t i = 0; i < count; i++) {
		const struct store_entry *entry = object_of(store, state, &sources[i]);
		const cJSON *object = store_peek(entry);

		err_release(&failure);
		if (!object || json_get(object, "binaryData") || read_key(entry, &sources[i], ret_file, &failure) == 0)
			return 0;
	}
	return count > 0 ? err_set(err, ERR_INVALID, "%s", failure.message) : 0;
}

static const char *text_of(const struct file *file)
{
	return file->place ? buf_text(&file->text) : NULL;
}

/*
 * Returns the name that must be among the certificate's subject alternative names, or NULL if the name is not checked.
 * If `deploy` did not create the cluster, the name is checked only for Consul 1.10 or later. Older versions might also
 * accept a certificate that has the name only in its subject.
 */
static char *demanded_name(const struct self *self, bool is_ours)
{
	const char *domain = self->network.dns_domain ? self->network.dns_domain : "consul";

	if (self->verifies_hostname != 1 || !self->datacenter ||
	    (!is_ours && (!self->version || parse_version_minor(self->version) < 10)))
		return NULL;
	return xasprintf("server.%s.%.*s", self->datacenter, (int)strlen(domain) - str_ends_with(domain, "."), domain);
}

int certificates_check(struct store *store, const struct cluster_state *state, const cJSON *set, struct err *err)
{
	const struct server *best = best_server(state);
	const bool is_ours = encryption_has_our_certificates(&state->set);
	_cleanup_(file_release) struct file leaf = { .text = SECRET_BUF }, key = { .text = SECRET_BUF },
	                                    authorities = { .text = SECRET_BUF };
	_cleanup_free_ char *name = best ? demanded_name(&best->view.self, is_ours) : NULL;
	struct server_tls tls;

	if (read_for_check(store, state, set, RPC_LEAF, &leaf, err) < 0 ||
	    read_for_check(store, state, set, RPC_KEY, &key, err) < 0 ||
	    read_for_check(store, state, set, RPC_AUTHORITIES, &authorities, err) < 0)
		return -1;
	if (!best || !leaf.place)
		return 0;
	tls = (struct server_tls){ .certificate = text_of(&leaf),
		                   .key = text_of(&key),
		                   .authorities =
		                       is_ours || best->view.self.verifies_outgoing == 1 ? text_of(&authorities) : NULL,
		                   .name = name,
		                   .needs_client_auth = is_ours || best->view.self.verifies_incoming == 1 };
	return server_tls_check(&tls, state->taken_at, err) < 0 ? err_wrap(err, "%s", leaf.object) : 0;
}

static void take_renewer(struct store *store, struct cluster_state *state)
{
	const struct store_entry *secret = secret_of(store, state);
	struct certificates *certs = &state->diagnostics.certs;
	_cleanup_free_ char *usual = xasprintf("%s-tls", state->set.name);

	if (store_peek(secret))
		certs->renewer = tls_secret_renewer(store_peek(secret));
	else if (secret && !str_equal(encryption_tls_secret(&state->set), usual))
		certs->renewer = "another tool";
}

/* Returns the expiry time of the CA in bundle that verifies leaf, or 0 if leaf or bundle is invalid. */
static int64_t authority_expires_s(const char *leaf, const char *bundle)
{
	_cleanup_(certificate_chain_release) struct certificate_chain chain = { 0 };
	_cleanup_err_ struct err unreadable = ERR_INIT;

	return certificate_chain(leaf, bundle, &chain, &unreadable) == 0 ? chain.items[chain.count - 1].not_after : 0;
}

/*
 * Compares the CA that config_map publishes for clients with the servers' CA in `bundle`. Records whether the published
 * CA fails to verify the server certificate `leaf`, or expires sooner than the servers' CA. The second case occurs
 * after the CA was renewed with the same key: the old CA still verifies the new certificates, but only until it
 * expires.
 */
static void take_published(const cJSON *config_map, const char *leaf, const char *bundle, struct certificates *certs)
{
	const char *published = json_string_at(config_map, "data|" MANIFEST_KEY_AUTHORITY);
	_cleanup_err_ struct err reason = ERR_INIT;
	int64_t expires_s;

	if (!published || !manifest_is_ours(config_map) || str_equal(published, bundle))
		return;
	certs->publishes_other_authority = certificate_verify(leaf, published, CERTIFICATE_ANY_TIME, &reason) < 0;
	if (certs->publishes_other_authority)
		return;
	expires_s = authority_expires_s(leaf, published);
	if (expires_s < authority_expires_s(leaf, bundle))
		certs->published_expires_s = expires_s;
}

/*
 * Checks the published CA, and looks for problems that can occur when another tool renews the RPC certificate. For
 * example, cert-manager can renew the certificate of servers that a Helm chart installed.
 */
static void take_renewal(struct store *store, struct cluster_state *state, const cJSON *set)
{
	const struct store_entry *published = published_of(store, state);
	struct certificates *certs = &state->diagnostics.certs;
	_cleanup_(file_release) struct file leaf = { .text = SECRET_BUF }, authorities = { .text = SECRET_BUF };
	_cleanup_err_ struct err unreadable = ERR_INIT;

	if (err_is_set(&certs->unusable) || read_for_check(store, state, set, RPC_LEAF, &leaf, &unreadable) < 0 ||
	    read_for_check(store, state, set, RPC_AUTHORITIES, &authorities, &unreadable) < 0 || !leaf.place ||
	    !authorities.place)
		return;
	if (published)
		take_published(store_peek(published), text_of(&leaf), text_of(&authorities), certs);
	if (!certs->renewer && !tls_secret_certificate_name(leaf.source))
		return;
	certs->is_own_ca = tls_secret_is_own_ca(text_of(&leaf), text_of(&authorities));
	/*
	 * Check whether the CA expires before the certificate is renewed. The renewal date matters only if both are in
	 * the same object, because only then does the renewal also replace the CA.
	 */
	if (leaf.source == authorities.source)
		early_expiry_find(&certs->early_expiry, leaf.source, text_of(&leaf), text_of(&authorities));
}

static bool all_present(const struct cluster_state *state, const char *path)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->view.certificate.known &&
		    (server->other || !str_equal(server->view.self.cert_files[CERT_USE_HTTPS], path)))
			return false;
	return true;
}

/*
 * Adds one of the servers' certificates to `copies`, so that it can later be checked against the clients' copies of the
 * CA. The first call, which is for the RPC certificate, also stores the servers' CA bundle.
 */
static void keep_for_clients(struct ca_copies *copies, const struct file *leaf, const struct file *authorities)
{
	strv_add(&copies->certificates, text_of(leaf));
	if (copies->certificates.count > 1 || !authorities->place)
		return;
	ca_copies_read_change(copies, authorities->source);
	copies->authorities = xstrdup(text_of(authorities));
	copies->source = (struct kube_source){ .kind = authorities->origin.is_secret ? "secret" : "configmap",
		                               .name = xstrdup(authorities->origin.name),
		                               .key = xstrdup(authorities->origin.key) };
}

/* A copy of the files in a running container does not fill this gap, because the next pod mounts the objects again. */
static void note_failed_requests(struct store *store, struct cluster_state *state, const cJSON *set, const char *path)
{
	struct tls_source sources[TLS_SOURCES_MAX];
	const size_t count = sources_of(state, set, path, sources);

	ARRAY_FOR_EACH (source, sources, count) {
		_cleanup_free_ char *subject =
		    xasprintf("the TLS files in %s/%s", source->is_secret ? "secret" : "configmap", source->name);

		store_read_visible(object_of(store, state, source), &state->gaps, GAP_CERTIFICATES, subject);
	}
}

static const cJSON *read_published(struct store *store, struct cluster_state *state)
{
	const struct store_entry *published = published_of(store, state);
	_cleanup_free_ char *subject = xasprintf("the CA in configmap/%s" AUTHORITY_CONFIGMAP_SUFFIX, state->set.name);

	if (!published)
		return NULL;
	return store_read_visible(published, &state->gaps, GAP_CERTIFICATES, subject);
}

void certificates_take(struct store *store, struct cluster_state *state, const cJSON *set)
{
	struct tls_pair pairs[TLS_PORTS];
	size_t count = pairs_of(state, pairs);
	bool has_all_leaves = true;

	note_failed_requests(store, state, set, rpc_path(state, RPC_KEY));
	for (size_t i = 0; i < count; i++) {
		_cleanup_(file_release) struct file leaf = { .text = SECRET_BUF };
		_cleanup_(file_release) struct file authorities = { .text = SECRET_BUF };

		note_failed_requests(store, state, set, pairs[i].authorities);
		note_failed_requests(store, state, set, pairs[i].leaf);
		read_file(store, state, set, pairs[i].authorities, &authorities);
		read_file(store, state, set, pairs[i].leaf, &leaf);
		certificates_add(&state->diagnostics.certs, pairs[i].uses, text_of(&leaf), leaf.place,
		                 text_of(&authorities), authorities.place);
		state->diagnostics.certs.is_leaf_shared |= leaf.place && all_present(state, pairs[i].leaf);
		if (leaf.place && authorities.place)
			tls_files_find_untrusted(state, &pairs[i], buf_text(&leaf.text), buf_text(&authorities.text));
		if (leaf.place)
			keep_for_clients(&state->inventory.ca, &leaf, &authorities);
		has_all_leaves &= leaf.place || !pairs[i].leaf;
	}
	/*
	 * The clients' copies of the CA are later checked against these server certificates. If one certificate could
	 * not be read, discard the others too. Otherwise, a copy that verifies only the missing certificate would
	 * appear to be wrong.
	 */
	if (!has_all_leaves)
		strv_release_secret(&state->inventory.ca.certificates);
	ca_copies_read_change(&state->inventory.ca, read_published(store, state));
	if (certificates_check(store, state, set, &state->diagnostics.certs.unusable) < 0 &&
	    state->diagnostics.certs.err.kind == ERR_NOT_FOUND)
		err_release(&state->diagnostics.certs.err);
	take_renewer(store, state);
	take_renewal(store, state, set);
}
