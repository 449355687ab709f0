#include "consul/health/conditions.h"

#include <inttypes.h>

#include "consul/health/evidence/log_quotes.h"
#include "consul/health/remedies/remedy.h"
#include "consul/model/damage.h"
#include "consul/model/settings/data_volume.h"
#include "consul/model/logs/log_patterns.h"
#include "kube/objects/quota.h"
#include "util/format.h"
#include "util/mem.h"

/* A volume with less free space than this is treated as full, because one large write would not fit. */
#define FULL_BYTES ((uint64_t)256 * 1024)

/*
 * An error is "repeated" if it was logged at least REPEATS times over at least REPEATS_OVER_S, and most recently no
 * more than REPEATED_AGO_S ago.
 */
#define REPEATS        3
#define REPEATS_OVER_S ((int64_t)20)
#define REPEATED_AGO_S ((int64_t)90)

bool condition_is_full(const struct cluster_state *state, const struct server *server)
{
	const struct log_error_count *said = &server->diagnostics.log.of[LOG_ERROR_FULL];
	const struct usage *volume = &server->diagnostics.volume;

	return (volume->size > 0 && volume->size - volume->used < FULL_BYTES) ||
	       (said->count > 0 && state->taken_at - said->last_at <= FULL_SAID_S) ||
	       (condition_is_sealed(state, server) && condition_lacks_segment(state, server));
}

bool condition_lacks_segment(const struct cluster_state *state, const struct server *server)
{
	const struct usage *volume = &server->diagnostics.volume;

	(void)state;
	return server->diagnostics.has_wal && volume->size > 0 &&
	       volume->size - volume->used < (uint64_t)WAL_SEGMENT_MIB << 20;
}

bool condition_is_sealed(const struct cluster_state *state, const struct server *server)
{
	(void)state;
	return server->diagnostics.log.of[LOG_ERROR_SEALED].count > 0;
}

bool condition_stores_nothing(const struct cluster_state *state, const struct server *server)
{
	return server->diagnostics.stores_nothing || condition_is_sealed(state, server);
}

int64_t condition_writes_commit(const struct cluster_state *state, const struct assessment *assessment)
{
	if (!assessment->leader || !assessment->leader->view.self_known || state->diagnostics.stall.is_undecided)
		return -1;
	return state->diagnostics.stall.watched_ms == 0;
}

const struct log_error_count *condition_elections(const struct cluster_state *state)
{
	const struct log_error_count *most = NULL;

	for (size_t i = 0; i < state->server_count; i++) {
		const struct recent_log *log = &state->servers[i].diagnostics.log;

		if (log->known && (!most || log->of[LOG_ERROR_ELECTION].count > most->count))
			most = &log->of[LOG_ERROR_ELECTION];
	}
	return most;
}

/*
 * Returns whether the server has loaded an expired RPC certificate. The plugin sees only the certificate that the HTTPS
 * port presents, so the function can return true only if RPC and HTTPS use the same certificate file.
 */
static bool has_loaded_expired(const struct cluster_state *state, const struct server *server)
{
	const struct agent_view *view = &server->view;

	return view->certificate.known && view->certificate.not_after < state->taken_at &&
	       view->self.cert_files[CERT_USE_RPC] &&
	       str_equal(view->self.cert_files[CERT_USE_RPC], view->self.cert_files[CERT_USE_HTTPS]);
}

char *condition_expired(const struct cluster_state *state)
{
	const struct certificates *certs = &state->diagnostics.certs;
	bool verifies = false;

	/*
	 * A server that is queried through the consul command does not report verify_outgoing, so an unknown value is
	 * treated as enabled.
	 */
	for (size_t i = 0; i < state->server_count; i++)
		verifies |= state->servers[i].view.self_known && state->servers[i].view.self.verifies_outgoing != 0;
	for (size_t i = 0; verifies && i < certs->count; i++)
		if ((certs->items[i].uses & 1u << CERT_USE_RPC) &&
		    certs->items[i].certificate.not_after < state->taken_at)
			return cert_in_use_name(&certs->items[i]);
	for (size_t i = 0; verifies && i < state->server_count; i++)
		if (has_loaded_expired(state, &state->servers[i]))
			return xasprintf("the certificate of %s", state->servers[i].name);
	return NULL;
}

bool condition_cert_untrusted(const struct cluster_state *state, const struct server *server)
{
	(void)state;
	return server->diagnostics.cert_untrusted;
}

size_t condition_count_failed_clients(const struct assessment *assessment)
{
	const struct agent_view *view = assessment->members_of ? &assessment->members_of->view : NULL;
	size_t count = 0;

	for (size_t i = 0; view && i < view->member_count; i++)
		count += !view->members[i].is_server && view->members[i].status == MEMBER_FAILED;
	return count;
}

void condition_group(const struct diagnosis *diagnosis,
                     bool (*has)(const struct cluster_state *, const struct server *), struct group *group)
{
	FOR_EACH_SERVER (info, diagnosis)
		if (has(diagnosis->state, info->server))
			group_add(group, info);
}

/* Returns whether the log still receives errors of this kind, and adds the addresses that caused them to senders. */
static bool still_logs(const struct recent_log *log, enum log_error_kind log_error, int64_t now_s, struct strv *senders)
{
	bool goes_on = false;

	ARRAY_FOR_EACH (group, log->groups, log->group_count) {
		if (!group->sign || group->sign->log_error != log_error || log_group_is_over(group, now_s))
			continue;
		log_group_add_senders(group, now_s, senders);
		goes_on = true;
	}
	return goes_on;
}

void condition_report(struct diagnosis *diagnosis, enum log_error_kind log_error, enum finding_id kind,
                      const char *what)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	_cleanup_strv_ struct strv senders = STRV_INIT;
	const struct log_error_count *most = NULL;
	struct finding *finding;

	FOR_EACH_SERVER (info, diagnosis) {
		const struct log_error_count *said = &info->server->diagnostics.log.of[log_error];

		if (said->count < REPEATS || said->last_at - said->first_at < REPEATS_OVER_S ||
		    diagnosis->state->taken_at - said->last_at > REPEATED_AGO_S)
			continue;
		/*
		 * The Raft store logs errors only when it is written to, so the absence of new errors does not show
		 * that it has recovered.
		 */
		if (!still_logs(&info->server->diagnostics.log, log_error, diagnosis->state->taken_at, &senders) &&
		    log_error != LOG_ERROR_STORAGE)
			continue;
		group_add(&group, info);
		if (!most || said->count > most->count)
			most = said;
	}
	if (!most)
		return;
	finding = diagnosis_add(diagnosis, kind, group_single(&group), "%s %s: %" PRId64 " time%s in the log, last: %s",
	                        what, group_names(&group), most->count, PLURAL(most->count), most->words);
	group_mark(&group, finding, false);
	finding_put_cause(finding, most->sign->is_guess ? CAUSE_GUESS : CAUSE_SEEN, most->sign->cure, "%s",
	                  most->sign->cause);
	finding_add_senders(finding, diagnosis, &senders, most->last_at);
	finding->log_error = log_error;
	remedy_errors(finding);
}

double server_memory_per_request(const struct server *server)
{
	const double request = server->container ? kube_quantity(server->container->memory_request) : -1;

	return request > 0 ? (double)server->diagnostics.memory.used / request : 0;
}

/*
 * Returns whether the server's memory usage is at least 1.5 times its request, and at least 64 MiB above it. The second
 * condition is needed because even a server without data uses tens of MiB, which can far exceed a tiny request.
 */
bool server_exceeds_memory_request(const struct server *server)
{
	const double factor = server_memory_per_request(server), used = (double)server->diagnostics.memory.used;

	return factor >= 1.5 && used - used / factor >= 64 * 1024 * 1024;
}

static bool may_be_own_peer(const struct server *server)
{
	ARRAY_FOR_EACH (peer, server->view.peers, server->view.peer_count)
		if (!peer_has_other_id(peer, server_node_id(server)))
			return true;
	return false;
}

bool condition_has_new_id(const struct cluster_state *state, const struct server *server)
{
	const struct agent_view *view = &server->view;

	if (!cluster_state_wants(state, server) || !view->self_known || view->self.commit_index > 0 ||
	    view->peer_count == 0 || may_be_own_peer(server))
		return false;
	ARRAY_FOR_EACH (other, state->servers, state->server_count)
		if (may_be_own_peer(other))
			return (int64_t)view->peer_count >= cluster_state_size(state);
	return true;
}

bool condition_is_damaged(const struct cluster_state *state, const struct server *server)
{
	return damage_of(state, server) != NULL;
}

static enum advice_kind replacement_of(const struct cluster_state *state, const struct server *server)
{
	const struct data_volume home = data_volume_of(state, server);

	if (!cluster_state_wants_ordinal(state, server->ordinal))
		return ADVICE_TEXT;
	if (data_volume_claim(state, server))
		return ADVICE_REPLACE;
	return home.kind == DATA_VOLUME_POD || home.kind == DATA_VOLUME_CONTAINER ? ADVICE_RESTART : ADVICE_TEXT;
}

struct advice condition_damage_advice(const struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	const int64_t missing = 3 - cluster_state_size(state);
	struct advice advice = { .kind = ADVICE_TEXT };
	bool has_intact_server = false;

	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		has_intact_server |= server->has_pod && !damage_of(state, server);
	if (!has_intact_server)
		return advice;
	if (missing > 0)
		return (struct advice){ .kind = ADVICE_SCALE, .replicas = state->set.replicas + missing };
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		if (!damage_of(state, server) || replacement_of(state, server) == ADVICE_TEXT)
			continue;
		advice.kind = replacement_of(state, server);
		strv_add(&advice.servers, server->name);
	}
	return advice;
}
