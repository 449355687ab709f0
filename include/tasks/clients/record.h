/*
 * tasks/clients/record.h - accesses the ConfigMaps that record the clients: NAME-machines
 * (consul/model/inventory/machines.h) and NAME-clients (consul/model/tokens/record.h).
 *
 * The functions block. They fail with ERR_REFUSED if another tool has created a ConfigMap of that name. They need the
 * RBAC permissions get, create, patch and delete on configmaps.
 */
#ifndef TASKS_CLIENTS_RECORD_H
#define TASKS_CLIENTS_RECORD_H

#include "consul/model/tokens/record.h"
#include "consul/security/client_secret.h"

/* All pointers in this struct are borrowed. */
struct client_record {
	const struct client_secret *client; /* Provides the connection and the cluster. */
	const char *suffix;                 /* MACHINES_SUFFIX or CLIENTS_SUFFIX */
	bool dry_run;                       /* The API server only checks the change. */
};

/* Reads the ConfigMap, which the caller owns. Leaves *ret_live NULL if the ConfigMap does not exist. */
int client_record_read(const struct client_record *record, cJSON **ret_live, struct err *err)
	__attribute__((warn_unused_result));

/* Adds or replaces an entry, and creates the ConfigMap if necessary. Takes ownership of `text`. */
int client_record_save(const struct client_record *record, const char *name, char *text, struct err *err)
	__attribute__((warn_unused_result));

/* Removes an entry. If that was the last entry, deletes the ConfigMap. */
int client_record_remove(const struct client_record *record, const char *name, bool *ret_existed, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Replaces all entries with `data`, and deletes the ConfigMap if none remains. `live` is the result of
 * client_record_read. Fails with ERR_CONFLICT if the ConfigMap has changed since then.
 */
int client_record_replace(const struct client_record *record, const cJSON *live, const cJSON *data, struct err *err)
	__attribute__((warn_unused_result));

#endif
