#include "tasks/deploy/want/open_access.h"

#include "consul/definition/record_configmap.h"
#include "consul/model/open_access.h"

/* A rollback asks for earlier values, whether or not a user had chosen them. */
static bool asks_for(const struct deploy_request *request, enum manifest_acls acls)
{
	if (request->rollback || request->infers_acls || acls == MANIFEST_ACLS_DENY)
		return false;
	if (acls == MANIFEST_ACLS_OFF)
		return request->given.acls == TRISTATE_NO;
	/* A render must state this policy on the way to "deny", so that is no choice. */
	return request->given.acl_policy == ACL_POLICY_ALLOW && !request->only_renders;
}

bool deploy_makes_access_choice(const struct deploy_request *request, const struct deploy_existing *existing,
                                enum manifest_acls acls)
{
	const struct open_access recorded = open_access_of(existing->set);

	return asks_for(request, acls) && !open_access_is_chosen(&recorded, acls);
}

/* The output of --show-values=all states the ACL mode, and must not differ from the cluster for that reason alone. */
static bool is_chosen(const struct deploy_request *request, const struct deploy_existing *existing,
                      enum manifest_acls acls)
{
	const struct open_access recorded = open_access_of(existing->set);

	if (open_access_is_chosen(&recorded, acls))
		return true;
	if (request->only_compares && existing->set && manifest_acls_of(existing->config) == acls)
		return false;
	return asks_for(request, acls);
}

/* If another tool has applied the policy "deny", the record ConfigMap still has the earlier pod template. */
static bool was_recorded_as_open(const struct deploy_existing *existing)
{
	_cleanup_json_ cJSON *set = record_read(existing->record);
	_cleanup_json_ cJSON *config =
	    cJSON_Parse(json_string_at(set, "spec.template.metadata.annotations|" MANIFEST_ANNOTATION_SERVER));

	return config && manifest_acls_of(config) != MANIFEST_ACLS_DENY;
}

/* An earlier cluster without ACLs may have left its Secrets. A key that the user has supplied for a new cluster stays.
 */
static bool inherits_open_key(const struct deploy_existing *existing)
{
	if (!existing->gossip.there || existing->acl.there)
		return false;
	return existing->data.servers > 0 || existing->has_own_gossip_key;
}

bool deploy_must_replace_key(const struct deploy_existing *existing, enum manifest_acls acls)
{
	if (acls != MANIFEST_ACLS_DENY)
		return false;
	if (!existing->set)
		return inherits_open_key(existing);
	if (manifest_acls_of(existing->config) != MANIFEST_ACLS_DENY)
		return true;
	return open_access_of(existing->set).is_key_exposed || was_recorded_as_open(existing);
}

void deploy_record_access(const struct deploy_request *request, const struct deploy_existing *existing,
                          enum manifest_acls acls, cJSON *set)
{
	cJSON *annotations = json_member(json_member(set, "metadata"), "annotations");
	const char *choice = is_chosen(request, existing, acls) ? open_access_choice_text(acls) : NULL;
	const bool marks_key = !request->only_renders && deploy_must_replace_key(existing, acls);

	if (!annotations)
		return;
	json_set(annotations, OPEN_ACCESS_ANNOTATION_CHOSEN, json_string(choice));
	json_set(annotations, OPEN_ACCESS_ANNOTATION_KEY, json_string(marks_key ? "true" : NULL));
}
