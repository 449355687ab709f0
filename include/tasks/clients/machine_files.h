/*
 * tasks/clients/machine_files.h - generates the files that `client machine` writes.
 *
 * Consul's configuration cannot contain a certificate, only the path of a certificate file. The generated paths are
 * relative, and Consul resolves them against its working directory. The directory therefore works wherever it is
 * copied, as long as the agent is started in that directory.
 *
 * The module needs RBAC permission to get statefulsets, configmaps and secrets. Permission to list nodes is optional.
 */
#ifndef TASKS_CLIENTS_MACHINE_FILES_H
#define TASKS_CLIENTS_MACHINE_FILES_H

#include "tasks/clients/cluster.h"
#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"

/*
 * The files are replaced one at a time, in the order of this enum. This order keeps the directory usable after each
 * replacement. The certificate and its private key are in one file, so that they are always replaced together.
 */
enum machine_file { MACHINE_FILE_CA, MACHINE_FILE_CERTIFICATE, MACHINE_FILE_SECRETS, MACHINE_FILE_CONFIG, MACHINE_FILES };

const char *machine_file_name(enum machine_file file);

struct machine_files {
	char *texts[MACHINE_FILES]; /* The secret contents, or NULL for a file that the machine does not need. */
	struct machine machine;     /* The entry for the ConfigMap that records the machines. */
	struct strv join_addresses;
	bool joins_nodes;        /* The servers advertise their nodes' addresses instead of their pod IPs. */
	bool has_network_policy; /* The cluster's values restrict the traffic of the servers. */
	bool uses_next_ca;       /* A CA rotation is in progress, and the new CA has signed the certificate. */
};

/*
 * Reads the cluster, and fills ret_files, which must be zero-initialized. The function blocks, and changes nothing in
 * the cluster. token is NULL if ACLs are disabled. Fails with ERR_REFUSED if neither deploy nor HashiCorp's chart
 * created the cluster, if the CA's key is missing, or during a rotation of the gossip key. `self` holds the settings
 * that the leader reports.
 */
int machine_files_make(struct kube_client *client, const struct clients_request *request, const struct cluster_state *state,
		       const struct self *self, const char *name, const char *token, int64_t deadline_ms,
		       struct machine_files *ret_files, struct err *err) __attribute__((warn_unused_result));

void machine_files_release(struct machine_files *files);

#endif
