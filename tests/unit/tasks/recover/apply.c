/* tasks/recover/apply.h: in a world of three servers that follows a script. */
#include <string.h>

#include <criterion/criterion.h>

#include "tasks/recover/apply.h"
#include "recovery_scene.h"
#include "util/buf.h"
#include "util/mem.h"

/* What an observation shows. */
enum shown {
	LOST,      /* consul-0 remains, the others are empty */
	RETURNING, /* consul-1 may come back: its pod is being made */
	LED,       /* consul-0 leads, and has itself as its only peer */
	LED_BY_1,  /* consul-1 does, without consul-0 among its peers */
	WAITING,   /* there is a leader all agree on, and a peers.json waits at consul-2 */
	LEFT_OPEN, /* the same as LED, and consul-0's peers.json waits */
	MISSED,    /* consul-0 leads the three of them, and consul-2 still has another peer set */
	MISSED_1,  /* the same with consul-1 */
	HEALED,    /* all have them */
	BLIND,     /* the observation fails for now */
	END,       /* the observation fails for good */
};

/* Everything the world did is a line of log. */
struct fake {
	const enum shown *looks; /* the last one stays */
	size_t look_count, looked;
	enum err_kind crash; /* how consul-0's crash ends; ERR_NONE: well */
	enum err_kind keep;
	int64_t now_ms;
	struct buf log;
};

static void shape(enum shown shown, struct recovery_scene *scene)
{
	recovery_scene_begin(scene, 3);
	if (shown == MISSED || shown == MISSED_1 || shown == HEALED) {
		recovery_scene_peers(scene, shown == MISSED_1 ? 1 : 2, shown == HEALED ? "012" : "01234");
		sample_lead(&scene->snapshot, 0);
		return;
	}
	scene->remains[0].peers_waiting = shown == LEFT_OPEN;
	if (shown == WAITING) {
		sample_lead(&scene->snapshot, 0);
		scene->remains[2].peers_waiting = true;
		return;
	}
	if (shown == RETURNING)
		recovery_scene_lose(scene, 1, 86400);
	else
		recovery_scene_empty(scene, 1);
	recovery_scene_empty(scene, 2);
	if (shown == LED || shown == LED_BY_1 || shown == LEFT_OPEN) {
		recovery_scene_peers(scene, 0, shown == LED_BY_1 ? "1" : "0");
		sample_lead(&scene->snapshot, 0);
	}
}

static enum shown shown_now(const struct fake *fake)
{
	return fake->looks[fake->looked < fake->look_count ? fake->looked : fake->look_count - 1];
}

static int fake_observe(void *context, struct cluster_state *ret_snapshot, struct err *err)
{
	struct fake *fake = context;
	enum shown shown = shown_now(fake);
	struct recovery_scene scene;

	fake->looked++;
	if (shown == BLIND || shown == END)
		return err_set(err, shown == BLIND ? ERR_UNREACHABLE : ERR_FORBIDDEN, "the API server is away");
	shape(shown, &scene);
	*ret_snapshot = scene.snapshot;
	scene.snapshot = (struct cluster_state)CLUSTER_STATE_INIT;
	recovery_scene_end(&scene);
	return 0;
}

static int fake_inspect(void *context, const struct cluster_state *seen, struct data_dir *ret_remains, struct err *err)
{
	struct fake *fake = context;
	struct recovery_scene scene;

	(void)err;
	fake->looked--;
	shape(shown_now(fake), &scene);
	fake->looked++;
	for (size_t i = 0; i < seen->server_count; i++) {
		ret_remains[i] = scene.remains[i];
		scene.remains[i] = (struct data_dir)DATA_DIR_INIT;
	}
	recovery_scene_end(&scene);
	return 0;
}

static int fake_keep(void *context, struct err *err)
{
	struct fake *fake = context;

	return fake->keep == ERR_NONE ? 0 : err_set(err, fake->keep, "somebody else has it");
}

static int fake_crash(void *context, const struct cluster_state *seen, struct crash_order *orders, size_t count,
                      struct err *err)
{
	struct fake *fake = context;

	cr_expect_eq(seen->server_count, 3);
	for (size_t i = 0; i < count; i++)
		buf_addf(&fake->log, "%lld crash %s %s %s\n", (long long)fake->now_ms, orders[i].pod,
		         orders[i].data_dir, orders[i].peers_json);
	if (fake->crash == ERR_NONE)
		return 0;
	err_set(&orders[0].err, fake->crash, "no luck");
	return err_set(err, fake->crash, "no luck");
}

static int fake_remove_peers(void *context, const struct cluster_state *seen, const struct crash_order *order,
                             struct err *err)
{
	struct fake *fake = context;

	(void)seen;
	(void)err;
	buf_addf(&fake->log, "%lld remove %s %s\n", (long long)fake->now_ms, order->pod, order->data_dir);
	return 0;
}

static int64_t fake_now_ms(void *context)
{
	return ((struct fake *)context)->now_ms;
}

static int fake_sleep(void *context, int64_t milliseconds, struct err *err)
{
	struct fake *fake = context;

	(void)err;
	fake->now_ms += milliseconds;
	cr_assert_lt(fake->now_ms, 3600000, "it does not end");
	return 0;
}

static void fake_tell(void *context, const struct reconcile_event *event)
{
	static const char *const words[] = { "step", "done", "wait", "note" };
	struct fake *fake = context;

	cr_expect_not_null(event->text);
	if (!event->again)
		buf_addf(&fake->log, "%lld %s: %s\n", (long long)fake->now_ms, words[event->kind], event->text);
}

#define FAKE(...)                                                                                                      \
	{                                                                                                              \
		.looks = (const enum shown[]){ __VA_ARGS__ },                                                          \
		.look_count = sizeof((const enum shown[]){ __VA_ARGS__ }) / sizeof(enum shown), .log = BUF_TEXT        \
	}

static const struct recovery_apply_options *options_of(struct fake *fake)
{
	static struct recovery_apply_options options;

	options = (struct recovery_apply_options){ .deadline_ms = 900000, .notify = fake_tell, .notify_context = fake };
	return &options;
}

static struct cluster_ops world_of(struct fake *fake)
{
	return (struct cluster_ops){
		.context = fake,
		.observe = fake_observe,
		.inspect = fake_inspect,
		.check_lease = fake_keep,
		.crash = fake_crash,
		.remove_peers = fake_remove_peers,
		.now_ms = fake_now_ms,
		.sleep = fake_sleep,
	};
}

/* Agrees to what shown would come to, and acts. */
static int run(struct fake *fake, enum shown agreed, bool *ret_begun, struct err *err)
{
	struct cluster_ops world = world_of(fake);
	struct recovery_scene scene;
	int status;

	shape(agreed, &scene);
	free(recovery_scene_judge(&scene));
	status = recovery_apply(&world, options_of(fake), &scene.recovery, ret_begun, err);
	recovery_scene_end(&scene);
	return status;
}

static void expect(struct fake *fake, const char *log)
{
	cr_expect_str_eq(buf_text(&fake->log), log, "got\n%s\nexpected\n%s", buf_text(&fake->log), log);
	buf_release(&fake->log);
}

#define CRASH "crash consul-0 /consul/data [{\"id\":\"id-0\",\"address\":\"10.0.0.10:8300\",\"non_voter\":false}]\n"
#define STEP  "step: write raft/peers.json on consul-0, and kill its Consul process\n"

Test(recovery_apply, one_server_gets_its_peers_and_leads)
{
	struct fake fake = FAKE(LOST, LOST, BLIND, LED);
	_cleanup_err_ struct err err = ERR_INIT;
	bool begun = false;

	cr_assert_eq(run(&fake, LOST, &begun, &err), 0, "%s", err.message);
	cr_expect(begun);
	expect(&fake, "0 " STEP "0 " CRASH
	              "0 wait: no leader yet: 1/3 voters · no leader · quorum of 2 lost\n1000 wait: cannot observe the "
	              "cluster: the API server is away\n2000 done: the cluster has a leader\n");
}

/* The recovery waits until the leader knows it. */
Test(recovery_apply, each_remaining_server_must_be_a_peer)
{
	struct fake fake = FAKE(LOST, LED_BY_1);
	_cleanup_err_ struct err err = ERR_INIT;
	bool begun = false;

	cr_assert_eq(run(&fake, LOST, &begun, &err), -1);
	cr_expect_eq(err.kind, ERR_TIMEOUT);
	cr_expect_str_eq(err.message,
	                 "timed out; last status: consul-0 is not yet listed as a Raft peer by the leader, consul-0");
	cr_expect(begun);
	cr_expect_eq(fake.now_ms, 421000, "the first check after 7 minutes and the time to load 4 KiB");
	buf_release(&fake.log);
}

Test(recovery_apply, what_was_agreed_to_must_still_hold)
{
	struct fake fake = FAKE(RETURNING);
	_cleanup_err_ struct err err = ERR_INIT;
	bool begun = true;

	cr_assert_eq(run(&fake, LOST, &begun, &err), -1);
	cr_expect_eq(err.kind, ERR_CONFLICT);
	cr_expect_not(begun);
	cr_expect(strstr(err.message, "consul-1 may return"), "%s", err.message);
	cr_expect_null(strstr(buf_text(&fake.log), "crash"));
	cr_expect_eq(fake.now_ms, RECOVERY_GRACE_MS);
	buf_release(&fake.log);
}

Test(recovery_apply, a_crash_that_was_not_done)
{
	struct fake fake = FAKE(LOST);
	_cleanup_err_ struct err err = ERR_INIT;
	bool begun = false;

	fake.crash = ERR_FORBIDDEN;
	cr_assert_eq(run(&fake, LOST, &begun, &err), -1);
	cr_expect_eq(err.kind, ERR_FORBIDDEN);
	expect(&fake, "0 " STEP "0 " CRASH "0 note: consul-0: no luck\n");
}

/* The connection ended, as it does when the container ends: the next observation tells. */
Test(recovery_apply, a_crash_that_may_have_been_done)
{
	struct fake fake = FAKE(LOST, LED);
	_cleanup_err_ struct err err = ERR_INIT;
	bool begun = false;

	fake.crash = ERR_UNREACHABLE;
	cr_assert_eq(run(&fake, LOST, &begun, &err), 0, "%s", err.message);
	expect(&fake, "0 " STEP "0 " CRASH "0 note: consul-0: no luck\n0 done: the cluster has a leader\n");
}

Test(recovery_apply, without_the_claim_nothing_is_done)
{
	struct fake fake = FAKE(LOST);
	_cleanup_err_ struct err err = ERR_INIT;
	bool begun = true;

	fake.keep = ERR_CONFLICT;
	cr_assert_eq(run(&fake, LOST, &begun, &err), -1);
	cr_expect_eq(err.kind, ERR_CONFLICT);
	cr_expect_not(begun);
	expect(&fake, "");
}

Test(recovery_apply, a_file_that_waits_is_removed)
{
	struct fake fake = FAKE(WAITING);
	_cleanup_err_ struct err err = ERR_INIT;
	bool begun = false;

	cr_assert_eq(run(&fake, WAITING, &begun, &err), 0, "%s", err.message);
	cr_expect(begun);
	expect(&fake, "0 step: remove the leftover raft/peers.json on consul-2\n0 remove consul-2 /consul/data\n0 "
	              "done: remove the leftover raft/peers.json on consul-2\n");
}

/* One observation, then the same for 20 s, then the end. */
static void script(struct fake *fake, enum shown *looks, enum shown first, enum shown then, enum shown end)
{
	*fake = (struct fake){ .looks = looks, .look_count = 23, .log = BUF_TEXT };
	for (size_t i = 0; i < 22; i++)
		looks[i] = i == 0 ? first : then;
	looks[22] = end;
}

/* The exec was lost after the file was written: at its next start the server would drop its peer set. */
Test(recovery_apply, a_file_that_a_lost_exec_has_left_behind_is_removed)
{
	struct fake fake;
	enum shown looks[23];
	_cleanup_err_ struct err err = ERR_INIT;
	bool begun = false;

	script(&fake, looks, LOST, LEFT_OPEN, LED);
	cr_assert_eq(run(&fake, LOST, &begun, &err), 0, "%s", err.message);
	expect(&fake, "0 " STEP "0 " CRASH
	              "0 wait: a raft/peers.json is still present on consul-0\n20000 step: remove the leftover "
	              "raft/peers.json on consul-0\n20000 remove consul-0 /consul/data\n20000 done: remove the "
	              "leftover raft/peers.json on consul-0\n21000 done: the cluster has a leader\n");
}

#define CRASH_2                                                                                                        \
	"crash consul-2 /consul/data [{\"id\":\"id-0\",\"address\":\"10.0.0.10:8300\",\"non_voter\":false},"           \
	"{\"id\":\"id-1\",\"address\":\"10.0.0.11:8300\",\"non_voter\":false},"                                        \
	"{\"id\":\"id-2\",\"address\":\"10.0.0.12:8300\",\"non_voter\":false}]\n"
#define STEP_2 "step: write raft/peers.json on consul-2, and kill its Consul process\n"

/* It gets the leader's; where that was lost, too, again. */
Test(recovery_apply, a_server_without_the_leaders_peers_gets_them)
{
	struct fake fake;
	enum shown looks[23];
	_cleanup_err_ struct err err = ERR_INIT;
	bool begun = false;

	script(&fake, looks, MISSED, MISSED, HEALED);
	cr_assert_eq(run(&fake, MISSED, &begun, &err), 0, "%s", err.message);
	cr_expect(begun);
	expect(&fake, "0 " STEP_2 "0 " CRASH_2 "0 wait: consul-2 does not have the same Raft peers as consul-0 yet\n"
	              "20000 " STEP_2 "20000 " CRASH_2 "21000 done: the cluster has a leader\n");
}

/* A change of the peers needs a moment to reach all servers: only a difference that lasts is mended. */
Test(recovery_apply, a_difference_that_passes_is_not_mended)
{
	enum shown looks[24];
	struct fake fake = { .looks = looks, .look_count = ARRAY_SIZE(looks), .log = BUF_TEXT };
	_cleanup_err_ struct err err = ERR_INIT;
	bool begun = false;

	for (size_t i = 0; i < ARRAY_SIZE(looks); i++)
		looks[i] = LED;
	looks[0] = looks[22] = MISSED;
	looks[23] = HEALED;
	cr_assert_eq(run(&fake, MISSED, &begun, &err), 0, "%s", err.message);
	expect(&fake,
	       "0 " STEP_2 "0 " CRASH_2 "0 wait: consul-2 is not yet listed as a Raft peer by the leader, consul-0\n"
	       "21000 wait: consul-2 does not have the same Raft peers as consul-0 yet\n"
	       "22000 done: the cluster has a leader\n");
}

/* ------------------------------------------------------------------------------------------- observing */

static int look(struct fake *fake, int64_t deadline_ms, struct recovery_observation *ret_look, struct err *err)
{
	struct cluster_ops world = world_of(fake);
	struct recovery_apply_options options = *options_of(fake);

	options.deadline_ms = deadline_ms;
	return recovery_observe(&world, &options, ret_look, err);
}

Test(recovery_apply, a_reason_that_may_pass_is_waited_for)
{
	struct fake fake = FAKE(BLIND, RETURNING, RETURNING, LOST);
	struct recovery_observation seen = RECOVERY_OBSERVATION_INIT;
	_cleanup_err_ struct err err = ERR_INIT;

	cr_assert_eq(look(&fake, 900000, &seen, &err), 0, "%s", err.message);
	cr_expect_eq(seen.recovery.kind, RECOVERY_GO);
	cr_expect_eq(fake.now_ms, 3000);
	cr_expect_eq(fake.looked, 4);
	recovery_observation_release(&seen);
	buf_release(&fake.log);
}

/* The peers change: other servers lack the leader's than before. */
Test(recovery_apply, a_new_difference_gets_its_time)
{
	enum shown looks[16];
	struct fake fake = { .looks = looks, .look_count = ARRAY_SIZE(looks), .log = BUF_TEXT };
	struct recovery_observation seen = RECOVERY_OBSERVATION_INIT;
	_cleanup_err_ struct err err = ERR_INIT;

	for (size_t i = 0; i < ARRAY_SIZE(looks); i++)
		looks[i] = i < 15 ? MISSED : MISSED_1;
	cr_assert_eq(look(&fake, 900000, &seen, &err), 0, "%s", err.message);
	cr_expect_eq(seen.recovery.kind, RECOVERY_TIDY);
	cr_expect_eq(fake.now_ms, 15000 + RECOVERY_GRACE_MS);
	recovery_observation_release(&seen);
	buf_release(&fake.log);
}

Test(recovery_apply, a_reason_that_does_not_pass_is_reported_in_time)
{
	static const int64_t deadlines[] = { 900000, 12000, 1000 }, ends[] = { RECOVERY_GRACE_MS, 7000, 0 };

	for (size_t i = 0; i < ARRAY_SIZE(deadlines); i++) {
		struct fake fake = FAKE(RETURNING);
		struct recovery_observation seen = RECOVERY_OBSERVATION_INIT;
		_cleanup_err_ struct err err = ERR_INIT;

		cr_assert_eq(look(&fake, deadlines[i], &seen, &err), 0, "%s", err.message);
		cr_expect_eq(seen.recovery.kind, RECOVERY_REFUSED);
		cr_expect_eq(fake.now_ms, ends[i], "%zu: %d", i, (int)fake.now_ms);
		recovery_observation_release(&seen);
		buf_release(&fake.log);
	}
}

/* --force does not ignore what passes by itself; a user who has confirmed the plan has waited for that already. */
Test(recovery_apply, what_may_pass_is_waited_for_before_it_is_forced)
{
	struct fake fake = FAKE(RETURNING);
	struct cluster_ops world = world_of(&fake);
	struct recovery_apply_options options = *options_of(&fake);
	struct recovery_observation seen = RECOVERY_OBSERVATION_INIT;
	_cleanup_err_ struct err err = ERR_INIT;
	bool begun = false;

	options.recovery.force = true;
	cr_assert_eq(recovery_observe(&world, &options, &seen, &err), 0, "%s", err.message);
	cr_expect_eq(seen.recovery.kind, RECOVERY_GO);
	cr_expect_eq(fake.now_ms, RECOVERY_GRACE_MS);
	cr_expect_eq(recovery_apply(&world, &options, &seen.recovery, &begun, &err), -1);
	cr_expect_not_null(strstr(buf_text(&fake.log), "20000 crash consul-0"));
	recovery_observation_release(&seen);
	buf_release(&fake.log);
}

Test(recovery_apply, an_observation_that_fails_for_good)
{
	struct fake fake = FAKE(END);
	struct recovery_observation seen = RECOVERY_OBSERVATION_INIT;
	_cleanup_err_ struct err err = ERR_INIT;

	cr_assert_eq(look(&fake, 900000, &seen, &err), -1);
	cr_expect_eq(err.kind, ERR_FORBIDDEN);
	cr_expect_eq(fake.looked, 1);
	recovery_observation_release(&seen);
	buf_release(&fake.log);
}
