#include "tasks/backup/schedule/job_access.h"

#include <inttypes.h>

#include "consul/manifest/pod.h"
#include "consul/manifest/snapshot_pod.h"
#include "util/json.h"

static void add_variable(struct job_access *access, const char *name, cJSON *value)
{
	cJSON_AddItemToArray(access->environment, pod_env(name, value));
}

/* ------------------------------------------------------------------------------------------- address */

/*
 * Returns the Service port that forwards to the container port `number`, or 0 if there is none. With a headless
 * Service, clients connect to the container port directly.
 */
static int64_t port_of(const struct service_view *service, const struct kube_container *container, int64_t number)
{
	if (service->is_headless)
		return number;
	ARRAY_FOR_EACH (port, service->ports, service->port_count) {
		bool leads_there = port->target == number;

		for (size_t i = 0; port->target_name && i < container->port_count; i++)
			leads_there |= container->ports[i].number == number &&
			               str_equal(container->ports[i].name, port->target_name);
		if (leads_there)
			return port->port;
	}
	return 0;
}

/*
 * Returns a Service that forwards to the port, or NULL. The Service in the StatefulSet's spec.serviceName is preferred,
 * because any other Service is more likely to be deleted.
 */
static const struct service_view *find_service(const struct cluster_state *state, const struct server *server,
                                               int64_t port)
{
	const struct client_access *clients = &state->diagnostics.clients;
	const struct service_view *found = NULL;

	ARRAY_FOR_EACH (one, clients->services, clients->service_count)
		if (one->selects_servers && port_of(one, server->container, port) > 0 &&
		    (!found || str_equal(one->name, state->set.service_name)))
			found = one;
	return found;
}

/* ----------------------------------------------------------------------------------------------- TLS */

/*
 * Returns the path of the file relative to the mount's volume. Returns NULL if the file is outside the mount, or in a
 * subdirectory of the mount.
 */
static const char *path_in(const struct kube_mount *mount, const char *file)
{
	size_t length = strlen(mount->path) - str_ends_with(mount->path, "/");

	if (strncmp(file, mount->path, length) != 0)
		return NULL;
	if (mount->sub_path)
		return file[length] ? NULL : mount->sub_path;
	return file[length] == '/' && !strchr(file + length + 1, '/') ? file + length + 1 : NULL;
}

static const char *key_of(const cJSON *source, const char *path)
{
	JSON_FOR_EACH (item, json_get(source, "items"))
		if (str_equal(json_string_at(item, "path"), path))
			return json_string_at(item, "key");
	return json_get(source, "items") ? NULL : path;
}

/*
 * Mounts one of the servers' files in the jobs, and sets the environment variable `variable` to its path. Returns false
 * if the file does not come from a Secret or ConfigMap.
 */
static bool add_file(struct job_access *access, const struct server *server, const cJSON *set, const char *file,
                     const char *variable)
{
	for (size_t i = 0; file && i < server->container->mount_count; i++) {
		const struct kube_mount *mount = &server->container->mounts[i];
		const cJSON *volume = json_named(json_at(set, "spec.template.spec.volumes"), mount->volume);
		const char *kind = json_get(volume, "secret") ? "secret" : "configMap", *path = path_in(mount, file);
		const cJSON *source = json_get(volume, kind);
		const char *name = json_string_at(source, *kind == 's' ? "secretName" : "name");
		const char *key = source && path ? key_of(source, path) : NULL;

		if (!key)
			continue;
		if (!access->files)
			access->files = cJSON_CreateArray();
		cJSON_AddItemToArray(access->files,
		                     pod_source(kind, json_string(name), json_array(pod_key_file(key, variable))));
		add_variable(access, variable, json_stringf(SNAPSHOT_TLS_DIRECTORY "/%s", variable));
		return true;
	}
	return false;
}

/* Returns a TLS server name that is valid for the servers' certificate. */
static cJSON *server_name(const struct server *server, const char *host)
{
	const struct self *self = &server->view.self;
	const struct certificate *certificate = &server->view.certificate;
	const char *domain = self->network.dns_domain ? self->network.dns_domain : "consul";
	_cleanup_free_ char *usual =
	    xasprintf("server.%s.%.*s", self->datacenter, (int)strlen(domain) - str_ends_with(domain, "."), domain);

	if (certificate->names.count == 0 || certificate_has_name(certificate, usual))
		return json_string(usual);
	return json_string(certificate_has_name(certificate, host) ? host : certificate->names.items[0]);
}

static int add_tls(struct job_access *access, const struct server *server, const cJSON *set, const char *host,
                   struct err *err)
{
	const struct agent_settings *agent = &server->agent;
	const char *authority = server->view.self.ca_files[CERT_USE_HTTPS];

	add_variable(access, "CONSUL_TLS_SERVER_NAME", server_name(server, host));
	/* If the servers have no ca_file, the jobs use the public CAs in the image. */
	access->lacks_authority = authority && !add_file(access, server, set, authority, "CONSUL_CACERT");
	if (!agent->wants_certificate || (add_file(access, server, set, agent->cert_file, "CONSUL_CLIENT_CERT") &&
	                                  add_file(access, server, set, agent->key_file, "CONSUL_CLIENT_KEY")))
		return 0;
	return err_set(err, ERR_REFUSED,
	               "the servers require a client certificate for HTTPS, and their own certificate is not in a "
	               "Secret that a job can mount");
}

/* Returns true if the server advertises an address other than its pod's, and its node name leads to the pod in DNS. */
static bool needs_pod_name(const struct cluster_state *state, const struct server *server)
{
	const struct member *member = server_member_in(&server->view, server);

	return member && !str_equal(member->address, server->pod.ip) && str_equal(member->name, server->name) &&
	       !str_is_empty(state->set.service_name);
}

int job_access_find(const struct cluster_state *state, const struct server *server, const cJSON *set,
                    struct job_access *ret, struct err *err)
{
	const int64_t https_port = server->view.self.https_port;
	const int64_t port = https_port > 0 ? https_port : agent_endpoint_of(&server->agent).port;
	const struct service_view *service = find_service(state, server, port);
	const struct err *unread = gaps_error(&state->gaps, GAP_KEY_SERVICES);
	_cleanup_free_ char *host = NULL;

	if (err_is_set(unread)) {
		err_copy(err, unread);
		return err_wrap(err, "cannot find the servers' Service");
	}
	if (!service) {
		err_set(err, ERR_REFUSED, "no Service forwards to port %" PRId64 " of %s", port, state->set.name);
		return err_hint(err, "the jobs need such a Service; create it, and run this command again");
	}
	host = xasprintf("%s.%s.svc", service->name, state->namespace_name);
	ret->environment = cJSON_CreateArray();
	/* The address names no namespace, so that a copy of the CronJob elsewhere cannot reach these servers. */
	add_variable(ret, "CONSUL_HTTP_ADDR",
	             json_stringf("%s://%s:%" PRId64, https_port > 0 ? "https" : "http", service->name,
	                          port_of(service, server->container, port)));
	add_variable(ret, "SERVER_PORT", json_stringf("%" PRId64, port));
	if (needs_pod_name(state, server))
		add_variable(ret, "SERVER_DOMAIN", json_string(state->set.service_name));
	return https_port > 0 ? add_tls(ret, server, set, host, err) : 0;
}

void job_access_add_authority(struct job_access *access, const char *pem)
{
	add_variable(access, "AUTHORITY_PEM", json_string(pem));
	add_variable(access, "CONSUL_CACERT", json_string("/tmp/authority.pem"));
}

void job_access_release(struct job_access *access)
{
	cJSON_Delete(access->environment);
	cJSON_Delete(access->files);
}
