/*
 * cmd/common/live_progress.h - a command's progress: a block that is redrawn in place, also when the terminal is resized;
 * elsewhere lines with the time of day.
 *
 * A resized block is redrawn while the event loop runs, or else at the next live_show.
 */
#ifndef CMD_COMMON_LIVE_PROGRESS_H
#define CMD_COMMON_LIVE_PROGRESS_H

#include <stdio.h>

#include "cmd/cmd.h"
#include "consul/run/progress.h"
#include "util/term.h"

/* One at a time. live stays where it is until live_end. */
void live_begin(struct term_live *live, const struct consul_cluster *cluster, FILE *file, const struct term *term);

/* term_live_show and term_live_log (util/term.h), with the current time. */
void live_show(struct term_live *live, const char *block, const char *summary);
void live_log(struct term_live *live, const char *line);

/* For a change of this cluster: its lines go to live_log, or without a block to cmd_notify. */
struct progress live_progress(struct term_live *live, struct consul_cluster *cluster);
struct progress plain_progress(const struct cmd_context *context, struct consul_cluster *cluster);

/* Leaves the block on the screen as it is. */
void live_end(struct term_live *live, const struct consul_cluster *cluster);

/* Readable after the terminal's window has changed (read it empty); stays open. -1: that cannot be told. */
int live_resizes(void);

#endif
