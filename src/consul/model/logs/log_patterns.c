/*
 * This file contains the table of known log lines. startup_log.c lists the sources of the lines that servers log when
 * they fail to start.
 *
 * The lines of running servers come from hashicorp/raft (raft.go, replication.go), hashicorp/memberlist (state.go,
 * net.go, security.go), hashicorp/raft-wal (wal.go) and Consul's agent/consul (rpc.go, server_serf.go,
 * server_log_verification.go).
 */
#include "consul/model/logs/log_patterns.h"

#include <assert.h>
#include <limits.h>
#include <string.h>

#include "util/mem.h"

/* clang-format off */
#define ENDS_START(error_, first_, second_) { .words = { first_, second_ }, .startup_error = (error_) }
#define LOGS_ERROR(kind_, cure_, first_, second_, ...) \
	{ .words = { first_, second_ }, .cure = CURE_##cure_, .log_error = (kind_), .cause = __VA_ARGS__ }
#define ROUTINE(first_, second_)                { .words = { first_, second_ }, .meaning = LOG_ROUTINE }
#define OF_CLIENT(words_)                       { .words = { words_, "" }, .meaning = LOG_OF_CLIENT }
#define CONSEQUENCE(words_)                     { .words = { words_, "" }, .meaning = LOG_CONSEQUENCE }
#define EVENT(event_, words_, ...)              { .words = { words_, "" }, .event = LOG_EVENT_##event_, .subject = __VA_ARGS__ }
#define MARKS(role_, first_, second_)           { .role = LOG_ROLE_##role_, .words = { first_, second_ } }
#define SUCCESS(words_, ...)                    { .role = LOG_ROLE_SUCCESS, .words = { words_, "" }, .resolves = WORDS(__VA_ARGS__) }
#define MEMBER(symptom_, words_)                { .role = LOG_ROLE_MEMBER, .words = { words_, "" }, .symptom = MACHINE_##symptom_ }
#define REQUEST(failure_, words_, ...) \
	{ .role = LOG_ROLE_REQUEST_ERROR, .words = { words_, "" }, .failure = REQUEST_##failure_, .cause = __VA_ARGS__ }
/* clang-format on */

#define UNKNOWN_TOKEN "Consul does not recognize the agent's own ACL token"
#define WEAK_TOKEN    "the agent has no ACL token with write permission for its own node"
#define VOID_REVIEWER                                                                                                  \
	"Kubernetes rejects the ServiceAccountJWT that is configured in the auth method, so Consul cannot verify any " \
	"login"
#define NO_SEGMENT       "its write-ahead log could not create the next segment file, which happens when the volume is full"
#define HALF_WRITTEN     "its write-ahead log has not recovered from a failed write, for example on a full volume"
#define NO_TOKEN         "these requests have no token, and the anonymous token lacks that permission"
#define NO_PRIMARY       "the servers cannot reach the primary datacenter, which verifies tokens (primary_datacenter)"
#define FILE_FAILS       "Consul cannot access a file in its own container"
#define CONNECTION_FAILS "a connection that Consul opens for these requests fails"

static const struct log_pattern signs[] = {
	/* Each of these lines proves why a server does not start. */
	ENDS_START(STARTUP_NEWER, "Unrecognized msg type", ""),
	ENDS_START(STARTUP_ENTERPRISE, "is a Consul Enterprise log entry", ""),
	ENDS_START(STARTUP_NEWER, "failed to restore snapshot", "invalid config entry kind"),
	ENDS_START(STARTUP_NEWER, "panic: failed to decode request", "invalid config entry kind"),
	ENDS_START(STARTUP_TOO_OLD, "refusing to rejoin cluster", "server_rejoin_age_max"),
	ENDS_START(STARTUP_BAD_METADATA, "error reading server metadata", ""),
	ENDS_START(STARTUP_BAD_NODE_ID, "to setup node ID", "uuid"),
	ENDS_START(STARTUP_BAD_PEERS, "recovery failed to parse peers.json", ""),
	ENDS_START(STARTUP_BAD_PEERS, "recovery failed: refused to recover cluster with no initial state", ""),
	ENDS_START(STARTUP_BAD_PEERS, "failed to delete peers.json", ""),
	ENDS_START(STARTUP_CORRUPT, "panic: log not found", ""),
	ENDS_START(STARTUP_CORRUPT, "panic: failed to read segment index", ""),
	ENDS_START(STARTUP_CORRUPT, "Failed to start Raft: ", ".wal: file exists"),
	ENDS_START(STARTUP_CORRUPT, "Failed to start Raft: ", "WAL is corrupt"),
	ENDS_START(STARTUP_CORRUPT, "Failed to start Raft: ", "unsealed segment is not at tail"),
	ENDS_START(STARTUP_CORRUPT, "Failed to start Raft: ", ".wal: no such file or directory"),
	ENDS_START(STARTUP_CORRUPT, "fail to open write-ahead-log", "uses an unknown codec"),
	ENDS_START(STARTUP_CORRUPT, "Failed to start Raft: ", "invalid database"),
	ENDS_START(STARTUP_CORRUPT, "Failed to start Raft: ", "file size too small"),
	ENDS_START(STARTUP_CORRUPT, "Failed to start Raft: ", "version mismatch"),
	ENDS_START(STARTUP_CORRUPT, "Failed to start Raft: ", "checksum error"),
	ENDS_START(STARTUP_CORRUPT, "Failed to start Raft: ", "failed to load any existing snapshots"),
	ENDS_START(STARTUP_CORRUPT, "Failed to start Raft: ", "failed to restore any of the available snapshots"),
	ENDS_START(STARTUP_CORRUPT, "Failed to start Raft: ", "failed to load current term"),
	ENDS_START(STARTUP_CORRUPT, "Failed to start Raft: ", "failed to find last log"),
	ENDS_START(STARTUP_CORRUPT, "Failed to start Raft: ", "failed to get last log at index"),
	ENDS_START(STARTUP_CORRUPT, "Failed to start Raft: ", "failed to get log at index"),

	/*
	 * These patterns match the failed operation as well as the error text. The error text alone is not enough,
	 * because other servers log it too when they quote the leader's responses.
	 */
	LOGS_ERROR(LOG_ERROR_SEALED, STORE_SEALED, "failed to commit logs", "segment is sealed", NO_SEGMENT),
	LOGS_ERROR(LOG_ERROR_SEALED, STORE_SEALED, "failed to append to logs", "segment is sealed", NO_SEGMENT),
	LOGS_ERROR(LOG_ERROR_SEALED, STORE_SEALED, "failed to commit logs", "non-monotonic append to segment",
	           HALF_WRITTEN),
	LOGS_ERROR(LOG_ERROR_SEALED, STORE_SEALED, "failed to append to logs", "non-monotonic append to segment",
	           HALF_WRITTEN),
	LOGS_ERROR(LOG_ERROR_SEALED, STORE_SEALED, "wal", "rotate error", NO_SEGMENT),
	LOGS_ERROR(LOG_ERROR_CHECKSUM, LOG_DAMAGED, LOG_CHECKSUM_FAILED, "",
	           "entries in the server's raft log differ from the leader's entries"),
	LOGS_ERROR(LOG_ERROR_FULL, VOLUME_FULL, "no space left on device", "", "the data volume is full"),
	LOGS_ERROR(LOG_ERROR_FULL, VOLUME_FULL, "disk quota exceeded", "", "the data volume has reached its quota"),
	LOGS_ERROR(LOG_ERROR_FILES, OUT_OF_FILES, "too many open files", "", "clients hold too many connections",
	           .is_guess = true),
	LOGS_ERROR(LOG_ERROR_STORAGE, DISK_FAILS, "raft", "input/output error",
	           "the disk of the data volume is failing, or was detached", .is_guess = true),
	LOGS_ERROR(LOG_ERROR_STORAGE, DISK_FAILS, "raft", "read-only file system",
	           "the data volume is mounted read-only"),
	LOGS_ERROR(LOG_ERROR_STORAGE, DATA_FILES, "raft", "permission denied",
	           "Consul has no permission to write to its data directory"),
	LOGS_ERROR(LOG_ERROR_STORAGE, DISK_FAILS, "failed to append to logs", "",
	           "raft cannot write to the data volume"),
	LOGS_ERROR(LOG_ERROR_STORAGE, DISK_FAILS, "failed to commit logs", "", "raft cannot write to the data volume"),
	LOGS_ERROR(LOG_ERROR_STORAGE, DISK_FAILS, "raft", "failed to create snapshot",
	           "raft cannot write to the data volume"),
	LOGS_ERROR(LOG_ERROR_TLS, TLS_EXPIRED, "agent.server", "x509: certificate has expired",
	           "a certificate or its CA has expired, or a clock is wrong", .is_guess = true),
	LOGS_ERROR(LOG_ERROR_TLS, TLS_REJECTED, "agent.server", "x509: certificate signed by unknown authority",
	           "another agent has a certificate from a different CA"),
	LOGS_ERROR(LOG_ERROR_TLS, TLS_REJECTED, "agent.server",
	           "x509: ", "a server does not accept another agent's certificate"),
	LOGS_ERROR(LOG_ERROR_TLS, TLS_REJECTED, "agent.server",
	           "remote error: tls: ", "another agent does not accept a server's certificate"),
	LOGS_ERROR(LOG_ERROR_TLS, TLS_MISSING, "agent.server", "tls: client didn't provide a certificate",
	           "another agent has no certificate, and verify_incoming is enabled", .may_be_of_stranger = true),
	LOGS_ERROR(LOG_ERROR_TLS, TLS_MISSING, "Non-TLS connection attempted with VerifyIncoming set", "",
	           "another agent connects without TLS, and verify_incoming is enabled", .may_be_of_stranger = true),
	LOGS_ERROR(LOG_ERROR_GOSSIP, GOSSIP_LOSS, "memberlist", "probes failed, network may be misconfigured",
	           "the network drops UDP on the gossip port, or an agent lacks CPU and responds too late",
	           .is_guess = true),
	LOGS_ERROR(LOG_ERROR_GOSSIP, GOSSIP_LOSS, "memberlist", "Refuting a suspect message",
	           "this server does not respond to other agents in time: it lacks CPU, or the network drops packets",
	           .is_guess = true, .follows_return = true),
	LOGS_ERROR(LOG_ERROR_GOSSIP, GOSSIP_OTHER_KEY, "memberlist", "o installed keys could decrypt the message",
	           "an agent with a different gossip key is contacting this server"),
	LOGS_ERROR(LOG_ERROR_GOSSIP, GOSSIP_OTHER_KEY, "memberlist", "remote state is not encrypted",
	           "an agent without a gossip key is contacting this server", .may_be_of_stranger = true),
	LOGS_ERROR(LOG_ERROR_GOSSIP, GOSSIP_OTHER_KEY, "memberlist",
	           "emote state is encrypted and encryption is not configured",
	           "this server has no gossip key, but another agent uses gossip encryption"),

	ROUTINE(LOG_TEST_LOGIN_PATH, ""),
	ROUTINE("ACL system must be bootstrapped", ""),
	ROUTINE("cert-manager", "No cluster leader"),
	ROUTINE("verification checksum skipped", ""),
	ROUTINE("rejecting pre-vote request since we have a leader", ""),
	ROUTINE("new leader elected, stepping down", ""),
	ROUTINE("addrConn.createTransport failed", "operation was canceled"),
	/* The dialing side of a peering logs the same failure again, with the ID of the peering. */
	ROUTINE("addrConn.createTransport failed", ".peering."),
	ROUTINE("did not find peer in stream tracker", ""), /* A request has listed a peering that is not connected. */
	ROUTINE("Changes to your configuration were detected", ""),
	ROUTINE("UpdateConfig called but configuration has not changed", ""),
	ROUTINE("Error receiving new DeltaDiscoveryRequest", "context canceled"),
	ROUTINE("subscribe call failed", "ACL change occurred"),
	ROUTINE("Rejecting lock of key due to lock-delay", ""),
	ROUTINE("agent.http: Request ", "context canceled"),
	/* On each upgrade, the ACL job of HashiCorp's chart tries to create its policies before it updates them. */
	ROUTINE("Invalid Policy: A Policy with Name", "already exists"),
	ROUTINE("Retrying RPC to server", ""),
	ROUTINE("serf: received old query _serf_", ""), /* For these three, see consul/agent/gossip_backlog.h. */
	ROUTINE("serf: reply for non-running query", ""),
	ROUTINE("serf: query reply ID mismatch", ""),
	/*
	 * A server returned an error to a client agent. This line is ignored, because the part of the agent that made
	 * the RPC logs the same error in its own line.
	 */
	ROUTINE("RPC failed to server", "rpc error making call"),

	OF_CLIENT("QName invalid"),
	OF_CLIENT("RPC request for DC is currently failing as no path was found"),
	OF_CLIENT("no terminating-gateway or ingress-gateway associated with this gateway"),

	LOGS_ERROR(LOG_ERROR_NONE, AGENT_TOKEN, "Coordinate update error", "ACL not found", UNKNOWN_TOKEN,
	           .command = "deploy", .credential_fault = LOG_FAULT_OWN_TOKEN, .is_of_any_agent = true),
	LOGS_ERROR(LOG_ERROR_NONE, AGENT_TOKEN, "anti_entropy", "ACL not found", UNKNOWN_TOKEN, .command = "deploy",
	           .credential_fault = LOG_FAULT_OWN_TOKEN, .is_of_any_agent = true),
	LOGS_ERROR(LOG_ERROR_NONE, ACL_TOKEN_UNVERIFIED, "blocked by ACLs", "primary-dc-down", NO_PRIMARY,
	           .is_of_any_agent = true),
	LOGS_ERROR(LOG_ERROR_NONE, AGENT_TOKEN, "Coordinate update blocked by ACLs", "", WEAK_TOKEN,
	           .command = "deploy", .is_of_any_agent = true),
	LOGS_ERROR(LOG_ERROR_NONE, AGENT_TOKEN, "Node info update blocked by ACLs", "", WEAK_TOKEN, .command = "deploy",
	           .is_of_any_agent = true),
	LOGS_ERROR(LOG_ERROR_NONE, NODE_NAME_RESERVED, "Node name", "is reserved by node",
	           "the catalog has this name with another node ID, so the named agent cannot update its node",
	           .is_of_any_agent = true),
	LOGS_ERROR(LOG_ERROR_NONE, LOGINS_FAIL, "failed to validate login", "Unauthorized", VOID_REVIEWER,
	           .credential_fault = LOG_FAULT_REVIEWER),
	LOGS_ERROR(LOG_ERROR_NONE, LOGINS_FAIL, "/v1/acl/login", "Unauthorized", VOID_REVIEWER,
	           .credential_fault = LOG_FAULT_REVIEWER),
	LOGS_ERROR(LOG_ERROR_NONE, TRUST_DOMAIN_STALE, "SPIFFE ID in CSR from a different trust domain", "",
	           "an agent has cached a trust domain that differs from the mesh CA's, which happens when a snapshot "
	           "of another installation is restored",
	           .credential_fault = LOG_FAULT_TRUST_DOMAIN),
	LOGS_ERROR(LOG_ERROR_NONE, ENVOY_TOO_OLD, "Envoy", "is too old and is not supported by Consul",
	           "the servers reject service mesh proxies, which get no configuration until they restart with a "
	           "newer Envoy or dataplane"),

	CONSEQUENCE("No servers available"),
	CONSEQUENCE("no known peers"),
	CONSEQUENCE("lection timeout reached"),
	CONSEQUENCE("eartbeat timeout reached"),
	CONSEQUENCE("stable configuration, aborting election"),
	CONSEQUENCE("ejecting vote request"),
	CONSEQUENCE("rejecting pre-vote request since"),
	CONSEQUENCE("target does not support pre-vote RPC"),
	CONSEQUENCE("appendEntries rejected, sending older logs"),
	CONSEQUENCE("leadership lost"),
	CONSEQUENCE("node is not the leader"),
	CONSEQUENCE("unable to get address for server"),

	SUCCESS("Updated agent's ACL token", "ACL not found", "blocked by ACLs"),
	SUCCESS("Synced node info", "ACL not found", "update blocked by ACLs", "failed to sync"),
	SUCCESS("Join cluster completed", "Join cluster failed", "couldn't join", "Failed to resolve"),
	SUCCESS("pipelining replication", "failed to heartbeat to", "failed to appendEntries to", "failed to contact"),
	SUCCESS("New leader elected", "No cluster leader", "lection timeout reached", "failed to make requestVote"),
	SUCCESS("adding server", "No servers available", "No known Consul servers", "error getting client"),
	SUCCESS("datacenter CA ", "Failed to initialize Connect CA", "CA is uninitialized"),

	MEMBER(UDP_FAILS, "memberlist: Was able to connect to "),
	MEMBER(TCP_FAILS, "memberlist: Push/Pull with "),
	MEMBER(IS_SILENT, "memberlist: Suspect "),
	MEMBER(ACCUSES, "memberlist: Refuting a suspect message (from: "),
	MEMBER(ACCUSES, "memberlist: Refuting a dead message (from: "),

	REQUEST(AGENT_FAULT, "ACL support disabled", "ACLs are disabled (acl.enabled)", .setting = "acl.enabled",
	        .cure = CURE_REQUEST_NEEDS_SETTING),
	REQUEST(AGENT_FAULT, "Connect must be enabled", "the service mesh is disabled (connect.enabled)",
	        .setting = "connect.enabled", .cure = CURE_REQUEST_NEEDS_SETTING),
	REQUEST(AGENT_FAULT, "peering must be enabled", "cluster peering is disabled (peering.enabled)",
	        .setting = "peering.enabled", .cure = CURE_REQUEST_NEEDS_SETTING),
	REQUEST(AGENT_FAULT, "Scripts are disabled", "script checks are disabled (enable_script_checks)",
	        .setting = "enable_script_checks", .cure = CURE_REQUEST_NEEDS_SETTING),
	REQUEST(AGENT_FAULT, "Access is restricted",
	        "the agent accepts writes only from certain addresses (http_config.allow_write_http_from)",
	        .setting = "http_config.allow_write_http_from", .cure = CURE_REQUEST_NEEDS_SETTING),
	REQUEST(AGENT_FAULT, "'primary-dc-down'", NO_PRIMARY, .setting = "primary_datacenter",
	        .cure = CURE_ACL_TOKEN_UNVERIFIED),
	REQUEST(AGENT_FAULT, "RPC rate limit exceeded", "Consul limits the rate of requests (limits.rpc_rate)",
	        .setting = "limits.rpc_rate", .cure = CURE_REQUEST_NEEDS_SETTING),
	REQUEST(AGENT_FAULT, "rate limit exceeded", "the servers limit the rate of requests (limits.request_limits)",
	        .setting = "limits.request_limits", .cure = CURE_REQUEST_NEEDS_SETTING),
	REQUEST(AGENT_FAULT, "read-only file system", FILE_FAILS, .cure = CURE_REQUEST_NEEDS_FILE),
	REQUEST(AGENT_FAULT, "no such file or directory", FILE_FAILS, .cure = CURE_REQUEST_NEEDS_FILE),
	REQUEST(AGENT_FAULT, "no space left on device", FILE_FAILS, .cure = CURE_REQUEST_NEEDS_FILE),
	REQUEST(AGENT_FAULT, "input/output error", FILE_FAILS, .cure = CURE_REQUEST_NEEDS_FILE),
	REQUEST(AGENT_FAULT, "too many open files", FILE_FAILS, .cure = CURE_REQUEST_NEEDS_FILE),
	REQUEST(AGENT_FAULT, "not a directory", FILE_FAILS, .cure = CURE_REQUEST_NEEDS_FILE),
	REQUEST(AGENT_FAULT, ": permission denied", FILE_FAILS, .cure = CURE_REQUEST_NEEDS_FILE),
	REQUEST(AGENT_FAULT, "proxyconnect", "Consul cannot reach the proxy in its variable HTTPS_PROXY or HTTP_PROXY",
	        .cure = CURE_REQUEST_NEEDS_CONNECTION),
	REQUEST(AGENT_FAULT, "x509: certificate", CONNECTION_FAILS, .cure = CURE_REQUEST_NEEDS_CONNECTION),
	REQUEST(AGENT_FAULT, "dial tcp", CONNECTION_FAILS, .cure = CURE_REQUEST_NEEDS_CONNECTION),
	REQUEST(AGENT_FAULT, "write tcp", CONNECTION_FAILS, .cure = CURE_REQUEST_NEEDS_CONNECTION),
	REQUEST(AGENT_FAULT, "error getting client", CONNECTION_FAILS, .cure = CURE_REQUEST_NEEDS_CONNECTION),
	REQUEST(AGENT_FAULT, "rpc error making call: EOF", CONNECTION_FAILS, .cure = CURE_REQUEST_NEEDS_CONNECTION),
	REQUEST(AGENT_FAULT, "No known Consul servers", NULL),
	REQUEST(AGENT_FAULT, "CA is uninitialized", NULL),
	REQUEST(AGENT_FAULT, "CA has not finished initializing", NULL),
	REQUEST(FAILED, "ACL not found: auth method", "the clients log in with an auth method that does not exist",
	        .cure = CURE_AUTH_METHOD_MISSING),
	REQUEST(DENIED, "ACL not found", "Consul does not recognize the token of these requests",
	        .cure = CURE_APP_DENIED),
	REQUEST(DENIED, "anonymous token", NO_TOKEN, .cure = CURE_APP_ANONYMOUS),
	REQUEST(DENIED, "AccessorID '00000000-0000-0000-0000-000000000002'", NO_TOKEN, .cure = CURE_APP_ANONYMOUS),
	REQUEST(MAY_NOT_WRITE, ":write'", "the ACL token of these requests does not allow the write",
	        .cure = CURE_APP_DENIED),
	REQUEST(DENIED, "Permission denied", NULL),
	REQUEST(NOT_REGISTERED, "Unknown service", NULL),
	REQUEST(NOT_REGISTERED, "Unknown check", NULL),
	REQUEST(NOT_REGISTERED, "does not have associated TTL", NULL),
	REQUEST(MALFORMED, "not allowed", NULL),
	REQUEST(MALFORMED, "decode failed", NULL),
	REQUEST(MALFORMED, "Missing ", NULL),
	REQUEST(FAILED, "No path to datacenter",
	        "the requests are for a datacenter to which these servers have no route",
	        .cure = CURE_UNKNOWN_DATACENTER),

	MARKS(REQUEST, "agent.http: Request error", ""),
	MARKS(REQUEST, "agent.http: Request cancelled", ""), /* Its level is INFO. The client has disconnected. */
	MARKS(RUNNING, "Consul agent running!", ""),
	MARKS(STOP_SIGNAL, "agent: Caught", "terminated"),
	MARKS(STOP_SIGNAL, "agent: Caught", "interrupt"),
	MARKS(STOP_SIGNAL, "agent: Caught", "signal=15"), /* The JSON format has the signal's number. */
	MARKS(STOP_SIGNAL, "agent: Caught", "signal=2"),
	MARKS(JOIN_RETRY, "will retry", ""),
	MARKS(DEPOSED_BY_NONVOTER, "peer has newer term", "Nonvoter"),
	MARKS(DEPOSED_BY_NONVOTER, "peer has newer term", "\"Suffrage\":1"),

	/* The events come last, because log_event_of reads only this part of the table, from the end. */
	EVENT(TIMED_OUT, "heartbeat timeout reached, starting election", "last-leader-addr"),
	EVENT(CAMPAIGNS, "entering candidate state", NULL),
	EVENT(NO_LEADER, "Election timeout reached", NULL),
	EVENT(FOLLOWS, "entering follower state", "leader-address"),
	EVENT(WON, "election won", NULL),
	EVENT(WON, "cluster leadership acquired", NULL),
	EVENT(SERVES, "started routine", NULL),
	EVENT(ANNOUNCED, "New leader elected", "payload", .log_error = LOG_ERROR_ELECTION),
	EVENT(LEADS, "failed to heartbeat to", NULL),
	EVENT(LEADS, "pipelining replication", NULL),
	EVENT(LOST_CONTACT, "failed to contact", NULL, .meaning = LOG_CONSEQUENCE),
	EVENT(LOST_QUORUM, "failed to contact quorum of nodes", NULL),
	EVENT(DEPOSED, "peer has newer term", NULL),
	EVENT(NO_ROUTE, "Raft has a leader but other tracking", NULL),
	EVENT(STEPPED_DOWN, "cluster leadership lost", NULL),
	EVENT(SILENT, "error getting server health from server", "server", .meaning = LOG_CONSEQUENCE),
	EVENT(SILENT, "memberlist: Suspect ", ""),
	EVENT(IS_SERVER, "Adding LAN server", "server"),
	EVENT(IS_SERVER, "Removing LAN server", "server"),
	EVENT(IS_SERVER, "adding server", "server"),
	EVENT(IS_SERVER, "removing server", "server"),
	EVENT(JOINED, "serf: EventMemberJoin: ", ""),
	EVENT(LEFT, "serf: EventMemberLeave: ", ""),
	EVENT(FAILED, "serf: EventMemberFailed: ", ""),
	EVENT(STARTED, "initial configuration", NULL),
	EVENT(STOPPING, "Gracefully shutting down agent", NULL),
	EVENT(STOPPING, "Graceful shutdown disabled", NULL),
	EVENT(STOPPING, "server starting leave", NULL),
	EVENT(STOPPING, "shutting down server", NULL),
	EVENT(STOPPING, "consul server down", NULL),
	EVENT(START_FAILED, "Error starting agent", NULL),
	EVENT(START_FAILED, "startup error", NULL),
	EVENT(EXITED, "Exit code", NULL),
	EVENT(RESTORED, "restored user snapshot", NULL),
	EVENT(RECOVERED, "found peers.json file", NULL),
	EVENT(CANNOT_STORE, "failed to commit logs", NULL),
	EVENT(CANNOT_STORE, "failed to append to logs", NULL),
	/* This row must be the last. It matches the field "error" of any message. */
	EVENT(NO_LEADER, "No cluster leader", NULL, .meaning = LOG_CONSEQUENCE),
};

/* Returns the events that start with this character. Bit N stands for the Nth row before the table's last row. */
static uint64_t events_with_initial(unsigned char initial)
{
	static uint64_t rows[UCHAR_MAX + 1];
	static bool is_filled;
	const struct log_pattern *last = &signs[ARRAY_SIZE(signs) - 1];

	for (int back = 1; !is_filled && last[-back].event != LOG_EVENT_NONE; back++) {
		assert(back < 64);
		rows[(unsigned char)last[-back].words[0][0]] |= (uint64_t)1 << back;
	}
	is_filled = true;
	return rows[initial];
}

const struct log_pattern *log_event_of(const struct log_entry *entry)
{
	const struct log_pattern *last = &signs[ARRAY_SIZE(signs) - 1];
	const char *message = entry->message;

	for (uint64_t rows = events_with_initial((unsigned char)*message); rows != 0; rows &= rows - 1) {
		const struct log_pattern *sign = last - __builtin_ctzll(rows);

		if (str_starts_with(message, sign->words[0]))
			return log_entry_is_of_wan(entry) ? NULL : sign;
	}
	if (!entry->is_problem || !strstr(message, last->words[0]))
		return NULL;
	/* A server that forwards a request also logs this error if only another datacenter has no leader. */
	if (str_starts_with(entry->module, "agent.client") ||
	    str_starts_with(log_find_value(message, "error"), last->words[0]))
		return last;
	return NULL;
}

char *log_event_subject(const struct log_pattern *sign, const struct log_entry *entry)
{
	const char *value;

	if (!sign->subject)
		return NULL;
	if (!*sign->subject)
		return log_copy_word(entry->message + strlen(sign->words[0]));
	value = log_find_value(entry->message, sign->subject);
	/* In older versions, Raft's keys have no suffix such as "-address". */
	if (!*value && strchr(sign->subject, '-'))
		value = log_find_value(entry->message, sign->event == LOG_EVENT_FOLLOWS ? "leader" : "last-leader");
	return log_copy_word(value);
}

static bool is_only_event(const struct log_pattern *sign)
{
	return sign->event != LOG_EVENT_NONE && sign->meaning == LOG_FAULT && sign->log_error == LOG_ERROR_NONE;
}

/* The case matters for the agent's own errors: "Permission denied" comes from the ACLs, and not from the kernel. */
static bool matches(const struct log_pattern *sign, const char *text)
{
	if (sign->failure != REQUEST_NONE && sign->failure != REQUEST_AGENT_FAULT)
		return strcasestr(text, sign->words[0]);
	return strstr(text, sign->words[0]) && strstr(text, sign->words[1]);
}

const struct log_pattern *log_pattern_find(enum log_role role, const char *text)
{
	ARRAY_FOR_EACH (sign, signs, ARRAY_SIZE(signs))
		if (text && sign->role == role && !is_only_event(sign) && matches(sign, text))
			return sign;
	return NULL;
}

bool log_pattern_stops_clients(const struct log_pattern *sign)
{
	return sign &&
	       (sign->credential_fault == LOG_FAULT_REVIEWER || sign->credential_fault == LOG_FAULT_TRUST_DOMAIN);
}
