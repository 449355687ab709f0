/* `recover`: what is refused, what is shown, and a recovery that a scripted cluster plays. */
#include "cli.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "scripted.h"
#include "support/cluster_changes.h"
#include "support/cluster_state.h"
#include "util/file.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* The log of a scripted server that lags nobody. */
#define WHOLE_LOG 1000

/* Made anew: no peers, no log, no data. */
#define EMPTY(...)                                                                                                     \
	{                                                                                                              \
		.peers = "-----", .lag = WHOLE_LOG, .not_ready = true, __VA_ARGS__                                     \
	}
#define ALONE(...)                                                                                                     \
	{                                                                                                              \
		.leader = NO_LEADER, .not_ready = true, __VA_ARGS__                                                    \
	}

/* A cluster whose servers have data directories, and can be crashed. */
struct play {
	struct cluster_options options;
	bool waits; /* a raft/peers.json does, on consul-2 */
	bool refuses_crash;
	int leaving_from; /* from this look after the crash on, the leader lists consul-2 as leaving; 0: never */

	struct cluster *cluster;
	struct cluster_changes changes;
	struct apiserver_route routes[2];
	struct apiserver_exec execs[4];
	int crashes, removals, looks_since;
	char order[4096]; /* pod, data directory and peers.json of the crash */
	struct run_result result;
};

static bool is_empty(const struct cluster_state *state, size_t index)
{
	return state->servers[index].lag == WHOLE_LOG;
}

static void on_inspect(void *context, const struct exec_request *request, struct exec_answer *answer)
{
	struct play *play = context;
	const struct cluster_state *state = &play->cluster->state;
	int index = cluster_find(state, request->pod);

	cr_assert_geq(index, 0);
	answer->scratch.max = BUF_TEXT_MAX;
	buf_adds(&answer->scratch, "node-id ");
	cluster_node_id(state, (size_t)index, &answer->scratch);
	buf_addf(&answer->scratch, "\nraft %s\nkib 68\nwritable yes\npeers %s\nend\n",
	         is_empty(state, (size_t)index) ? "no" : "yes", play->waits && index == 2 ? "yes" : "no");
	answer->output = buf_text(&answer->scratch);
}

/* Never run: it would look for processes of this machine. */
static void on_crash(void *context, const struct exec_request *request, struct exec_answer *answer)
{
	struct play *play = context;

	if (play->refuses_crash) {
		answer->exit_code = 77;
		return;
	}
	play->crashes++;
	snprintf(play->order, sizeof(play->order), "%s %s", request->pod, request->command);
	answer->output = "signal\n";
	answer->end = EXEC_DROP;
}

static void on_remove(void *context, const struct exec_request *request, struct exec_answer *answer)
{
	struct play *play = context;

	(void)answer;
	cr_expect_str_eq(request->pod, "consul-2");
	play->removals++;
	play->waits = false;
}

/* After the crash: one look without anybody, then consul-0 leads alone, then all vote. */
static void on_look(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	struct play *play = context;
	struct cluster_state *state = &play->cluster->state;

	(void)request;
	answer->status = HTTP_PASS;
	if (play->crashes == 0)
		return;
	play->looks_since++;
	if (play->leaving_from > 0 && play->looks_since > play->leaving_from)
		return; /* only a join ends it */
	state->servers[0] = (struct cluster_server){ .leader = 1, .peers = "V--", .restarts = 1 };
	if (play->looks_since == 1)
		state->servers[0].agent = AGENT_DOWN;
	if (play->looks_since > 2) {
		state->leader = 0;
		for (size_t i = 0; i < state->count; i++)
			state->servers[i] = (struct cluster_server){ 0 };
	}
	if (play->looks_since == play->leaving_from)
		state->servers[0].sees = "aav";
	cluster_forget_shared(play->cluster);
}

static void play_begin(struct play *play)
{
	play->execs[0] =
	    (struct apiserver_exec){ .pod = "*", .command = "sh -c *umask 022*", .make = on_crash, .context = play };
	play->execs[1] =
	    (struct apiserver_exec){ .pod = "*", .command = "sh -c cd *node-id*", .make = on_inspect, .context = play };
	play->execs[2] =
	    (struct apiserver_exec){ .pod = "*", .command = "sh -c rm -f *", .make = on_remove, .context = play };
	play->routes[0] = (struct apiserver_route){
		.method = "GET", .path = "/api/v1/namespaces/*/pods", .make = on_look, .context = play
	};
	play->options.count = play->options.count ? play->options.count : 3;
	play->options.api.routes = play->routes;
	play->options.api.execs = play->execs;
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

static void run(struct play *play, const char *const *words, int exit_code)
{
	play_begin(play);
	cli_run_on(play->cluster, words, &play->result);
	cli_assert_exit(&play->result, exit_code);
}

/* ------------------------------------------------------------------------------------------- nothing is done */

struct recover_case {
	const char *name;
	struct cluster_server servers[3];
	int leader;
	const char *words[6];
	bool settles; /* recover waits for a change, for 20 s or until shortly before its timeout */
	int exit_code;
	const char *says[5];
};

static const struct recover_case cases[] = {
	{ .name = "healthy",
	  .words = { "recover", "--yes", "--force" },
	  .exit_code = 4,
	  .says = { "refused: the cluster has a leader, consul-0: there is nothing to recover",
	            "hint: kubectl consul health -n consul" } },
	{ .name = "led by less than there should be",
	  .servers = { { 0 }, { 0 }, { .no_pod = true, .member = 'l', .peer = '-' } },
	  .words = { "recover" },
	  .exit_code = 4,
	  .says = { "the cluster has a leader",
	            "hint: to restore the cluster to 3 voters: kubectl consul scale 3 -n consul" } },
	{ .name = "merely restarting",
	  .servers = { ALONE(), { .waiting = "ContainerCreating" }, { .no_pod = true } },
	  .leader = NO_LEADER,
	  .words = { "recover" },
	  .settles = true,
	  .exit_code = 4,
	  .says = { "consul-1 may return with its data (starting; its PVC data-consul-1 exists); consul-2 may return "
	            "with its data (no pod; its PVC data-consul-2 exists)",
	            "\nconsul-1   ContainerCreating   may return", "consul-0   Running             remains",
	            "use --force to recover anyway" } },
	{ .name = "two peer sets",
	  .servers = { { .peers = "V--", .leader = NO_LEADER },
	               { .peers = "-VV", .leader = NO_LEADER },
	               { .peers = "-VV", .leader = NO_LEADER } },
	  .leader = NO_LEADER,
	  .words = { "recover", "--yes", "--force" },
	  .exit_code = 4,
	  .says = { "refused: there are two clusters: the raft peers of consul-0 have nothing in common with the raft "
	            "peers of consul-1 and consul-2" } },
	{ .name = "enough of them",
	  .servers = { ALONE(), ALONE(), ALONE() },
	  .leader = NO_LEADER,
	  .words = { "recover", "--yes" },
	  .settles = true,
	  .exit_code = 4,
	  .says = { "refused: 3 of 3 voters are alive: they need a few seconds to find each other" } },
	{ .name = "one that remains",
	  .servers = { ALONE(), EMPTY(), EMPTY() },
	  .leader = NO_LEADER,
	  .words = { "recover" },
	  .says = { "consul-0   Running   remains   yes", "all servers will have the data of consul-0",
	            "write this raft/peers.json on consul-0: [{\"id\":\"",
	            "these servers have no data, and will join automatically: consul-1 and consul-2",
	            "\ndry run: nothing was changed; to perform the recovery, run:\n  kubectl consul recover --yes -n "
	            "consul\n" } },
	{ .name = "forced, with a copy",
	  .servers = { ALONE(), EMPTY(), { .no_pod = true } },
	  .leader = NO_LEADER,
	  .words = { "recover", "--force", "--save", "it's here" },
	  .settles = true,
	  .says = { "note: --force ignores this: consul-2 may return with its data",
	            "1 save the raft directory of consul-0 in it's here",
	            ":\n  kubectl consul recover --force --save 'it'\\''s here' --yes -n consul\n" } },
	{ .name = "help", .words = { "recover", "--help" }, .says = { "--save", "4 refused by a safety rule" } },
	{ .name = "an operand", .words = { "recover", "consul-0" }, .exit_code = 1, .says = { "error: " } },
};

static void run_case(struct play *play, const struct recover_case *c)
{
	struct cli_timeout timeout = { "5000ms" };
	const char *words[ARRAY_SIZE(c->words) + 2] = { "--timeout", timeout.text };

	if (!c->settles) {
		cli_run_on(play->cluster, c->words, &play->result);
		return;
	}
	memcpy(words + 2, c->words, sizeof(c->words));
	do
		cli_run_on(play->cluster, words, &play->result);
	while (cli_was_too_early(&timeout, &play->result, c->says[0]));
}

Test(recover, nothing_is_done_without_yes_or_in_spite_of_it)
{
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct recover_case *c = &cases[i];
		_cleanup_play_ struct play play = { .options = { .servers = c->servers, .leader = c->leader } };

		play_begin(&play);
		run_case(&play, c);
		cr_assert_eq(play.result.exit_code, c->exit_code, "%s: %d\n%s%s", c->name, play.result.exit_code,
		             play.result.output, play.result.error_output);
		for (size_t k = 0; k < ARRAY_SIZE(c->says) && c->says[k]; k++)
			cr_assert(strstr(play.result.output, c->says[k]) || cli_says(&play.result, c->says[k]),
			          "%s: no \"%s\" in\n%s%s", c->name, c->says[k], play.result.output,
			          play.result.error_output);
		cr_assert_eq(play.crashes, 0, "%s", c->name);
		cr_assert_eq(cluster_changes_writes(&play.changes), 0, "%s: something was written", c->name);
	}
}

/* --------------------------------------------------------------------------------------------- carried out */

static const struct cluster_server lost[] = { ALONE(), EMPTY(), EMPTY() };

Test(recover, yes_carries_it_out)
{
	_cleanup_play_ struct play play = { .options = { .servers = lost, .leader = NO_LEADER, .min_quorum = 2 } };

	run(&play, RUN_ARGV("recover", "--yes"), 0);
	cr_expect_eq(play.crashes, 1);
	cr_expect(str_starts_with(play.order, "consul-0 "), "%s", play.order);
	cr_expect(str_ends_with(play.order, " [{\"id\":\"5d3e4a62-66fb-3971-84a9-000000000000\","
	                                    "\"address\":\"10.244.0.2:8300\",\"non_voter\":false}] "),
	          "%s", play.order);
	cli_assert_says(&play.result, "started: write raft/peers.json on consul-0, and kill its Consul process");
	cli_assert_says(&play.result, "s: the cluster has a leader");
	cr_expect_not(cli_says(&play.result, "step 1"), "%s", play.result.error_output);
	cli_assert_says(&play.result, "HEALTHY consul/consul 3/3 voters");
	cr_expect_str_eq(cluster_changes_holder(&play.changes), "");
}

Test(recover, a_server_that_is_listed_as_leaving_at_the_very_end_joins_again)
{
	struct play plain = { .options = { .servers = lost, .leader = NO_LEADER, .min_quorum = 2 } };
	struct play late = plain;

	run(&plain, RUN_ARGV("recover", "--yes"), 0);
	late.leaving_from = plain.looks_since;
	play_end(&plain);

	run(&late, RUN_ARGV("recover", "--yes"), 0);
	cli_assert_says(&late.result, "rejoin consul-2 to the cluster");
	cli_assert_says(&late.result, "HEALTHY consul/consul 3/3 voters");
	play_end(&late);
}

static const char empty_tar[1024];

static void on_tar_while_the_log_grows(void *context, const struct exec_request *request, struct exec_answer *answer)
{
	struct play *play = context;

	(void)request;
	play->cluster->state.servers[0].lag--;
	answer->output = empty_tar;
	answer->output_length = sizeof(empty_tar);
}

Test(recover, a_copy_during_which_the_log_has_grown_is_not_kept)
{
	static const struct cluster_server behind[] = { ALONE(.lag = 1), EMPTY(), EMPTY() };
	struct play play = { .options = { .servers = behind, .leader = NO_LEADER, .min_quorum = 2 } };
	const struct apiserver_exec execs[] = {
		{ .pod = "*", .command = "*exec tar*", .make = on_tar_while_the_log_grows, .context = &play },
		{ .pod = "*", .command = "*od -An*" },
		{ 0 },
	};
	char directory[] = "/tmp/recover-XXXXXX";

	cr_assert(mkdtemp(directory));
	play_begin(&play);
	apiserver_add(cluster_api(play.cluster), NULL, execs, NULL);
	cli_run_on(play.cluster, RUN_ARGV("recover", "--yes", "--save", directory), &play.result);
	cr_expect_eq(play.result.exit_code, 1, "%s", play.result.error_output);
	cli_assert_says(&play.result, "the server's Raft log has changed since the plan was shown");
	cr_expect_eq(play.crashes, 0);
	cr_expect_eq(rmdir(directory), 0);
	play_end(&play);
}

Test(recover, without_a_snapshot_the_raft_directory_is_saved)
{
	static const struct apiserver_route routes[] = {
		{ .pod = "*", .path = "/v1/snapshot", .answer = { .status = 500, .body = "nothing new to snapshot" } },
		{ 0 }
	};
	static const struct apiserver_exec execs[] = {
		{ .pod = "*",
		  .command = "*exec tar*",
		  .answer = { .output = empty_tar, .output_length = sizeof(empty_tar) } },
		{ .pod = "*", .command = "*od -An*" },
		{ 0 },
	};
	_cleanup_play_ struct play play = { .options = { .servers = lost, .leader = NO_LEADER, .min_quorum = 2 } };
	char directory[] = "/tmp/recover-XXXXXX";
	_cleanup_free_ char *file = file_join(mkdtemp(directory), "a.snap"), *raft = xasprintf("%s.raft", file);
	_cleanup_free_ char *tar = file_join(raft, "consul-0.tar");

	play_begin(&play);
	apiserver_add(cluster_api(play.cluster), routes, execs, NULL);
	cli_run_on(play.cluster, RUN_ARGV("recover", "--yes", "--snapshot", file), &play.result);
	cr_expect_eq(play.result.exit_code, 0, "%s", play.result.error_output);
	cli_assert_says(&play.result, "a.snap was not written; the copy of the Raft directory serves as the backup");
	cr_expect_eq(play.crashes, 1);
	cr_expect(unlink(tar) == 0 && rmdir(raft) == 0 && rmdir(directory) == 0);
}

/* The StatefulSet, whose container takes variables from a Secret that does not exist. */
static void on_set(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct play *play = context;
	_cleanup_json_ cJSON *set = cluster_statefulset(&play->cluster->state, "consul");

	(void)request;
	json_set(json_at(set, "spec.template.spec.containers")->child, "envFrom",
	         cJSON_Parse("[{\"secretRef\":{\"name\":\"gone\"}}]"));
	scripted_answer(answer, set);
}

Test(recover, a_survivor_that_could_not_start_again_is_not_killed)
{
	struct play play = { .options = { .servers = lost, .leader = NO_LEADER } };
	const struct apiserver_route routes[] = {
		{ .method = "GET", .path = "*/statefulsets/consul", .make = on_set, .context = &play }, { 0 }
	};

	play_begin(&play);
	apiserver_add(cluster_api(play.cluster), routes, NULL, NULL);
	cli_run_on(play.cluster, RUN_ARGV("recover", "--yes"), &play.result);
	cr_expect_eq(play.result.exit_code, 4, "%s", play.result.error_output);
	cli_assert_says(&play.result, "consul-0 would not start again: secret/gone does not exist");
	cr_expect_eq(play.crashes, 0);
	play_end(&play);
}

Test(recover, a_crash_that_is_refused)
{
	_cleanup_play_ struct play play = { .options = { .servers = lost, .leader = NO_LEADER },
		                            .refuses_crash = true };

	run(&play, RUN_ARGV("recover", "--yes"), 1);
	cli_assert_says(&play.result, "to resume: kubectl consul recover --yes -n consul");
	cr_expect_str_eq(cluster_changes_holder(&play.changes), "");
}

Test(recover, another_run_holds_the_lease)
{
	_cleanup_play_ struct play play = { .options = { .servers = lost, .leader = NO_LEADER } };

	play.changes.holder = "jane@elsewhere (pid 1, scale 5)";
	play.changes.renews = true;
	run(&play, RUN_ARGV("recover", "--yes", "--timeout", "60s"), 4);
	cli_assert_says(&play.result, "jane@elsewhere");
	cli_assert_says(&play.result, "nothing was changed");
	cr_expect_eq(play.crashes, 0);
}

/* Where exec is not allowed nothing can be put in, and that is said. */
Test(recover, without_exec)
{
	static const struct cluster_server servers[] = { ALONE(.way = WAY_TUNNEL), EMPTY(.way = WAY_TUNNEL),
		                                         EMPTY(.way = WAY_TUNNEL) };
	_cleanup_play_ struct play play = { .options = { .servers = servers, .leader = NO_LEADER } };

	run(&play, RUN_ARGV("recover", "--yes", "--force"), 1);
	cli_assert_says(&play.result, "cannot read the data directory of consul-0");
	cr_expect_eq(play.crashes, 0);
}

/* Left by a run that was killed: a later start would throw everybody else out. */
Test(recover, a_file_that_waits_is_removed)
{
	for (int yes = 0; yes < 2; yes++) {
		_cleanup_play_ struct play play = { .waits = true };

		run(&play, yes ? RUN_ARGV("recover", "--yes") : RUN_ARGV("recover"), 0);
		cli_assert_says(&play.result, "remove the leftover raft/peers.json");
		cr_expect_eq(play.removals, yes);
		cr_expect_eq(play.crashes, 0);
		if (yes)
			cli_assert_says(&play.result, "HEALTHY consul/consul 3/3 voters");
	}
}
