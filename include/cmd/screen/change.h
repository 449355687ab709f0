/*
 * cmd/screen/change.h - formats a plan and its progress: the table of steps, the events and the result. This module
 * sends no requests.
 *
 * Control characters in names from the cluster are replaced, and tables are no wider than the terminal.
 */
#ifndef CMD_CHANGE_SCREEN_H
#define CMD_CHANGE_SCREEN_H

#include <stdint.h>

#include "consul/health/assess.h"
#include "consul/plan/plan.h"
#include "consul/run/reconcile.h"
#include "util/buf.h"
#include "util/term.h"

/* Appends a line of prose, wrapped between words at the terminal's width. Continuation lines start with `indent`. */
void change_screen_line(struct buf *out, const struct term *term, const char *text, const char *indent);

/* Works like change_screen_line with a printf format. Continuation lines start with four spaces. */
void change_screen_linef(struct buf *out, const struct term *term, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* Appends each note as a line that starts with "note: ". */
void change_screen_notes(const struct strv *notes, const struct term *term, struct buf *out);

/*
 * Appends the cluster's state before the plan, for example "consul/consul  3/3 voters · leader consul-0 · tolerates 1
 * failure".
 */
void change_screen_head(const struct cluster_state *state, const struct assessment *assessment, const struct term *term,
			struct buf *out);

/*
 * Appends the numbered steps, with the voters, quorum and failure tolerance before and after each step. If the plan's
 * final decision `last` is a wait or a refusal, its reason follows. The notes come last. The text is wrapped at the
 * terminal's width.
 */
void change_screen_plan(const struct steps *steps, const struct decision *last, const struct strv *notes,
			const struct term *term, struct buf *out);

/*
 * Appends a line that reports that the goal is reached, for example "consul/consul has 5 servers, all voting". With
 * `nothing_to_do`, the line also says that no change was needed.
 */
void change_screen_goal(const struct cluster_state *state, const struct goal *goal, bool nothing_to_do,
			const struct term *term, struct buf *out);

/*
 * Appends a note about the PVCs of removed servers, with the command that deletes them. Appends nothing if there are no
 * such PVCs.
 */
void change_screen_claims(const struct cluster_state *state, const struct term *term, struct buf *out);

/*
 * Returns the line for an event as a new string without a timestamp, for example "step 1: replicas 3 -> 4: consul-3
 * joins (voters 3 -> 4, …)". An event with the number 0 is shown without a step number.
 */
char *change_screen_event(const struct reconcile_event *event);

/*
 * Returns the line for a finished step as a new string. The line repeats the step's text, because on a terminal the
 * step was announced only in the progress block, which the plugin overwrites.
 */
char *change_screen_done(const struct reconcile_event *event);

/*
 * This struct holds the current step and what the run is waiting for. change_screen_now formats it as the progress
 * block.
 */
struct change_now {
	const char *title;   /* For example "scale 5 in namespace consul". */
	const char *step;    /* The step's line from change_screen_event, or NULL if no step is running. */
	const char *waiting; /* The wait's line from change_screen_event, or NULL if there is no wait. */
	int64_t passed_ms;
	int64_t allowed_ms;
};

void change_screen_now(const struct change_now *now, const struct term *term, struct buf *out);

/*
 * Appends a summary after a failure: the steps that were finished or started, and the last wait. Pass `continues` if an
 * earlier part of the command may have made changes. The summary then says "nothing more was changed" instead of
 * "nothing was changed".
 */
void change_screen_left(const struct reconcile_result *result, bool continues, const struct term *term, struct buf *out);

#endif
