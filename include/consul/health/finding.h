/*
 * consul/health/finding.h - the kinds of findings: one table of codes with severity, meaning, cause and remedy.
 *
 * `health` prints findings, `explain` prints this table. The build makes the table and enum finding_id from
 * src/manual/reference/findings.md, so a new kind is one entry there. Codes are stable and never reused.
 */
#ifndef CONSUL_FINDING_H
#define CONSUL_FINDING_H

#include <stdbool.h>
#include <stddef.h>

#include "consul/model/diagnostics.h"
#include "finding_ids.h"
#include "kube/config/printed_command.h"

enum severity { SEVERITY_INFO, SEVERITY_WARNING, SEVERITY_DEGRADED, SEVERITY_CRITICAL };

/* How a kind relates to others, and which evidence it gets (consul/health/evidence/evidence.h). */
enum finding_class {
	CLASS_NONE          = 0,
	CLASS_NOT_RUNNING   = 1 << 0,  /* says why a server does not run: a cause of a lost quorum */
	CLASS_KEEPS_APART   = 1 << 1,  /* keeps running servers from working together: a cause of the next two */
	CLASS_APART         = 1 << 2,  /* a server is not fully a part of the cluster */
	CLASS_OUTAGE        = 1 << 3,  /* the cluster has no working leader */
	CLASS_OF_POD        = 1 << 4,  /* gets the pod's events, and the logs of its containers */
	CLASS_OF_EXIT       = 1 << 5,  /* Consul's container has exited */
	CLASS_SYMPTOM       = 1 << 6,  /* says only that servers do not work together: a known log line is its cause */
	CLASS_MAY_QUOTE     = 1 << 7,  /* gets the servers' log lines unless its cause was seen, as a symptom does */
	CLASS_ALWAYS_QUOTES = 1 << 8,  /* gets them also then */
	CLASS_NOT_BY_CHANGE = 1 << 9,  /* no change of the pod template, a ConfigMap or a Secret can cause it */
	CLASS_STANDING      = 1 << 10, /* about how the cluster is set up: it was as true before an outage */
	CLASS_CLIENT_FAULT  = 1 << 11, /* the servers may work, but clients are failing now */
};

struct finding_kind {
	enum finding_id id;      /* FINDING_POD_MISSING */
	const char *code;        /* "CON001" */
	const char *name;        /* "pod-missing": for JSON and scripts */
	enum severity severity;
	const char *title;       /* one line */
	unsigned int classes;    /* of enum finding_class */
	const char *explanation; /* paragraphs: what it means, usual causes, what to do; indented lines are commands. Not wrapped */
};

extern const struct finding_kind finding_kinds[]; /* ended by a row whose code is NULL */

/* Not for FINDING_NONE. */
const struct finding_kind *finding_kind_of(enum finding_id id);

/* By code (any case) or name; NULL when there is none. */
const struct finding_kind *finding_kind_find(const char *code_or_name);

const char *severity_name(enum severity severity); /* "info", "warning", "degraded", "critical" */

/* A word that `health` uses, for people who do not know raft. The build makes the table from src/manual/reference/glossary.md. */
struct glossary_word {
	const char *name;  /* "tolerance" */
	const char *other; /* "tolerates": another form; NULL: none */
	const char *title; /* one line */
	const char *text;  /* some paragraphs, wrapped by the printer; indented lines are kept */
};

extern const struct glossary_word glossary[]; /* ended by a row whose name is NULL; no name is a finding's */

/* By name or other form, any case; NULL when there is none. */
const struct glossary_word *glossary_find(const char *name);

enum evidence_source { EVIDENCE_LOG, EVIDENCE_EVENT, EVIDENCE_CHANGE, EVIDENCE_TEST, EVIDENCE_STATE };

const char *evidence_source_name(enum evidence_source source); /* "log", "event", "change", "test", "state" */

/* Something that was seen, in one line. */
struct evidence {
	enum evidence_source source;
	char *text;
};

enum cause_basis {
	CAUSE_SEEN,          /* it rests on an observation */
	CAUSE_GUESS,
	CAUSE_GUESS_NETWORK, /* a guess that connections which succeed would contradict */
};

/* One finding in one cluster. Owns its strings. */
struct finding {
	const struct finding_kind *kind;
	char *server;        /* the pod; NULL: several, or the whole cluster */
	struct strv servers; /* all that it is about; none: the whole cluster */
	const char *workload, *workload_namespace; /* the client that it is about, borrowed from the state; or NULL */
	bool is_advisory;    /* no client is known to be affected, so it is no client fault in spite of its class */
	char *message;       /* what is wrong, one line */
	char *cause;         /* one line; NULL: see the evidence and the explanation */
	enum cause_basis basis;
	struct evidence *evidence; /* beyond what the message says */
	size_t evidence_count;
	struct strv addresses; /* of clients that it is about: their pods would tell more */
	bool is_about_checks;  /* health checks that fail: their services would tell more */
	char *command;   /* what to type next; NULL: nothing */
	bool is_lookup;  /* that command is not known to cure anything */
	bool shows_log;  /* that command prints the log of Consul's container */
	struct command_target target;  /* that command leads there; borrowed from the state */
	enum log_error_kind log_error; /* the lines that it reports */
	size_t id;       /* from 1 */
	size_t cause_id; /* of the finding that it follows from; 0: none */
};

struct findings {
	struct finding *items; /* worst first, then by code, then by server */
	size_t count;
};

/* The finding that this one follows from, over all steps; or itself. */
const struct finding *findings_root(const struct findings *findings, const struct finding *finding);

bool finding_is(const struct finding *finding, enum finding_id id);

/* Whether its kind has one of these classes. */
bool finding_has_class(const struct finding *finding, unsigned int classes);

/* Returns whether the finding says that clients are failing now. */
bool finding_is_client_fault(const struct finding *finding);

size_t findings_count_client_faults(const struct findings *findings);

void findings_release(struct findings *findings);

#endif
