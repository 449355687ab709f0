/*
 * consul/health/finding.h - the kinds of findings, in one table that has the code, severity, meaning, causes and fix of
 * each kind.
 *
 * `health` prints findings, and `explain` prints this table. The build generates the table and enum finding_id from
 * src/manual/reference/findings.md, so a new kind needs only one entry in that file. Codes are stable and are never
 * reused.
 */
#ifndef CONSUL_FINDING_H
#define CONSUL_FINDING_H

#include <stdbool.h>
#include <stddef.h>

#include "consul/model/diagnostics.h"
#include "consul/model/unfinished.h"
#include "finding_ids.h"
#include "kube/config/printed_command.h"

enum severity { SEVERITY_INFO, SEVERITY_WARNING, SEVERITY_DEGRADED, SEVERITY_CRITICAL };

/*
 * Each kind of finding has a set of these flags, called classes. They determine which other findings it can cause or
 * result from, and which evidence is added to it (consul/health/evidence/evidence.h).
 */
enum finding_class {
	CLASS_NONE          = 0,
	CLASS_NOT_RUNNING   = 1 << 0,  /* Explains why a server is not running, which can cause a loss of quorum. */
	/* Prevents running servers from communicating, which can cause CLASS_APART and CLASS_OUTAGE. */
	CLASS_KEEPS_APART   = 1 << 1,
	CLASS_APART         = 1 << 2,  /* A server is not a full member of the cluster. */
	CLASS_OUTAGE        = 1 << 3,  /* The cluster has no working leader. */
	CLASS_OF_POD        = 1 << 4,  /* The finding gets the pod's events and container logs as evidence. */
	CLASS_OF_EXIT       = 1 << 5,  /* The Consul container has exited. */
	/*
	 * The finding reports a symptom: the servers do not work together. If a known error is found in their logs,
	 * that error becomes the finding's cause.
	 */
	CLASS_SYMPTOM       = 1 << 6,
	/*
	 * The finding gets the servers' log lines as evidence, unless its cause was already observed. Unlike with
	 * CLASS_SYMPTOM, a log line never becomes the finding's cause.
	 */
	CLASS_MAY_QUOTE     = 1 << 7,
	CLASS_ALWAYS_QUOTES = 1 << 8,  /* Gets the servers' log lines even if its cause was observed. */
	CLASS_NOT_BY_CHANGE = 1 << 9,  /* A change to the pod template, a ConfigMap or a Secret cannot cause the finding. */
	CLASS_STANDING      = 1 << 10, /* Describes the cluster's configuration, and so was already true before any outage. */
	CLASS_CLIENT_FAULT  = 1 << 11, /* The servers may be working, but clients are failing now. */
	/* The causes that the check names differ only in details, so the finding's page is their cure. */
	CLASS_ONE_CURE      = 1 << 12,
};

struct finding_kind {
	enum finding_id id;      /* FINDING_POD_MISSING */
	const char *code;        /* "CON001" */
	const char *name;        /* A name for JSON and scripts, such as "pod-missing". */
	enum severity severity;
	const char *title;       /* A one-line title. */
	unsigned int classes;    /* A bit set of enum finding_class. */
	/* The meaning, usual causes and fix, as unwrapped text. Indented lines are commands. */
	const char *explanation;
};

extern const struct finding_kind finding_kinds[]; /* The last row has a NULL code. */

/* Returns the kind that has this ID, which must not be FINDING_NONE. */
const struct finding_kind *finding_kind_of(enum finding_id id);

/* Returns the kind that has this code or name, ignoring case, or NULL if there is none. */
const struct finding_kind *finding_kind_find(const char *code_or_name);

const char *severity_name(enum severity severity); /* "info", "warning", "degraded", "critical" */

/*
 * A term that `health` uses, explained for users who do not know Raft. The build generates the table from
 * src/manual/reference/glossary.md.
 */
struct glossary_word {
	const char *name;  /* "tolerance" */
	const char *other; /* Another form of the term, such as "tolerates", or NULL. */
	const char *title; /* A one-line title. */
	const char *text;  /* Paragraphs that are wrapped when printed. Indented lines are kept as they are. */
};

extern const struct glossary_word glossary[]; /* Ends with a NULL name. Terms and findings never share a name. */

/* Returns the glossary term whose `name` or `other` field equals `name`, ignoring case, or NULL if there is none. */
const struct glossary_word *glossary_find(const char *name);

enum evidence_source { EVIDENCE_LOG, EVIDENCE_EVENT, EVIDENCE_CHANGE, EVIDENCE_TEST, EVIDENCE_STATE };

const char *evidence_source_name(enum evidence_source source); /* "log", "event", "change", "test", "state" */

/* One observation, described in one line. */
struct evidence {
	enum evidence_source source;
	char *text;
};

enum cause_basis {
	CAUSE_SEEN,          /* The cause is based on an observation. */
	CAUSE_GUESS,
	CAUSE_GUESS_NETWORK, /* A guess that blames the network. It is dropped if the connection tests succeed. */
	CAUSE_GUESS_PROXY,   /* A guess that blames a sidecar proxy. A guess from a log line does not replace it. */
};

/* What a finding's command asks for. tasks/advice/advice.h asks the planners about the plugin's commands. */
enum advice_kind {
	ADVICE_TEXT, /* The command has no typed form. */
	ADVICE_SCALE,
	ADVICE_REAP,
	ADVICE_RESTART,
	ADVICE_REPLACE,
	ADVICE_ROTATE_CERTS,
	ADVICE_ROTATE_CA,
	ADVICE_ROTATE_GOSSIP_KEY,
	ADVICE_ROTATE_TOKENS,
	ADVICE_DEPLOY, /* A deploy that changes the servers' settings or volumes. */
	ADVICE_RESUME, /* The command that finishes an interrupted deploy. */
	ADVICE_ROLLBACK, /* Any command that returns to the previous pod template. */
	ADVICE_RECOVER,
	/* No planner is asked about the remaining kinds. */
	ADVICE_INSPECT,    /* `recover` as a dry run, which reads the volumes and prints the possible repairs. */
	ADVICE_SCALE_BACK, /* Raise the replicas, so that the servers in `servers` start again. */
	ADVICE_JOIN,       /* Make the finding's server join the others. */
	ADVICE_PARALLEL,   /* Change the podManagementPolicy to Parallel. */
};

struct advice {
	enum advice_kind kind;
	int64_t replicas;    /* For ADVICE_SCALE. */
	struct strv servers; /* The command's operands. */
	struct change_request change; /* For ADVICE_DEPLOY. */
};

struct cure;

/* One finding in one cluster. It owns its strings, except where noted. */
struct finding {
	const struct finding_kind *kind;
	char *server;        /* The pod's name, or NULL if the finding is about several servers or the whole cluster. */
	struct strv servers; /* All servers that the finding is about. Empty for the whole cluster. */
	const char *workload, *workload_namespace; /* The affected client workload, or NULL. Borrowed from the state. */
	struct strv clients; /* All affected client workloads, as "NAMESPACE/KIND/NAME". */
	bool is_advisory;    /* No client is known to be affected, so CLASS_CLIENT_FAULT is ignored. */
	bool is_denial;      /* A missing permission hides a server's state. That is no fault of the server. */
	char *message;       /* One line that states what is wrong. */
	char *cause;         /* One line that states the cause, or NULL if there is none. */
	enum cause_basis basis;
	const struct cure *cure; /* What to do about the cause, or NULL. See consul/health/cure.h. */
	struct evidence *evidence; /* Observations in addition to the message. */
	size_t evidence_count;
	struct strv addresses; /* The addresses of affected clients, whose pods `health` may look up. */
	bool is_about_denials; /* ACLs keep denying one of the addresses, so `health` looks up their pods. */
	bool is_about_checks;  /* The finding is about failing health checks, so `health` looks up their services. */
	char *command;   /* The command to run next, or NULL. */
	char *permanent; /* One line that describes the lasting remedy if `command` is not that remedy, or NULL. */
	char *permanent_command; /* The first command of that remedy, or NULL. */
	struct advice advice; /* The typed form of `command`. */
	char *fallback;  /* The lookup to print if the planner refuses `advice`, or NULL for the finding's page. */
	char *obstacle;  /* Why the planner refuses the usual command, and what must come first, in lines. May be NULL. */
	char *space_command; /* The `kubectl consul top` command if memory or disk space is running out, or NULL. */
	char *discard_command; /* An alternative to `command` that deletes the data, or NULL. */
	const char *setting;   /* The setting of the servers that causes the fault, or NULL. A static string. */
	const char *missing_object; /* The Secret or ConfigMap that the finding reports, or NULL. Borrowed from the state. */
	bool is_lookup;  /* `command` only helps to investigate, or is a tentative fix. */
	bool shows_log;  /* The command prints the log of the Consul container. */
	struct command_target target;  /* The cluster that the command addresses. Borrowed from the state. */
	enum log_error_kind log_error; /* The kind of log error that the finding reports. */
	size_t id;       /* The finding's ID, starting at 1. */
	size_t cause_id; /* The ID of the finding that caused this one, or 0. */
};

struct findings {
	struct finding *items; /* Lost data is first. The rest is sorted by descending severity, then by code, then by server. */
	size_t count;
};

/* Follows the chain of causes, and returns the finding at its start, which can be the finding itself. */
const struct finding *findings_root(const struct findings *findings, const struct finding *finding);

bool finding_is(const struct finding *finding, enum finding_id id);

/* Returns the severity of the finding's kind. A denial is only a warning. */
enum severity finding_severity(const struct finding *finding);

/* Returns whether the finding says why the result is incomplete. */
bool finding_is_gap(const struct finding *finding);

/* Returns whether the finding's kind has one of these classes. */
bool finding_has_class(const struct finding *finding, unsigned int classes);

/* These functions record and test that a workload, such as "deployment/shop", is among the finding's clients. */
void finding_add_client(struct finding *finding, const char *namespace_name, const char *workload);
bool finding_has_client(const struct finding *finding, const char *namespace_name, const char *workload);

/* Returns whether the finding reports that clients are failing now. */
bool finding_is_client_fault(const struct finding *finding);

size_t findings_count_client_faults(const struct findings *findings);

void findings_release(struct findings *findings);

#endif
