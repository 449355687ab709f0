/*
 * tasks/backup/restore/peers.h - decides which peerings a cluster has after a restore, and describes what the restore
 * does to other datacenters. This module sends no requests.
 *
 * A restore changes the data, not who has access, so the cluster keeps its peerings. Consul itself would end a peering that
 * the snapshot lacks, on both sides and permanently. It would also let a copy of a cluster dial the original's peers. The
 * behavior that this module describes was observed with Consul 1.14.11.
 */
#ifndef TASKS_BACKUP_RESTORE_PEERS_H
#define TASKS_BACKUP_RESTORE_PEERS_H

#include "consul/model/cluster_state.h"
#include "consul/plan/promise.h"
#include "tasks/backup/snapshot/save.h"

enum peering_way {
	PEERINGS_NONE,     /* The cluster has none, and gets none. The snapshot's exports are restored as data. */
	PEERINGS_KEPT,     /* The peerings, exports and imports stay. The peerings may be unknown. */
	PEERINGS_RESTORED, /* These servers have lost all data, and get their own peerings back. */
};

/* `state` must have the journal. `lacks_token` means that Consul does not recognize the management token. */
enum peering_way restore_peers_choose(const struct cluster_state *state, const struct snapshot_info *snapshot,
				      bool lacks_token);

void restore_peers_promises(enum peering_way way, const struct datacenters *datacenters, struct promises *ret);

/* Adds the plan's sentences. `saved` has the names of the snapshot's peerings. */
void restore_peers_describe(enum peering_way way, const struct datacenters *datacenters, const struct strv *saved,
			    struct strv *lines);

/*
 * Adds the steps that the peerings need after the upload, with their commands. `state` is from before the upload.
 * `is_restart_advised` means that an earlier step restarts the servers.
 */
void restore_peers_steps(const struct cluster_state *state, bool replaces_mesh_ca, bool is_restart_advised,
			 struct strv *lines);

#endif
