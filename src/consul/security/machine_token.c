#include "consul/security/machine_token.h"

#include "acl_setup.h"
#include "consul/security/acl_edits.h"
#include "consul/agent/http.h"
#include "consul/model/tokens/own_policies.h"
#include "util/json.h"

/* Since Consul 2.1, client agents poll the feature gates, which requires operator:read. */
static const struct acl_grant grant = { .policy = "kubectl-consul-machine", .rules = OWN_RULES_OF_MACHINES };

static cJSON *policy_links(void)
{
	return json_array(json_object("Name", json_string(grant.policy), NULL));
}

/* kind is "node" or "service". */
static int read_catalog(const struct acl_caller *caller, const char *kind, const char *name, cJSON **ret_json,
                        struct err *err)
{
	_cleanup_free_ char *path = xasprintf("/v1/catalog/%s/%s", kind, name);
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.method = KUBE_GET, .path = path);

	if (agent_call(caller->client, caller->server, caller->access, &call, caller->deadline_ms, err) == 0 &&
	    agent_json(&call, "read the catalog", "read access to all nodes and services", ret_json, err) == 0)
		return 0;
	return err_wrap(err, "cannot check whether the %s \"%s\" exists", kind, name);
}

int machine_token_check_node(const struct acl_caller *caller, const char *name, struct err *err)
{
	_cleanup_json_ cJSON *node = NULL;

	if (read_catalog(caller, "node", name, &node, err) < 0)
		return -1;
	if (!json_string_at(node, "Node.Node"))
		return 0;
	err_set(err, ERR_REFUSED,
	        "the catalog already has a node named \"%s\", which this plugin did not add as a machine", name);
	return err_hint(err, "choose another name for the machine");
}

static int check_service(const struct acl_caller *caller, const char *name, const char *suffix, struct err *err)
{
	_cleanup_free_ char *service = xasprintf("%s%s", name, suffix), *other = NULL;
	_cleanup_json_ cJSON *instances = NULL;

	if (read_catalog(caller, "service", service, &instances, err) < 0)
		return -1;
	JSON_FOR_EACH (instance, instances) {
		const char *node = json_string_at(instance, "Node");

		if (!node || str_equal(node, name))
			continue;
		other = str_visible(node, 0);
		err_set(err, ERR_REFUSED,
		        "with this name, the machine's ACL token would be allowed to modify the service \"%s\", which "
		        "has an instance on node %s",
		        service, other);
		return err_hint(err, "choose a name for the machine that is not the name of a service");
	}
	return 0;
}

/*
 * Two service names are checked, because a service identity grants write access to the service and to its sidecar
 * proxy.
 */
int machine_token_check_services(const struct acl_caller *caller, const char *name, struct err *err)
{
	return check_service(caller, name, "", err) < 0 ? -1 : check_service(caller, name, "-sidecar-proxy", err);
}

int machine_token_create(const struct acl_caller *caller, const char *name, const char *datacenter,
                         const char *accessor, const char *token, struct err *err)
{
	_cleanup_free_ char *description = xasprintf("machine %s" CLIENT_DESCRIPTION_END, name);
	cJSON *node, *service;

	if (acl_policy_create(caller, &grant, err) < 0)
		return -1;
	node = json_object("NodeName", json_string(name), "Datacenter", json_string(datacenter), NULL);
	service =
	    json_object("ServiceName", json_string(name), "Datacenters", json_array(json_string(datacenter)), NULL);
	return acl_put(caller, "/v1/acl/token",
	               json_object("AccessorID", json_string(accessor), "SecretID", json_string(token), "Description",
	                           json_string(description), "NodeIdentities", json_array(node), "ServiceIdentities",
	                           json_array(service), "Policies", policy_links(), NULL),
	               "create an ACL token", err);
}

int machine_token_update(const struct acl_caller *caller, const char *token, bool dry_run, bool *ret_changed,
                         struct err *err)
{
	_cleanup_(token_edit_release) struct token_edit edit = { 0 };
	_cleanup_json_secret_ cJSON *present = NULL;
	_cleanup_links_ struct links wanted = { 0 };

	if (acl_token_read(caller, token, &present, err) < 0)
		return -1;
	*ret_changed = present && !grants_is_attached(present, grant.policy);
	if (!*ret_changed || dry_run)
		return 0;
	links_add_policy(&wanted, &grant);
	edit = token_edit_of(present, &wanted, NULL);
	if (acl_edits_write(caller, &(struct token_edit *){ &edit }, 1, err) < 0)
		return -1;
	return err_move(err, &edit.err);
}
