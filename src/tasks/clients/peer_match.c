/* Finds the peering between two clusters, or the half of it that is left, and chooses its names. */
#include "peer_parts.h"

#include "util/format.h"

enum evidence { UNRELATED, PRESUMED, PROVEN };

static const cJSON *listed_item(const struct peer_side *side, const struct peering *peering)
{
	return peering ? json_find(side->listed, "ID", peering->id) : NULL;
}

const char *peer_meta(const struct peer_side *side, const struct peering *peering, const char *key)
{
	return json_string_at(json_get(listed_item(side, peering), "Meta"), key);
}

bool peer_points_to(const struct peering *peering, const struct peer_side *other)
{
	return str_equal(peering->peer_context, other->context) &&
	       str_equal(peering->peer_namespace, other->state.namespace_name);
}

static const char *datacenter_of(const struct peer_side *side)
{
	return side->leader->view.self.datacenter;
}

static int refuse_connected(const struct peer_side *side, const struct peering *peering, const struct peer_side *other,
                            struct err *err)
{
	err_set(err, ERR_REFUSED, "the peering %s in %s is connected, but not to %s", peering->name, side->title,
	        other->title);
	return err_hint(err, "it may be connected to a cluster that has the same data because of a restore. If that "
	                     "cluster has just stopped, repeat the command in two minutes.");
}

static int refuse_unproven(const struct peer_side *side, const struct peering *peering, const struct peer_side *other,
                           bool remove, struct err *err)
{
	_cleanup_free_ char *name = shell_quote(peering->name);

	err_set(err, ERR_REFUSED, "%s has a peering named %s (%s), and nothing proves that it belongs to %s",
	        side->title, peering->name, peering_state_name(peering->state), other->title);
	if (peering_works(peering, side->listed_at))
		return err_hint(err, "to create a second peering, pass another name as the operand NAME");
	return printed_hint(err, cluster_state_target(&side->state),
	                    "%s the peering is no longer needed, delete it:\n"
	                    "  kubectl consul exec {set} -- peering delete -name %s",
	                    remove ? "if" : "pass another name as the operand NAME. If", name);
}

/* ----------------------------------------------------------------------------------------------- pairs */

static void find_pair(const struct peer_sites *sites, const char *name, struct peer_plan *plan)
{
	const struct peerings *here = &sites->sides[PEER_HERE].peerings, *there = &sites->sides[PEER_THERE].peerings;

	ARRAY_FOR_EACH (near, here->items, here->count)
		ARRAY_FOR_EACH (far, there->items, there->count) {
			const bool is_pair =
			    str_equal(near->acceptor_id, far->id) || str_equal(far->acceptor_id, near->id);

			if (is_pair && (!plan->ends[PEER_HERE].peering || str_equal(near->name, name))) {
				plan->ends[PEER_HERE].peering = near;
				plan->ends[PEER_THERE].peering = far;
			}
		}
}

/* A cluster that was restored from a snapshot has the IDs of the original, which may still be connected. */
static int check_pair(const struct peer_sites *sites, const struct peer_plan *plan, struct err *err)
{
	for (size_t i = 0; i < PEER_SIDES; i++) {
		const struct peer_side *side = &sites->sides[i], *other = &sites->sides[!i];
		const struct peering *peering = plan->ends[i].peering;

		if (peering_works(peering, side->listed_at) &&
		    !peering_works(plan->ends[!i].peering, other->listed_at) && !peer_points_to(peering, other))
			return refuse_connected(side, peering, other, err);
	}
	return 0;
}

/* ---------------------------------------------------------------------------------------------- halves */

static enum evidence evidence_for(const struct peer_side *side, const struct peering *peering,
                                  const struct peer_side *other, const char *name)
{
	/* Consul's agent/connect/common_names.go builds this name as server.DATACENTER.peering.TRUST_DOMAIN. */
	const char *server_name = json_string_or(listed_item(side, peering), "PeerServerName", "");

	if (str_equal(peer_meta(side, peering, PEER_META_CLUSTER), other->cluster_id) ||
	    str_ends_with(server_name, other->cluster_id))
		return PROVEN;
	if (peering_works(peering, side->listed_at) || (name && !str_equal(name, peering->name)))
		return UNRELATED;
	if (peering->peer_namespace)
		return peer_points_to(peering, other) ? PRESUMED : UNRELATED;
	/* A terminated peering has lost its data and its secrets, so it serves no other cluster. */
	if (peering->state == PEERING_TERMINATED && str_equal(peering->datacenter, datacenter_of(other)))
		return PRESUMED;
	return UNRELATED;
}

/* Contexts have local names, so another cluster ID is evidence that the peering belongs to a third cluster. */
static int refuse_other_id(const struct peer_side *side, const struct peering *peering, const struct peer_side *other,
                           struct err *err)
{
	err_set(err, ERR_REFUSED, "the peering %s in %s was created for another cluster than the one in %s",
	        peering->name, side->title, other->title);
	return err_hint(err,
	                "check the context. If that cluster was rebuilt, add the operand %s to replace the peering.",
	                peering->name);
}

static int find_half(const struct peer_sites *sites, const struct peer_request *request, size_t i,
                     struct peer_plan *plan, struct err *err)
{
	const struct peer_side *side = &sites->sides[i], *other = &sites->sides[!i];
	const struct peering *found = NULL;
	enum evidence best = UNRELATED;

	ARRAY_FOR_EACH (peering, side->peerings.items, side->peerings.count) {
		const enum evidence evidence = evidence_for(side, peering, other, request->name);

		if (evidence > best) {
			best = evidence;
			found = peering;
		}
	}
	if (found && peering_works(found, side->listed_at))
		return refuse_connected(side, found, other, err);
	if (best == PRESUMED && request->remove)
		return refuse_unproven(side, found, other, true, err);
	if (best == PRESUMED && !request->name && peer_meta(side, found, PEER_META_CLUSTER))
		return refuse_other_id(side, found, other, err);
	/* A standby has the ID of its original. */
	if (best == PROVEN && found->peer_namespace && !peer_points_to(found, other))
		promises_add(&plan->promises, RISK_REPLACES, found->id,
		             "the peering %s in %s was created for another context or namespace than %s", found->name,
		             side->title, other->title);
	if (best == PRESUMED)
		promises_add(
		    &plan->promises, RISK_REPLACES, found->id,
		    "the peering %s in %s does not have the ID of the cluster in %s, and is assumed to belong to it",
		    found->name, side->title, other->title);
	plan->ends[i].peering = found;
	return 0;
}

/* ----------------------------------------------------------------------------------------------- names */

static const char *choose_name(const struct peer_sites *sites, const char *name, const struct peer_plan *plan, size_t i)
{
	const struct peer_side *other = &sites->sides[!i];
	const struct peering *opposite = plan->ends[!i].peering;
	const char *alias = peer_meta(other, opposite, PEER_META_ALIAS);

	if (plan->ends[i].peering)
		return plan->ends[i].peering->name;
	if (alias)
		return alias;
	if (name)
		return name;
	if (!str_equal(datacenter_of(&sites->sides[i]), datacenter_of(other)))
		return datacenter_of(other);
	return opposite ? opposite->name : NULL;
}

static int name_end(const struct peer_sites *sites, const struct peer_request *request, size_t i,
                    struct peer_plan *plan, struct err *err)
{
	const struct peer_side *side = &sites->sides[i];
	const char *name = choose_name(sites, request->name, plan, i);
	const struct peering *taken = plan->ends[i].peering ? NULL : peerings_find(&side->peerings, name);
	const struct peer_request named = { .name = name };

	if (!name) {
		err_set(err, ERR_USAGE, "both datacenters are named %s, so the peering needs a name",
		        datacenter_of(side));
		return err_hint(err, "Pass the operand NAME, which both sides will use.");
	}
	if (peer_request_check(&named, err) < 0)
		return -1;
	/* The exports under this name then belong to the other peering. */
	if (taken && taken->state != PEERING_DELETING)
		return request->remove ? 0 : refuse_unproven(side, taken, &sites->sides[!i], false, err);
	if (taken)
		plan->ends[i].peering = taken;
	plan->ends[i].name = xstrdup(name);
	return 0;
}

int peer_match(const struct peer_sites *sites, const struct peer_request *request, struct peer_plan *plan,
               struct err *err)
{
	const struct peer_end *here = &plan->ends[PEER_HERE], *there = &plan->ends[PEER_THERE];

	find_pair(sites, request->name, plan);
	if (here->peering) {
		if (check_pair(sites, plan, err) < 0)
			return -1;
	} else if (find_half(sites, request, PEER_HERE, plan, err) < 0 ||
	           find_half(sites, request, PEER_THERE, plan, err) < 0) {
		return -1;
	}
	if (request->remove && !here->peering && !there->peering)
		return 0;
	if (name_end(sites, request, PEER_HERE, plan, err) < 0 || name_end(sites, request, PEER_THERE, plan, err) < 0)
		return -1;
	if (!request->name || str_equal(request->name, here->name) || str_equal(request->name, there->name))
		return 0;
	err_set(err, ERR_REFUSED, "%s already has a peering with %s, which is named %s", sites->sides[PEER_HERE].title,
	        sites->sides[PEER_THERE].title, here->name ? here->name : there->name);
	return err_hint(err, "omit the operand NAME to use that peering");
}
