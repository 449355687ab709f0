/*
 * consul/model/owners/chart_secrets.h - locates the gossip key and the TLS files of servers from HashiCorp's chart, and
 * decides which of them the plugin may write. Pure. consul/observe/inventory/chart_secrets.h reads the Secrets.
 *
 * The chart's hook jobs create these Secrets, unless the values name the user's own. Helm does not render them, so
 * writing them causes no conflict with Helm. Each upgrade of the release issues a new server certificate, and keeps the
 * CA and the gossip key.
 */
#ifndef CONSUL_MODEL_CHART_SECRETS_H
#define CONSUL_MODEL_CHART_SECRETS_H

#include "consul/model/cluster_state.h"
#include "kube/objects/pod_sources.h"

/* The chart issues server certificates with this lifetime. */
#define CHART_CERTIFICATE_DAYS 730

/* `rotate ca` adds these entries, with the suffixes .crt and .key, to the Secret with the CA's key. */
#define CHART_CA_NEXT     "next"
#define CHART_CA_PREVIOUS "previous"

/* This struct describes one key of a Secret, and owns its members. */
struct chart_secret {
	struct kube_source source; /* The name is NULL if no Secret is known to provide the value. */
	char *text;                /* The value (secret), or NULL if it is unavailable. */
	struct err unavailable;    /* Why text is NULL. */
	char *owner;               /* The tool that would revert a write, such as "cert-manager", or NULL. */
	bool is_immutable;
	bool is_applied; /* `kubectl apply` has written the Secret. */
	bool has_next; /* The Secret has the entry that chart_secret_next_entry names. */
};

struct chart_secrets {
	struct chart_secret gossip_key, certificate, private_key, ca, ca_key;
	char *next_ca; /* The new CA of an unfinished rotation, or NULL. */
	char *ca_path; /* The CA file in the servers' containers. */
	char *domain; /* Consul's domain without a trailing dot, such as "consul". */
	bool lacks_tls, lacks_gossip_key; /* A server has reported that it does not use this kind of encryption. */
};

void chart_secrets_release(struct chart_secrets *secrets);

/* Returns true if the servers come from HashiCorp's chart, whichever tool has applied the chart. */
bool chart_runs_servers(const struct cluster_state *state);

/* Finds the sources in the servers' pod template and in state->owner. ret_secrets must be zeroed. */
void chart_secrets_locate(const struct cluster_state *state, const cJSON *template, struct chart_secrets *ret_secrets);

/*
 * Fills `secret`, which is a member of `secrets`, from the Secret that its source names. Take the CA before its key,
 * because a key counts as available only if it matches the first certificate of the CA.
 */
void chart_secrets_take(const struct chart_secrets *secrets, struct chart_secret *secret, const cJSON *object);

/* Fails with ERR_REFUSED and the reason unless the plugin may replace the value. */
int chart_secret_check_writable(const struct chart_secret *secret, struct err *err) __attribute__((warn_unused_result));

/* Returns the name of the entry that holds the new gossip key during a rotation, as a new string. */
char *chart_secret_next_entry(const struct chart_secret *secret) __attribute__((warn_unused_result));

#endif
