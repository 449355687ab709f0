#include "consul/health/output/json.h"

#include "consul/health/conditions.h"
#include "consul/health/cure.h"
#include "consul/model/tls/certificate.h"
#include "consul/model/tls/encryption.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* Returns the time as a JSON string, or NULL for 0, which marks a missing time in the decoded Kubernetes objects. */
static cJSON *time_json(int64_t wall_s)
{
	_cleanup_free_ char *text = wall_s > 0 ? clock_format_rfc3339(wall_s) : NULL;

	return json_string(text);
}

/*
 * Returns a counter, such as a Raft index, as a JSON number. Values above 2^53 lose their last digits, like any JSON
 * number.
 */
static cJSON *counter_json(uint64_t value)
{
	return cJSON_CreateNumber((double)value);
}

static cJSON *unless_negative(int64_t value)
{
	return value >= 0 ? json_int(value) : NULL;
}

/* Returns the flag as a JSON boolean, or NULL for -1, which means that the server did not report it. */
static cJSON *flag_json(int64_t flag)
{
	return flag >= 0 ? json_bool(flag == 1) : NULL;
}

/* The layout of these functions mirrors the JSON that they build. */
/* clang-format off */
static cJSON *quorum_json(const struct quorum *quorum)
{
	if (!quorum->known)
		return json_object("known", json_bool(false), NULL);
	return json_object("known", json_bool(true),
			   "voters", json_int(quorum->voters),
			   "liveVoters", json_int(quorum->live_voters),
			   "quorum", json_int(quorum->quorum),
			   "tolerance", json_int(quorum->tolerance),
			   NULL);
}

/* ------------------------------------------------------------------------------------------ servers */

static const char *pod_reason(const struct server *server)
{
	if (server->pod.status_reason)
		return server->pod.status_reason;
	if (!server->container)
		return NULL;
	return server->container->waiting_reason ? server->container->waiting_reason : server->container->terminated_reason;
}

static cJSON *kubernetes_json(const struct server *server)
{
	const struct kube_pod *pod = &server->pod;

	if (!server->has_pod)
		return json_object("exists", json_bool(false), NULL);
	return json_object("exists", json_bool(true),
			   "uid", json_string(pod->uid),
			   "phase", json_string(pod->phase),
			   "ready", json_bool(pod->ready),
			   "deleting", json_bool(pod->deleting),
			   "node", json_string(pod->node),
			   "ip", json_string(pod->ip),
			   "createdAt", time_json(pod->created_at),
			   "restarts", server->container ? json_int(server->container->restarts) : NULL,
			   "startedAt", server->container ? time_json(server->container->started_at) : NULL,
			   "reason", json_string(pod_reason(server)),
			   NULL);
}

static cJSON *gossip_json(const struct server_status *status)
{
	const struct agent_view *view = &status->server->view;

	return json_object("known", json_bool(view->members_known),
			   "error", json_error(&view->members_err),
			   "status", json_string(member_status_name(status->member)),
			   "seenAliveBy", json_int(status->seen_alive_by),
			   "asked", json_int(status->asked),
			   NULL);
}

static cJSON *raft_json(const struct server_status *status)
{
	const struct agent_view *view = &status->server->view;

	return json_object("known", json_bool(view->peers_known),
			   "source", view->peers_known ? json_string(peers_source_name(view->peers_source)) : NULL,
			   "error", json_error(&view->peers_err),
			   "peer", json_bool(status->peer),
			   "voter", json_bool(status->voter),
			   "leader", json_bool(status->leader),
			   NULL);
}

static cJSON *self_json(const struct server_status *status)
{
	const struct agent_view *view = &status->server->view;
	const struct self *self = &view->self;

	if (!view->self_known)
		return json_object("known", json_bool(false), "error", json_error(&view->self_err), NULL);
	return json_object("known", json_bool(true),
			   "error", json_error(&view->self_err),
			   "role", json_string(raft_role_name(self->role)),
			   "leaderAddress", json_string(self->leader_address),
			   "term", counter_json(self->term),
			   "lastLogIndex", counter_json(self->last_log_index),
			   "commitIndex", counter_json(self->commit_index),
			   "appliedIndex", counter_json(self->applied_index),
			   "lastContactMs", unless_negative(self->last_contact_ms),
			   "lag", status->lag_known ? counter_json(status->lag) : NULL,
			   "gossipEncrypted", self->gossip_known ? json_bool(self->gossip_encrypted) : NULL,
			   "leaveOnTerminate", flag_json(self->leave_on_terminate),
			   "verifiesOutgoing", flag_json(self->verifies_outgoing),
			   "verifiesIncoming", flag_json(self->verifies_incoming),
			   "verifiesHostname", flag_json(self->verifies_hostname),
			   "aclsEnabled", flag_json(self->acls_enabled),
			   NULL);
}

static cJSON *certificate_json(const struct cluster_state *state, const struct certificate *certificate)
{
	if (!certificate->known)
		return NULL;
	return json_object("subject", json_string(certificate->subject),
			   "fingerprint", json_string(certificate->fingerprint),
			   "notAfter", time_json(certificate->not_after),
			   "daysLeft", json_int(certificate_days_left(certificate, state->taken_at)),
			   NULL);
}

static cJSON *usage_json(const struct usage *usage)
{
	if (usage->size == 0)
		return NULL;
	return json_object("usedBytes", counter_json(usage->used),
			   "sizeBytes", counter_json(usage->size),
			   "percent", json_int(usage_percent(usage)),
			   NULL);
}

static cJSON *throttling_json(const struct throttling *cpu)
{
	if (cpu->periods == 0)
		return NULL;
	return json_object("periods", counter_json(cpu->periods), "throttledPeriods", counter_json(cpu->throttled), NULL);
}

static cJSON *log_errors_json(const struct recent_log *log)
{
	cJSON *counts = log->known ? cJSON_CreateObject() : NULL;

	for (enum log_error_kind kind = LOG_ERROR_FULL; counts && kind < LOG_ERROR_ELECTION; kind++)
		json_set(counts, log_error_name(kind), json_int(log->of[kind].count));
	return counts;
}

static cJSON *servers_json(const struct cluster_state *state, const struct assessment *assessment)
{
	cJSON *list = cJSON_CreateArray();

	for (size_t i = 0; i < assessment->server_count; i++) {
		const struct server_status *status = &assessment->servers[i];

		cJSON_AddItemToArray(list, json_object("name", json_string(status->server->name),
						       "ordinal", unless_negative(status->server->ordinal),
						       "workload", json_string(cluster_state_set_of(state, status->server)->name),
						       "version", json_string(status->version),
						       "worst", json_string(severity_name(status->worst)),
						       "via", json_string(agent_via_name(status->server->view.via)),
						       "kubernetes", kubernetes_json(status->server),
						       "gossip", gossip_json(status),
						       "raft", raft_json(status),
						       "self", self_json(status),
						       "certificate", certificate_json(state, &status->server->view.certificate),
						       "refusesConnections", status->server->view.at_connection_limit ? json_bool(true) : NULL,
						       "volume", usage_json(&status->server->diagnostics.volume),
						       "memory", usage_json(&status->server->diagnostics.memory),
						       "cpu", throttling_json(&status->server->diagnostics.cpu),
						       "complaints", log_errors_json(&status->server->diagnostics.log),
						       NULL));
	}
	return list;
}

/* ------------------------------------------------------------------------------- members and peers */

/* Returns the name of the pod that matches a member or peer entry, or NULL. */
static cJSON *pod_of(const struct assessment *assessment, const void *entry)
{
	for (size_t i = 0; i < assessment->server_count; i++)
		if (assessment->servers[i].member_entry == entry || assessment->servers[i].peer_entry == entry)
			return json_string(assessment->servers[i].server->name);
	return NULL;
}

static cJSON *members_json(const struct assessment *assessment)
{
	const struct agent_view *view = assessment->members_of ? &assessment->members_of->view : NULL;
	cJSON *list = cJSON_CreateArray();

	for (size_t i = 0; view && i < view->member_count; i++) {
		const struct member *member = &view->members[i];

		cJSON_AddItemToArray(list, json_object("name", json_string(member->name),
						       "address", json_string(member->address),
						       "port", member->port > 0 ? json_int(member->port) : NULL,
						       "status", json_string(member_status_name(member->status)),
						       "server", json_bool(member->is_server),
						       "id", json_string(member->id),
						       "version", json_string(member->version),
						       "datacenter", json_string(member->datacenter),
						       "pod", pod_of(assessment, member),
						       NULL));
	}
	return list;
}

static cJSON *peers_json(const struct assessment *assessment)
{
	const struct agent_view *view = assessment->peers_of ? &assessment->peers_of->view : NULL;
	cJSON *list = cJSON_CreateArray();

	for (size_t i = 0; view && i < view->peer_count; i++) {
		const struct peer *peer = &view->peers[i];

		cJSON_AddItemToArray(list, json_object("name", json_string(peer->name),
						       "id", json_string(peer->id),
						       "address", json_string(peer->address),
						       "voter", json_bool(peer->voter),
						       "leader", json_bool(peer->leader),
						       "protocol", peer->protocol > 0 ? json_int(peer->protocol) : NULL,
						       "pod", pod_of(assessment, peer),
						       NULL));
	}
	return list;
}

/* --------------------------------------------------------------------------------------- encryption */

static cJSON *encrypted_json(enum encrypted encrypted)
{
	return encrypted != ENCRYPTED_UNKNOWN ? json_string(encrypted_name(encrypted)) : NULL;
}

static cJSON *encryption_json(const struct cluster_state *state)
{
	struct encryption encryption;

	encryption_of(state, &encryption);
	return json_object("gossip", encrypted_json(encryption.gossip),
			   "rpc", encrypted_json(encryption.rpc),
			   "https", encrypted_json(encryption.https),
			   "certificateDaysLeft", encryption.has_certificates ? json_int(encryption.days_left) : NULL,
			   "certificateOf", json_string(encryption.whose),
			   NULL);
}

static cJSON *certificates_json(const struct cluster_state *state)
{
	const struct certificates *certs = &state->diagnostics.certs;
	cJSON *list = certs->count > 0 ? cJSON_CreateArray() : NULL;

	for (size_t i = 0; i < certs->count; i++) {
		const struct cert_in_use *cert = &certs->items[i];
		cJSON *item = certificate_json(state, &cert->certificate), *uses = cJSON_CreateArray();

		for (enum cert_use use = CERT_USE_RPC; use <= CERT_USE_MESH; use++)
			if (cert->uses & 1u << use)
				cJSON_AddItemToArray(uses, json_string(cert_use_name(use)));
		json_set(item, "authority", json_bool(!cert->is_leaf));
		json_set(item, "uses", uses);
		json_set(item, "place", json_string(cert->place));
		cJSON_AddItemToArray(list, item);
	}
	return list;
}

/* -------------------------------------------------------------------------------------- diagnostics */

static cJSON *elections_json(const struct cluster_state *state)
{
	const struct log_error_count *elections = condition_elections(state);

	return elections ? json_int(elections->count) : NULL;
}

static cJSON *failed_clients_json(const struct assessment *assessment)
{
	return assessment->members_of ? counter_json(condition_count_failed_clients(assessment)) : NULL;
}

static cJSON *names_json(const struct strv *names)
{
	return names->count > 0 ? json_strings(names) : NULL;
}

static cJSON *peerings_json(const struct peerings *peerings, int64_t now_s)
{
	cJSON *list = peerings->count > 0 ? cJSON_CreateArray() : NULL;

	ARRAY_FOR_EACH (peering, peerings->items, peerings->count)
		cJSON_AddItemToArray(list, json_object(
			"id", json_string(peering->id),
			"name", json_string(peering->name),
			"datacenter", peering->datacenter ? json_string(peering->datacenter) : NULL,
			"state", json_string(peering_state_name(peering->state)),
			"works", json_bool(peering_works(peering, now_s)),
			"dials", json_bool(peering->acceptor_id != NULL),
			"lastHeartbeatAt", time_json(peering->heartbeat_at),
			NULL));
	return list;
}

static cJSON *replication_json(const struct acl_replication *replication)
{
	if (!replication->known)
		return NULL;
	return json_object("works", json_bool(!replication->fails),
			   "lastSuccessAt", time_json(replication->succeeded_at),
			   "error", replication->fails ? json_string(replication->words) : NULL,
			   NULL);
}

static cJSON *schedule_json(const struct schedule_state *schedule, int64_t now_s)
{
	if (!schedule->exists)
		return NULL;
	return json_object("schedule", json_string(schedule->cron),
			   "suspended", json_bool(schedule->suspended),
			   "lastSavedAt", time_json(schedule->saved_at),
			   "remote", json_string(schedule->remote),
			   "lastCopiedAt", time_json(schedule->copied_at),
			   "copyAgeSeconds", schedule->copied_at > 0 ? json_int(now_s > schedule->copied_at ? now_s - schedule->copied_at : 0) : NULL,
			   "lastJob", schedule->job ? json_object("name", json_string(schedule->job),
								  "succeeded", json_bool(!schedule->job_fails),
								  "message", json_string(schedule->job_words),
								  NULL) : NULL,
			   NULL);
}

/* ----------------------------------------------------------------------------------------- findings */

static cJSON *evidence_json(const struct finding *finding)
{
	cJSON *list = cJSON_CreateArray();

	for (size_t i = 0; i < finding->evidence_count; i++)
		cJSON_AddItemToArray(list, json_object("source", json_string(evidence_source_name(finding->evidence[i].source)),
						       "text", json_string(finding->evidence[i].text),
						       NULL));
	return list;
}

static cJSON *findings_json(const struct findings *findings)
{
	cJSON *list = cJSON_CreateArray();

	for (size_t i = 0; i < findings->count; i++) {
		const struct finding *finding = &findings->items[i], *root = findings_root(findings, finding);

		cJSON_AddItemToArray(list, json_object("code", json_string(finding->kind->code),
						       "name", json_string(finding->kind->name),
						       "severity", json_string(severity_name(finding_severity(finding))),
						       "title", json_string(finding->kind->title),
						       "server", json_string(finding->server),
						       "clientFault", finding_is_client_fault(finding) ? json_bool(true) : NULL,
						       "workload", finding->workload ? json_object("namespace", json_string(finding->workload_namespace),
												   "name", json_string(finding->workload), NULL) : NULL,
						       "message", json_string(finding->message),
						       "cause", json_string(finding->cause),
						       "causeIsGuess", finding->cause ? json_bool(finding->basis != CAUSE_SEEN) : NULL,
						       "cureTopic", finding->cure ? json_string(finding->cure->name) : NULL,
						       "evidence", evidence_json(finding),
						       "consequenceOf", root != finding ? json_int(root - findings->items) : NULL,
						       "command", json_string(finding->command),
						       "permanentRemedy", json_string(finding->permanent),
						       "permanentCommand", json_string(finding->permanent_command),
						       "obstacle", json_string(finding->obstacle),
						       "discardCommand", json_string(finding->discard_command),
						       "usageCommand", json_string(finding->space_command),
						       NULL));
	}
	return list;
}

/* ---------------------------------------------------------------------------------------- workloads */

static cJSON *workload_json(const struct kube_statefulset *set)
{
	return json_object("kind", json_string(kube_workload_kind(set->workload)),
			   "name", json_string(set->name),
			   "replicas", json_int(set->replicas),
			   NULL);
}

/* Returns the workloads of the cluster, starting with the workload that the user selected. */
static cJSON *workloads_json(const struct cluster_state *state)
{
	cJSON *list = json_array(workload_json(&state->set));

	for (size_t i = 0; i < state->other_count; i++)
		cJSON_AddItemToArray(list, workload_json(&state->others[i]));
	return list;
}

static cJSON *instances_json(const struct instance_counts *counts)
{
	if (!counts->known)
		return NULL;
	return json_object("alive", json_int((int64_t)counts->of[ENTRY_ALIVE]),
			   "dead", json_int((int64_t)counts->of[ENTRY_DEAD]),
			   "deadPassing", json_int((int64_t)counts->dead_passing),
			   "unknown", json_int((int64_t)counts->of[ENTRY_UNKNOWN]),
			   "complete", json_bool(!err_is_set(&counts->err)),
			   NULL);
}

/* ------------------------------------------------------------------------------------------ clients */

static cJSON *client_workload_json(const struct inventory_workload *workload)
{
	_cleanup_free_ char *ca = credential_text(&workload->credentials.ca);
	_cleanup_free_ char *token = credential_text(&workload->credentials.token);

	return json_object("component", json_string(component_name(workload->component)),
			   "namespace", json_string(workload->namespace_name),
			   "name", json_string(workload->name),
			   "desired", json_int(workload->desired),
			   "ready", json_int(workload->ready),
			   "caFrom", json_string(ca),
			   "tokenFrom", json_string(token),
			   NULL);
}

static cJSON *machines_json(const struct machines *machines, const struct server *members_of)
{
	cJSON *list = cJSON_CreateArray();

	ARRAY_FOR_EACH (machine, machines->items, machines->count) {
		const struct member *member = members_of ? machine_member(machine, &members_of->view) : NULL;

		cJSON_AddItemToArray(list, json_object(
			"name", json_string(machine->name),
			"status", json_string(member ? member_status_name(member->status) : NULL),
			"address", json_string(member ? member->address : NULL),
			"caFingerprints", names_json(&machine->trusted_cas),
			"certificateIssuer", json_string(machine->issuer),
			"certificateExpiresAt", time_json(machine->not_after),
			NULL));
	}
	return list;
}

static cJSON *clients_json(const struct cluster_state *state, const struct assessment *assessment)
{
	const struct inventory *inventory = &state->inventory;
	const struct inventory_webhook *webhook = inventory_own_webhook(inventory, state->namespace_name);
	_cleanup_strv_ struct strv others = STRV_INIT;
	cJSON *workloads;

	if (!assessment->clients && inventory->count == 0 && inventory->machines.count == 0 && !webhook)
		return NULL;
	workloads = cJSON_CreateArray();
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		if (workload->component != COMPONENT_MESH || inventory->has_holders)
			cJSON_AddItemToArray(workloads, client_workload_json(workload));
	if (assessment->members_of && inventory->is_read && inventory_knows_agent_pods(inventory))
		inventory_members_without_pod(inventory, &assessment->members_of->view, &others);
	return json_object("summary", json_string(assessment->clients),
			   "workloads", workloads,
			   "includesMeshPods", json_bool(inventory->has_holders),
			   "webhook", json_string(webhook ? webhook->name : NULL),
			   "machines", machines_json(&inventory->machines, assessment->members_of),
			   "membersWithoutPod", names_json(&others),
			   NULL);
}

cJSON *health_json(const struct cluster_state *state, const struct assessment *assessment)
{
	const struct server *members_of = assessment->members_of, *peers_of = assessment->peers_of;
	cJSON *metadata = json_object("namespace", json_string(state->namespace_name),
				      "name", json_string(state->set.name),
				      "takenAt", time_json(state->taken_at),
				      NULL);

	return json_object("apiVersion", json_string(OUTPUT_API_VERSION),
			   "kind", json_string("Health"),
			   "metadata", metadata,
			   "verdict", json_string(verdict_name(assessment->verdict)),
			   "summary", json_string(assessment->summary),
			   "incomplete", json_bool(assessment->hidden != GAP_HIDES_NOTHING),
			   "notRead", gaps_json(&assessment->gaps),
			   "replicas", json_int(state->set.replicas),
			   "workloads", workloads_json(state),
			   "quorum", quorum_json(&assessment->quorum),
			   "leader", assessment->leader_name ? json_string(assessment->leader_name) : cJSON_CreateNull(),
			   "viewsAgree", json_bool(assessment->views_agree),
			   "writesCommit", flag_json(condition_writes_commit(state, assessment)),
			   "recentElections", elections_json(state),
			   "changes", names_json(&assessment->changes),
			   "recent", names_json(&assessment->recent),
			   "failedClients", failed_clients_json(assessment),
			   "clients", clients_json(state, assessment),
			   "serviceInstances", instances_json(&state->diagnostics.instances),
			   "peerings", peerings_json(&state->inventory.datacenters.peerings, state->taken_at),
			   "federatedDatacenters", names_json(&state->inventory.datacenters.federated),
			   "lostDatacenters", names_json(&state->inventory.datacenters.lost),
			   "aclReplication", replication_json(&state->diagnostics.replication),
			   "encryption", encryption_json(state),
			   "certificates", certificates_json(state),
			   "snapshots", schedule_json(&state->schedule, state->taken_at),
			   "servers", servers_json(state, assessment),
			   "members", members_json(assessment),
			   "membersFrom", members_of ? json_string(members_of->name) : NULL,
			   "peers", peers_json(assessment),
			   "peersFrom", peers_of ? json_string(peers_of->name) : NULL,
			   "findings", findings_json(&assessment->findings),
			   NULL);
}
