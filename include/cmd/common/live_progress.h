/*
 * cmd/common/live_progress.h - displays a command's progress. On a terminal, the display is a block of lines that is
 * redrawn in place. Otherwise, progress is printed as lines with a timestamp.
 *
 * After the terminal is resized, the block is redrawn immediately if the event loop is running, or otherwise at the
 * next live_show.
 */
#ifndef CMD_COMMON_LIVE_PROGRESS_H
#define CMD_COMMON_LIVE_PROGRESS_H

#include <stdio.h>

#include "cmd/cmd.h"
#include "consul/run/progress.h"
#include "util/term.h"

/* Starts a progress display. Only one display can be active at a time. `live` must not be moved until live_end. */
void live_begin(struct term_live *live, const struct consul_cluster *cluster, FILE *file, const struct term *term);

/* These functions call term_live_show and term_live_log (util/term.h) with the current time of day. */
void live_show(struct term_live *live, const char *block, const char *summary);
void live_log(struct term_live *live, const char *line);

/*
 * These functions return the struct progress for a change to `cluster`. live_progress prints its lines with live_log,
 * and plain_progress prints them with cmd_notify. Only plain_progress also prints results and the discovered servers.
 */
struct progress live_progress(struct term_live *live, struct consul_cluster *cluster);
struct progress plain_progress(const struct cmd_context *context, struct consul_cluster *cluster);

/* Ends the display, and leaves the last block on the screen. */
void live_end(struct term_live *live, const struct consul_cluster *cluster);

/*
 * Returns a descriptor that becomes readable when the terminal is resized, or -1 if resizes cannot be detected. The
 * caller must drain the descriptor, and must not close it.
 */
int live_resizes(void);

#endif
