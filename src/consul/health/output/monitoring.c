#include "consul/health/output/monitoring.h"

#include <inttypes.h>
#include <math.h>

#include "consul/health/clients_summary.h"
#include "consul/health/conditions.h"
#include "consul/model/tls/certificate.h"
#include "consul/model/tls/encryption.h"
#include "util/buf.h"
#include "util/mem.h"
#include "util/str.h"

struct metrics {
	const struct cluster_state *state;
	const struct assessment *assessment;
	struct buf labels; /* namespace="…",statefulset="…" */
	struct buf *out;
};

enum cluster_value {
	TAKEN_AT = 1,
	REPLICAS,
	HAS_LEADER,
	VIEWS_AGREE,
	VOTERS,
	LIVE_VOTERS,
	QUORUM,
	TOLERANCE,
	WRITES_COMMIT,
	ELECTIONS,
	FAILED_CLIENTS,
	CLIENT_FAULTS,
	LOST_DATACENTERS,
	REPLICATES,
	SNAPSHOT_SAVED,
	SNAPSHOT_COPIED,
	DEAD_PASSING,
	CLUSTER_VALUES
};

enum server_value {
	IS_UP = 1,
	IS_READY,
	IS_ALIVE,
	SEEN_ALIVE_BY,
	IS_VOTER,
	IS_LEADER,
	LAG,
	TERM,
	APPLIED_INDEX,
	LAST_CONTACT,
	RESTARTS,
	CERTIFICATE_END,
	AT_CONNECTION_LIMIT,
	VOLUME_USED,
	VOLUME_SIZE,
	MEMORY_USED,
	MEMORY_LIMIT,
	SERVER_VALUES
};

/* One metric family. Exactly one of the last three fields is set. */
struct family {
	const char *name;
	const char *type;
	const char *unit; /* The unit, which is also the suffix of the name, or NULL. */
	const char *help;
	enum cluster_value cluster_value;
	enum server_value server_value;
	/* Writes the samples of a family that needs labels other than those of the cluster or of a server. */
	void (*samples)(const struct metrics *metrics, const struct family *family);
};

/* Returns the value, or NAN if the value is unknown. */
static double when(bool known, int64_t value)
{
	return known ? (double)value : NAN;
}

static double value_of_cluster(const struct metrics *metrics, enum cluster_value value)
{
	const struct cluster_state *state = metrics->state;
	const struct assessment *assessment = metrics->assessment;
	const struct quorum *quorum = &assessment->quorum;
	const struct datacenters *datacenters = &state->inventory.datacenters;
	const struct acl_replication *replication = &state->diagnostics.replication;
	const struct instance_counts *instances = &state->diagnostics.instances;
	const struct log_error_count *elections = condition_elections(state);
	int64_t commits = condition_writes_commit(state, assessment);
	const double values[CLUSTER_VALUES] = {
		[TAKEN_AT] = when(state->taken_at > 0, state->taken_at),
		[REPLICAS] = (double)state->set.replicas,
		[HAS_LEADER] = assessment->leader_name != NULL,
		[VIEWS_AGREE] = assessment->views_agree,
		[VOTERS] = when(quorum->known, quorum->voters),
		[LIVE_VOTERS] = when(quorum->known, quorum->live_voters),
		[QUORUM] = when(quorum->known, quorum->quorum),
		[TOLERANCE] = when(quorum->known, quorum->tolerance),
		[WRITES_COMMIT] = when(commits >= 0, commits),
		[ELECTIONS] = elections ? (double)elections->count : NAN,
		[FAILED_CLIENTS] =
		    when(assessment->members_of != NULL, (int64_t)condition_count_failed_clients(assessment)),
		[CLIENT_FAULTS] = (double)findings_count_client_faults(&assessment->findings),
		[LOST_DATACENTERS] = when(assessment->members_of && !err_is_set(&datacenters->federated_err),
		                          (int64_t)datacenters->lost.count),
		[REPLICATES] = when(replication->known, !replication->fails),
		[SNAPSHOT_SAVED] = when(state->schedule.saved_at > 0, state->schedule.saved_at),
		[SNAPSHOT_COPIED] = when(state->schedule.copied_at > 0, state->schedule.copied_at),
		[DEAD_PASSING] = when(instances->known, (int64_t)instances->dead_passing),
	};

	return values[value];
}

static double value_of_server(const struct metrics *metrics, const struct server_status *status,
                              enum server_value value)
{
	const struct server *server = status->server;
	const struct agent_view *view = &server->view;
	const struct self *self = &view->self;
	const struct usage *volume = &server->diagnostics.volume, *memory = &server->diagnostics.memory;
	const double values[SERVER_VALUES] = {
		[IS_UP] = agent_view_answered(view),
		[IS_READY] = server->has_pod && server->pod.ready,
		[IS_ALIVE] = when(status->asked > 0, status->member == MEMBER_ALIVE),
		[SEEN_ALIVE_BY] = when(status->asked > 0, status->seen_alive_by),
		[IS_VOTER] = when(metrics->assessment->quorum.known, status->voter),
		[IS_LEADER] = status->leader,
		[LAG] = when(status->lag_known, (int64_t)status->lag),
		[TERM] = when(view->self_known, (int64_t)self->term),
		[APPLIED_INDEX] = when(view->self_known, (int64_t)self->applied_index),
		[LAST_CONTACT] = when(view->self_known && self->last_contact_ms >= 0, self->last_contact_ms) / 1000,
		[RESTARTS] = server->container ? (double)server->container->restarts : NAN,
		[CERTIFICATE_END] = when(view->certificate.known, view->certificate.not_after),
		[AT_CONNECTION_LIMIT] =
		    when(agent_view_answered(view) || view->at_connection_limit, view->at_connection_limit),
		[VOLUME_USED] = when(volume->size > 0, (int64_t)volume->used),
		[VOLUME_SIZE] = when(volume->size > 0, (int64_t)volume->size),
		[MEMORY_USED] = when(memory->size > 0, (int64_t)memory->used),
		[MEMORY_LIMIT] = when(memory->size > 0, (int64_t)memory->size),
	};

	return values[value];
}

/* ------------------------------------------------------------------------------------------- samples */

/*
 * Appends a label, unless value is NULL. Control characters are made visible, because users also read metrics on a
 * terminal.
 */
static void add_label(struct buf *out, const char *name, const char *value)
{
	_cleanup_free_ char *visible = value ? str_visible(value, 0) : NULL;

	if (!visible)
		return;
	if (out->len > 0 && out->data[out->len - 1] != '{')
		buf_addc(out, ',');
	buf_addf(out, "%s=\"", name);
	for (const char *at = visible; *at; at++) {
		if (*at == '"' || *at == '\\')
			buf_addc(out, '\\');
		buf_addc(out, *at);
	}
	buf_addc(out, '"');
}

/*
 * Appends one sample, unless the value is unknown. labels contains additional, already formatted labels, and may be
 * NULL.
 */
static void add_sample(const struct metrics *metrics, const char *name, const char *suffix, const struct buf *labels,
                       double value)
{
	if (isnan(value))
		return;
	buf_addf(metrics->out, "%s%s{%s", name, suffix, buf_text(&metrics->labels));
	if (labels && labels->len > 0)
		buf_addf(metrics->out, ",%s", buf_text(labels));
	buf_addf(metrics->out, "} %.15g\n", value);
}

static void add_family(const struct metrics *metrics, const struct family *family)
{
	size_t begin = metrics->out->len, samples;
	const char *suffix = str_equal(family->type, "counter") ? "_total" : "";

	buf_addf(metrics->out, "# TYPE %s %s\n", family->name, family->type);
	if (family->unit)
		buf_addf(metrics->out, "# UNIT %s %s\n", family->name, family->unit);
	buf_addf(metrics->out, "# HELP %s %s\n", family->name, family->help);
	samples = metrics->out->len;
	if (family->samples)
		family->samples(metrics, family);
	if (family->cluster_value)
		add_sample(metrics, family->name, suffix, NULL, value_of_cluster(metrics, family->cluster_value));
	for (size_t i = 0; family->server_value && i < metrics->assessment->server_count; i++) {
		const struct server_status *status = &metrics->assessment->servers[i];
		_cleanup_buf_ struct buf labels = BUF_TEXT;

		add_label(&labels, "server", status->server->name);
		add_sample(metrics, family->name, suffix, &labels,
		           value_of_server(metrics, status, family->server_value));
	}
	if (metrics->out->len == samples)
		metrics->out->len = begin;
}

/* ------------------------------------------------------------------------------------- with other labels */

static void verdict_samples(const struct metrics *metrics, const struct family *family)
{
	static const enum verdict named[] = { VERDICT_HEALTHY, VERDICT_DEGRADED, VERDICT_CRITICAL, VERDICT_UNKNOWN };

	ARRAY_FOR_EACH (verdict, named, ARRAY_SIZE(named)) {
		const char *name = verdict_name(*verdict);
		_cleanup_buf_ struct buf labels = BUF_TEXT;

		add_label(&labels, family->name, name);
		add_sample(metrics, family->name, "", &labels,
		           str_equal(name, verdict_name(metrics->assessment->verdict)));
	}
}

/*
 * Writes one sample for each finding. Findings of the same kind about the same server, or about the whole cluster,
 * share one sample.
 */
static void finding_samples(const struct metrics *metrics, const struct family *family)
{
	const struct findings *findings = &metrics->assessment->findings;

	for (size_t i = 0; i < findings->count; i++) {
		const struct finding *finding = &findings->items[i], *before = i > 0 ? finding - 1 : NULL;
		_cleanup_buf_ struct buf labels = BUF_TEXT;

		if (before && before->kind == finding->kind && str_equal(before->server, finding->server))
			continue;
		add_label(&labels, "code", finding->kind->code);
		add_label(&labels, "name", finding->kind->name);
		add_label(&labels, "severity", severity_name(finding_severity(finding)));
		add_label(&labels, "server", finding->server ? finding->server : "");
		add_sample(metrics, family->name, "", &labels, 1);
	}
}

static void instance_samples(const struct metrics *metrics, const struct family *family)
{
	const struct instance_counts *counts = &metrics->state->diagnostics.instances;

	for (enum entry_verdict verdict = 0; counts->known && verdict < ENTRY_VERDICTS; verdict++) {
		_cleanup_buf_ struct buf labels = BUF_TEXT;

		add_label(&labels, "state", entry_verdict_name(verdict));
		add_sample(metrics, family->name, "", &labels, (double)counts->of[verdict]);
	}
}

static void client_pod_samples(const struct metrics *metrics, const struct family *family)
{
	for (enum component component = 0; component < COMPONENT_APPLICATION; component++) {
		const struct component_count count = clients_count(&metrics->state->inventory, component);
		_cleanup_buf_ struct buf desired = BUF_TEXT, ready = BUF_TEXT;

		add_label(&desired, "component", component_name(component));
		buf_adds(&ready, buf_text(&desired));
		add_label(&desired, "state", "desired");
		add_label(&ready, "state", "ready");
		add_sample(metrics, family->name, "", &desired, when(count.workloads > 0, count.desired));
		add_sample(metrics, family->name, "", &ready, when(count.workloads > 0, count.ready));
	}
}

static void encryption_samples(const struct metrics *metrics, const struct family *family)
{
	struct encryption encryption;
	const struct {
		const char *plane;
		const enum encrypted *state;
	} planes[] = { { "gossip", &encryption.gossip }, { "rpc", &encryption.rpc }, { "https", &encryption.https } };

	encryption_of(metrics->state, &encryption);
	for (size_t i = 0; i < ARRAY_SIZE(planes); i++) {
		enum encrypted state = *planes[i].state;
		_cleanup_buf_ struct buf labels = BUF_TEXT;

		if (state == ENCRYPTED_UNKNOWN)
			continue;
		add_label(&labels, "plane", planes[i].plane);
		add_sample(metrics, family->name, "", &labels,
		           state == ENCRYPTED_FULLY    ? 1
		           : state == ENCRYPTED_PARTLY ? 0.5
		                                       : 0);
	}
}

static void server_samples(const struct metrics *metrics, const struct family *family)
{
	ARRAY_FOR_EACH (status, metrics->assessment->servers, metrics->assessment->server_count) {
		_cleanup_buf_ struct buf labels = BUF_TEXT;

		add_label(&labels, "server", status->server->name);
		add_label(&labels, "version", status->version);
		add_label(&labels, "node", status->server->pod.node);
		add_label(&labels, "pod_ip", status->server->pod.ip);
		add_sample(metrics, family->name, "", &labels, 1);
	}
}

static void log_error_samples(const struct metrics *metrics, const struct family *family)
{
	ARRAY_FOR_EACH (server, metrics->state->servers, metrics->state->server_count) {
		for (enum log_error_kind kind = LOG_ERROR_FULL;
		     server->diagnostics.log.known && kind < LOG_ERROR_ELECTION; kind++) {
			_cleanup_buf_ struct buf labels = BUF_TEXT;

			add_label(&labels, "server", server->name);
			add_label(&labels, "kind", log_error_name(kind));
			add_sample(metrics, family->name, "", &labels, (double)server->diagnostics.log.of[kind].count);
		}
	}
}

/*
 * Writes one sample for each purpose of a certificate (enum cert_use). The value is the earliest expiry time among the
 * CAs for that purpose.
 */
static void authority_samples(const struct metrics *metrics, const struct family *family)
{
	const struct certificates *certs = &metrics->state->diagnostics.certs;

	for (enum cert_use use = CERT_USE_RPC; use <= CERT_USE_MESH; use++) {
		_cleanup_buf_ struct buf labels = BUF_TEXT;
		int64_t end = INT64_MAX;

		ARRAY_FOR_EACH (cert, certs->items, certs->count)
			if (!cert->is_leaf && (cert->uses & 1u << use) && cert->certificate.not_after < end)
				end = cert->certificate.not_after;
		add_label(&labels, "use", cert_use_name(use));
		add_sample(metrics, family->name, "", &labels, when(end < INT64_MAX, end));
	}
}

/* ------------------------------------------------------------------------------------------- families */

/* clang-format off */
static const struct family families[] = {
	{ "kubectl_consul_verdict", "gauge", NULL, "1 for the verdict that the health command currently reports, 0 for the other verdicts.",
	  .samples = verdict_samples },
	{ "kubectl_consul_finding", "gauge", NULL, "Findings of the health command, by code. For details, pass a code to the explain command.",
	  .samples = finding_samples },
	{ "kubectl_consul_taken_timestamp_seconds", "gauge", "seconds", "When the cluster was checked.",
	  .cluster_value = TAKEN_AT },
	{ "consul_replicas", "gauge", NULL, "Desired number of servers in the StatefulSet.", .cluster_value = REPLICAS },
	{ "consul_has_leader", "gauge", NULL, "Whether there is a leader that all servers agree on.",
	  .cluster_value = HAS_LEADER },
	{ "consul_views_agree", "gauge", NULL, "Whether all servers have the same member list.",
	  .cluster_value = VIEWS_AGREE },
	{ "consul_raft_voters", "gauge", NULL, "Voters in the peer set.", .cluster_value = VOTERS },
	{ "consul_raft_live_voters", "gauge", NULL, "Voters that are running and responding.", .cluster_value = LIVE_VOTERS },
	{ "consul_raft_quorum", "gauge", NULL, "Voters required for a quorum.", .cluster_value = QUORUM },
	{ "consul_raft_failure_tolerance", "gauge", NULL, "Number of additional voters that can fail without a loss of quorum.",
	  .cluster_value = TOLERANCE },
	{ "consul_raft_writes_commit", "gauge", NULL, "Whether the leader commits its log entries.",
	  .cluster_value = WRITES_COMMIT },
	{ "consul_raft_recent_elections", "gauge", NULL,
	  "Leader elections in the last five minutes. Elections before the most recent start of any server are not counted.",
	  .cluster_value = ELECTIONS },
	{ "consul_failed_clients", "gauge", NULL, "Client agents that gossip reports as failed.", .cluster_value = FAILED_CLIENTS },
	{ "consul_client_faults", "gauge", NULL, "Number of findings about clients that are currently failing.",
	  .cluster_value = CLIENT_FAULTS },
	{ "consul_client_pods", "gauge", NULL, "Number of desired and ready pods for client agents, controllers, gateways and the service mesh.",
	  .samples = client_pod_samples },
	{ "consul_service_instances", "gauge", NULL, "Service instances visible to the token, by state (alive, dead or unknown).",
	  .samples = instance_samples },
	{ "consul_dead_passing_instances", "gauge", NULL, "Service instances that are dead, but that Consul still returns in service lookups.",
	  .cluster_value = DEAD_PASSING },
	{ "consul_lost_datacenters", "gauge", NULL, "Other datacenters without a live server.",
	  .cluster_value = LOST_DATACENTERS },
	{ "consul_acl_replication_works", "gauge", NULL, "Whether the last ACL replication succeeded.",
	  .cluster_value = REPLICATES },
	{ "consul_snapshot_saved_timestamp_seconds", "gauge", "seconds", "When the last scheduled snapshot was saved.",
	  .cluster_value = SNAPSHOT_SAVED },
	{ "consul_snapshot_copied_timestamp_seconds", "gauge", "seconds", "When the last snapshot was copied to remote storage.",
	  .cluster_value = SNAPSHOT_COPIED },
	{ "consul_authority_expiry_timestamp_seconds", "gauge", "seconds", "When the certificate authority expires.",
	  .samples = authority_samples },
	{ "consul_encrypted", "gauge", NULL, "1 if the traffic is fully encrypted, 0.5 if it is encrypted only on some servers or in one direction, 0 if it is not encrypted.",
	  .samples = encryption_samples },
	{ "consul_server_info", "gauge", NULL, "The version, node and pod IP of each server.", .samples = server_samples },
	{ "consul_server_up", "gauge", NULL, "Whether the server responded.", .server_value = IS_UP },
	{ "consul_server_ready", "gauge", NULL, "Whether the server's pod is ready.", .server_value = IS_READY },
	{ "consul_server_alive", "gauge", NULL, "Whether gossip reports the server as alive.", .server_value = IS_ALIVE },
	{ "consul_server_seen_alive_by", "gauge", NULL, "The number of servers that see this server as alive.",
	  .server_value = SEEN_ALIVE_BY },
	{ "consul_server_voter", "gauge", NULL, "Whether the server is a voter.", .server_value = IS_VOTER },
	{ "consul_server_leader", "gauge", NULL, "Whether the server is the leader.", .server_value = IS_LEADER },
	{ "consul_server_raft_lag_entries", "gauge", "entries", "Log entries by which the server lags behind the leader.",
	  .server_value = LAG },
	{ "consul_server_raft_term", "gauge", NULL, "The server's current Raft term.", .server_value = TERM },
	{ "consul_server_raft_applied_index", "gauge", NULL, "The last log entry that the server applied.",
	  .server_value = APPLIED_INDEX },
	{ "consul_server_raft_last_contact_seconds", "gauge", "seconds", "Time since the server heard from the leader.",
	  .server_value = LAST_CONTACT },
	{ "consul_server_restarts", "counter", NULL, "Restarts of the server's container.", .server_value = RESTARTS },
	{ "consul_server_certificate_expiry_timestamp_seconds", "gauge", "seconds",
	  "Expiry time of the certificate that the server presents on its HTTPS port.", .server_value = CERTIFICATE_END },
	{ "consul_server_refuses_connections", "gauge", NULL,
	  "Whether the number of connections from the pod's loopback address has reached the limit http_max_conns_per_client.", .server_value = AT_CONNECTION_LIMIT },
	{ "consul_server_volume_used_bytes", "gauge", "bytes", "The used space on the data volume.", .server_value = VOLUME_USED },
	{ "consul_server_volume_size_bytes", "gauge", "bytes", "The size of the data volume.", .server_value = VOLUME_SIZE },
	{ "consul_server_memory_used_bytes", "gauge", "bytes", "The container's memory usage, excluding the file cache.",
	  .server_value = MEMORY_USED },
	{ "consul_server_memory_limit_bytes", "gauge", "bytes", "The container's memory limit.", .server_value = MEMORY_LIMIT },
	{ "consul_server_recent_complaints", "gauge", NULL, "Number of errors in the server's log in the last five minutes, by kind.",
	  .samples = log_error_samples },
};
/* clang-format on */

void health_metrics(const struct cluster_state *state, const struct assessment *assessment, struct buf *out)
{
	struct metrics metrics = { .state = state, .assessment = assessment, .labels = BUF_TEXT, .out = out };

	add_label(&metrics.labels, "namespace", state->namespace_name);
	add_label(&metrics.labels, kube_workload_word(state->set.workload), state->set.name);
	for (size_t i = 0; i < ARRAY_SIZE(families); i++)
		add_family(&metrics, &families[i]);
	buf_adds(out, "# EOF\n");
	buf_release(&metrics.labels);
}

/* --------------------------------------------------------------------------------------------------- nagios */

/*
 * The critical threshold of the Nagios performance value certificate_days, for a certificate with the default warning
 * period (CERTIFICATE_WARN_S). With a shorter warning period, the threshold is proportionally lower.
 */
#define CERTIFICATE_CRITICAL_DAYS 7

enum nagios_status nagios_status_of(enum verdict verdict)
{
	static const enum nagios_status statuses[] = { NAGIOS_OK, NAGIOS_UNKNOWN, NAGIOS_WARNING, NAGIOS_CRITICAL,
		                                       NAGIOS_CRITICAL };

	return statuses[verdict];
}

/* Appends text as a single line. It replaces "|", which would start the performance data. */
static void add_text(struct buf *out, const char *text)
{
	_cleanup_free_ char *visible = str_visible(text, 0);

	for (const char *at = visible; *at; at++)
		buf_addc(out, *at == '|' ? '/' : *at);
}

static void begin(struct buf *out, enum nagios_status status)
{
	static const char *const words[] = { "OK", "WARNING", "CRITICAL", "UNKNOWN" };

	buf_addf(out, "CONSUL %s - ", words[status]);
}

/*
 * Adds the worst finding if the cluster is not HEALTHY. Otherwise, adds the first finding that reports failing clients,
 * if there is one.
 */
static void add_reason(struct buf *out, const struct assessment *assessment)
{
	ARRAY_FOR_EACH (finding, assessment->findings.items, assessment->findings.count) {
		if (assessment->verdict == VERDICT_HEALTHY && !finding_is_client_fault(finding))
			continue;
		if (assessment->verdict == VERDICT_INCOMPLETE && !finding_is_gap(finding))
			continue;
		buf_addf(out, "; %s ", finding->kind->code);
		add_text(out, finding->message);
		return;
	}
}

/* -------------------------------------------------------------------------------- performance data */

static void add_raft(struct buf *out, const struct assessment *assessment)
{
	const struct quorum *quorum = &assessment->quorum;

	if (quorum->known) {
		buf_addf(out, " voters=%" PRId64 ";;;0", quorum->voters);
		buf_addf(out, " live_voters=%" PRId64 ";%" PRId64 ":;%" PRId64 ":;0;%" PRId64, quorum->live_voters,
		         quorum->voters, quorum->quorum, quorum->voters);
		buf_addf(out, " tolerance=%" PRId64 ";;;0", quorum->tolerance);
	}
	buf_addf(out, " leader=%d;;1:;0;1", assessment->leader_name != NULL);
}

static void add_servers(struct buf *out, const struct cluster_state *state, const struct assessment *assessment)
{
	int64_t replicas = state->set.replicas, answered = 0;
	bool lag_known = false;
	uint64_t lag = 0;

	ARRAY_FOR_EACH (status, assessment->servers, assessment->server_count) {
		answered += agent_view_answered(&status->server->view);
		lag_known |= status->lag_known;
		if (status->lag_known && status->lag > lag)
			lag = status->lag;
	}
	buf_addf(out, " replicas=%" PRId64 ";;;0 answered=%" PRId64 ";%" PRId64 ":;;0", replicas, answered, replicas);
	if (lag_known)
		buf_addf(out, " lag=%" PRIu64 ";;;0", lag);
}

static void add_findings(struct buf *out, const struct findings *findings)
{
	size_t count = 0;

	for (size_t i = 0; i < findings->count; i++)
		count += findings->items[i].kind->severity >= SEVERITY_WARNING;
	buf_addf(out, " findings=%zu;;;0", count);
}

static void add_certificate(struct buf *out, const struct cluster_state *state)
{
	struct encryption encryption;

	encryption_of(state, &encryption);
	if (encryption.has_certificates)
		buf_addf(out, " certificate_days=%" PRId64 ";%" PRId64 ":;%" PRId64 ":", encryption.days_left,
		         encryption.warning_days,
		         encryption.warning_days * CERTIFICATE_CRITICAL_DAYS * CERTIFICATE_DAY_S / CERTIFICATE_WARN_S);
}

char *health_nagios(const struct cluster_state *state, const struct assessment *assessment, bool fails_on_clients)
{
	const size_t faults = findings_count_client_faults(&assessment->findings);
	const bool warns = fails_on_clients && faults > 0 && assessment->verdict == VERDICT_HEALTHY;
	struct buf out = BUF_TEXT;

	begin(&out, warns ? NAGIOS_WARNING : nagios_status_of(assessment->verdict));
	add_text(&out, state->namespace_name);
	buf_addc(&out, '/');
	add_text(&out, state->set.name);
	buf_adds(&out, ": ");
	add_text(&out, assessment->summary);
	if (assessment->clients) {
		buf_adds(&out, "; clients: ");
		add_text(&out, assessment->clients);
	}
	add_reason(&out, assessment);
	buf_adds(&out, " |");
	add_servers(&out, state, assessment);
	add_raft(&out, assessment);
	add_findings(&out, &assessment->findings);
	add_certificate(&out, state);
	if (assessment->clients || faults > 0)
		buf_addf(&out, " client_faults=%zu;;;0", faults);
	return buf_detach(&out);
}

char *health_nagios_unknown(const char *message)
{
	struct buf out = BUF_TEXT;

	begin(&out, NAGIOS_UNKNOWN);
	add_text(&out, message);
	return buf_detach(&out);
}
