/* consul/observe/store.h against the scripted API server. */
#include "consul/observe/store.h"

#include <criterion/criterion.h>

#include "consul/observe/events.h"
#include "unit/kube/connected.h"
#include "util/clock.h"

static const struct apiserver_route routes[] = {
	{ .path = "*/secrets/known", .answer = { .body = "{\"kind\":\"Secret\"}" } },
	{ .path = "*/secrets/denied", .answer = { .status = 403, .body = STATUS_FAILURE(403, "Forbidden", "no") } },
	{ .path = "*/secrets/silent", .answer = { .fault = FAULT_SILENCE } },
	{ .path = "*/events", .answer = { .body = "{\"items\":[]}" } },
	{ 0 },
};

static struct connected world;
static struct store *store;
static struct gaps gaps;

static void set_up(void)
{
	connected_start(&world, &(struct apiserver_options){ .routes = routes });
	store = store_new(world.client, soon_ms(LONG_MS));
}

static void tear_down(void)
{
	gaps_release(&gaps);
	store_free(store);
	connected_stop(&world);
}

TestSuite(store, .init = set_up, .fini = tear_down);

static struct store_entry *get_secret(const char *name)
{
	return store_get(store, KUBE_SECRETS, "consul", name);
}

static size_t count_requests(void)
{
	cr_assert_eq(store_wait(store, &world.err), 0);
	return apiserver_count(world.server, "GET", "/api*");
}

Test(store, sends_each_request_once)
{
	const struct store_entry *warnings = events_request(store, "consul", EVENTS_WARNINGS);
	const struct store_entry *denied = get_secret("denied");

	cr_assert_eq(events_request(store, "consul", EVENTS_WARNINGS), warnings);
	cr_assert_eq(count_requests(), 2);
	cr_assert_eq(events_request(store, "consul", EVENTS_WARNINGS), warnings);
	cr_assert_eq(get_secret("denied"), denied);
	cr_assert_neq(events_request(store, "shop", EVENTS_WARNINGS), warnings);
	cr_assert_eq(count_requests(), 3);
}

Test(store, an_object_also_answers_the_request_for_its_metadata)
{
	const struct store_entry *whole = get_secret("known");

	cr_assert_eq(store_get_metadata(store, KUBE_SECRETS, "consul", "known"), whole);
	cr_assert_eq(count_requests(), 1);
}

Test(store, metadata_never_answers_the_request_for_an_object)
{
	const struct store_entry *metadata = store_get_metadata(store, KUBE_SECRETS, "consul", "known");

	cr_assert_null(store_find(store, KUBE_SECRETS, "consul", "known"));
	cr_assert_neq(get_secret("known"), metadata);
	cr_assert_eq(count_requests(), 2);
}

Test(store, a_forgotten_request_is_sent_again)
{
	struct store_entry *first = get_secret("known");

	cr_assert_eq(count_requests(), 1);
	store_forget(first);
	cr_assert_neq(get_secret("known"), first);
	cr_assert_eq(count_requests(), 2);
}

Test(store, a_later_phase_repeats_only_the_requests_that_may_now_succeed)
{
	const struct store_entry *silent = store_optional(get_secret("silent"));
	const struct store_entry *denied = get_secret("denied"), *known = get_secret("known");

	cr_assert_eq(store_wait_required(store, &world.err), 0);
	store_cancel_all(store);
	cr_assert_eq(get_secret("silent"), silent);
	store_allow_retries(store);
	cr_assert_neq(get_secret("silent"), silent);
	cr_assert_eq(get_secret("denied"), denied);
	cr_assert_eq(get_secret("known"), known);
}

Test(store, only_a_missing_object_is_null_without_a_gap)
{
	const struct store_entry *known = get_secret("known"), *missing = get_secret("missing");
	const struct store_entry *denied = get_secret("denied"), *jobs = store_list(store, KUBE_JOBS, "consul", NULL);

	cr_assert_eq(count_requests(), 4);
	cr_assert_not_null(store_read(known, &gaps, GAP_CAUSES, "known", NULL));
	cr_assert_null(store_read(missing, &gaps, GAP_CAUSES, "missing", NULL));
	cr_assert_eq(gaps.count, 0);
	cr_assert_null(store_read(denied, &gaps, GAP_CAUSES, "denied", "permission denied"));
	cr_assert_null(store_read(jobs, &gaps, GAP_CAUSES, "jobs", NULL));
	cr_assert_eq(gaps.count, 2);
	cr_assert_eq(gaps.items[0].reason, GAP_DENIED);
	cr_assert_str_eq(gaps.items[0].err.message, "permission denied");
	cr_assert_eq(gaps.items[1].reason, GAP_NOT_AVAILABLE);
}

Test(store, an_optional_request_delays_no_other_and_becomes_a_gap)
{
	const struct store_entry *silent = store_optional(get_secret("silent")), *denied = get_secret("denied");

	cr_assert_eq(store_wait_required(store, &world.err), 0);
	cr_assert_not(store_is_idle(store));
	cr_assert_eq(store_wait_until(store, clock_monotonic_ms(), &world.err), 0);
	cr_assert_null(store_read_visible(denied, &gaps, GAP_CAUSES, "denied"));
	cr_assert_null(store_read_visible(silent, &gaps, GAP_CAUSES, "silent"));
	cr_assert_eq(gaps.count, 1);
	cr_assert_eq(gaps.items[0].reason, GAP_TIMED_OUT);
}

static void request_warnings(void *count)
{
	(*(int *)count)++;
	events_request(store, "consul", EVENTS_WARNINGS);
}

Test(store, a_follower_runs_once_unless_its_request_is_canceled)
{
	int count = 0;

	store_then(store_optional(get_secret("silent")), request_warnings, &count);
	store_then(get_secret("known"), request_warnings, &count);
	cr_assert_eq(store_wait_required(store, &world.err), 0);
	cr_assert_not_null(store_peek(events_request(store, "consul", EVENTS_WARNINGS)));
	store_cancel_all(store);
	cr_assert_eq(count, 1);
	store_then(get_secret("known"), request_warnings, &count);
	cr_assert_eq(count, 2);
}

Test(store, a_gap_with_a_key_keeps_its_first_error)
{
	const struct store_entry *missing = get_secret("missing"), *denied = get_secret("denied");
	const struct store_entry *silent = store_optional(get_secret("silent"));

	cr_assert_eq(store_wait_required(store, &world.err), 0);
	store_cancel_all(store);
	cr_assert_null(store_read_keyed(missing, &gaps, GAP_KEY_LEASE));
	cr_assert_not(gaps_have(&gaps, GAP_KEY_LEASE));
	cr_assert_not(gaps_have_failure(&gaps, GAP_KEY_LEASE));
	cr_assert_null(store_read_keyed(denied, &gaps, GAP_KEY_CLAIMS));
	cr_assert_null(store_read_keyed(silent, &gaps, GAP_KEY_CLAIMS));
	cr_assert_null(store_read_keyed(silent, &gaps, GAP_KEY_LEASE));
	cr_assert_str_eq(gaps_error(&gaps, GAP_KEY_CLAIMS)->message, store_error(denied)->message);
	cr_assert_not(gaps_have_failure(&gaps, GAP_KEY_CLAIMS));
	cr_assert(gaps_have_failure(&gaps, GAP_KEY_LEASE));
}

Test(store, the_key_decides_whether_health_lists_a_denial)
{
	const struct store_entry *denied = get_secret("denied");
	_cleanup_gaps_ struct gaps plain = { 0 }, deep = { 0 };

	cr_assert_eq(count_requests(), 1);
	store_read_keyed(denied, &gaps, GAP_KEY_CLAIMS);
	store_read_keyed(denied, &gaps, GAP_KEY_POLICIES);
	store_read_keyed(denied, &gaps, GAP_KEY_LEASE);
	store_read_keyed(denied, &gaps, GAP_KEY_JOBS);
	gaps_add_reported(&plain, &gaps, false);
	gaps_add_reported(&deep, &gaps, true);
	cr_assert_eq(plain.count, 1);
	cr_assert_str_eq(plain.items[0].err.message, GAP_NO_LIST);
	cr_assert_eq(deep.count, 2);
	cr_assert_str_eq(deep.items[1].subject, "NetworkPolicies");
}
