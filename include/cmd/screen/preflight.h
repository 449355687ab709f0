/*
 * cmd/screen/preflight.h - the result of a preflight: a line for each check, then what to do. Pure.
 */
#ifndef CMD_PREFLIGHT_SCREEN_H
#define CMD_PREFLIGHT_SCREEN_H

#include "consul/preflight/preflight.h"
#include "util/buf.h"
#include "util/term.h"

/*
 * "ok       namespace        "consul" exists" and so on, wrapped if the terminal is too narrow; then the hints, and the
 * commands to paste, which are neither indented nor wrapped.
 */
void preflight_screen(const struct preflight *preflight, bool only_problems, const struct term *term, struct buf *out);

#endif
