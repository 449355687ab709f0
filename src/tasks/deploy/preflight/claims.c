/* This file checks the existing data of the servers that are about to start. */
#include <inttypes.h>
#include <stdlib.h>

#include "consul/health/diagnosis.h"
#include "consul/model/image_reference.h"
#include "consul/manifest/manifest.h"
#include "input.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"

/* server_rejoin_age_max was introduced in Consul 1.15. */
enum { REJOIN_AGE_SINCE_MINOR = 15, HOUR_S = 3600 };

/* A message about existing data lists at most this many PVCs. The command that deletes them lists all. */
enum { CLAIMS_SHOWN = 5 };

/* This struct collects the existing PVCs of one StatefulSet whose servers have no pod yet. */
struct leftovers {
	const struct apply_object *set;
	struct strv names; /* The names of the PVCs. */
	struct strv shown; /* "data-consul-0 (3d)" */
	int64_t servers;   /* The number of servers that have such a PVC. */
	int64_t oldest_s;
	struct strv going;         /* The names of the PVCs that are being deleted. */
	int64_t first_at, last_at; /* When the PVCs of the first three servers were created. */
	struct strv older;         /* The PVCs of further servers that are older than all of those. */
};

static void leftovers_release(struct leftovers *leftovers)
{
	strv_release(&leftovers->names);
	strv_release(&leftovers->shown);
	strv_release(&leftovers->going);
	strv_release(&leftovers->older);
}

/* Three PVCs that were created together after another one suggest that their servers started a new cluster. */
static void compare_age(struct leftovers *leftovers, const char *name, int64_t made_at)
{
	if (leftovers->servers < MANIFEST_REPLICAS) {
		if (leftovers->first_at == 0 || made_at < leftovers->first_at)
			leftovers->first_at = made_at;
		if (made_at > leftovers->last_at)
			leftovers->last_at = made_at;
	} else if (leftovers->last_at - leftovers->first_at < CREATED_TOGETHER_S &&
	           made_at + CREATED_TOGETHER_S < leftovers->first_at) {
		strv_add(&leftovers->older, name);
	}
}

static bool take_claim(const struct preflight_input *input, const cJSON *claim, struct leftovers *leftovers)
{
	const char *name = json_string_at(claim, "metadata.name");
	const char *made = json_string_at(claim, "metadata.creationTimestamp");
	_cleanup_free_ char *age = NULL;
	int64_t made_at;

	if (json_at(claim, "metadata.deletionTimestamp")) {
		strv_add(&leftovers->going, name);
		return false;
	}
	/* A Pending PVC has never had a volume, so it has no data. */
	if (str_equal(json_string_at(claim, "status.phase"), "Pending"))
		return false;
	strv_add(&leftovers->names, name);
	if (!made || clock_parse_rfc3339(made, &made_at) < 0) {
		strv_add(&leftovers->shown, name);
		return true;
	}
	compare_age(leftovers, name, made_at);
	age = clock_format_age(input->now_s - made_at);
	strv_addf(&leftovers->shown, "%s (%s)", name, age);
	if (input->now_s - made_at > leftovers->oldest_s)
		leftovers->oldest_s = input->now_s - made_at;
	return true;
}

static void collect_leftovers(const struct preflight_input *input, const cJSON *claims, struct leftovers *leftovers)
{
	const cJSON *pods = input->pods.json;
	struct ordinals ordinals = preflight_ordinals(leftovers->set);

	for (int64_t i = ordinals.start; i < ordinals.start + ordinals.count; i++) {
		_cleanup_free_ char *pod = xasprintf("%s-%" PRId64, preflight_name(leftovers->set), i);
		bool has_some = false;

		if (kube_find_named(pods, pod))
			continue;
		JSON_FOR_EACH (template, json_at(leftovers->set->json, "spec.volumeClaimTemplates")) {
			_cleanup_free_ char *name = preflight_claim_name(leftovers->set, template, i);
			const cJSON *claim = kube_find_named(claims, name);

			if (claim && take_claim(input, claim, leftovers))
				has_some = true;
		}
		leftovers->servers += has_some;
	}
}

/* Returns a list such as "data-consul-0 (3d), data-consul-1 (3d) and 9 more" as a new string. */
static char *shown_leftovers(const struct leftovers *leftovers)
{
	return list_first(&leftovers->shown, CLAIMS_SHOWN, ", ", " and ");
}

static void hint_delete(const struct leftovers *leftovers, const char *otherwise, struct preflight_check *check)
{
	_cleanup_free_ char *names = strv_join(&leftovers->names, " ", " ");

	check_hint(check, PREFLIGHT_PROBLEM, "%s; or delete the data if you do not need it:", otherwise);
	check_paste(check, PREFLIGHT_PROBLEM, "kubectl delete persistentvolumeclaim {namespace} %s", names);
}

/*
 * Returns whether deploy will create a Secret that does not exist yet. The Secret's name is the StatefulSet's name
 * followed by `suffix`. Returns false if the user lacks permission to get the Secret, because the Secret might then
 * exist.
 */
static bool makes_new(const struct preflight_input *input, const struct apply_object *set, const char *suffix)
{
	_cleanup_free_ char *name = xasprintf("%s%s", preflight_name(set), suffix);
	const struct apply_object *secret = apply_list_find(input->request->objects, "Secret", name);

	return secret && secret->create_only && !secret->live && rights_may_get(input, "secrets", name);
}

/*
 * Returns whether the StatefulSet's Consul version enforces server_rejoin_age_max, and so refuses to start after a long
 * downtime. An unknown version is assumed to enforce it.
 */
static bool refuses_old_data(const struct apply_object *set)
{
	const char *image = json_string_at(manifest_consul_container(set->json), "image");
	_cleanup_free_ char *tag = image ? image_reference_tag(image) : NULL;
	char *dot = tag && str_starts_with(tag, "1.") ? tag + 1 : NULL;

	return !dot || strtol(dot + 1, NULL, 10) >= REJOIN_AGE_SINCE_MINOR;
}

static int64_t rejoin_age_max_s(const struct preflight_input *input)
{
	return input->request->rejoin_age_max_s > 0 ? input->request->rejoin_age_max_s : REJOIN_AGE_MAX_S;
}

/*
 * Returns whether Consul might reject the data as too old. The answer is uncertain because it is based on the age of
 * the oldest PVC, which is only an upper bound on how long the server has been down.
 */
static bool may_be_too_old(const struct preflight_input *input, const struct leftovers *leftovers)
{
	return leftovers->oldest_s > rejoin_age_max_s(input) && refuses_old_data(leftovers->set);
}

/*
 * Returns how many seconds the servers have been down, or -1 if that is unknown. The time is also unknown if the PVCs
 * were created after the servers stopped, because such PVCs may contain other data.
 */
static int64_t away_s(const struct preflight_input *input, const struct leftovers *leftovers)
{
	int64_t since_stop = input->now_s - input->request->stopped_s;

	if (input->request->stopped_s == 0 || since_stop > leftovers->oldest_s)
		return -1;
	return since_stop > 0 ? since_stop : 0;
}

/* Adds a hint with a server_rejoin_age_max that allows for the given downtime, plus one day. */
static void hint_rejoin_age(struct preflight_check *check, enum preflight_outcome outcome, const char *when,
                            int64_t away)
{
	check_hint(check, outcome,
	           "%s, add this to the settings (--set-config): server_rejoin_age_max = \"%" PRId64 "h\"", when,
	           away / HOUR_S + 24);
}

/*
 * Reports that the servers of a new StatefulSet would start with PVCs from an earlier cluster. The servers would use
 * the Raft peers, the gossip keyring and the ACLs that are stored in those PVCs.
 */
static void say_of_new(const struct preflight_input *input, const struct leftovers *leftovers,
                       struct preflight_check *check)
{
	_cleanup_free_ char *shown = shown_leftovers(leftovers);
	int64_t servers = preflight_ordinals(leftovers->set).count, away = away_s(input, leftovers);

	if (makes_new(input, leftovers->set, "-gossip")) {
		check_say(check, PREFLIGHT_PROBLEM,
		          "data from an earlier cluster is in %s: servers that start with this data would use the old "
		          "gossip key, and could not join servers that use the new key",
		          shown);
		hint_delete(leftovers, "to use the data, first restore the Secrets of that cluster", check);
	} else if (leftovers->older.count > 0 && input->request->stopped_s == 0) {
		_cleanup_free_ char *older = strv_join(&leftovers->older, ", ", " and ");

		check_say(check, PREFLIGHT_PROBLEM,
		          "these PVCs are older than the first three servers' PVCs, so they may belong to a lost "
		          "cluster: %s",
		          older);
		check_hint(check, PREFLIGHT_PROBLEM,
		           "if they are left from a scale-down, delete them; if their servers were voters when the "
		           "cluster stopped, add --skip-preflight");
	} else if (may_be_too_old(input, leftovers) && away > rejoin_age_max_s(input)) {
		_cleanup_free_ char *age = clock_format_age(away);

		check_say(check, PREFLIGHT_PROBLEM,
		          "the servers that wrote the data in %s stopped %s ago: Consul does not start after a "
		          "downtime of more than %" PRId64 " hours",
		          shown, age, rejoin_age_max_s(input) / HOUR_S);
		hint_rejoin_age(check, PREFLIGHT_PROBLEM, "to use the data", away);
	} else if (leftovers->servers <= servers / 2) {
		check_say(check, PREFLIGHT_NOTE,
		          "data from an earlier cluster is in %s, but at most half of the %" PRId64
		          " servers would have that data. The servers with data may be too few to elect a leader, and "
		          "the servers without data would then wait for them",
		          shown, servers);
		check_hint(check, PREFLIGHT_NOTE, "delete the PVCs if you do not need that data");
	} else if (input->request->acls && makes_new(input, leftovers->set, "-acl-bootstrap")) {
		check_say(check, PREFLIGHT_NOTE,
		          "data from an earlier cluster is in %s; if that cluster used ACLs, the Secret with its "
		          "management token is missing",
		          shown);
		check_hint(check, PREFLIGHT_NOTE, "delete the PVCs if you do not need that data");
	} else if (may_be_too_old(input, leftovers) && away < 0) {
		check_say(check, PREFLIGHT_NOTE,
		          "the servers will use the data of an earlier cluster: %s; Consul does not start with that "
		          "data if the servers were down for more than %" PRId64 " hours",
		          shown, rejoin_age_max_s(input) / HOUR_S);
		hint_rejoin_age(check, PREFLIGHT_NOTE, "in that case", leftovers->oldest_s);
	} else {
		check_say(check, PREFLIGHT_NOTE, "the servers will use the data of an earlier cluster: %s", shown);
		check_hint(check, PREFLIGHT_NOTE, "delete the PVCs if you do not need that data");
	}
}

/*
 * Reports PVCs whose StatefulSet could not be read. The data may be in use, so the hint does not suggest deleting it.
 */
static void say_of_unknown(const struct leftovers *leftovers, struct preflight_check *check)
{
	_cleanup_free_ char *shown = shown_leftovers(leftovers);

	check_say(check, PREFLIGHT_UNKNOWN,
	          "found %s, but cannot determine whether statefulset.apps/%s exists; if it does, its servers may need "
	          "this data",
	          shown, preflight_name(leftovers->set));
	check_hint(check, PREFLIGHT_UNKNOWN, "do not delete the PVCs until you know whether they are in use");
}

/*
 * Reports the PVCs of servers that currently have no pod, for the case that the StatefulSet already exists. These
 * servers will start with the data on those PVCs.
 */
static void say_of_existing(const struct preflight_input *input, const struct leftovers *leftovers,
                            struct preflight_check *check)
{
	_cleanup_free_ char *shown = shown_leftovers(leftovers);

	if (may_be_too_old(input, leftovers)) {
		check_say(check, PREFLIGHT_NOTE,
		          "servers that have no pod now will start with the data in their existing PVCs: %s; Consul "
		          "does not start with that data if the servers were down for more than %" PRId64 " hours",
		          shown, rejoin_age_max_s(input) / HOUR_S);
		check_hint(check, PREFLIGHT_NOTE,
		           "`kubectl consul health {set}` shows how long a server has been down");
	} else {
		check_say(check, PREFLIGHT_FINE, "servers that have no pod now will reuse their existing data: %s",
		          shown);
	}
}

static void judge_leftovers(const struct preflight_input *input, const struct apply_object *set, const cJSON *claims,
                            struct preflight_check *check)
{
	_cleanup_(leftovers_release) struct leftovers leftovers = { .set = set };

	collect_leftovers(input, claims, &leftovers);
	if (leftovers.servers > 0 && set->live)
		say_of_existing(input, &leftovers, check);
	else if (leftovers.servers > 0 && input->request->blind)
		say_of_unknown(&leftovers, check);
	else if (leftovers.servers > 0)
		say_of_new(input, &leftovers, check);
	if (leftovers.going.count > 0) {
		_cleanup_free_ char *names = strv_join(&leftovers.going, ", ", " and ");

		check_say(check, PREFLIGHT_NOTE, "still being deleted: %s", names);
		check_hint(check, PREFLIGHT_NOTE, "the servers start after these PVCs have been deleted");
	}
}

void check_leftover_claims(const struct preflight_input *input, struct preflight_check *check)
{
	const struct apply_list *objects = input->request->objects;

	if (input->claims.state == START_FACT_UNREAD) {
		check_unread(input, &input->claims, "claims", check);
		return;
	}
	if (input->pods.state == START_FACT_UNREAD) {
		check_unread(input, &input->pods, "pods", check);
		return;
	}
	for (size_t i = 0; i < objects->count; i++)
		if (apply_is_kind(&objects->items[i], "StatefulSet"))
			judge_leftovers(input, &objects->items[i], input->claims.json, check);
	if (input->claims.state == START_FACT_TRUNCATED || input->pods.state == START_FACT_TRUNCATED)
		check_say(check, PREFLIGHT_UNKNOWN, "the namespace has too many PVCs or pods to check them all");
	if (!check->text)
		check_say(check, PREFLIGHT_FINE, "none");
}
