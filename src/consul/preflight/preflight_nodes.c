/* Whether there are enough nodes for the servers: see include/consul/preflight/preflight.h. */
#include <inttypes.h>

#include "preflight_scene.h"
#include "kube/objects/selector.h"
#include "util/json.h"
#include "util/mem.h"

#define HOSTNAME_KEY "kubernetes.io/hostname"

/* ---------------------------------------------------------------------------------------- one node */

static bool tolerates(const cJSON *toleration, const cJSON *taint)
{
	const char *key = json_string_at(toleration, "key"), *effect = json_string_at(toleration, "effect");
	const char *relation = json_string_at(toleration, "operator");
	const char *wanted = json_string_at(toleration, "value"), *value = json_string_at(taint, "value");

	if (!str_is_empty(effect) && !str_equal(effect, json_string_at(taint, "effect")))
		return false;
	if (!str_is_empty(key) && !str_equal(key, json_string_at(taint, "key")))
		return false;
	if (str_equal(relation, "Exists"))
		return true;
	return !str_is_empty(key) && str_equal(wanted ? wanted : "", value ? value : "");
}

/* A node that is not ready has a taint, too. */
static bool keeps_away(const cJSON *taint, const cJSON *tolerations)
{
	const char *effect = json_string_at(taint, "effect");
	const cJSON *toleration;

	if (!str_equal(effect, "NoSchedule") && !str_equal(effect, "NoExecute"))
		return false;
	cJSON_ArrayForEach (toleration, tolerations)
		if (tolerates(toleration, taint))
			return false;
	return true;
}

/* The only field that a node is selected by is metadata.name. */
static bool meets_fields(const cJSON *node, const cJSON *expressions)
{
	_cleanup_json_ cJSON *fields =
	    json_object("metadata.name", json_string(json_string_at(node, "metadata.name")), NULL);

	return kube_expressions_match(expressions, fields);
}

/* requiredDuringSchedulingIgnoredDuringExecution of the node affinity: one of its terms must be met. */
static bool meets_affinity(const cJSON *node, const cJSON *spec)
{
	const cJSON *terms =
	    json_at(spec, "affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms");
	const cJSON *labels = json_at(node, "metadata.labels"), *term;

	cJSON_ArrayForEach (term, terms)
		if (kube_expressions_match(json_get(term, "matchExpressions"), labels) &&
		    meets_fields(node, json_get(term, "matchFields")))
			return true;
	return !terms;
}

static bool takes_pods(const cJSON *node, const cJSON *spec)
{
	const cJSON *taint;

	if (json_bool_at(node, "spec.unschedulable", false))
		return false;
	cJSON_ArrayForEach (taint, json_at(node, "spec.taints"))
		if (keeps_away(taint, json_get(spec, "tolerations")))
			return false;
	return kube_labels_match(json_get(spec, "nodeSelector"), json_at(node, "metadata.labels")) &&
	       meets_affinity(node, spec);
}

/* ------------------------------------------------------------------------------------------- places
 * Nodes that have the same value of a topology key are one place: a node, a zone.
 */

static int64_t count_places(const cJSON *nodes, const cJSON *spec, const char *key)
{
	_cleanup_strv_ struct strv places = STRV_INIT;
	const cJSON *node;

	cJSON_ArrayForEach (node, nodes) {
		const char *name = json_string_at(node, "metadata.name");
		const char *place = cJSON_GetStringValue(json_get(json_at(node, "metadata.labels"), key));

		if (!place && str_equal(key, HOSTNAME_KEY))
			place = name;
		if (place && takes_pods(node, spec) && !strv_contains(&places, place))
			strv_add(&places, place);
	}
	return (int64_t)places.count;
}

/* Where all pods of one template go. */
struct spread {
	const cJSON *nodes;
	const cJSON *template;
	const cJSON *spec;
	int64_t pods;
	struct preflight_check *check;
};

static void say_too_few(const struct spread *spread, const char *key, int64_t places, const char *rule)
{
	check_say(spread->check, PREFLIGHT_PROBLEM,
	          "%s: %" PRId64 " servers need one %s each, and only %" PRId64 " can be used", rule, spread->pods,
	          str_equal(key, HOSTNAME_KEY) ? "node" : key, places);
	check_hint(spread->check, PREFLIGHT_PROBLEM,
	           "use fewer servers, add nodes (an autoscaler may do that), or make the rule a preference; cordoned "
	           "nodes and nodes with taints that the pods do not tolerate cannot be used");
}

/* One pod per place, if the term is about the servers themselves. */
static bool look_at_required(const struct spread *spread)
{
	const cJSON *terms =
	    json_at(spread->spec, "affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution");
	const cJSON *labels = json_at(spread->template, "metadata.labels"), *term;
	bool apart = false;

	cJSON_ArrayForEach (term, terms) {
		const char *key = json_string_at(term, "topologyKey");
		int64_t places;

		if (!key || !kube_selector_matches(json_get(term, "labelSelector"), labels))
			continue;
		apart = true;
		places = count_places(spread->nodes, spread->spec, key);
		if (places < spread->pods)
			say_too_few(spread, key, places, "required podAntiAffinity");
	}
	return apart;
}

/*
 * A constraint that must be met keeps the places even; that many pods share few of them is no obstacle to it, unless
 * there must be minDomains of them: while there are not, each has at most maxSkew.
 */
static void look_at_constraints(const struct spread *spread)
{
	const cJSON *labels = json_at(spread->template, "metadata.labels"), *constraint;

	cJSON_ArrayForEach (constraint, json_get(spread->spec, "topologySpreadConstraints")) {
		const char *key = json_string_at(constraint, "topologyKey");
		int64_t skew = json_int_at(constraint, "maxSkew", 1), least = json_int_at(constraint, "minDomains", 1);
		int64_t places;

		if (!key || str_equal(json_string_at(constraint, "whenUnsatisfiable"), "ScheduleAnyway") ||
		    !kube_selector_matches(json_get(constraint, "labelSelector"), labels))
			continue;
		places = count_places(spread->nodes, spread->spec, key);
		if (places < least && places * skew < spread->pods)
			say_too_few(spread, key, places, "topologySpreadConstraint with minDomains");
	}
}

/* Without a rule that separates the servers: how many share a node? */
static void say_shared(const struct spread *spread, int64_t nodes)
{
	int64_t together = (spread->pods + nodes - 1) / nodes;

	if (spread->pods <= nodes) {
		check_say(spread->check, PREFLIGHT_FINE, "%" PRId64 " can run the servers", nodes);
		return;
	}
	if (nodes == 1)
		check_say(spread->check, PREFLIGHT_NOTE, "all %" PRId64 " servers will run on the same node",
		          spread->pods);
	else
		check_say(spread->check, PREFLIGHT_NOTE,
		          "%" PRId64 " servers will run on %" PRId64 " nodes: at least %" PRId64
		          " of them share a node",
		          spread->pods, nodes, together);
	check_hint(spread->check, PREFLIGHT_NOTE,
	           together > (spread->pods - 1) / 2 ? "if that node fails, the quorum is lost: add nodes"
	                                             : "if that node fails, several servers are lost: add nodes");
}

static void look_at_set(const struct scene *scene, const struct apply_object *set, const cJSON *nodes,
                        struct preflight_check *check)
{
	const cJSON *template = scene_template(set);
	struct spread spread = { .nodes = nodes,
		                 .template = template,
		                 .spec = json_get(template, "spec"),
		                 .pods = scene_ordinals(set).count,
		                 .check = check };
	int64_t places = count_places(nodes, spread.spec, HOSTNAME_KEY);
	bool is_cut = scene_list_is_cut(scene, FACT_NODES);

	if (is_cut && places < spread.pods) {
		check_say(check, PREFLIGHT_UNKNOWN, "too many nodes to check all");
	} else if (spread.pods == 0) {
		check_say(check, PREFLIGHT_FINE, "no servers are requested");
	} else if (places == 0) {
		check_say(check, PREFLIGHT_PROBLEM, "none of the %d can run a server of %s", cJSON_GetArraySize(nodes),
		          scene_name(set));
		check_hint(check, PREFLIGHT_PROBLEM,
		           "they are cordoned, have taints that the pods do not tolerate, or do not match nodeSelector "
		           "and nodeAffinity: see `kubectl describe nodes {context}` (an autoscaler may add nodes)");
	} else {
		bool apart = look_at_required(&spread);

		look_at_constraints(&spread);
		if (!apart)
			say_shared(&spread, places);
		else
			check_say(check, PREFLIGHT_FINE, "%" PRId64 " can run the servers, one on each", places);
	}
}

void check_nodes(const struct scene *scene, struct preflight_check *check)
{
	const struct apply_list *objects = scene->request->objects;
	const struct err *err;
	const cJSON *nodes = scene_list(scene, FACT_NODES, &err);

	if (err) {
		check_unknown(check, "nodes", err);
		return;
	}
	for (size_t i = 0; i < objects->count; i++)
		if (scene_is_kind(&objects->items[i], "StatefulSet"))
			look_at_set(scene, &objects->items[i], nodes, check);
	if (!check->text)
		check_say(check, PREFLIGHT_FINE, "no servers are deployed");
}
