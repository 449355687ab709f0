/* Findings 31x: why servers that run do not find each other. See include/consul/health/diagnosis.h. */
#include "consul/health/remedy.h"

#include "util/mem.h"

/* As the server itself reports it, else as its own member list has it. */
static const char *node_id_of(const struct place *place)
{
	const struct view *view = &place->server->view;
	const struct member *own = place->server->pod.ip ? view_member_by_address(view, place->server->pod.ip) : NULL;
	const char *id = view->self_known && view->self.id ? view->self.id : own ? own->id : NULL;

	return str_is_empty(id) ? NULL : id;
}

/* The other servers have it as alive, at its present address. */
static bool has_joined(const struct place *place)
{
	return place->member && !place_has_former_entry(place) && place->member->status == MEMBER_ALIVE;
}

/* Another server with the same id that has joined, or, if none of them has, the first of them. NULL: there is none. */
static const struct place *find_namesake(const struct diagnosis *diagnosis, const struct place *place)
{
	const char *id = node_id_of(place);

	if (!id)
		return NULL;
	FOR_EACH_PLACE (other, diagnosis)
		if (other != place && str_equal(node_id_of(other), id) && (has_joined(other) || other < place))
			return other;
	return NULL;
}

static bool check_node_id(struct diagnosis *diagnosis, struct place *place)
{
	const struct place *other = has_joined(place) ? NULL : find_namesake(diagnosis, place);
	struct finding *finding;

	if (!other)
		return false;
	finding = diagnosis_add(diagnosis, "node-id-shared", place, "%s and %s have the same node id, %s",
	                        place_name(place), place_name(other), node_id_of(place));
	finding_set_cause(finding, "a copied volume, or a node id in the configuration; Consul refuses a second server "
	                           "with the same id");
	remedy_node_id(diagnosis, place, finding);
	return true;
}

static bool check_gossip_key(struct diagnosis *diagnosis, struct place *place)
{
	struct finding *finding;

	if (!place->server->other_key || !diagnosis->members_of)
		return false;
	finding = diagnosis_add(diagnosis, "gossip-key", place, "%s has another gossip key than %s, and cannot join",
	                        place_name(place), diagnosis->members_of->name);
	finding_set_cause(finding, "it started with the key in its configuration, which the other servers no longer "
	                           "have");
	remedy_keyring(diagnosis, place, finding);
	return true;
}

static void check_service(struct diagnosis *diagnosis)
{
	const char *service = diagnosis->snapshot->set.service_name;
	struct finding *finding;

	if (!diagnosis->snapshot->hides_unready)
		return;
	finding = diagnosis_add(diagnosis, "service-hides-unready", NULL,
	                        "Service %s has no names for pods that are not ready", service);
	finding_set_cause(finding,
	                  "without publishNotReadyAddresses the servers find each other only when they are ready, "
	                  "and they are ready only with a leader");
	remedy_publish(diagnosis, finding);
	FOR_EACH_PLACE (place, diagnosis)
		if (place->wanted && place->answered && !place->member)
			place->explained = true;
}

const struct diagnosis_check apart_checks[] = {
	{ .server = check_node_id }, { .server = check_gossip_key }, { .cluster = check_service }, { 0 }
};
