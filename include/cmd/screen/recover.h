/*
 * cmd/screen/recover.h - what users see of a recovery before it begins: servers, steps, notes, commands. Pure.
 *
 * Names from the cluster are made visible; no table is wider than the terminal; commands are never wrapped.
 */
#ifndef CMD_RECOVER_SCREEN_H
#define CMD_RECOVER_SCREEN_H

#include "consul/recover/apply.h"
#include "util/buf.h"
#include "util/term.h"

/* Each server with its raft state, its role, and the reason for it. Nothing if there is a leader. */
void recover_screen_servers(const struct recovery_observation *observation, const struct term *term, struct buf *out);

/* RECOVERY_GO and RECOVERY_TIDY: the steps and notes. directory: of the copy; NULL: no copy. */
void recover_screen_plan(const struct recovery_observation *observation, const char *directory, const struct term *term,
			 struct buf *out);

/* The commands for the user, if there are any. */
void recover_screen_commands(const struct recovery *recovery, const struct term *term, struct buf *out);

#endif
