/*
 * consul/security/chart_tls.h - reads and writes the steps of consul/security/rotate_certs.h in the Secrets of
 * HashiCorp's chart.
 *
 * The chart has up to three Secrets: one each for the server certificate, the CA bundle and the CA's key. Its hook job
 * and its client agents issue certificates themselves, using that key and the first certificate of the bundle. During a
 * CA change, the key's Secret also holds both CAs with their keys (CHART_CA_NEXT and CHART_CA_PREVIOUS). The previous
 * CA stays there afterward, because the user may have no other copy of its key.
 *
 * A step can write two Secrets. If a run is interrupted between them, the servers can still restart, and the next run
 * continues. All functions block.
 *
 * Source: consul-k8s 2.0.3, subcommand/tls-init and templates/client-daemonset.yaml.
 */
#ifndef CONSUL_SECURITY_CHART_TLS_H
#define CONSUL_SECURITY_CHART_TLS_H

#include "consul/security/rotate_certs.h"

struct chart_tls {
	struct kube_client *client;
	const struct cluster_state *state;
	const struct chart_secrets *chart;
	bool changes_ca;                   /* If false, only the server certificate is read and written. */
	cJSON *certificate, *ca, *ca_key; /* The Secrets as they were last read. A shared Secret is stored only once. */
};

void chart_tls_release(struct chart_tls *tls);

/* Reads the Secrets. *ret_key is the servers' private key or NULL, and the caller frees it with free_secret. */
int chart_tls_read(struct chart_tls *tls, struct renew_state *ret_state, char **ret_key, struct err *err)
	__attribute__((warn_unused_result));

/* Fails with ERR_CONFLICT if a Secret has changed since chart_tls_read. */
int chart_tls_write(struct chart_tls *tls, const struct renew_step *step, struct err *err) __attribute__((warn_unused_result));

/*
 * Sets *ret to whether the server's CA file has exactly the certificates of `bundle`, in any order. This needs exec,
 * because the kubelet updates each Secret's files separately, and Consul does not report which CAs it trusts.
 */
int chart_tls_has_arrived(const struct chart_tls *tls, const struct server *server, const char *bundle, bool *ret,
			  struct err *err) __attribute__((warn_unused_result));

#endif
