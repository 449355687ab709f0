/*
 * A Lease is ours if holder and acquireTime are: two containers may have the same holder text (user and process id),
 * and if the answer to a write was lost, we know what it wrote.
 */
#include "kube/objects/lease.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "kube/rest/resource.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* One request. */
#define CALL_MS ((int64_t)5000)
/* How often another holder's lease is read, or ours is checked; and the pause after a conflict. */
#define LOOK_MS     ((int64_t)1000)
#define CONFLICT_MS ((int64_t)50)
/* How often a renewal or release is repeated because the object has changed. */
#define ROUNDS_MAX 3
/* The largest difference between two machines' clocks that is expected. */
#define CLOCKS_APART_S ((int64_t)60)
#define HOLDER_SHOWN   ((size_t)200)

struct kube_lease {
	struct kube_client *client;
	char *namespace_name;
	char *name;
	char *holder;
	int64_t duration_s;
	int64_t (*now_ms)(void);
	char *list_path;
	char *path;
	char *acquired; /* the acquireTime that we write; NULL: kube_lease_take was not called */
	cJSON *object;  /* as it was last read; NULL: it does not exist, or was not read */
	bool held;
	int64_t renewed_ms; /* when the last renewal was sent; monotonic */

	/* The renewal, which runs beside whatever else the loop does. */
	struct loop_timer *timer;
	struct kube_call call;
	char *body;
	bool is_renewing;
	int rounds;
	int64_t begun_ms;
	int64_t deadline_ms;
	struct err problem; /* of the last one; empty: it succeeded */
};

static void on_timer(void *context);

static void stop_renewing(struct kube_lease *lease)
{
	kube_client_cancel(lease->client, &lease->call);
	kube_call_release(&lease->call);
	replace_string(&lease->body, NULL);
	loop_timer_set(lease->timer, CLOCK_NEVER);
	lease->is_renewing = false;
}

static struct command_target target_of(const struct kube_lease *lease)
{
	return kube_client_target(lease->client, lease->namespace_name, NULL);
}

struct kube_lease *kube_lease_new(struct kube_client *client, const struct kube_lease_options *options)
{
	struct kube_lease *lease = xcalloc(1, sizeof(*lease));

	lease->client = client;
	lease->namespace_name = xstrdup(options->namespace_name);
	lease->name = xstrdup(options->name);
	lease->holder = str_utf8(options->holder);
	lease->duration_s = options->duration_s > 0 ? options->duration_s : KUBE_LEASE_DURATION_S;
	lease->now_ms = options->now_ms ? options->now_ms : clock_monotonic_ms;
	lease->list_path = kube_list_path(KUBE_LEASES, options->namespace_name, NULL);
	lease->path = kube_object_path(KUBE_LEASES, options->namespace_name, options->name);
	lease->timer = loop_timer_new(kube_client_loop(client), on_timer, lease);
	return lease;
}

void kube_lease_free(struct kube_lease *lease)
{
	if (!lease)
		return;
	stop_renewing(lease);
	loop_timer_free(lease->timer);
	err_release(&lease->problem);
	free(lease->namespace_name);
	free(lease->name);
	free(lease->holder);
	free(lease->list_path);
	free(lease->path);
	free(lease->acquired);
	cJSON_Delete(lease->object);
	free(lease);
}

/* --------------------------------------------------------------------------------------- its fields */

static const char *holder_of(const struct kube_lease *lease)
{
	const char *holder = json_string_at(lease->object, "spec.holderIdentity");

	return holder ? holder : "";
}

static const char *acquired_at(const struct kube_lease *lease)
{
	const char *acquired = json_string_at(lease->object, "spec.acquireTime");

	return acquired ? acquired : "";
}

static bool is_ours(const struct kube_lease *lease)
{
	return str_equal(holder_of(lease), lease->holder) && str_equal(acquired_at(lease), lease->acquired);
}

static bool is_others(const struct kube_lease *lease)
{
	return *holder_of(lease) && !is_ours(lease);
}

/* "alice@workstation (pid 1234, scale 5), since 2024-05-01T10:00:00Z", fit for a terminal. */
static char *name_holder(const struct kube_lease *lease)
{
	_cleanup_free_ char *holder = str_visible(holder_of(lease), HOLDER_SHOWN);
	_cleanup_free_ char *since = NULL;
	int64_t since_s;

	if (clock_parse_rfc3339(acquired_at(lease), &since_s) < 0)
		return TAKE(holder);
	since = clock_format_rfc3339(since_s);
	return xasprintf("%s, since %s", holder, since);
}

static int64_t duration_ms_of(const struct kube_lease *lease)
{
	int64_t seconds = json_int_at(lease->object, "spec.leaseDurationSeconds", 0);

	/* Without a duration our own applies. */
	return (seconds > 0 && seconds <= INT32_MAX ? seconds : KUBE_LEASE_DURATION_S) * 1000;
}

/* ---------------------------------------------------------------------------------------- requests */

static void replace_object(struct kube_lease *lease, cJSON *object)
{
	cJSON_Delete(lease->object);
	lease->object = object;
}

static struct kube_call call_of(const struct kube_lease *lease, enum kube_method method, const char *body)
{
	return (struct kube_call){ .method = method,
		                   .path = method == KUBE_POST ? lease->list_path : lease->path,
		                   .body = body };
}

/* The answer becomes lease->object. A GET may find that there is none. */
static int take_answer(struct kube_lease *lease, struct kube_call *call, struct err *err)
{
	if (call->method == KUBE_GET && call->err.kind == ERR_NOT_FOUND) {
		replace_object(lease, NULL);
		return 0;
	}
	if (err_move(err, &call->err) < 0)
		return -1;
	/* Without a version we would not notice that another program was faster. */
	if (str_is_empty(json_string_at(call->json, "metadata.resourceVersion")))
		return err_set(err, ERR_PROTOCOL, "%s %s: the answer is not a Lease with a resourceVersion",
		               kube_method_name(call->method), call->path);
	replace_object(lease, TAKE(call->json));
	return 0;
}

static int exchange(struct kube_lease *lease, enum kube_method method, const cJSON *body, int64_t deadline_ms,
                    struct err *err)
{
	_cleanup_free_ char *text = body ? json_text(body) : NULL;
	_cleanup_(kube_call_release) struct kube_call call = call_of(lease, method, text);

	if (kube_client_try(lease->client, &call, clock_sooner(deadline_ms, CALL_MS), err) < 0)
		return -1;
	return take_answer(lease, &call, err);
}

/* Reads the Lease, which may not exist. */
static int read_lease(struct kube_lease *lease, int64_t deadline_ms, struct err *err)
{
	return exchange(lease, KUBE_GET, NULL, deadline_ms, err);
}

/* A MicroTime of now. */
static char *micro_time(void)
{
	struct timespec now;
	_cleanup_free_ char *seconds = NULL;

	clock_gettime(CLOCK_REALTIME, &now);
	seconds = clock_format_rfc3339(now.tv_sec);
	seconds[strcspn(seconds, "Z")] = '\0';
	return xasprintf("%s.%06ldZ", seconds, now.tv_nsec / 1000);
}

/* The object with us as the holder; other fields stay. */
static cJSON *claimed(const struct kube_lease *lease)
{
	cJSON *body = cJSON_Duplicate(lease->object, true), *spec;
	int64_t transitions = json_int_at(body, "spec.leaseTransitions", 0);
	_cleanup_free_ char *now = micro_time();

	if (!body)
		body = json_object("apiVersion", json_string("coordination.k8s.io/v1"), "kind", json_string("Lease"),
		                   "metadata",
		                   json_object("name", json_string(lease->name), "namespace",
		                               json_string(lease->namespace_name), NULL),
		                   NULL);
	else if (!is_ours(lease))
		transitions++;
	if (!cJSON_IsObject(json_get(body, "spec")))
		json_set(body, "spec", cJSON_CreateObject());
	spec = json_member(body, "spec");
	json_set(spec, "holderIdentity", json_string(lease->holder));
	json_set(spec, "leaseDurationSeconds", json_int(lease->duration_s));
	json_set(spec, "acquireTime", json_string(lease->acquired));
	json_set(spec, "renewTime", json_string(now));
	json_set(spec, "leaseTransitions", json_int(transitions));
	return body;
}

/* Takes it. ERR_CONFLICT: it is no longer as in lease->object. */
static int claim(struct kube_lease *lease, int64_t deadline_ms, struct err *err)
{
	_cleanup_json_ cJSON *body = claimed(lease);
	int64_t begun_ms = lease->now_ms();

	if (exchange(lease, lease->object ? KUBE_PUT : KUBE_POST, body, deadline_ms, err) < 0)
		return -1;
	lease->held = true;
	lease->renewed_ms = begun_ms;
	return 0;
}

/* Another write was faster. It may have been ours, or a change of a label. */
static bool has_changed(const struct err *problem)
{
	return problem->kind == ERR_CONFLICT || problem->kind == ERR_NOT_FOUND;
}

/* Compares the clocks of two machines: good enough to show, not to take the lease. */
static bool is_long_over(const struct kube_lease *lease)
{
	const char *renewed = json_string_at(lease->object, "spec.renewTime");
	int64_t renewed_s;

	return renewed && clock_parse_rfc3339(renewed, &renewed_s) == 0 &&
	       time(NULL) - renewed_s > duration_ms_of(lease) / 1000 + CLOCKS_APART_S;
}

int kube_lease_peek(struct kube_lease *lease, int64_t deadline_ms, char **ret_holder, struct err *err)
{
	assert(!lease->acquired);
	if (read_lease(lease, deadline_ms, err) < 0)
		return -1;
	*ret_holder = is_others(lease) && !is_long_over(lease) ? name_holder(lease) : NULL;
	return 0;
}

/* ------------------------------------------------------------------------------------------ taking */

/* Another holder's lease. */
struct watch {
	char *seen; /* identifies the last renewal; "": no holder; NULL: not read yet */
	int64_t since_ms;
	int64_t quiet_ms;
	int64_t left_ms;
};

static char *renewal(const struct kube_lease *lease)
{
	const char *renewed = json_string_at(lease->object, "spec.renewTime");

	return xasprintf("%s\n%s\n%s", holder_of(lease), acquired_at(lease), renewed ? renewed : "");
}

static int refuse(const struct kube_lease *lease, struct err *err)
{
	_cleanup_free_ char *holder = name_holder(lease);

	err_set(err, ERR_REFUSED, "another user is changing this: lease \"%s\" is held by %s", lease->name, holder);
	return printed_hint(err, target_of(lease),
	                    "wait until that is done; see: kubectl get lease %s {namespace} -o yaml", lease->name);
}

/* lease->object was read at asked_ms or later. */
static int watch_holder(const struct kube_lease *lease, struct watch *watch, int64_t asked_ms, struct err *err)
{
	_cleanup_free_ char *now = renewal(lease);

	if (watch->seen && !str_equal(watch->seen, now))
		return refuse(lease, err);
	if (!watch->seen) {
		watch->seen = TAKE(now);
		watch->since_ms = lease->now_ms();
	}
	watch->quiet_ms = asked_ms > watch->since_ms ? asked_ms - watch->since_ms : 0;
	watch->left_ms = duration_ms_of(lease) - watch->quiet_ms;
	return 0;
}

/* Reads the lease, and takes it if it is free or has expired. *ret_taken is false if another holder has it. */
static int try_to_take(struct kube_lease *lease, struct watch *watch, int64_t deadline_ms, bool *ret_taken,
                       struct err *err)
{
	int64_t asked_ms = lease->now_ms();

	bool is_new;

	*ret_taken = false;
	if (read_lease(lease, deadline_ms, err) < 0)
		return -1;
	is_new = !lease->object;
	if (is_others(lease)) {
		if (watch_holder(lease, watch, asked_ms, err) < 0)
			return -1;
		if (watch->left_ms > 0)
			return 0;
	} else if (!watch->seen) {
		watch->seen = xstrdup("");
	}
	if (claim(lease, deadline_ms, err) < 0)
		return -1;
	/* Renews a new lease at once: if that is forbidden, the user learns it before anything is changed. */
	if (is_new && claim(lease, deadline_ms, err) < 0)
		return -1;
	*ret_taken = true;
	return 0;
}

static bool is_transient(const struct kube_lease *lease, const struct err *problem, const struct watch *watch)
{
	/* Not found, though it was just read: deleted in between. */
	return problem->kind == ERR_CONFLICT || (problem->kind == ERR_NOT_FOUND && lease->object) ||
	       (watch->seen && err_is_transient(problem));
}

/* Takes problem over. */
static int explain_failure(const struct kube_lease *lease, const char *what, struct err *problem, struct err *err)
{
	if (problem->kind == ERR_REFUSED || problem->kind == ERR_INTERRUPTED)
		return err_move(err, problem);
	err_wrap(problem, "cannot %s lease \"%s\"", what, lease->name);
	/* Names all permissions at once. */
	if (problem->kind == ERR_FORBIDDEN)
		replace_string(&problem->hint,
		               printed_text(target_of(lease),
		                            "a Role must allow \"get\", \"create\" and \"update\" on \"leases\" of "
		                            "API group \"coordination.k8s.io\"; check: kubectl auth can-i update "
		                            "leases.coordination.k8s.io {namespace}"));
	return err_move(err, problem);
}

static int time_is_up(const struct kube_lease *lease, const struct err *problem, struct err *err)
{
	_cleanup_free_ char *holder = name_holder(lease);

	if (err_is_set(problem))
		return err_set(err, ERR_TIMEOUT, "cannot take lease \"%s\" in time: %s", lease->name, problem->message);
	return err_set(err, ERR_TIMEOUT, "cannot take lease \"%s\" in time: it may still be held by %s", lease->name,
	               holder);
}

/* Waits until the next attempt. problem is empty while another holder has the lease. */
static int wait_for_turn(struct kube_lease *lease, const struct watch *watch, const struct err *problem,
                         int64_t deadline_ms, struct err *err)
{
	int64_t pause_ms = has_changed(problem) ? CONFLICT_MS : LOOK_MS;

	if (!err_is_set(problem) && watch->left_ms < pause_ms)
		pause_ms = watch->left_ms;
	/* There is no time for another attempt. */
	if (deadline_ms - clock_monotonic_ms() <= pause_ms)
		return time_is_up(lease, problem, err);
	return loop_sleep(kube_client_loop(lease->client), pause_ms, err);
}

static int take(struct kube_lease *lease, struct watch *watch, int64_t deadline_ms, kube_lease_waiting *waiting,
                void *context, struct err *err)
{
	for (;;) {
		_cleanup_err_ struct err problem = ERR_INIT;
		bool taken;

		if (try_to_take(lease, watch, deadline_ms, &taken, &problem) < 0) {
			if (!is_transient(lease, &problem, watch))
				return explain_failure(lease, "take", &problem, err);
		} else if (taken) {
			return 0;
		} else if (waiting) {
			_cleanup_free_ char *holder = str_visible(holder_of(lease), HOLDER_SHOWN);

			waiting(context, holder, watch->quiet_ms, watch->left_ms);
		}
		if (wait_for_turn(lease, watch, &problem, deadline_ms, err) < 0)
			return -1;
	}
}

int kube_lease_take(struct kube_lease *lease, int64_t deadline_ms, kube_lease_waiting *waiting, void *context,
                    struct err *err)
{
	struct watch watch = { 0 };
	int status;

	assert(!lease->held);
	/* The same for all attempts, because one whose answer was lost may have succeeded. */
	replace_string(&lease->acquired, micro_time());
	status = take(lease, &watch, deadline_ms, waiting, context, err);
	lease->held = status == 0;
	if (lease->held)
		loop_timer_set(lease->timer, clock_monotonic_ms() + LOOK_MS);
	free(watch.seen);
	return status;
}

/* ------------------------------------------------------------------------------- keeping, giving back */

static int notify_lost(const struct kube_lease *lease, struct err *err)
{
	_cleanup_free_ char *holder = name_holder(lease);

	err_set(err, ERR_CONFLICT, "lease \"%s\" was taken over by %s", lease->name, holder);
	return printed_hint(err, target_of(lease), "see: kubectl get lease %s {namespace} -o yaml", lease->name);
}

static void on_renewal_step(void *context, struct kube_call *call);

/* A claim, or (after a conflict) a check of who has it now. */
static void start_step(struct kube_lease *lease, bool claims)
{
	enum kube_method method = !claims ? KUBE_GET : lease->object ? KUBE_PUT : KUBE_POST;

	kube_call_release(&lease->call);
	replace_string(&lease->body, claims ? json_text_take(claimed(lease)) : NULL);
	lease->call = call_of(lease, method, lease->body);
	lease->begun_ms = lease->now_ms();
	kube_client_start(lease->client, &lease->call, clock_sooner(lease->deadline_ms, CALL_MS), on_renewal_step,
	                  lease);
}

/* Takes it again if it has no holder, or was deleted. */
static void on_renewal_step(void *context, struct kube_call *call)
{
	struct kube_lease *lease = context;
	bool has_claimed = call->method != KUBE_GET;

	if (take_answer(lease, call, &lease->problem) < 0) {
		if (has_claimed && has_changed(&lease->problem) && ++lease->rounds < ROUNDS_MAX) {
			err_release(&lease->problem);
			start_step(lease, false);
			return;
		}
	} else if (has_claimed) {
		lease->renewed_ms = lease->begun_ms;
	} else if (is_others(lease)) {
		lease->held = false;
	} else {
		start_step(lease, true);
		return;
	}
	lease->is_renewing = false;
}

static void renew_if_due(struct kube_lease *lease, int64_t deadline_ms)
{
	if (!lease->held || lease->is_renewing || lease->now_ms() - lease->renewed_ms < lease->duration_s * 1000 / 3)
		return;
	err_release(&lease->problem);
	lease->is_renewing = true;
	lease->rounds = 0;
	lease->deadline_ms = deadline_ms;
	start_step(lease, true);
}

static void on_timer(void *context)
{
	struct kube_lease *lease = context;

	renew_if_due(lease, CLOCK_NEVER);
	loop_timer_set(lease->timer, clock_monotonic_ms() + LOOK_MS);
}

static bool has_renewed(void *context)
{
	const struct kube_lease *lease = context;

	return !lease->is_renewing;
}

int kube_lease_keep(struct kube_lease *lease, int64_t deadline_ms, struct err *err)
{
	int64_t duration_ms = lease->duration_s * 1000, passed_ms;
	_cleanup_err_ struct err problem = ERR_INIT;

	assert(lease->acquired);
	/* A renewal that has begun already may have lost its time to a login. Each request ends by itself. */
	for (int tries = lease->is_renewing ? 2 : 1; tries > 0; tries--) {
		renew_if_due(lease, deadline_ms);
		if (loop_run(kube_client_loop(lease->client), has_renewed, lease, CLOCK_NEVER, err) < 0)
			return -1;
	}
	if (!lease->held)
		return notify_lost(lease, err);
	if (err_move(&problem, &lease->problem) == 0)
		return 0;
	/* Waiting does not grant a permission. */
	if (problem.kind == ERR_FORBIDDEN)
		return explain_failure(lease, "renew", &problem, err);
	passed_ms = lease->now_ms() - lease->renewed_ms;
	if (passed_ms < duration_ms - duration_ms / 2)
		return 0;
	return err_set(err, ERR_UNAVAILABLE,
	               "lease \"%s\" could not be renewed for %lld s, and another user may have it: %s", lease->name,
	               (long long)passed_ms / 1000, problem.message);
}

/* Returns 0 if there is nothing to give back. */
static int give_back(struct kube_lease *lease, int64_t deadline_ms, struct err *err)
{
	_cleanup_json_ cJSON *body = NULL;

	if (!lease->held && read_lease(lease, deadline_ms, err) < 0)
		return -1;
	lease->held = false;
	if (!is_ours(lease))
		return 0;
	body = cJSON_Duplicate(lease->object, true);
	json_set(json_member(body, "spec"), "holderIdentity", NULL);
	return exchange(lease, KUBE_PUT, body, deadline_ms, err);
}

void kube_lease_release(struct kube_lease *lease, int64_t deadline_ms)
{
	stop_renewing(lease);
	for (int round = 0; lease->acquired && round < ROUNDS_MAX; round++) {
		_cleanup_err_ struct err problem = ERR_INIT;

		if (give_back(lease, deadline_ms, &problem) == 0 || !has_changed(&problem))
			break;
	}
	lease->held = false;
	replace_string(&lease->acquired, NULL);
}
