/* This module shows the differences between the wanted objects and their live versions. */
#ifndef CMD_DEPLOY_DIFF_H
#define CMD_DEPLOY_DIFF_H

#include "screen.h"

/*
 * Appends the diff of each object in `list` to `out`, and sets *ret_differs to true if any object differs. Objects that
 * have no dry-run result yet are first passed to deploy_test_object.
 */
int deploy_add_differences(struct deploy_screen *screen, const struct deploy_objects *objects, struct apply_list *list,
			   struct buf *out, bool *ret_differs, struct err *err) __attribute__((warn_unused_result));

/*
 * Prints `text`, and sets screen->exit_code. If the differences were predicted locally (screen->run->is_predicted),
 * also prints a warning that lists what was not checked. The string `unchecked` is appended to that list.
 */
void deploy_print_differences(struct deploy_screen *screen, const struct buf *text, bool differs,
			      const char *unchecked);

#endif
