/*
 * Findings 650 to 657 report problems with the machines set up by `client machine`. Machines with the same fault share
 * one finding.
 */
#include "consul/health/diagnosis.h"

#include <inttypes.h>

#include "consul/health/machine_symptoms.h"
#include "consul/health/remedies/remedy.h"
#include "consul/model/owners/owner_advice.h"
#include "consul/model/ports.h"
#include "util/clock.h"
#include "util/format.h"

/*
 * Without a connection test, a TCP fault is reported only if the logs have at least this many lines about TCP failures,
 * because restarting a machine can cause one such line.
 */
#define TCP_LINES_MIN 2

enum fault {
	FAULT_NONE,

	FAULT_SILENT,   /* The machine does not respond at all. */
	FAULT_REFUSES,  /* The machine does not respond to gossip, and TCP connections fail immediately. */
	FAULT_CONNECTS, /* The machine is a failed member, although TCP connections succeed. */
	FAULT_UDP,
	FAULT_TCP,
	FAULT_ABSENT,

	FAULT_LACKS_TLS,
	FAULT_OLD_CA,
	FAULT_LACKS_TOKEN,
	FAULT_EXPIRED,
	FAULT_EXPIRES,

	FAULTS,
};

/* The machines that share one fault. The evidence and the commands refer to the first machine. */
struct affected {
	enum fault fault;
	const struct machine *first;
	char *subject; /* "machine vm1", or "machines vm1 and vm2" */
	bool is_one;
};

/* --------------------------------------------------------------------------------------------- network */

static enum fault unreachable_fault(const struct machine *machine)
{
	if (machine->connection == MACHINE_CONNECTS)
		return FAULT_CONNECTS;
	return machine->connection == MACHINE_FAILS ? FAULT_REFUSES : FAULT_SILENT;
}

/*
 * Returns the machine's network fault, or FAULT_NONE. A machine can be listed as alive even though nothing can reach
 * it, because as long as it can send packets, its agent refutes every gossip report of its failure.
 */
static enum fault network_fault(const struct diagnosis *diagnosis, const struct machine *machine)
{
	const struct cluster_state *state = diagnosis->state;
	const struct member *member = machine_member(machine, &diagnosis->members_of->view);
	const struct symptom_summary silent = machine_symptom_summary(state, machine, MACHINE_IS_SILENT);

	if (!member || member->status == MEMBER_LEFT)
		return FAULT_ABSENT;
	if (member->status == MEMBER_FAILED)
		return unreachable_fault(machine);
	if (member->status != MEMBER_ALIVE)
		return FAULT_NONE;
	if (machine->connection == MACHINE_TIMES_OUT || machine->connection == MACHINE_FAILS)
		return silent.lines && !log_times_are_over(&silent.lines->times, state->taken_at)
		           ? unreachable_fault(machine)
		           : FAULT_TCP;
	if (machine->connection == MACHINE_NOT_TESTED && silent.goes_on)
		return FAULT_SILENT;
	if (machine_symptom_summary(state, machine, MACHINE_UDP_FAILS).goes_on)
		return FAULT_UDP;
	if (machine->connection == MACHINE_NOT_TESTED &&
	    machine_symptom_summary(state, machine, MACHINE_TCP_FAILS).count >= TCP_LINES_MIN)
		return FAULT_TCP;
	return FAULT_NONE;
}

/* Quotes a server's recent log line about the symptom in the finding. Returns false if there is no such line. */
static bool quote_symptom(const struct diagnosis *diagnosis, const struct machine *machine,
                          enum machine_symptom symptom, struct finding *finding)
{
	const struct symptom_summary summary = machine_symptom_summary(diagnosis->state, machine, symptom);
	_cleanup_free_ char *age = NULL;

	if (!summary.lines)
		return false;
	age = diagnosis_age(diagnosis, summary.lines->times.last_at);
	finding_add_evidence(finding, EVIDENCE_LOG, "%s, %s ago: %s", summary.server->name, age, summary.lines->words);
	return true;
}

static void quote_connection(const struct machine *machine, struct finding *finding)
{
	if (machine->connection_text)
		finding_add_evidence(finding, EVIDENCE_TEST, "%s", machine->connection_text);
}

/* Returns the machine's gossip address in the form "10.0.0.7 port 8301". The caller frees the string. */
static char *gossip_port_text(const struct diagnosis *diagnosis, const struct machine *machine)
{
	const struct member *member = machine_member(machine, &diagnosis->members_of->view);

	return xasprintf("%s port %" PRId64, member->address, member->port > 0 ? member->port : PORT_SERF_LAN);
}

static void report_unreachable(struct diagnosis *diagnosis, const struct affected *affected)
{
	const struct machine *machine = affected->first;
	_cleanup_free_ char *port = gossip_port_text(diagnosis, machine);
	struct finding *finding =
	    diagnosis_add(diagnosis, FINDING_MACHINE_UNREACHABLE, NULL, "%s %s not respond to gossip over UDP or TCP",
	                  affected->subject, affected->is_one ? "does" : "do");
	bool still_sends;

	quote_symptom(diagnosis, machine, MACHINE_IS_SILENT, finding);
	still_sends = quote_symptom(diagnosis, machine, MACHINE_ACCUSES, finding);
	quote_connection(machine, finding);
	if (affected->fault == FAULT_CONNECTS)
		finding_guess(finding,
		              "the agent is hung, has a different gossip key, or has only just become reachable again");
	else if (affected->fault == FAULT_REFUSES)
		finding_guess(finding, "the agent or the machine has stopped, or a firewall rejects TCP and UDP to %s",
		              port);
	else
		finding_guess(finding, "a firewall or a missing route blocks TCP and UDP to %s%s", port,
		              still_sends ? "" : ", or the machine is down");
	remedy_explain(finding);
}

static void report_udp(struct diagnosis *diagnosis, const struct affected *affected)
{
	_cleanup_free_ char *port = gossip_port_text(diagnosis, affected->first);
	struct finding *finding = diagnosis_add(diagnosis, FINDING_MACHINE_UDP_BLOCKED, NULL,
	                                        "gossip with %s works over TCP, but not over UDP", affected->subject);

	quote_symptom(diagnosis, affected->first, MACHINE_UDP_FAILS, finding);
	finding_guess(finding, "a firewall blocks UDP packets to %s, or blocks the machine's UDP replies", port);
	remedy_explain(finding);
}

static void report_tcp(struct diagnosis *diagnosis, const struct affected *affected)
{
	_cleanup_free_ char *port = gossip_port_text(diagnosis, affected->first);
	struct finding *finding = diagnosis_add(diagnosis, FINDING_MACHINE_TCP_BLOCKED, NULL,
	                                        "the servers cannot connect to %s over TCP", affected->subject);

	quote_symptom(diagnosis, affected->first, MACHINE_TCP_FAILS, finding);
	quote_connection(affected->first, finding);
	finding_guess(finding, "a firewall blocks TCP to %s", port);
	remedy_explain(finding);
}

static void report_absent(struct diagnosis *diagnosis, const struct affected *affected)
{
	struct finding *finding =
	    diagnosis_add(diagnosis, FINDING_MACHINE_NOT_JOINED, NULL, "%s %s of the cluster", affected->subject,
	                  affected->is_one ? "is not a member" : "are not members");

	finding_guess(finding, "the agent is not running, or cannot reach the servers' gossip port over TCP");
	remedy_explain(finding);
}

/* ----------------------------------------------------------------------------------------- credentials */

/*
 * Returns whether the machine trusts none of the servers' CAs. Returns false if the servers' CA is unknown, for example
 * because the user has no permission to read the Secret.
 */
static bool lacks_servers_ca(const struct cluster_state *state, const struct machine *machine)
{
	const struct certificates *certs = &state->diagnostics.certs;
	bool is_known = false;

	ARRAY_FOR_EACH (cert, certs->items, certs->count) {
		if (cert->is_leaf || !(cert->uses & 1u << CERT_USE_RPC))
			continue;
		if (strv_contains(&machine->trusted_cas, cert->certificate.fingerprint))
			return false;
		is_known = true;
	}
	return is_known;
}

static enum fault credentials_fault(const struct diagnosis *diagnosis, const struct machine *machine)
{
	const struct self *self = &diagnosis->members_of->view.self;
	const struct certificate certificate = { .known = true,
		                                 .not_before = machine->not_before,
		                                 .not_after = machine->not_after };

	if (machine->trusted_cas.count == 0 && self->verifies_incoming == 1)
		return FAULT_LACKS_TLS;
	if (machine->trusted_cas.count > 0 && lacks_servers_ca(diagnosis->state, machine))
		return FAULT_OLD_CA;
	if (!machine->has_token && self->acls_enabled == 1)
		return FAULT_LACKS_TOKEN;
	if (machine->not_after == 0 || !certificate_ends_soon(&certificate, diagnosis->state->taken_at))
		return FAULT_NONE;
	return machine->not_after < diagnosis->state->taken_at ? FAULT_EXPIRED : FAULT_EXPIRES;
}

static void advise_renewal(const struct affected *affected, const char *effect, struct finding *finding)
{
	_cleanup_free_ char *command = machine_renew_command(affected->first, finding->target);

	finding_set_cause(
	    finding, "%s; regenerate the configuration directory%s, copy its files to the machine, and %s the agent",
	    effect, affected->is_one ? "" : " for each machine",
	    affected->fault == FAULT_LACKS_TLS || affected->fault == FAULT_LACKS_TOKEN ? "restart" : "reload");
	finding_set_command(finding, "%s", command);
}

static void report_outdated(struct diagnosis *diagnosis, const struct affected *affected)
{
	static const struct {
		const char *before, *effect;
	} texts[FAULTS] = {
		[FAULT_LACKS_TLS] = { "TLS was enabled", "the servers reject an agent without a certificate" },
		[FAULT_OLD_CA] = { "the servers got their current CA",
		                   "an agent that has only the old CA cannot open new connections to the servers" },
		[FAULT_LACKS_TOKEN] = { "ACLs were enabled", "the agent has no ACL token" },
	};

	advise_renewal(affected, texts[affected->fault].effect,
	               diagnosis_add(diagnosis, FINDING_MACHINE_OUTDATED, NULL,
	                             "the configuration of %s was written before %s", affected->subject,
	                             texts[affected->fault].before));
}

static void report_expiry(struct diagnosis *diagnosis, const struct affected *affected)
{
	const bool has_expired = affected->fault == FAULT_EXPIRED;
	const int64_t days = (affected->first->not_after - diagnosis->state->taken_at) / CERTIFICATE_DAY_S;
	_cleanup_free_ char *end = clock_format_rfc3339(affected->first->not_after), *when = NULL;
	struct finding *finding;

	if (has_expired)
		when = xasprintf("expired on %.*s", DATE_LENGTH, end);
	else
		when = xasprintf("expires in %" PRId64 " day%s, on %.*s", days, PLURAL(days), DATE_LENGTH, end);
	finding = diagnosis_add(diagnosis,
	                        has_expired ? FINDING_MACHINE_CERTIFICATE_EXPIRED : FINDING_MACHINE_CERTIFICATE_EXPIRES,
	                        NULL, "the certificate of machine %s %s", affected->first->name, when);
	if (!affected->is_one)
		finding_add_evidence(finding, EVIDENCE_STATE, "the certificates of %s %s", affected->subject,
		                     has_expired ? "have expired" : "expire soon");
	advise_renewal(affected, "with an expired certificate, the agent cannot open new connections to the servers",
	               finding);
}

/* ---------------------------------------------------------------------------------------------- checks */

typedef enum fault fault_finder(const struct diagnosis *diagnosis, const struct machine *machine);

static void report(struct diagnosis *diagnosis, fault_finder *find, enum fault fault)
{
	static void (*const reporters[FAULTS])(struct diagnosis *, const struct affected *) = {
		[FAULT_SILENT] = report_unreachable,
		[FAULT_REFUSES] = report_unreachable,
		[FAULT_CONNECTS] = report_unreachable,
		[FAULT_UDP] = report_udp,
		[FAULT_TCP] = report_tcp,
		[FAULT_ABSENT] = report_absent,
		[FAULT_LACKS_TLS] = report_outdated,
		[FAULT_OLD_CA] = report_outdated,
		[FAULT_LACKS_TOKEN] = report_outdated,
		[FAULT_EXPIRED] = report_expiry,
		[FAULT_EXPIRES] = report_expiry,
	};
	const struct machines *machines = &diagnosis->state->inventory.machines;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	struct affected affected = { .fault = fault };

	ARRAY_FOR_EACH (machine, machines->items, machines->count) {
		if (find(diagnosis, machine) != fault)
			continue;
		if (!affected.first || (fault >= FAULT_EXPIRED && machine->not_after < affected.first->not_after))
			affected.first = machine;
		strv_add(&names, machine->name);
	}
	if (!affected.first)
		return;
	list = list_names(&names);
	affected.is_one = names.count == 1;
	affected.subject = xasprintf("machine%s %s", PLURAL(names.count), list);
	reporters[fault](diagnosis, &affected);
	free(affected.subject);
}

/* Servers at their nodes' addresses suggest that the machines have no route to the pod network. */
static void check_agent_addresses(struct diagnosis *diagnosis)
{
	const struct inventory_workload *agents = owner_unexposed_agents(diagnosis->state);
	const struct server *server = diagnosis->members_of;
	const struct member *member = server_member_in(&server->view, server);

	if (agents && agents->desired > 0 && diagnosis->state->inventory.machines.count > 0 && member &&
	    str_equal(member->address, server->pod.host_ip))
		remedy_explain(diagnosis_add(diagnosis, FINDING_AGENTS_NOT_EXPOSED, NULL,
		                             "the agents of %s advertise pod IPs, which machines might not reach",
		                             agents->name));
}

/*
 * Reports network faults of machines, but only while the servers work. During an outage, a machine's problems are only
 * a consequence.
 */
static void check_network(struct diagnosis *diagnosis)
{
	if (!diagnosis->members_of || !diagnosis_works(diagnosis))
		return;
	for (enum fault fault = FAULT_SILENT; fault <= FAULT_ABSENT; fault++)
		report(diagnosis, network_fault, fault);
	check_agent_addresses(diagnosis);
}

static void check_credentials(struct diagnosis *diagnosis)
{
	if (!diagnosis->members_of)
		return;
	for (enum fault fault = FAULT_LACKS_TLS; fault <= FAULT_EXPIRES; fault++)
		report(diagnosis, credentials_fault, fault);
}

const struct diagnosis_check machine_checks[] = { { .cluster = check_network },
	                                          { .cluster = check_credentials },
	                                          { 0 } };
