/*
 * cmd/screen/health.h - a cluster's health as a person reads it: verdict line, server table, findings. Pure.
 */
#ifndef CMD_HEALTH_SCREEN_H
#define CMD_HEALTH_SCREEN_H

#include <stdbool.h>

#include "consul/health/assess.h"
#include "consul/model/cluster_state.h"
#include "util/buf.h"
#include "util/term.h"

struct health_screen_options {
	bool wide;           /* more columns, notes, and every finding in full */
	bool no_headers;
	bool only_faults;    /* no notes and standing warnings: for the end of another command */
	enum finding_id omitted; /* a finding that the command reports by itself */
	const char *program; /* "kubectl consul" */
};

enum term_style health_screen_style(enum verdict verdict);

/* "HEALTHY  consul/consul  3/3 voters · leader consul-0 · tolerates 1 failure", with a newline. */
void health_screen_verdict(const struct cluster_state *state, const struct assessment *assessment, const struct term *term,
			   struct buf *out);

/* Adds "clients  agents 0/3 ready · injector 1/1" with a newline, unless the installation has only servers. */
void health_screen_clients(const struct assessment *assessment, const struct term *term, struct buf *out);

/*
 * The findings, and how to read more about them; nothing if there are none. Consequences stand under their cause. Unless wide,
 * findings of severity info are only counted, and so are standing warnings during an outage or a client fault; findings of the
 * same kind with the same cause are merged. A command that is wider than the terminal continues after a backslash, so that it
 * can be pasted.
 */
void health_screen_findings(const struct assessment *assessment, const struct health_screen_options *options,
			    const struct term *term, struct buf *out);

/* The same with only so many warnings in full, and the others by their titles. */
void health_screen_some_findings(const struct assessment *assessment, size_t warnings_in_full,
				 const struct health_screen_options *options, const struct term *term, struct buf *out);

/*
 * Verdict, table, encryption and findings. On a terminal with few rows, warnings that do not fit are only counted, with their
 * titles. If the screen is still too small, the verdict comes again at the end.
 */
void health_screen(const struct cluster_state *state, const struct assessment *assessment,
		   const struct health_screen_options *options, const struct term *term, struct buf *out);

/* The member table of `consul members` once, the servers that have another one, and "cluster is healthy" if it is. */
void health_screen_members(const struct cluster_state *state, const struct assessment *assessment,
			   const struct health_screen_options *options, const struct term *term, struct buf *out);

/* The exit code (enum cmd_exit) of a command that ends with this verdict. */
int health_exit_code(enum verdict verdict);

#endif
