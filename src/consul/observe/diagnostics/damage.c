#include "consul/observe/diagnostics/damage.h"

#include <string.h>

#include "consul/model/damage.h"
#include "consul/model/labels.h"
#include "consul/model/logs/log_patterns.h"
#include "consul/model/settings/data_volume.h"
#include "consul/observe/store.h"
#include "kube/rest/patch.h"
#include "util/clock.h"

/* The verifier's lines are shorter than this. */
#define LINE_BYTES 1024
/* A repeated search overlaps the last one by this time, because a line reaches the kubelet's file with a delay. */
#define OVERLAP_S 10

struct log_search {
	struct server *server;
	struct store_entry *log; /* NULL if the container has no such log. */
	bool is_previous;
	char line[LINE_BYTES];
	size_t length;
};

/* recent_log_read ignores a line in which Consul only quotes the words from a client. */
static void judge_line(const char *line, struct log_damage *damage)
{
	_cleanup_(recent_log_release) struct recent_log log = { 0 };

	if (damage->words || !strstr(line, LOG_CHECKSUM_FAILED))
		return;
	recent_log_read(line, &(struct log_context){ 0 }, &log);
	damage->words = TAKE(log.of[LOG_ERROR_CHECKSUM].words);
}

/* Implements a kube_sink, so that a log of any size needs constant memory. */
static int search_chunk(void *context, const void *data, size_t length, struct err *err)
{
	struct log_search *search = context;
	const char *bytes = data;

	(void)err;
	for (size_t i = 0; i < length; i++) {
		if (bytes[i] == '\n') {
			search->line[search->length] = '\0';
			search->length = 0;
			judge_line(search->line, &search->server->diagnostics.damage);
		} else if (search->length < LINE_BYTES - 1) {
			search->line[search->length++] = bytes[i];
		}
	}
	return 0;
}

static bool has_log(const struct cluster_state *state, const struct server *server, bool is_previous)
{
	const struct kube_container *container = server->container;

	if (!container || server->pod.node_lost || damage_recorded(state, server))
		return false;
	if (is_previous)
		return container->was_terminated && data_volume_of(state, server).kind != DATA_VOLUME_CONTAINER;
	return container->running || container->terminated_reason;
}

static void start_search(const struct consul_cluster *cluster, struct store *store, struct log_search *search)
{
	const struct server *server = search->server;
	struct kube_log_query query = { .container = server->container->name,
		                        .previous = search->is_previous,
		                        .timestamps = true };

	if (cluster->logs_clean_ms > 0)
		query.since_s = (clock_monotonic_ms() - cluster->logs_clean_ms) / 1000 + OVERLAP_S;
	search->log = store_stream_log(store, cluster->namespace_name, server->name, &query, search_chunk, search);
}

/* A log that no longer exists has not failed. The kubelet deletes the log of a previous container at any time. */
static void finish_search(struct log_search *search)
{
	const struct err *failure = store_error(search->log);
	struct err *unread = &search->server->diagnostics.damage.unread;

	if (!err_is_set(failure) || failure->kind == ERR_NOT_FOUND || err_is_set(unread))
		return;
	if (search->is_previous && failure->kind != ERR_FORBIDDEN && !err_is_transient(failure))
		return;
	err_copy(unread, failure);
	err_wrap(unread, "cannot read the log of %s", search->server->name);
}

static int search_logs(const struct consul_cluster *cluster, struct cluster_state *state, struct err *err)
{
	const size_t count = 2 * state->server_count;
	_cleanup_free_ struct log_search *searches = xcalloc(count + 1, sizeof(*searches));
	_cleanup_store_ struct store *store = store_new(cluster->client, cluster_deadline(cluster, REQUEST_REQUIRED));

	for (size_t i = 0; i < count; i++) {
		searches[i].server = &state->servers[i / 2];
		searches[i].is_previous = i % 2 == 1;
		if (has_log(state, searches[i].server, searches[i].is_previous))
			start_search(cluster, store, &searches[i]);
	}
	/* If a server has timed out, its kubelet may be unreachable too, so its log gets little extra time. */
	ARRAY_FOR_EACH (search, searches, count)
		if (search->log && search->server->view.self_err.kind != ERR_TIMEOUT &&
		    store_wait_for(search->log, err) < 0)
			return -1;
	if (store_wait_until(store, cluster_deadline(cluster, REQUEST_OPTIONAL), err) < 0)
		return -1;
	ARRAY_FOR_EACH (search, searches, count)
		if (search->log)
			finish_search(search);
	return 0;
}

/* The UID keeps the annotation off a new object with the same name. */
static int annotate(const struct consul_cluster *cluster, enum kube_resource resource, const char *name,
                    const char *uid, const char *words, struct err *err)
{
	_cleanup_free_ char *path = kube_object_path(resource, cluster->namespace_name, name);
	const struct kube_patch patch = { .path = path,
		                          .manager = MANIFEST_STATE_MANAGER,
		                          .deadline_ms = cluster_deadline(cluster, REQUEST_LEASED) };
	cJSON *annotations = json_object(MANIFEST_ANNOTATION_DAMAGE, json_string(words), NULL);
	cJSON *metadata = json_object("uid", json_string(uid), "annotations", annotations, NULL);

	return kube_patch(cluster->client, &patch, json_object("metadata", metadata, NULL), NULL, err);
}

static int record(const struct consul_cluster *cluster, const struct cluster_state *state, const struct server *server,
                  struct err *err)
{
	const struct kube_claim *claim = data_volume_claim(state, server);
	const char *words = damage_of(state, server);

	if (!words || damage_recorded(state, server))
		return 0;
	if (claim)
		return annotate(cluster, KUBE_CLAIMS, claim->name, claim->uid, words, err);
	return annotate(cluster, KUBE_PODS, server->name, server->pod.uid, words, err);
}

int damage_read(struct consul_cluster *cluster, struct cluster_state *state, struct err *err)
{
	const int64_t begun_ms = clock_monotonic_ms();
	bool are_clean = true;

	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		log_damage_release(&server->diagnostics.damage);
	if (search_logs(cluster, state, err) < 0)
		return -1;
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		struct log_damage *damage = &server->diagnostics.damage;

		if (damage->words || err_is_set(&damage->unread) || server->pod.node_lost)
			are_clean = false;
		if (cluster->records_damage && record(cluster, state, server, &damage->unrecorded) < 0 &&
		    damage->unrecorded.kind == ERR_INTERRUPTED)
			return err_move(err, &damage->unrecorded);
	}
	if (are_clean)
		cluster->logs_clean_ms = begun_ms;
	return 0;
}
