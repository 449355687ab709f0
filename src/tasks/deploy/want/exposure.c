#include "tasks/deploy/want/exposure.h"

#include <inttypes.h>

#include "consul/manifest/network_policy.h"
#include "consul/manifest/ui_service.h"
#include "consul/manifest/values.h"
#include "consul/model/open_access.h"
#include "consul/model/ports.h"
#include "util/json.h"

#define NODE_PORT VALUES_UI ".nodePort"
#define INGRESS   VALUES_UI ".ingress"

static const char *scheme_of(const struct manifest_settings *settings)
{
	return settings->tls == MANIFEST_TLS_ON ? "https" : "http";
}

static int port_of(const struct manifest_settings *settings)
{
	return settings->tls == MANIFEST_TLS_ON ? PORT_HTTPS : PORT_HTTP;
}

bool exposure_includes_client_service(const cJSON *values)
{
	const char *type = json_string_at(values, "service.type");

	return type && !str_equal(type, "ClusterIP");
}

const char *exposure_find_threat_to_peers(const struct deploy_wanted *wanted, const struct deploy_existing *existing)
{
	const char *type = json_string_at(existing->values, "service.type");

	if (json_int_at(existing->config, "ports.grpc_tls", 0) <= 0)
		return NULL;
	if (exposure_includes_client_service(existing->values) &&
	    !str_equal(type, json_string_at(wanted->settings.values, "service.type")))
		return "the new service.type";
	return wanted->adds_network_policy ? "the NetworkPolicy" : NULL;
}

/* ----------------------------------------------------------------------------------------- NetworkPolicies */

static bool includes_api_port(const struct manifest_settings *settings, const cJSON *ports)
{
	JSON_FOR_EACH (port, ports) {
		const int64_t first = json_int_at(port, "port", 0);

		if (!json_get(port, "port") || str_equal(json_string_at(port, "port"), scheme_of(settings)) ||
		    (first <= port_of(settings) && port_of(settings) <= json_int_at(port, "endPort", first)))
			return true;
	}
	return !json_first(ports);
}

/*
 * Returns whether any of the NetworkPolicy peers could match the source. A selector matches only pods, so a source
 * outside Kubernetes needs an ipBlock.
 */
static bool can_match(const cJSON *peers, bool is_pod)
{
	JSON_FOR_EACH (peer, peers)
		if (is_pod || json_get(peer, "ipBlock"))
			return true;
	return false;
}

/*
 * Returns whether the cluster's own NetworkPolicy certainly blocks access to the HTTP API, because none of its rules
 * can match the source. The source is a pod if is_pod is true, and otherwise a host outside Kubernetes.
 */
static bool is_blocked(const struct manifest_settings *settings, bool is_pod)
{
	const cJSON *policy = json_get(settings->values, VALUES_NETWORK_POLICY);

	JSON_FOR_EACH (rule, json_get(policy, "ingress")) {
		const cJSON *from = json_get(rule, "from");

		if (includes_api_port(settings, json_get(rule, "ports")) &&
		    (!json_first(from) || can_match(from, is_pod)))
			return false;
	}
	return policy && !can_match(json_get(policy, "clients"), is_pod);
}

static void warn_of_policies(const struct manifest_settings *settings, struct strv *warnings)
{
	if (json_at(settings->values, NODE_PORT) && is_blocked(settings, false))
		strv_addf(warnings,
		          "networkPolicy has no rule that allows connections through " NODE_PORT
		          ". Add a rule for port %d to networkPolicy.ingress.",
		          port_of(settings));
	if (json_at(settings->values, INGRESS) && is_blocked(settings, true))
		strv_addf(warnings,
		          "networkPolicy has no rule that allows connections from the Ingress controller. Add a rule "
		          "for port %d to networkPolicy.ingress.",
		          port_of(settings));
}

/* ---------------------------------------------------------------------------------------------------- ACLs */

/* Servers keep their policy until they restart. The mark of the gossip key shows that a rollout leads to "deny". */
static bool is_closed(const struct deploy_existing *existing)
{
	if (manifest_acls_of(existing->config) != MANIFEST_ACLS_DENY)
		return false;
	return !open_access_of(existing->set).is_key_exposed || !manifest_is_rolling(existing->set);
}

/* Returns whether the servers accept requests without a token at any time after the apply. */
static bool accepts_anonymous(const struct manifest_settings *settings, const struct deploy_existing *existing)
{
	return settings->acls != MANIFEST_ACLS_DENY || (deploy_has_servers(existing) && !is_closed(existing));
}

/* Returns the present type of the Service NAME-client, which a user may also have set with kubectl, or NULL. */
static const char *present_type(const struct manifest_settings *settings, const struct deploy_existing *existing)
{
	_cleanup_free_ char *name = xasprintf("%s-client", settings->name);
	const struct apply_object *service = apply_list_find(&existing->objects, "Service", name);

	if (existing->set && service && service->live)
		return json_string_at(service->live, "spec.type");
	return json_string_at(existing->values, "service.type");
}

/* Returns the type that the Service NAME-client will have, or NULL for ClusterIP. */
static const char *outside_type(const struct manifest_settings *settings, const struct deploy_existing *existing)
{
	const char *type = json_string_at(settings->values, "service.type");

	if (!type && !json_at(existing->values, "service.type"))
		type = present_type(settings, existing);
	return str_equal(type, "ClusterIP") ? NULL : type;
}

/* Returns the keys that expose the servers, joined into a new string that is empty if there are none. */
static char *exposing_keys(const struct manifest_settings *settings, const struct deploy_existing *existing)
{
	_cleanup_strv_ struct strv keys = STRV_INIT;

	if (json_at(settings->values, NODE_PORT))
		strv_add(&keys, NODE_PORT);
	if (json_at(settings->values, INGRESS))
		strv_add(&keys, INGRESS);
	if (outside_type(settings, existing))
		strv_add(&keys, "service.type");
	return strv_join(&keys, ", ", " or ");
}

static bool adds_address(const struct manifest_settings *settings, const struct deploy_existing *existing)
{
	const char *type = outside_type(settings, existing), *before = present_type(settings, existing);

	if (json_at(settings->values, NODE_PORT) && !json_at(existing->values, NODE_PORT))
		return true;
	if (json_at(settings->values, INGRESS) && !json_at(existing->values, INGRESS))
		return true;
	/* A load balancer includes the node ports. */
	return type && !str_equal(type, before) && !str_equal(before, "LoadBalancer");
}

bool exposure_opens_access(const struct manifest_settings *settings, const struct deploy_existing *existing)
{
	_cleanup_free_ char *keys = exposing_keys(settings, existing);

	if (!*keys || !accepts_anonymous(settings, existing))
		return false;
	if (settings->acls != MANIFEST_ACLS_DENY && manifest_acls_of(existing->config) == MANIFEST_ACLS_DENY)
		return true;
	return adds_address(settings, existing);
}

static const char *const open_reasons[] = {
	[MANIFEST_ACLS_OFF] = "ACLs are disabled",
	[MANIFEST_ACLS_ALLOW] = "the default ACL policy is \"allow\"",
	[MANIFEST_ACLS_DENY] = "the servers accept requests without a token until they have restarted",
};

static const char *safe_way(const struct manifest_settings *settings, const struct deploy_existing *existing)
{
	if (!existing->set)
		return "enable ACLs with the default policy \"deny\"";
	if (settings->acls != MANIFEST_ACLS_DENY && manifest_acls_of(existing->config) == MANIFEST_ACLS_DENY)
		return "keep the default policy \"deny\", or first remove the address";
	return "first deploy the default policy \"deny\" without the address; see: kubectl consul explain security";
}

int exposure_check(const struct deploy_wanted *wanted, const struct deploy_existing *existing, struct err *err)
{
	const struct manifest_settings *settings = &wanted->settings;
	_cleanup_free_ char *keys = exposing_keys(settings, existing);

	if (!exposure_opens_access(settings, existing))
		return 0;
	err_set(err, ERR_REFUSED,
	        "anyone who can reach Consul through %s could read and change all keys and services, because %s", keys,
	        open_reasons[settings->acls]);
	return err_hint(err, "%s\nto expose the servers anyway, add --yes", safe_way(settings, existing));
}

void exposure_warn_of_acls(const struct manifest_settings *settings, const struct deploy_existing *existing,
                           struct strv *warnings)
{
	_cleanup_free_ char *keys = exposing_keys(settings, existing);

	if (*keys && accepts_anonymous(settings, existing))
		strv_addf(
		    warnings,
		    "anyone who can reach Consul through %s can read and change all keys and services, because %s",
		    keys, open_reasons[settings->acls]);
}

void exposure_warn(const struct manifest_settings *settings, struct strv *warnings)
{
	if (settings->acls && json_at(settings->values, INGRESS) && !json_at(settings->values, INGRESS ".tls"))
		strv_add(warnings,
		         INGRESS " has no TLS, so ACL tokens reach the Ingress controller in cleartext, unless TLS is "
		                 "set up elsewhere. To encrypt them, set " INGRESS ".tls.secretName.");
	warn_of_policies(settings, warnings);
}

/* ----------------------------------------------------------------------------------------------- addresses */

struct description {
	const struct manifest_settings *settings;
	const struct server *server;
	struct strv *addresses, *notes;
	struct strv unchecked;
};

/*
 * Returns the address that a controller has published for a Service or an Ingress, or NULL. The result is borrowed from
 * object.
 */
static const char *published_address(const cJSON *object)
{
	const cJSON *first = json_first(json_at(object, "status.loadBalancer.ingress"));

	return json_string_at(first, json_get(first, "hostname") ? "hostname" : "ip");
}

static void check_certificate(struct description *description, const char *host)
{
	const struct certificate *certificate = description->server ? &description->server->view.certificate : NULL;
	_cleanup_free_ char *note = NULL;

	if (description->settings->tls != MANIFEST_TLS_ON)
		return;
	if (!certificate || !certificate->known) {
		strv_add_once(&description->unchecked, "whether the server certificate is valid for the address");
		return;
	}
	if (certificate_has_name(certificate, host))
		return;
	note = xasprintf("The server certificate is not valid for %s. Add the address to %s, or let clients verify the "
	                 "name server.%s.consul.",
	                 host,
	                 json_get(description->settings->values, VALUES_TLS_SECRET) ? "the certificate" : VALUES_NAMES,
	                 description->settings->datacenter);
	strv_add_once(description->notes, note);
}

static void add_url(struct description *description, const char *host, int64_t port, const cJSON *service,
                    const char *remark)
{
	const bool is_ipv6 = strchr(host, ':');

	strv_addf(description->addresses, "%s://%s%s%s:%" PRId64 " (service/%s, %s)", scheme_of(description->settings),
	          is_ipv6 ? "[" : "", host, is_ipv6 ? "]" : "", port, json_string_at(service, "metadata.name"), remark);
}

static void describe_node_port(struct description *description, const cJSON *service, int64_t port)
{
	const char *node = description->server ? description->server->pod.host_ip : NULL;
	const bool is_local = str_equal(json_string_at(service, "spec.externalTrafficPolicy"), "Local");

	add_url(description, node ? node : "NODE_ADDRESS", port, service,
	        is_local ? "on any node that runs a server" : "on any node");
	if (node)
		check_certificate(description, node);
}

static void describe_service(struct description *description, const cJSON *service)
{
	const cJSON *port = json_named(json_at(service, "spec.ports"), scheme_of(description->settings));
	const char *balancer = published_address(service);

	if (balancer) {
		add_url(description, balancer, json_int_at(port, "port", 0), service, "load balancer");
		check_certificate(description, balancer);
		return;
	}
	if (str_equal(json_string_at(service, "spec.type"), "LoadBalancer"))
		strv_addf(description->notes, "The load balancer of service/%s has no address yet.",
		          json_string_at(service, "metadata.name"));
	if (json_int_at(port, "nodePort", 0) > 0)
		describe_node_port(description, service, json_int_at(port, "nodePort", 0));
}

static void describe_ingress(struct description *description, const cJSON *ingress, bool lacks_secret)
{
	const char *name = json_string_at(ingress, "metadata.name"), *controller = published_address(ingress);
	const char *host = json_string_at(json_first(json_at(ingress, "spec.rules")), "host");
	const cJSON *tls = json_first(json_at(ingress, "spec.tls"));

	if (!host)
		return;
	strv_addf(description->addresses, "%s://%s (ingress/%s)", tls ? "https" : "http", host, name);
	if (!controller)
		strv_addf(description->notes, "No Ingress controller has published an address for ingress/%s yet.",
		          name);
	if (lacks_secret)
		strv_addf(description->notes, "secret/%s, which must contain the certificate for %s, does not exist.",
		          json_string_at(tls, "secretName"), host);
	strv_addf(&description->unchecked, "whether %s resolves to %s", host,
	          controller ? controller : "the Ingress controller");
	if (description->settings->tls == MANIFEST_TLS_ON)
		strv_add(&description->unchecked, "whether the controller uses HTTPS and trusts the servers' CA");
}

void exposure_describe(const struct manifest_settings *settings, const struct exposure_observed *observed,
                       struct strv *addresses, struct strv *notes)
{
	struct description description = { settings, observed->server, addresses, notes, STRV_INIT };
	_cleanup_free_ char *unchecked = NULL;

	strv_add(&description.unchecked, "whether routes, firewalls and NetworkPolicies allow the connection");
	warn_of_policies(settings, notes);
	describe_ingress(&description, observed->ingress, observed->lacks_ingress_secret);
	describe_service(&description, observed->ui_service);
	describe_service(&description, observed->client_service);
	unchecked = strv_join(&description.unchecked, "; ", "; ");
	if (addresses->count > 0)
		strv_addf(
		    notes,
		    "The plugin did not test these addresses from outside the Kubernetes cluster. Not checked: %s.",
		    unchecked);
	strv_release(&description.unchecked);
}
