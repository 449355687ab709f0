#include "consul/health/evidence/onset.h"

#include <inttypes.h>

#include "util/clock.h"
#include "util/mem.h"

enum {
	CHANGE_S = 3600,
	START_S = 30,
	SKEW_S = 5,    /* The times of runs come from the user's clock. */
	EFFECT_S = 20, /* A change within this time after a Helm revision is a part of that revision. */
};

/* The latest change before an error. */
struct latest {
	int64_t error_at;
	int64_t at, lasted_until;
	char *text;
};

char *onset_text(const struct onset *onset, int64_t now_s)
{
	const struct log_times *times = &onset->times;
	const int64_t pause_s = times->bursts > 1 ? (times->last_at - times->first_at) / (times->bursts - 1) : 0;
	const bool has_whole_pod = onset->pod && onset->pod->created_at >= onset->read_from;
	const bool is_first =
	    onset->read_from > 0 && (has_whole_pod || times->first_at - onset->read_from > 2 * pause_s + SKEW_S);
	_cleanup_free_ char *time = clock_format_time_and_age(times->first_at, now_s);

	return xasprintf("%ssince %s", is_first ? "" : "at least ", time);
}

/* Takes ownership of text. A change that happened during the latest one is regarded as its effect. */
static void consider(struct latest *latest, int64_t at, int64_t lasted_until, char *text)
{
	if (at <= 0 || at > latest->error_at || at < latest->error_at - CHANGE_S || at <= latest->lasted_until) {
		free(text);
		return;
	}
	latest->at = at;
	latest->lasted_until = lasted_until > at ? lasted_until : at;
	replace_string(&latest->text, text);
}

static void consider_runs(struct latest *latest, const struct cluster_state *state)
{
	ARRAY_FOR_EACH (run, state->runs.items, state->runs.count) {
		const bool is_skewed = run->began_at > latest->error_at && run->began_at <= latest->error_at + SKEW_S;

		if (!str_equal(run->result, "refused") && !(is_skewed && latest->error_at - latest->at <= EFFECT_S))
			consider(latest, is_skewed ? latest->error_at : run->began_at, run->ended_at,
			         xasprintf("%s ran `%s`", run->user, run->command));
	}
}

static void consider_release(struct latest *latest, const struct cluster_state *state)
{
	const struct release_state *release = &state->release;

	if (release->revision > 0 && state->owner.release)
		consider(latest, release->changed_at, release->changed_at + EFFECT_S,
		         xasprintf("Helm release %s got revision %" PRId64, state->owner.release, release->revision));
}

static void consider_template(struct latest *latest, const char *name, const struct owner *owner)
{
	if (owner->changed_by)
		consider(latest, owner->changed_at, 0, xasprintf("%s was changed by %s", name, owner->changed_by));
}

char *onset_change_text(const struct onset *onset, const struct cluster_state *state)
{
	struct latest latest = { .error_at = onset->times.first_at };
	_cleanup_free_ char *set = xasprintf("%s/%s", kube_workload_word(state->set.workload), state->set.name);
	_cleanup_free_ char *age = NULL, *text = NULL;

	consider_release(&latest, state);
	consider_runs(&latest, state);
	consider_template(&latest, set, &state->owner);
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		consider_template(&latest, workload->name, &workload->owner);
	consider(&latest, state->diagnostics.restored_at, 0, xstrdup("a snapshot was restored"));
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->container)
			consider(&latest, server->container->started_at, 0, xasprintf("%s started", server->name));
	/* A pod that has worked for a while was not broken by its own start. */
	if (onset->pod && latest.error_at - onset->pod->created_at <= START_S)
		consider(&latest, onset->pod->created_at, 0, xasprintf("pod %s was created", onset->pod->name));
	text = latest.text;
	if (!text)
		return NULL;
	age = clock_format_age(latest.error_at - latest.at);
	return xasprintf("%s before that, %s", age, text);
}
