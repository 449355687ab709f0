/*
 * consul/deploy/machine_files.h - the content of the directory that `client machine` writes for a cluster of `deploy`.
 *
 * Consul cannot read a certificate from its configuration, and resolves relative paths against its working directory. The
 * paths are relative, so that the directory works wherever it is copied, if the agent is started in it.
 *
 * RBAC: get on statefulsets, configmaps and secrets; optionally list on nodes.
 */
#ifndef CONSUL_DEPLOY_MACHINE_FILES_H
#define CONSUL_DEPLOY_MACHINE_FILES_H

#include "consul/deploy/request.h"
#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"

/*
 * In the order in which they are replaced, so that the directory is usable after each step. For the same reason, the
 * certificate and its private key share a file.
 */
enum machine_file { MACHINE_FILE_CA, MACHINE_FILE_CERTIFICATE, MACHINE_FILE_SECRETS, MACHINE_FILE_CONFIG, MACHINE_FILES };

const char *machine_file_name(enum machine_file file);

struct machine_files {
	char *texts[MACHINE_FILES]; /* secret; NULL for a file that the machine does not need */
	struct machine machine;     /* for the record */
	struct strv join_addresses;
	bool joins_nodes;        /* the servers advertise their nodes' addresses; otherwise their pods' addresses */
	bool has_network_policy; /* the cluster's values restrict the traffic of the servers */
	bool uses_next_ca;       /* a CA rotation is in progress, and the new CA has signed the certificate */
};

/*
 * Reads the cluster, and fills a struct machine_files of zeros. Changes nothing in the cluster, and blocks. Of request, it
 * uses connection, namespace_name, name, authority and now_s. token is NULL without ACLs. Fails with ERR_REFUSED if deploy
 * did not create the cluster, if the CA's key is missing, or during a rotation of the gossip key.
 */
int machine_files_make(struct kube_client *client, const struct deploy_request *request, const struct cluster_state *state,
		       const char *name, const char *token, int64_t deadline_ms, struct machine_files *ret_files,
		       struct err *err) __attribute__((warn_unused_result));

void machine_files_release(struct machine_files *files);

#endif
