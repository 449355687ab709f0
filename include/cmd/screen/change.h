/*
 * cmd/screen/change.h - texts for a plan and its progress: the table of steps, events, the result. Pure.
 *
 * Names from the cluster are made visible; no table is wider than the terminal.
 */
#ifndef CMD_CHANGE_SCREEN_H
#define CMD_CHANGE_SCREEN_H

#include <stdint.h>

#include "consul/health/assess.h"
#include "consul/plan/plan.h"
#include "consul/run/reconcile.h"
#include "util/buf.h"
#include "util/term.h"

/* A line of prose, wrapped between words if the terminal is narrower; further lines begin with indent. */
void change_screen_line(struct buf *out, const struct term *term, const char *text, const char *indent);

/* The same for a formatted text, whose further lines begin with four spaces. */
void change_screen_linef(struct buf *out, const struct term *term, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* A line "note: …" for each. */
void change_screen_notes(const struct strv *notes, const struct term *term, struct buf *out);

/* "consul/consul  3/3 voters · leader consul-0 · tolerates 1 failure": the state before the plan. */
void change_screen_head(const struct cluster_state *state, const struct assessment *assessment, const struct term *term,
			struct buf *out);

/*
 * The numbered steps, with voters, quorum and tolerance before and after each; then what last waits for or refuses, and the
 * notes. Wrapped at the terminal's width.
 */
void change_screen_plan(const struct steps *steps, const struct decision *last, const struct strv *notes,
			const struct term *term, struct buf *out);

/* "consul/consul has 5 servers, all voting", or that nothing (is left) to reap; then ": nothing to do". */
void change_screen_goal(const struct cluster_state *state, const struct goal *goal, bool nothing_to_do,
			const struct term *term, struct buf *out);

/* Claims without a server, and the command to delete them; nothing if there are none. */
void change_screen_claims(const struct cluster_state *state, const struct term *term, struct buf *out);

/* One line for an event, without the time: "step 1: replicas 3 -> 4: consul-3 joins (voters 3 -> 4, …)". New string. */
char *change_screen_event(const struct reconcile_event *event);

/* The same for a step that is done, with its text, for a terminal. New string. */
char *change_screen_done(const struct reconcile_event *event);

/* The current step and wait, as a block of lines that fit the terminal. */
struct change_now {
	const char *title;   /* "scale 5 of consul/consul" */
	const char *step;    /* change_screen_event of the step; NULL: none has started */
	const char *waiting; /* change_screen_event of the wait; NULL: for nothing yet */
	int64_t passed_ms;
	int64_t allowed_ms;
};

void change_screen_now(const struct change_now *now, const struct term *term, struct buf *out);

/* After a failure: the steps that were done or started, and the last wait. continues: as in struct change. */
void change_screen_left(const struct reconcile_result *result, bool continues, const struct term *term, struct buf *out);

#endif
