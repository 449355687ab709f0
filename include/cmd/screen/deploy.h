/* cmd/screen/deploy.h - what `deploy` shows before it changes anything: a preflight, the stages, a difference. Pure. */
#ifndef CMD_SCREEN_DEPLOY_H
#define CMD_SCREEN_DEPLOY_H

#include "consul/deploy/plan.h"
#include "consul/preflight/preflight.h"
#include "util/buf.h"
#include "util/term.h"

/*
 * "ok       namespace        "consul" exists" and so on, wrapped if the terminal is too narrow; then the hints, and the
 * commands to paste, which are neither indented nor wrapped.
 */
void preflight_screen(const struct preflight *preflight, bool only_problems, const struct term *term, struct buf *out);

/* Adds the numbered stages that are not routine, each with its writes, its restarts and what applications lose. */
void stages_screen(const struct deploy_plan *plan, const struct term *term, struct buf *out);

/*
 * Adds text, the unified difference of util/diff.h with its two lines of names, line by line: removed lines red, added
 * ones green, names bold, places ("@@ …") dim. Control characters and what turns the direction of writing are made
 * visible, whether there are colours or not. Lines are neither cut nor wrapped: they may be copied.
 */
void difference_screen_add(const char *text, const struct term *term, struct buf *out);

#endif
