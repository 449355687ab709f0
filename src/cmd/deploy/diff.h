/* The differences between objects and their live versions. */
#ifndef CMD_DEPLOY_DIFF_H
#define CMD_DEPLOY_DIFF_H

#include "run.h"

/* Adds the differences of the objects in list to out, tests those that were not tested yet, and sets *ret_differs if any differ. */
int deploy_add_differences(struct deploy_run *run, const struct deploy_objects *objects, struct apply_list *list,
			   struct buf *out, bool *ret_differs, struct err *err) __attribute__((warn_unused_result));

/* Prints the text, warns if it is only a prediction, and sets run->exit_code. unchecked continues that warning. */
void deploy_print_differences(struct deploy_run *run, const struct buf *text, bool differs, const char *unchecked);

#endif
