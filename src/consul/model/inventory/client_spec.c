#include "consul/model/inventory/client_spec.h"

#include "consul/model/parse.h"
#include "consul/model/settings/process.h"
#include "kube/objects/service_name.h"

static void add_values(const cJSON *pod, const char *pod_namespace, const char *const *names, struct strv *values)
{
	_cleanup_spec_ struct kube_spec spec = kube_spec_of(pod, pod_namespace, NULL);

	ARRAY_FOR_EACH (scope, spec.scopes, spec.count)
		process_add_values(scope, names, values);
}

void client_server_addresses(const cJSON *pod, const char *pod_namespace, struct strv *addresses)
{
	add_values(pod, pod_namespace,
	           WORDS("-retry-join", "-join", "-addresses", "-server-address", "-server-addr", "CONSUL_ADDRESSES",
	                 "DP_CONSUL_ADDRESSES", "CONSUL_HTTP_ADDR"),
	           addresses);
}

static bool names_service(const struct kube_service_name *name, const char *pod_namespace, const struct strv *services,
                          const char *home)
{
	ARRAY_FOR_EACH (service, services->items, services->count)
		if (kube_service_name_is(name, pod_namespace, *service, home, NULL))
			return true;
	return false;
}

static char *host_of(const char *address)
{
	const char *scheme = strstr(address, "://"), *start = scheme ? scheme + strlen("://") : address;

	return xstrndup(start, strcspn(start, ":/"));
}

struct fact client_addresses_match(const struct strv *addresses, const char *pod_namespace, const struct strv *services,
                                   const char *home)
{
	struct fact match = addresses->count > 0 ? fact_of(false) : fact_unknown("its spec has no address");

	ARRAY_FOR_EACH (address, addresses->items, addresses->count) {
		_cleanup_free_ char *host = host_of(*address);
		_cleanup_service_name_ struct kube_service_name name = kube_service_name_of(host);

		if (names_service(&name, pod_namespace, services, home))
			return fact_of(true);
		if (strpbrk(host, "$=[{") || parse_is_ip(host) || str_equal(host, "localhost"))
			match = fact_unknown("its spec does not show the name of the servers");
	}
	return match;
}

bool client_joins_only(const cJSON *pod, const char *pod_namespace, const struct strv *services, const char *home)
{
	_cleanup_strv_ struct strv addresses = STRV_INIT;

	add_values(pod, pod_namespace, WORDS("-retry-join", "-join"), &addresses);
	ARRAY_FOR_EACH (address, addresses.items, addresses.count) {
		_cleanup_free_ char *host = host_of(*address);
		_cleanup_service_name_ struct kube_service_name name = kube_service_name_of(host);

		if (!names_service(&name, pod_namespace, services, home) || kube_service_name_has_other_domain(&name))
			return false;
	}
	return addresses.count > 0;
}

char *client_member_name(const cJSON *pod, const cJSON *container)
{
	_cleanup_spec_ struct kube_spec spec = kube_spec_of(pod, NULL, NULL);
	const struct kube_scope *scope = kube_spec_scope(&spec, container);
	_cleanup_value_ struct kube_value name = { .is_set = fact_of(false) };

	if (scope)
		name = process_setting(scope, "-node");
	return xstrdup_null(fact_is_no(name.is_set) ? process_host_name(pod) : name.text);
}
