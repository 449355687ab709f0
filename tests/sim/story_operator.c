/*
 * See story_state.h: an operator who knows nothing but `health`.
 *
 * After the faults, the operator runs the first typed command among the findings, again and again. Without one, the
 * operator waits, and then repairs a node or a template that a finding names. Three rules apply besides all others:
 *  - "refusal": no recommended command refuses while the cluster is as `health` saw it.
 *  - "loop": the advice does not lead back to the same state again and again.
 *  - "dead end": if the cluster is not HEALTHY in the end, the truth needs a person's decision, and the plugin says so.
 */
#include "tasks/advice/advice.h"
#include "operator.h"
#include "util/mem.h"
#include "view.h"

#define ROUNDS_MAX  40
#define REPEATS_MAX 3 /* of one command in one state */
#define PAUSE_MS    SECONDS(45)
#define PAUSES_MIN  4  /* without a change, before a decision; longer than the kubelet's backoff */
#define PAUSES_MAX  10 /* before a dead end; longer than a crash counts as recent */

/* ----------------------------------------------------------------------------------------------- faults */

static void stop_with(struct model *model, int ordinal, enum trouble trouble)
{
	struct server_truth *server = &model->servers[ordinal];

	server->hurt = true;
	if (server->agent.up)
		agent_die(model, ordinal, 1);
	server->trouble = trouble;
}

static void seal(struct model *model, int ordinal)
{
	trace(model, "fault: the write-ahead log of server %d is sealed", ordinal);
	model->servers[ordinal].agent.sealed = true;
}

static void damage_disk(struct model *model, int ordinal)
{
	trace(model, "fault: the disk of server %d is damaged", ordinal);
	stop_with(model, ordinal, TROUBLE_CORRUPT);
}

static void empty_id(struct model *model, int ordinal)
{
	trace(model, "fault: the node-id file of server %d is empty", ordinal);
	stop_with(model, ordinal, TROUBLE_NO_ID);
}

static void delete_id(struct model *model, int ordinal)
{
	stop_with(model, ordinal, TROUBLE_NONE);
	disaster_lose_id(model, ordinal);
	if (random_chance(&model->random, 500))
		kubernetes_lose_pod(model, ordinal);
}

/* Hits one server, about half of them, or all. Without a volume, nothing on the disk outlives the process. */
static void hit_some(struct model *model, void (*hit)(struct model *, int))
{
	const int first = model->traits.start + random_int(&model->random, 0, model->set.replicas - 1);
	const int permille = random_int(&model->random, 0, 2) * 500;

	for (int i = 0; i < ORDINALS && model->traits.home != HOME_CONTAINER; i++)
		if (wanted(model, i) && model->servers[i].agent.up &&
		    (i == first || random_chance(&model->random, permille)))
			hit(model, i);
	model->shaken_at = model->now;
}

static void go_wrong(struct story *story)
{
	static void (*const hits[])(struct model *, int) = { seal, damage_disk, empty_id, delete_id };
	struct model *model = &story->model;
	const int kind = random_int(&model->random, 0, 9);

	if (kind < 4)
		hit_some(model, hits[kind]);
	else if (kind == 4)
		story_scale_down_bare(story, 30);
	else if (kind == 5)
		faults_begin(model, SECONDS(random_between(&model->random, 20, 120)));
	else
		disaster_strike(model);
	while (model->now <= model->quiet_at)
		model_advance(model, SECONDS(5));
	model_advance(model, SECONDS(random_between(&model->random, 1, 40)));
}

/* ------------------------------------------------------------------------------------------------ truth */

static uint64_t mix(uint64_t hash, int64_t value)
{
	return (hash ^ (uint64_t)value) * 0x100000001b3u;
}

/* Hashes everything that a command or a repair can change. Elections and restarts need neither, and are omitted. */
static uint64_t fingerprint(const struct model *model)
{
	uint64_t hash = mix(mix(1, model->set.replicas), model->traits.ordered);

	ARRAY_FOR_EACH (server, model->servers, ORDINALS) {
		const struct raft_config *config = &server->claim.data.config;
		const int64_t values[] = { server->pod.uid,   server->pod.phase,    server->pod.deleting,
			                   server->agent.up,  server->agent.joined, server->trouble,
			                   server->claim.uid, server->claim.data.id };

		ARRAY_FOR_EACH (value, values, ARRAY_SIZE(values))
			hash = mix(hash, *value);
		ARRAY_FOR_EACH (peer, config->peers, (size_t)config->count)
			hash = mix(mix(mix(hash, peer->id), peer->ip), peer->voter);
		for (int node = 0; node < ORDINALS && server->agent.up; node++)
			hash = mix(hash, server->agent.members[node].known.status);
	}
	return hash;
}

/* Returns a number that changes with every election that a server wins, and when a server loses its leader. */
static uint64_t leadership(const struct model *model)
{
	uint64_t hash = mix(1, model->rules->elections);

	ARRAY_FOR_EACH (server, model->servers, ORDINALS)
		hash = mix(hash, server->agent.leader_ip);
	return hash;
}

static bool has_any_data(const struct model *model)
{
	for (int i = 0; i < ORDINALS; i++)
		if (wanted(model, i) && model->servers[i].claim.data.log.last > 0)
			return true;
	return false;
}

static bool rejects_token(const struct model *model)
{
	for (int i = 0; i < ORDINALS; i++)
		if (model->servers[i].agent.up && refuses_token(model, i))
			return true;
	return false;
}

/* Returns the decision that the truth calls for, or END_HEALTHY if the plugin could go on without one. */
static enum ending needed_decision(const struct story *story)
{
	const struct model *model = &story->model;

	if (rules_look_split(model))
		return rejects_token(model) ? END_NO_ACCESS : END_TWO_CLUSTERS;
	if (rules_is_split(&story->rules) || !has_any_data(model))
		return END_NO_DATA;
	if (rules_need_hands(model))
		return END_BY_HAND;
	return rules_against_unforced(&story->rules) ? END_FORCE : END_HEALTHY;
}

/* ----------------------------------------------------------------------------------------------- health */

struct screen {
	struct cluster_state state;
	struct assessment assessment;
	uint64_t truth, leadership; /* before the observation */
};

static void screen_release(struct screen *screen)
{
	assessment_release(&screen->assessment);
	cluster_state_release(&screen->state);
}

static void run_health(struct story *story, struct screen *screen)
{
	const struct findings *findings = &screen->assessment.findings;
	_cleanup_err_ struct err err = ERR_INIT;

	screen->truth = fingerprint(&story->model);
	screen->leadership = leadership(&story->model);
	operator_begin_run(story, true);
	if (story->world.observe(story->world.context, &screen->state, &err) < 0)
		rules_violation(&story->rules, "dead end", "health fails: %s", err.message);
	advice_assess(&screen->state, &screen->assessment);
	trace(&story->model, "health: %s %s", verdict_name(screen->assessment.verdict), screen->assessment.summary);
	ARRAY_FOR_EACH (finding, findings->items, findings->count)
		trace(&story->model, "    %s%s %s | %s | %s | next: %s", finding->cause_id ? "so " : "",
		      finding->kind->name, finding->message, finding->cause ? finding->cause : "",
		      finding->obstacle ? finding->obstacle : "", finding->command ? finding->command : "");
}

/* The screen shows the commands of root causes, and those of mere warnings only while the cluster is HEALTHY. */
static bool is_shown(const struct assessment *assessment, const struct finding *finding)
{
	return !finding->cause_id &&
	       (assessment->verdict == VERDICT_HEALTHY || !finding_has_class(finding, CLASS_STANDING));
}

static bool is_recovery(const struct advice *advice)
{
	return advice->kind == ADVICE_RECOVER || advice->kind == ADVICE_INSPECT;
}

static const struct finding *first_command(const struct assessment *assessment, bool skips_recovery)
{
	ARRAY_FOR_EACH (finding, assessment->findings.items, assessment->findings.count)
		if (is_shown(assessment, finding) && finding->advice.kind != ADVICE_TEXT &&
		    !(skips_recovery && is_recovery(&finding->advice)))
			return finding;
	return NULL;
}

static int count_obstacles(const struct assessment *assessment)
{
	int count = 0;

	ARRAY_FOR_EACH (finding, assessment->findings.items, assessment->findings.count)
		count += is_shown(assessment, finding) && finding->obstacle;
	return count;
}

/* Returns whether a finding sends the user to its page, which describes the choice. */
static bool refers_to_page(const struct assessment *assessment, enum ending ending)
{
	ARRAY_FOR_EACH (finding, assessment->findings.items, assessment->findings.count) {
		if (ending == END_NO_ACCESS && finding_is(finding, FINDING_ACL_DENIED))
			return true;
		if (ending == END_TWO_CLUSTERS && finding_is(finding, FINDING_LEADERS_DISAGREE))
			return true;
		if (ending == END_TWO_CLUSTERS && finding->basis == CAUSE_SEEN &&
		    (finding_is(finding, FINDING_PEERS_DISAGREE) || finding_is(finding, FINDING_MEMBER_MISSING)))
			return true;
	}
	return false;
}

/* Adds a node for a pod that cannot be scheduled, or corrects the configuration of a crashing one. */
static bool repair_outside(struct story *story, const struct assessment *assessment)
{
	struct model *model = &story->model;
	bool has_repaired = false;

	ARRAY_FOR_EACH (finding, assessment->findings.items, assessment->findings.count) {
		ARRAY_FOR_EACH (name, finding->servers.items, finding->servers.count) {
			struct server_truth *server = &model->servers[view_ordinal(*name)];

			if (finding_is(finding, FINDING_POD_UNSCHEDULABLE))
				server->blocked_until = server->pod.unschedulable_until = 0;
			else if (finding_is(finding, FINDING_POD_CRASHING) && server->trouble == TROUBLE_OTHER)
				server->trouble = TROUBLE_NONE;
			else
				continue;
			trace(model, "somebody removes what keeps %s from running", *name);
			has_repaired = true;
		}
	}
	story->totals->outside_repairs += has_repaired;
	return has_repaired;
}

/* --------------------------------------------------------------------------------------------- the loop */

struct operator_memory {
	struct {
		uint64_t truth;
		enum advice_kind kind;
	} followed[ROUNDS_MAX];
	int count;
	uint64_t explained; /* the truth in which the dry run of `recover` has said why it cannot help */
	uint64_t awaited;   /* the truth at the start of the last pause */
	int pauses;         /* in which it has not changed */
};

static void follow(struct story *story, struct operator_memory *memory, const struct screen *screen,
                   const struct finding *finding)
{
	enum outcome outcome;
	int repeats = 1;

	for (int i = 0; i < memory->count; i++)
		repeats +=
		    memory->followed[i].truth == screen->truth && memory->followed[i].kind == finding->advice.kind;
	if (repeats > REPEATS_MAX) {
		rules_violation(&story->rules, "loop", "%s: %s changes nothing", finding->kind->name, finding->command);
		return;
	}
	memory->followed[memory->count].truth = screen->truth;
	memory->followed[memory->count++].kind = finding->advice.kind;
	trace(&story->model, "the operator runs %s", finding->command);
	story->totals->followed++;
	outcome = operator_follow(story, finding);
	if (outcome == OUTCOME_RAN)
		model_advance(&story->model, PAUSE_MS);
	else if (outcome == OUTCOME_EXPLAINED)
		memory->explained = screen->truth;
	else if (fingerprint(&story->model) == screen->truth && leadership(&story->model) == screen->leadership)
		rules_violation(&story->rules, "refusal", "%s: %s refuses", finding->kind->name, finding->command);
}

static void conclude(struct story *story, const struct screen *screen, bool is_explained)
{
	const struct assessment *assessment = &screen->assessment;
	const enum ending ending = needed_decision(story);
	const char *first = assessment->findings.count > 0 ? assessment->findings.items[0].kind->name : "no finding";

	/* This story does not model the new cluster after a total loss. The years follow it to the restore. */
	if (ending != END_NO_DATA && ending != END_HEALTHY && !is_explained && count_obstacles(assessment) == 0 &&
	    !refers_to_page(assessment, ending))
		rules_violation(&story->rules, "dead end", "%s: decision %d is not stated", first, ending);
	else if (ending == END_HEALTHY)
		rules_violation(&story->rules, "dead end", "%s: no command, and nothing to decide", first);
	else
		story->totals->endings[ending]++;
}

/* Returns false when the story is over. */
static bool take_turn(struct story *story, struct operator_memory *memory)
{
	_cleanup_(screen_release) struct screen screen = { .state = CLUSTER_STATE_INIT };
	const struct finding *finding;

	run_health(story, &screen);
	finding = first_command(&screen.assessment, memory->explained == screen.truth);
	story->totals->obstacles += count_obstacles(&screen.assessment);
	if (finding) {
		follow(story, memory, &screen, finding);
		return true;
	}
	if (screen.assessment.verdict == VERDICT_HEALTHY) {
		story->totals->endings[END_HEALTHY]++;
		return false;
	}
	memory->pauses = memory->awaited == screen.truth ? memory->pauses + 1 : 0;
	memory->awaited = screen.truth;
	/* Some refusals of `recover` ask for a little patience. */
	if (memory->pauses == 1)
		memory->explained = 0;
	if (memory->pauses > 0 && repair_outside(story, &screen.assessment))
		memory->pauses = 0;
	if (memory->pauses >= (needed_decision(story) == END_HEALTHY ? PAUSES_MAX : PAUSES_MIN)) {
		conclude(story, &screen, memory->explained == screen.truth);
		return false;
	}
	model_advance(&story->model, PAUSE_MS);
	return true;
}

void story_operator(struct story *story)
{
	struct operator_memory memory = { 0 };

	go_wrong(story);
	if (random_chance(&story->model.random, 200))
		go_wrong(story);
	for (int round = 0; story->rules.violations == 0 && take_turn(story, &memory); round++)
		if (round + 1 == ROUNDS_MAX)
			rules_violation(&story->rules, "loop", "no end after %d looks at health", ROUNDS_MAX);
}
