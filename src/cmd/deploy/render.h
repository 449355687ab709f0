/* This module prints the objects for -o. */
#ifndef CMD_DEPLOY_RENDER_H
#define CMD_DEPLOY_RENDER_H

#include "screen.h"

/* Prints the objects in the format of -o. With --dry-run=server, the API server tests them first. */
int deploy_print_objects(struct deploy_screen *screen, struct deploy_objects *objects, struct err *err)
	__attribute__((warn_unused_result));

/* Calls deploy_select_objects, and prints its warnings and objects. */
int deploy_print_render(struct deploy_screen *screen, struct err *err) __attribute__((warn_unused_result));

#endif
