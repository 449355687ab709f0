/* tasks/clients/list_json.h - describes the listed clients, the anonymous token, and the tokens of others. */
#ifndef TASKS_CLIENTS_LIST_JSON_H
#define TASKS_CLIENTS_LIST_JSON_H

#include "tasks/clients/list.h"

/*
 * Reads the tokens' policies, and returns the object that clients.schema.json describes. It contains no secret. Blocks,
 * and adds to the list's notes what it could not check.
 */
int client_list_describe(struct client_list *list, cJSON **ret_json, struct err *err)
	__attribute__((warn_unused_result));

#endif
