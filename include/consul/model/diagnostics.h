/*
 * consul/model/diagnostics.h - defines the results of checks that can show that a cluster is broken even though it has
 * a leader. These structs contain only data, and are part of the cluster state.
 *
 * A struct is all zeros if its data was not read. If requested data could not be read, the struct's `err` field is set.
 * consul/health/checks/not_read.c decides what such an error means for the verdict.
 */
#ifndef CONSUL_MODEL_DIAGNOSTICS_H
#define CONSUL_MODEL_DIAGNOSTICS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/model/catalog/catalog.h"
#include "consul/model/tls/certificate.h"
#include "consul/model/tls/early_expiry.h"
#include "consul/model/logs/container_log.h"
#include "consul/model/inventory/login_tokens.h"
#include "consul/model/investigation.h"
#include "consul/model/logs/log_groups.h"
#include "consul/model/settings/once_difference.h"
#include "consul/model/settings/pending_config.h"
#include "util/err.h"
#include "util/str.h"

/* ------------------------------------------------------------------------------------------ one server */

/* This is the default size of a segment of the write-ahead log, which allocates a whole segment at once. */
#define WAL_SEGMENT_MIB 64

struct usage {
	uint64_t used; /* bytes */
	uint64_t size; /* 0 if the size is unknown or unlimited. */
};

/*
 * This struct counts the CPU scheduler periods in which a container was runnable, and the periods in which it reached
 * its CPU limit.
 */
struct throttling {
	uint64_t periods; /* 0 if not measured. */
	uint64_t throttled;
};

/* This struct holds the result of searching a server's whole log for damage. Use it through consul/model/damage.h. */
struct log_damage {
	char *words;           /* The verifier's message, safe to print, or NULL. */
	struct err unread;     /* Why the log could not be read. */
	struct err unrecorded; /* Why the annotation could not be written. */
};

struct server_diagnostics {
	struct recent_log log;
	struct log_damage damage; /* Read with OBSERVE_DAMAGE. */
	struct pending_config pending; /* Read only with OBSERVE_NEEDS. */

	/*
	 * diagnostics_read_usage sets the fields from `volume` through `usage_err`. That function runs for
	 * OBSERVE_DEEP, cluster_investigate and `top`.
	 */
	struct usage volume; /* The file system of the data directory. */
	struct usage memory; /* The container's memory, excluding the page cache. */
	struct throttling cpu; /* CPU throttling in the last few seconds. */
	bool has_wal;          /* The Raft log store is the write-ahead log. */
	/* The address with the most connections to an HTTP API port, or NULL. */
	char *busiest_client;
	int64_t its_connections;
	struct err usage_err;

	/*
	 * This voter is missing committed entries, and its Raft log did not grow while the plugin watched it. Read only
	 * with OBSERVE_STORES.
	 */
	bool stores_nothing;
	/*
	 * The last output of the Consul container. It is read when the plugin investigates a server whose container has
	 * exited or does not respond.
	 */
	struct container_quote own;
	/* The output of the init container or sidecar that blocks the server, if it was investigated. */
	struct container_quote other;
	bool cert_untrusted; /* The server still uses an RPC certificate that the current CA file does not verify. */
};

/* --------------------------------------------------------------------------------------------- cluster */

/* A stall means that the leader has log entries that it does not commit. */
struct stall {
	int64_t watched_ms; /* How long the leader's commit index was observed not to advance, or 0 if there is no stall. */
	bool is_undecided;  /* There may be a stall, but the leader did not respond to a repeated query. */
};

/* These are the purposes for which a certificate can be used. */
enum cert_use { CERT_USE_RPC, CERT_USE_HTTPS, CERT_USE_GRPC, CERT_USE_MESH };

/* This struct describes a certificate that the cluster depends on. */
struct cert_in_use {
	struct certificate certificate;
	bool is_leaf;      /* True for a server certificate, and false for a CA. */
	unsigned int uses; /* A mask of 1 << enum cert_use. */
	char *place;       /* "ca.crt of secret/consul-tls" */
};

/* This struct holds the certificates that a server would read if it started now, and the CA of the service mesh. */
struct certificates {
	struct cert_in_use *items;
	size_t count;
	struct err err;      /* Why some files could not be read. */
	bool is_leaf_shared; /* All servers read their HTTPS certificate from the same key of the same object. */
	struct err unusable; /* Why the RPC TLS files would keep a server from starting or becoming a voter. */
	/*
	 * The name of the tool that renews the certificate (tls_secret_renewer), as a static string. Set only for
	 * servers created by deploy.
	 */
	const char *renewer;
	/* True if the CA in the ConfigMap NAME-ca does not verify the servers' certificate. */
	bool publishes_other_authority;
	/*
	 * If the servers' Secret has a renewed CA but the ConfigMap NAME-ca still has the older one, this is when the
	 * older CA expires. Otherwise it is 0.
	 */
	int64_t published_expires_s;
	/*
	 * True if the RPC certificate is its own CA: it is self-signed, or it is the only certificate in the CA bundle
	 * (tls_secret_is_own_ca). This is checked only if another tool renews the certificate.
	 */
	bool is_own_ca;
	/*
	 * Describes the CA of the RPC certificate if that CA expires before the certificate does. This is checked only
	 * if another tool is known to renew the certificate, and the CA is stored in the same Kubernetes object as the
	 * certificate. A CA in a different object is not checked, because a renewal does not update it.
	 */
	struct early_expiry early_expiry;
	struct err mesh_err;
	bool mesh_lacks_root; /* The service mesh is enabled, but has no active root CA. */
};

struct acl_replication {
	bool known;           /* This is a secondary datacenter that replicates ACLs. */
	bool fails;
	int64_t succeeded_at; /* The time of the last successful replication, or 0. */
	char *words;          /* Consul's last replication error, or NULL if this version does not report it. */
	struct err err;
};

struct service_port {
	int64_t port;
	int64_t target;    /* The port in the pod, or 0 if target_name identifies it. */
	char *target_name;
};

/* This struct describes a Service that selects the servers, or seems to be intended to select them. */
struct service_view {
	char *name;
	char *selector; /* "app=consul" */
	bool is_headless;
	bool selects_servers;
	struct service_port *ports; /* Only the TCP ports. */
	size_t port_count;
};

enum { DNS_SERVFAIL = 2, DNS_NXDOMAIN = 3 };

/* This struct describes a Consul service whose instances all have a critical check. */
struct unhealthy_service {
	char *name;
	size_t instances;
	char *output; /* The output of one critical check, safe to print, or NULL if unknown. */
};

/* This struct holds the signals that show whether clients can use the cluster. */
struct client_access {
	struct service_view *services;
	size_t service_count;
	bool lacks_governing; /* The Service in the StatefulSet's serviceName does not exist. */

	/*
	 * The name that the test DNS query asked for, or NULL if no response arrived. The query is sent only with
	 * OBSERVE_DEEP.
	 */
	char *dns_name;
	char *dns_server;
	int dns_code;       /* The RCODE of the response, where 0 means success. */
	struct err dns_err;

	/* The services whose instances all have a critical check. Read only if a failing check was observed. */
	struct unhealthy_service *unhealthy;
	size_t unhealthy_count;
	struct err unhealthy_err;
};

/* This struct holds the NetworkPolicies that consul/model/traffic.h evaluates. */
struct network_policies {
	cJSON *items;   /* the policies in the servers' namespace; NULL if they were not read */
	cJSON *foreign; /* The policies of the other namespaces in which client agents run, or NULL if they were not read. */
	cJSON *servers; /* the servers' pod template */
	bool has_own;   /* The plugin's own NetworkPolicies are enabled in the values that deploy stored. */
};

/* This struct describes a Secret created by `client` whose token Consul does not recognize. */
struct lost_secret {
	char *place;   /* "secret/consul-app-web in namespace shop" */
	char *command; /* The command that reissues the token. */
	int64_t written_at; /* When the token was last written to the Secret, or 0 if unknown. */
};

/* This struct records whether Consul recognizes the tokens that clients hold. */
struct token_holders {
	bool are_logins_known;
	struct login_tokens logins; /* sorted */
	struct lost_secret *lost_secrets;
	size_t lost_secret_count;
	/* The data of the ConfigMap NAME-clients, and an array of its clients' tokens without secrets. NULL unless both were read. */
	cJSON *record, *recorded_tokens;
	struct err err; /* why some tokens were not checked */
	cJSON *anonymous; /* The anonymous token with its rules. Read only if the default policy is not "allow". */
	struct err anonymous_err;
};

struct diagnostics {
	struct network_policies policies; /* Read only with OBSERVE_NEEDS. */
	struct stall stall;
	struct certificates certs;
	struct acl_replication replication;
	struct client_access clients;
	/* These counts are read with OBSERVE_CLIENTS and OBSERVE_DEEP together, or by cluster_investigate_clients. */
	struct instance_counts instances;
	struct token_holders tokens;      /* Read only with OBSERVE_HOLDERS and OBSERVE_DEEP. */
	struct investigation investigation;
	struct once_differences applied_once; /* Read only by applied_once_read. */
	/* The Kubernetes cluster has one node. Read only if the servers share a node, or a single server needs its own. */
	bool has_one_node;
	int64_t restored_at; /* When a server's recent log last reported the restore of a snapshot, or 0. */
	bool is_read; /* The observation included OBSERVE_DIAGNOSTICS. */
	bool is_deep; /* The containers' resource usage was queried, for OBSERVE_DEEP or by cluster_investigate. */
};

const char *log_error_name(enum log_error_kind log_error); /* "full", "storage", … */
const char *cert_use_name(enum cert_use use);              /* "rpc", "https", "grpc", "mesh" */

/* Returns the usage as a percentage, rounded up as df does. The size must be known. */
int64_t usage_percent(const struct usage *usage);

/*
 * Adds the certificate in leaf_pem and the CAs that it depends on (certificate_chain) to certs, without duplicates.
 * Either PEM text may be NULL. If a text is not valid PEM, certs->err is set.
 */
void certificates_add(struct certificates *certs, unsigned int uses, const char *leaf_pem, const char *leaf_place,
		      const char *authorities_pem, const char *authorities_place);

/*
 * Returns a new string that describes the certificate, such as "the CA for RPC and HTTPS" or "the servers' certificate
 * for RPC".
 */
char *cert_in_use_name(const struct cert_in_use *cert) __attribute__((warn_unused_result));

void log_damage_release(struct log_damage *damage);
void server_diagnostics_release(struct server_diagnostics *diagnostics);
void diagnostics_release(struct diagnostics *diagnostics);

#endif
