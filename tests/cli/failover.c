/* `failover`: what is refused, the question, and drills that a scripted cluster plays. */
#include "cli.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "support/cluster_changes.h"
#include "support/cluster_state.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define KEYS_MAX 2000

/* -------------------------------------------------------------------------------------------------- the play */

/* What a look finds, changed from what the look before found. */
typedef void stage(struct cluster_state *state, int crashes);

/* A key-value store for the probe. */
struct store {
	char prefix[64];
	bool keys[KEYS_MAX];
	int64_t loses; /* this key; 0: none */
	bool hides;    /* which keys it has */
};

/* A cluster whose servers can be crashed: each look after it finds the next stage, and at last the last one. */
struct play {
	struct cluster_options options;
	stage *const *stages;
	size_t stage_count;
	bool refuses_exec;
	const char *protocol; /* of the 101 to the command that crashes a server; NULL: the right one */
	struct store store;

	struct cluster *cluster;
	struct cluster_changes changes;
	struct apiserver_route routes[3];
	struct apiserver_exec execs[2];
	int crashes;
	size_t at;
	char victim[64];
	struct run_result result;
};

/* Never run: it would look for processes of this machine. */
static void on_crash(void *context, const struct exec_request *request, struct exec_answer *answer)
{
	struct play *play = context;

	play->crashes++;
	play->at = 0;
	snprintf(play->victim, sizeof(play->victim), "%s", request->pod);
	answer->output = "signal\n";
	answer->end = EXEC_DROP;
}

static void on_look(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	struct play *play = context;

	(void)request;
	answer->status = HTTP_PASS;
	if (play->crashes == 0 || play->at >= play->stage_count)
		return;
	play->stages[play->at++](&play->cluster->state, play->crashes);
	cluster_forget_shared(play->cluster);
}

static void list_keys(struct store *store, struct http_answer *answer)
{
	answer->scratch.max = BUF_TEXT_MAX;
	buf_addc(&answer->scratch, '[');
	for (int i = 0; i < KEYS_MAX; i++)
		if (store->keys[i] && i != store->loses)
			buf_addf(&answer->scratch, "%s\"%s%d\"", answer->scratch.len > 1 ? "," : "", store->prefix, i);
	buf_addc(&answer->scratch, ']');
	answer->body = answer->scratch.data;
}

/* /v1/kv/kubectl-consul/probe/RANDOM/N */
static void on_key(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	struct store *store = context;
	const char *key = request->path + strlen("/v1/kv/"), *last = strrchr(key, '/') + 1;
	int64_t number = 0;

	answer->body = "true";
	if (str_equal(request->method, "DELETE")) {
		memset(store->keys, 0, sizeof(store->keys));
	} else if (!*last && store->hides) {
		answer->status = 500;
		answer->body = "rpc error";
	} else if (!*last) {
		snprintf(store->prefix, sizeof(store->prefix), "%s", key);
		list_keys(store, answer);
	} else if (str_to_int64(last, &number) < 0 || number < 0 || number >= KEYS_MAX) {
		answer->status = 400;
	} else if (str_equal(request->method, "PUT")) {
		store->keys[number] = true;
	}
}

static void play_begin(struct play *play)
{
	play->execs[0] = (struct apiserver_exec){ .pod = "*",
		                                  .command = "sh -c *umask 022*",
		                                  .make = on_crash,
		                                  .context = play,
		                                  .protocol = play->protocol };
	play->routes[0] = (struct apiserver_route){
		.method = "GET", .path = "/api/v1/namespaces/*/pods", .make = on_look, .context = play
	};
	play->routes[1] =
	    (struct apiserver_route){ .pod = "*", .path = "/v1/kv/*", .make = on_key, .context = &play->store };
	play->options.api.routes = play->routes;
	play->options.api.execs = play->execs;
	if (play->options.count == 0)
		play->options.count = 3;
	play->cluster = cluster_start(&play->options);
	play->changes.cluster = play->cluster;
	cluster_changes_begin(&play->changes);
}

static void play_end(struct play *play)
{
	run_result_release(&play->result);
	cli_changes_end(&play->changes);
}

#define _cleanup_play_ _cleanup_(play_end)

/* The leader, consul-0, crashes and consul-1 leads. */
static void first_is_down(struct cluster_state *state, int crashes)
{
	(void)crashes;
	state->servers[0].agent = AGENT_DOWN;
}

static void nobody_leads(struct cluster_state *state, int crashes)
{
	(void)crashes;
	state->leader = -1;
}

static void second_leads(struct cluster_state *state, int crashes)
{
	(void)crashes;
	state->leader = 1;
	state->servers[1].term = state->servers[2].term = 4;
}

static void first_is_back(struct cluster_state *state, int crashes)
{
	state->servers[0] = (struct cluster_server){ .restarts = crashes, .term = 4, .not_ready = true };
}

static void first_is_ready(struct cluster_state *state, int crashes)
{
	(void)crashes;
	state->servers[0].not_ready = false;
}

static stage *const leader_crashes[] = { first_is_down, nobody_leads, second_leads, first_is_back, first_is_ready };

/* A follower, consul-2: the others go on. */
static void third_is_down(struct cluster_state *state, int crashes)
{
	(void)crashes;
	state->servers[2].agent = AGENT_DOWN;
}

static void third_is_back(struct cluster_state *state, int crashes)
{
	state->servers[2] = (struct cluster_server){ .restarts = crashes };
}

static stage *const follower_crashes[] = { third_is_down, third_is_back };

#define STAGES(stages_) .stages = (stages_), .stage_count = ARRAY_SIZE(stages_)

/* ------------------------------------------------------------------------------------------- nothing is done */

struct quiet_case {
	const char *name;
	const char *words[6];
	struct cluster_server servers[3];
	size_t count;
	int exit_code;
	const char *says[4];
};

static const struct quiet_case quiet[] = {
	{ .name = "one server",
	  .words = { "failover", "--yes" },
	  .count = 1,
	  .exit_code = 4,
	  .says = { "refused: consul-0 is the only voter (rule: every step must preserve the quorum)\n",
	            "hint: a cluster needs 3 or more servers to tolerate a failure: kubectl consul scale 3 -n "
	            "consul" } },
	{ .name = "two servers",
	  .words = { "failover", "--yes", "--pod", "consul-1" },
	  .count = 2,
	  .exit_code = 4,
	  .says = { "refused: consul-1 is a voter, and its crash would leave 1 of 2 voters, fewer than the quorum of 2 "
	            "(" } },
	{ .name = "a pod that is none",
	  .words = { "failover", "--yes", "--pod", "consul-9" },
	  .count = 3,
	  .exit_code = 4,
	  .says = { "refused: no server is named consul-9\n",
	            "hint: choose one with --pod: consul-0, consul-1 and consul-2" } },
	{ .name = "a rolling update",
	  .words = { "failover", "--yes" },
	  .servers = { { 0 }, { 0 }, { .old = true } },
	  .count = 3,
	  .exit_code = 4,
	  .says = { "refused: a rolling update is in progress: Kubernetes has not replaced consul-2 yet (" } },
	{ .name = "nobody to ask",
	  .words = { "failover" },
	  .count = 3,
	  .exit_code = 1,
	  .says = { "consul-0, the leader, will crash", "error: cannot ask for confirmation without a terminal",
	            "hint: to proceed: kubectl consul failover --yes -n consul" } },
	{ .name = "only looking",
	  .words = { "failover", "--dry-run", "--rounds", "3" },
	  .count = 3,
	  .says = { "consul/consul  3/3 voters · leader consul-0 · tolerates 1 failure\nconsul-0, the leader, will "
	            "crash",
	            "Until then, 2 of 3 voters remain, and the quorum is 2; writes will fail until they elect a new "
	            "leader.",
	            "Each of the 3 rounds waits until the cluster is healthy, then crashes the current leader.\n",
	            "\ndry run: no server was crashed\n" } },
	{ .name = "only looking at a follower",
	  .words = { "failover", "--dry-run", "--pod=consul-2" },
	  .count = 3,
	  .says = { "consul-2, a follower, will crash", "the quorum is 2; consul-0 remains the leader.\n" } },
	{ .name = "help",
	  .words = { "failover", "--help" },
	  .count = 3,
	  .says = { "kubectl consul failover [options]", "--rounds=1", "124 timed out" } },
};

Test(failover, refused_and_shown_plans_crash_no_server)
{
	for (size_t i = 0; i < ARRAY_SIZE(quiet); i++) {
		const struct quiet_case *c = &quiet[i];
		_cleanup_play_ struct play play = { .options = { .servers = c->servers, .count = c->count } };

		play_begin(&play);
		cli_run_on(play.cluster, c->words, &play.result);
		cli_assert_case(&play.result, c->name, c->exit_code, c->says, ARRAY_SIZE(c->says));
		cr_assert_eq(play.crashes, 0, "%s", c->name);
		cr_assert_eq(cluster_changes_writes(&play.changes), 0, "%s: something was written", c->name);
	}
}

Test(failover, what_is_wrong_is_said_before_anything_is_asked)
{
	static const struct cli_rejection wrong[] = {
		{ { "failover", "--pod", "consul-1", "--leader" }, "error: --pod and --leader cannot be combined" },
		{ { "failover", "--pod=" }, "error: --pod: the pod name must not be empty" },
		{ { "failover", "--rounds", "0" }, "Error: invalid argument \"0\" for \"--rounds\" flag" },
		{ { "failover", "-o", "wide" },
		  "error: unable to match a printer suitable for the output format \"wide\"" },
		{ { "failover", "--dry-run=server" }, "error: Invalid dry-run value (server)." },
		{ { "failover", "consul-1" }, "error: " },
	};

	cli_assert_rejected(wrong, ARRAY_SIZE(wrong));
}

/* ---------------------------------------------------------------------------------------------------- drills */

static void run_play(struct play *play, const char *const *words, int exit_code)
{
	play_begin(play);
	cli_run_on(play->cluster, words, &play->result);
	cli_assert_exit(&play->result, exit_code);
	cr_assert(play->crashes == 0 || str_equal(cluster_changes_holder(&play->changes), ""), "the Lease stays");
}

static void assert_in_order(const char *text, const char *const *parts)
{
	for (size_t i = 0; parts[i]; i++) {
		const char *found = strstr(text, parts[i]);

		cr_assert_not_null(found, "no \"%s\" (or not there) in\n%s", parts[i], text);
		text = found + strlen(parts[i]);
	}
}
#define ASSERT_IN_ORDER(text_, ...) assert_in_order((text_), (const char *const[]){ __VA_ARGS__, NULL })

Test(failover, the_leader_crashes_and_each_event_is_told)
{
	_cleanup_play_ struct play play = { STAGES(leader_crashes) };

	run_play(&play, RUN_ARGV("failover", "--yes"), 0);
	cr_assert_str_eq(play.victim, "consul-0");
	ASSERT_IN_ORDER(play.result.error_output, " consul-0 (the leader) has crashed\n", " s  consul-0 is down\n",
	                " s  no server follows consul-0 anymore\n", " s  consul-1 is the new leader\n",
	                " s  consul-0 is running again\n", " s  all servers see consul-0 as alive\n",
	                " s  all servers list consul-0 as a voter\n", " s  consul-0 is ready, verdict HEALTHY\n");
	ASSERT_IN_ORDER(play.result.output, "consul-0, the leader, will crash", "\nEVENT ", "\ndown ", "\nleader lost ",
	                "\nnew leader consul-1 ", "\nrunning again ", "\nseen alive by all ", "\nvoter on all servers ",
	                "\nready, verdict as before ", "\ntimes are accurate to ",
	                "\nHEALTHY  consul/consul  3/3 voters");
	cr_assert_eq(play.crashes, 1);
}

Test(failover, json_has_every_mark_and_nothing_else_is_on_standard_output)
{
	_cleanup_play_ struct play play = { STAGES(leader_crashes) };
	_cleanup_json_ cJSON *json = NULL;
	struct err err = ERR_INIT;
	const cJSON *round, *mark;

	run_play(&play, RUN_ARGV("failover", "--leader", "-y", "-o", "json"), 0);
	cli_assert_valid(&play.result, "json", "src/tasks/failover/failover.schema.json",
	                 CLI_RELEASED "failover.schema.json");
	cr_assert_eq(json_parse(play.result.output, play.result.output_length, &json, &err), 0, "%s",
	             play.result.output);
	cr_assert_str_eq(json_string_at(json, "apiVersion"), "kubectl-consul/v1");
	cr_assert_str_eq(json_string_at(json, "kind"), "Failover");
	cr_assert_str_eq(json_string_at(json, "metadata.namespace"), "consul");
	cr_assert_str_eq(json_string_at(json, "verdict"), "HEALTHY");
	cr_assert_eq(cJSON_GetArraySize(json_get(json, "rounds")), 1);
	round = json_get(json, "rounds")->child;
	cr_assert_str_eq(json_string_at(round, "victim"), "consul-0");
	cr_assert(json_bool_at(round, "led", false) && json_bool_at(round, "over", false));
	cr_assert_eq(json_int_at(round, "looks", 0), 5);
	cr_assert_eq(cJSON_GetArraySize(json_get(round, "marks")), 7);
	mark = json_at(round, "marks.new-leader");
	cr_assert_str_eq(json_string_at(mark, "who"), "consul-1");
	cr_assert(cJSON_IsNumber(json_get(mark, "seconds")) && !json_bool_at(mark, "unseen", true));
	cli_assert_contains(play.result.error_output, "consul-1 is the new leader");
}

Test(failover, what_has_not_happened_in_time_is_named)
{
	static stage *const never_back[] = { first_is_down, nobody_leads, second_leads };
	struct cli_timeout timeout = { "3000ms" };
	struct play play;
	_cleanup_json_ cJSON *json = NULL;
	struct err err = ERR_INIT;

	for (;;) {
		play = (struct play){ STAGES(never_back) };
		run_play(&play, RUN_ARGV("failover", "--yes", "--timeout", timeout.text, "-o", "json"), 124);
		if (!cli_was_too_early(&timeout, &play.result,
		                       "these events have not been observed yet: consul-0 is running again"))
			break;
		play_end(&play);
	}
	cli_assert_valid(&play.result, "json", "src/tasks/failover/failover.schema.json",
	                 CLI_RELEASED "failover.schema.json");
	ASSERT_IN_ORDER(play.result.error_output,
	                "error: timed out after the crash of consul-0; these events have not been observed yet: "
	                "consul-0 is running again; all servers see "
	                "consul-0 as alive; all servers list consul-0 as a voter; consul-0 is ready, verdict HEALTHY\n",
	                "hint: ", "kubectl consul health --wait -n consul\n");
	cr_assert_eq(json_parse(play.result.output, play.result.output_length, &json, &err), 0, "%s",
	             play.result.output);
	cr_assert(cJSON_IsNull(json_at(json_get(json, "rounds")->child, "marks.restarted.seconds")), "%s",
	          play.result.output);
	play_end(&play);
}

Test(failover, rounds_end_in_a_distribution)
{
	_cleanup_play_ struct play play = { STAGES(follower_crashes) };

	run_play(&play, RUN_ARGV("failover", "--pod", "consul-2", "--rounds", "3", "--yes"), 0);
	cr_assert_eq(play.crashes, 3);
	ASSERT_IN_ORDER(play.result.error_output, "round 1: consul-2 (a follower) has crashed", "verdict HEALTHY",
	                "round 2: consul-2", "verdict HEALTHY", "round 3: consul-2", "verdict HEALTHY");
	ASSERT_IN_ORDER(
	    play.result.output, "then crashes consul-2.\n",
	    "EVENT                      ROUNDS   MIN     MEDIAN   MAX\ndown                       3        ",
	    "\nrunning again              3 ", "\nHEALTHY");
	cr_assert_not(strstr(play.result.output, "leader lost"), "%s", play.result.output);
}

Test(failover, without_exec_no_server_crashes)
{
	static const struct cluster_server servers[] = { { .way = WAY_TUNNEL }, { 0 }, { 0 } };
	_cleanup_play_ struct play play = { .options = { .servers = servers, .count = 3 }, STAGES(leader_crashes) };

	run_play(&play, RUN_ARGV("failover", "--yes"), 1);
	cli_assert_contains(play.result.error_output, "pods/exec");
	cr_assert_not(strstr(play.result.error_output, "was crashed"), "%s", play.result.error_output);
	cr_assert_eq(play.crashes, 0);
	cr_assert_str_eq(cluster_changes_holder(&play.changes), "");
}

/* A proxy that removes the header Sec-WebSocket-Protocol: the server has said 101, and the signal was sent. */
Test(failover, a_signal_is_sent_once_whatever_is_wrong_with_the_101)
{
	_cleanup_play_ struct play play = { .options = { .api.protocols = "v4.channel.k8s.io, v5.channel.k8s.io" },
		                            .protocol = "",
		                            STAGES(leader_crashes) };

	run_play(&play, RUN_ARGV("failover", "--yes"), 0);
	cr_assert_eq(play.crashes, 1);
	cli_assert_contains(play.result.error_output,
	                    "consul-0 (the leader) may have crashed: the response to the crash request was lost");
}

/* ------------------------------------------------------------------------------------------------- the probe */

Test(failover, the_probe_says_what_clients_noticed)
{
	_cleanup_play_ struct play play = { STAGES(leader_crashes) };

	run_play(&play, RUN_ARGV("failover", "--yes", "--probe"), 0);
	ASSERT_IN_ORDER(play.result.output, "\nthe longest gap between successful writes was ",
	                " writes failed), and between successful reads ", "; none of the ",
	                " acknowledged writes were lost\nHEALTHY");
	for (size_t i = 0; i < KEYS_MAX; i++)
		cr_assert_not(play.store.keys[i], "key %zu stays", i);
}

Test(failover, a_write_that_was_lost_is_an_error)
{
	_cleanup_play_ struct play play = { STAGES(leader_crashes), .store = { .loses = 1 } };

	run_play(&play, RUN_ARGV("failover", "--yes", "--probe"), 1);
	cli_assert_contains(play.result.output, "; LOST: 1 of ");
	cli_assert_contains(play.result.error_output, "error: DATA WAS LOST: 1 of ");
}

Test(failover, writes_that_cannot_be_looked_for_are_an_error)
{
	_cleanup_play_ struct play play = { STAGES(leader_crashes), .store = { .hides = true } };

	run_play(&play, RUN_ARGV("failover", "--yes", "--probe"), 1);
	cli_assert_contains(play.result.output, "could not check whether any of the ");
	cli_assert_contains(
	    play.result.error_output,
	    "error: in 1 of 1 rounds, the plugin could not check whether acknowledged writes were lost");
}

Test(failover, without_the_probe_no_server_crashes)
{
	static const struct apiserver_route denied[] = {
		{ .pod = "*", .path = "/v1/kv/*", .answer = { .status = 403, .body = "Permission denied" } }, { 0 }
	};
	_cleanup_play_ struct play play = { STAGES(leader_crashes) };

	play_begin(&play);
	apiserver_add(cluster_api(play.cluster), denied, NULL, NULL);
	cli_run_on(play.cluster, RUN_ARGV("failover", "--yes", "--probe"), &play.result);
	cli_assert_exit(&play.result, 1);
	cli_assert_contains(play.result.error_output,
	                    "error: no server was crashed in this round, because the read and "
	                    "write probe (--probe) could not start: ");
	cr_assert_eq(play.crashes, 0);
	cr_assert_str_eq(cluster_changes_holder(&play.changes), "");
}

/* ---------------------------------------------------------------------------------------- a person in between */

static struct running *start_on_terminal(struct play *play, const char *const *words)
{
	play_begin(play);
	/* The terminal is wide enough that the expected texts are not wrapped. */
	return cli_start(play->cluster, &(struct run_options){ .argv = words, .terminal = true, .columns = 160 });
}

Test(failover, only_yes_crashes_a_server)
{
	static const char *const answers[] = { "n\r", "\r", "\x03" };

	for (size_t i = 0; i < ARRAY_SIZE(answers); i++) {
		_cleanup_play_ struct play play = { STAGES(leader_crashes) };
		struct running *running = start_on_terminal(&play, RUN_ARGV("failover"));

		cli_reply(running, answers[i]);
		run_finish(running, &play.result);
		cr_assert_eq(play.result.exit_code, i == 2 ? 130 : 1, "%s", play.result.output);
		cli_assert_contains(play.result.output, "nothing was changed");
		cr_assert_eq(play.crashes, 0);
	}
}

Test(failover, a_yes_is_for_the_named_server_only)
{
	_cleanup_play_ struct play play = { STAGES(leader_crashes) };
	struct running *running = start_on_terminal(&play, RUN_ARGV("failover"));

	cr_assert(run_wait_output(running, CLI_PROMPT, 1, PATIENCE_LONG_MS));
	cluster_set_leader(play.cluster, 2); /* consul-1 */
	run_type(running, "y\r");
	cr_assert(run_wait_output(running, CLI_PROMPT, 2, PATIENCE_LONG_MS));
	run_type(running, "n\r");
	run_finish(running, &play.result);
	cli_assert_exit(&play.result, 1);
	cli_assert_contains(play.result.output, "new: consul-1 is crashed");
	cr_assert_eq(play.crashes, 0);
	cr_assert_str_eq(cluster_changes_holder(&play.changes), "");
}

Test(failover, an_interrupt_says_what_was_crashed_and_gives_the_lease_back)
{
	static stage *const stays_down[] = { first_is_down };
	_cleanup_play_ struct play play = { STAGES(stays_down) };
	struct running *running = start_on_terminal(&play, RUN_ARGV("failover"));

	cli_reply(running, "y\r");
	cr_assert(run_wait_output(running, "consul-0 is down", 1, PATIENCE_LONG_MS));
	run_signal(running, SIGINT);
	run_finish(running, &play.result);
	cli_assert_exit(&play.result, 130);
	ASSERT_IN_ORDER(play.result.output, "consul-0 (the leader) has crashed", "waiting for: ", "consul-0 crashed ",
	                " s before the cluster was last checked; these events had not been observed yet: ",
	                "interrupted", "kubectl consul health --wait -n consul");
	cr_assert_str_eq(cluster_changes_holder(&play.changes), "");
}
