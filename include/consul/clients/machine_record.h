/*
 * consul/clients/machine_record.h - writes the ConfigMap that records the machines (consul/model/inventory/machines.h).
 *
 * Each request changes one key, so runs for different machines can overlap. The functions block. They fail with
 * ERR_REFUSED if another tool has created a ConfigMap of that name. They need the RBAC permissions get, create, patch
 * and delete on configmaps.
 */
#ifndef CONSUL_CLIENTS_MACHINE_RECORD_H
#define CONSUL_CLIENTS_MACHINE_RECORD_H

#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"

/* All pointers in this struct are borrowed. */
struct machine_record {
	struct kube_client *client;
	const struct cluster_state *state;
	bool dry_run; /* The API server only checks the change. */
	int64_t deadline_ms;
};

/* Adds or replaces the machine's entry in the ConfigMap, and creates the ConfigMap if necessary. */
int machine_record_save(const struct machine_record *record, const struct machine *machine, struct err *err)
	__attribute__((warn_unused_result));

/* Removes the machine's entry from the ConfigMap. If that was the last entry, deletes the ConfigMap. */
int machine_record_remove(const struct machine_record *record, const char *name, bool *ret_existed, struct err *err)
	__attribute__((warn_unused_result));

#endif
