/*
 * cmd/screen/deploy.h - formats what `deploy` shows before it changes anything: the preflight checks, the stages and
 * the diff. This module sends no requests.
 */
#ifndef CMD_SCREEN_DEPLOY_H
#define CMD_SCREEN_DEPLOY_H

#include "tasks/deploy/plan/plan.h"
#include "tasks/deploy/preflight/preflight.h"
#include "util/buf.h"
#include "util/term.h"

/*
 * Appends one row for each preflight check, with its outcome, name and text. If `only_problems` is true, checks that
 * found no problem are omitted. The text is wrapped at the terminal's width. The hints follow, with any commands for
 * the user to paste. These commands are not indented, and long ones continue after a backslash.
 */
void preflight_screen(const struct preflight *preflight, bool only_problems, const struct term *term, struct buf *out);

/*
 * Appends the numbered stages, except those that are not expected to change anything (is_routine). Each stage lists the
 * objects that it writes, the servers that it restarts, and what applications will lose.
 */
void stages_screen(const struct deploy_plan *plan, const struct term *term, struct buf *out);

/*
 * Appends `text`, a unified diff from util/diff.h that includes its two header lines. Removed lines are red, added
 * lines are green, headers are bold, and hunk headers ("@@ …") are dim. Control characters and bidirectional text
 * controls are always made visible, even without colors. Lines are neither truncated nor wrapped, so that they can be
 * copied.
 */
void difference_screen_add(const char *text, const struct term *term, struct buf *out);

/* Appends the title and the indented lines. Appends nothing if there are no lines. */
void list_screen(const char *title, const struct strv *lines, const struct term *term, struct buf *out);

/* Appends the outages, the clients and the security that the plan puts at risk, if there are any. */
void risks_screen(const struct deploy_plan *plan, const struct term *term, struct buf *out);

#endif
