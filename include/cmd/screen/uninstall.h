/* cmd/screen/uninstall.h - formats the plan of `uninstall`. This module sends no requests. */
#ifndef CMD_SCREEN_UNINSTALL_H
#define CMD_SCREEN_UNINSTALL_H

#include "consul/model/inventory/inventory.h"
#include "tasks/uninstall/plan.h"
#include "util/buf.h"
#include "util/term.h"

/*
 * Adds the objects that are deleted and kept, the clients that remain, and finally the data that is lost. If is_brief is
 * true, the objects of one kind share a line.
 */
void uninstall_screen(const struct uninstall_plan *plan, const struct inventory *inventory, bool is_brief,
		      const struct term *term, struct buf *out);

#endif
