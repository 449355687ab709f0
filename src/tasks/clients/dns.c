#include "tasks/clients/dns.h"

#include "consul/model/parse.h"
#include "consul/model/tls/client_copy.h"
#include "consul/model/tls/encryption.h"
#include "consul/observe/inventory/client_access.h"
#include "kube/rest/resource.h"
#include "tasks/clients/rights.h"
#include "util/json.h"

#define RIGHTS                                                                                                         \
	"Any program that can reach the servers can read all services and nodes, with their addresses, tags and "      \
	"health checks, using DNS or HTTP. This policy grants no access to keys, and no write access."

/* Reads a Service. If the Service does not exist, the function succeeds and leaves *ret_service NULL. */
static int read_service(const struct client_session *session, const char *name, cJSON **ret_service, struct err *err)
{
	_cleanup_free_ char *path = kube_object_path(KUBE_SERVICES, session->state.namespace_name, name);

	if (kube_client_get(session->caller.client, path, session->caller.deadline_ms, ret_service, err) < 0 &&
	    err->kind != ERR_NOT_FOUND)
		return err_wrap(err, "service/%s", name);
	err_release(err);
	return 0;
}

int client_dns_find_service(const struct client_session *session, struct dns_service *ret, struct err *err)
{
	const bool is_ours = statefulset_is_ours(&session->state.set);
	_cleanup_free_ char *name =
	    is_ours ? xasprintf("%s-client", session->state.set.name) : client_chart_name(session, "-dns");
	_cleanup_free_ char *proxy = client_chart_name(session, "-dns-proxy");
	_cleanup_json_ cJSON *service = NULL;
	const char *ip;
	int64_t port;

	if (read_service(session, name, &service, err) < 0)
		return -1;
	if (!service && !is_ours) {
		if (read_service(session, proxy, &service, err) < 0)
			return -1;
		if (service)
			replace_string(&name, TAKE(proxy));
	}
	ip = json_string_at(service, "spec.clusterIP");
	port = json_int_at(json_named(json_at(service, "spec.ports"), "dns-udp"), "port", 0);
	if (!ip || !parse_is_ip(ip) || port <= 0) {
		progress_notify(
		    &session->progress,
		    "Warning: cannot print the CoreDNS block: found no service/%s with a cluster IP and a port "
		    "named dns-udp.",
		    name);
		return 0;
	}
	*ret = (struct dns_service){ .name = TAKE(name), .ip = xstrdup(ip), .port = port };
	return 0;
}

/*
 * Attaches the ACL policy for DNS to the anonymous token, or detaches it for --remove.
 *
 * If Consul denies requests by default and DNS queries already succeed, the policy is unnecessary and is not attached.
 * This happens, for example, if the servers have their own token for DNS. If Consul allows requests by default, the
 * policy is always attached, so that DNS keeps working after a later change to "deny".
 */
static int set_policy(struct client_session *session, bool wanted, struct err *err)
{
	static const char *const changes[2][2] = { { "is not attached to", "removed from" },
		                                   { "added to", "is already attached to" } };
	const struct client_access *seen = &session->state.diagnostics.clients;
	bool had = false, is_open;

	if ((wanted && acl_policy_check(&session->caller, &links_dns_policy, err) < 0) ||
	    client_access_ask_dns(session->caller.client, &session->state, session->caller.deadline_ms, err) < 0)
		return -1;
	is_open = wanted && session->self->acls_allow != 1 && seen->dns_name && seen->dns_code == 0;
	if (acl_anonymous_set(&session->caller, &links_dns_policy, wanted, session->secret.dry_run || is_open, &had,
	                      err) < 0)
		return -1;
	if (is_open && !had) {
		progress_notify(&session->progress,
		                "DNS already resolves %s, so the ACLs were not changed. No other name was tested.",
		                seen->dns_name);
		return 0;
	}
	progress_notify(&session->progress, "ACL policy %s %s the anonymous token%s", links_dns_policy.policy,
	                changes[wanted][had], session->secret.dry_run ? " (dry run)" : "");
	if (wanted)
		client_tell_rights(session, RIGHTS);
	return 0;
}

static int tell_answer(struct client_session *session, bool wanted, struct err *err)
{
	const struct client_access *seen = &session->state.diagnostics.clients;

	if (client_access_ask_dns(session->caller.client, &session->state, session->caller.deadline_ms, err) < 0)
		return -1;
	if (!seen->dns_name)
		progress_notify(&session->progress,
		                "Not checked: whether DNS queries succeed. The leader could not be queried.");
	else if (seen->dns_code != 0 && wanted)
		progress_notify(&session->progress,
		                "Warning: Consul DNS does not resolve %s. The servers may be configured to use a token "
		                "other than the anonymous token for DNS queries.",
		                seen->dns_name);
	else if (seen->dns_code == 0 && !wanted)
		progress_notify(&session->progress, "DNS still resolves %s, because other permissions allow it.",
		                seen->dns_name);
	return 0;
}

int client_dns_allow(struct client_session *session, bool wanted, struct err *err)
{
	if (!session->self->acls_enabled) {
		client_tell_rights(session, "");
		return 0;
	}
	if (set_policy(session, wanted, err) < 0)
		return -1;
	return session->secret.dry_run ? 0 : tell_answer(session, wanted, err);
}

void dns_service_release(struct dns_service *service)
{
	free(service->name);
	free(service->ip);
}
