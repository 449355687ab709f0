#include "tls_files.h"

#include <string.h>

#include "util/json.h"
#include "util/str.h"

static size_t add_pair(struct tls_pair *pairs, size_t count, struct tls_pair added)
{
	if (!added.leaf && !added.authorities)
		return count;
	for (size_t i = 0; i < count; i++) {
		if (!str_equal(pairs[i].leaf, added.leaf) || !str_equal(pairs[i].authorities, added.authorities))
			continue;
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

	/* Only the HTTP API tells the data directory, and with it the rest of the configuration. */
	if (!self->data_dir)
		return add_pair(
		    ret_pairs, 0,
		    (struct tls_pair){ server->agent.cert_file, server->agent.ca_file, 1u << CERT_USE_RPC });
	for (unsigned int port = 0; port < TLS_PORTS; port++)
		count = add_pair(ret_pairs, count,
		                 (struct tls_pair){ self->cert_files[port], self->ca_files[port], 1u << port });
	return count;
}

/* A handshake shows no intermediates here, and shows the certificate of RPC only if HTTPS uses the same files. */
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
	for (size_t i = 0; i < state->server_count; i++) {
		struct server *server = &state->servers[i];
		const struct certificate *loaded = &server->view.certificate;
		_cleanup_err_ struct err refusal = ERR_INIT;

		if (server->other || !loaded->pem || str_equal(loaded->fingerprint, fingerprint) ||
		    loaded->not_after < state->taken_at || server->view.self.verifies_outgoing != 1)
			continue;
		server->diagnostics.cert_untrusted =
		    certificate_verify(loaded->pem, authorities_pem, state->taken_at, &refusal) < 0;
	}
}

/* The key that the source puts into the file of this name; NULL: none. */
static const char *key_of(const cJSON *source, const char *file)
{
	const cJSON *items = json_get(source, "items"), *item;

	if (cJSON_GetArraySize(items) == 0)
		return strchr(file, '/') ? NULL : file;
	cJSON_ArrayForEach (item, items)
		if (str_equal(json_string_at(item, "path"), file))
			return json_string_at(item, "key");
	return NULL;
}

/* holder: a volume, or a source of a projected one. */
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
	const cJSON *volume = mount ? json_named(volumes, mount->volume) : NULL, *source;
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
	cJSON_ArrayForEach (source, projected)
		count = add_source(source, file, ret_sources, count);
	return count;
}
