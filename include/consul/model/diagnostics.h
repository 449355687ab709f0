/*
 * consul/model/diagnostics.h - what shows that a cluster with a leader is broken all the same. Plain data, part of the state.
 *
 * All zeros is "not read". A signal that was wanted and could not be had has an err: it never changes the verdict.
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
#include "util/err.h"
#include "util/str.h"

/* ------------------------------------------------------------------------------------------ one server */

/* The write-ahead log allocates a whole segment at once; this is its size by default. */
#define WAL_SEGMENT_MIB 64

struct usage {
	uint64_t used; /* bytes */
	uint64_t size; /* 0: not known, or there is no limit */
};

/* The scheduler's periods in which a container wanted to run, and those in which it reached its CPU limit. */
struct throttling {
	uint64_t periods; /* 0: not measured */
	uint64_t throttled;
};

struct server_diagnostics {
	struct recent_log log;
	struct usage volume; /* the file system of the data directory; only with OBSERVE_DEEP */
	struct usage memory; /* of the container, without the cache of files; the same */
	struct throttling cpu; /* of the last seconds; the same */
	bool has_wal;          /* its raft log is a write-ahead log; the same */
	char *busiest_client;  /* the address with the most connections to a port of its HTTP API; the same. NULL: none */
	int64_t its_connections;
	struct err usage_err;
	bool stores_nothing;   /* a voter that lacks committed entries was not seen to get any; only with OBSERVE_STORES */
	struct container_quote own;   /* of Consul's container, if it has ended or does not answer; only if investigated */
	struct container_quote other; /* of the init container or sidecar that holds the server up; the same */
	bool cert_untrusted; /* it still uses a certificate for RPC that the present file of authorities does not accept */
};

/* --------------------------------------------------------------------------------------------- cluster */

/* The leader has log entries that it does not commit. */
struct stall {
	int64_t watched_ms; /* for how long its commit index was seen to stand still; 0: it does not */
	bool is_undecided;  /* it may, but the leader did not answer again */
};

/* What a certificate is for. */
enum cert_use { CERT_USE_RPC, CERT_USE_HTTPS, CERT_USE_GRPC, CERT_USE_MESH };

/* A certificate that the cluster depends on. */
struct cert_in_use {
	struct certificate certificate;
	bool is_leaf;      /* a server's own; else an authority */
	unsigned int uses; /* bits: 1 << enum cert_use */
	char *place;       /* "ca.crt of secret/consul-tls" */
};

/* The files that a server would read if it started now, and the authority of the service mesh. */
struct certificates {
	struct cert_in_use *items;
	size_t count;
	struct err err;      /* why files are missing */
	bool is_leaf_shared; /* all servers read their certificate for HTTPS from one key of one object */
	struct err unusable; /* why a server that starts with the files of RPC would fail, or get no vote */
	const char *renewer; /* static: tls_secret_renewer, for the servers of deploy */
	bool publishes_other_authority; /* the ConfigMap NAME-ca does not verify the certificate of that renewer */
	int64_t published_expires_s; /* when the CA in that ConfigMap expires, if the Secret has a renewed one; else 0 */
	bool is_own_ca;              /* the certificate of that renewer is its own CA */
	struct early_expiry early_expiry; /* of the certificate for RPC, if another tool is known to renew it */
	struct err mesh_err;
	bool mesh_lacks_root; /* the mesh is on, and has no active authority */
};

struct federation {
	struct strv lost; /* other datacenters that have no live server */
	struct err err;

	bool replication_known;  /* this is a secondary datacenter that replicates ACLs */
	bool replication_fails;
	int64_t replicated_at;   /* the last success; 0: none */
	char *replication_words; /* Consul's last error; NULL: this version does not tell it */
	struct err replication_err;
};

struct service_port {
	int64_t port;
	int64_t target;    /* in the pod; 0: it goes by name */
	char *target_name;
};

/* A Service that leads to the servers, or seems to be meant to. */
struct service_view {
	char *name;
	char *selector; /* "app=consul" */
	bool is_headless;
	bool selects_servers;
	struct service_port *ports; /* TCP */
	size_t port_count;
};

enum { DNS_SERVFAIL = 2, DNS_NXDOMAIN = 3 };

/* A service of Consul whose instances all have a critical check. */
struct unhealthy_service {
	char *name;
	size_t instances;
	char *output; /* of one such check, fit to be shown; NULL: none is known */
};

/* Whether clients are served. */
struct client_access {
	struct service_view *services;
	size_t service_count;
	bool lacks_governing; /* the Service that the StatefulSet names does not exist */
	struct err services_err;

	char *dns_name;     /* that a server was asked for; only with OBSERVE_DEEP. NULL: there is no answer */
	char *dns_server;
	int dns_code;       /* RCODE: 0 is success */
	struct err dns_err;

	struct unhealthy_service *unhealthy; /* only if a check was seen to fail */
	size_t unhealthy_count;
	struct err unhealthy_err;
};

/* The input of consul/model/traffic.h. */
struct network_policies {
	cJSON *items;   /* the policies in the servers' namespace; NULL if they were not read */
	cJSON *foreign; /* the policies in other namespaces that have client agents; NULL if they were not read */
	cJSON *servers; /* the servers' pod template */
	bool has_own;   /* the values that deploy has stored ask for its NetworkPolicies */
	struct err err, foreign_err;
};

/* A Secret of `client` whose token Consul does not know. */
struct lost_secret {
	char *place;   /* "secret/consul-app-web in namespace shop" */
	char *command; /* that reissues the token */
};

/* Whether Consul knows the tokens that clients hold. */
struct token_holders {
	bool are_logins_known;
	struct login_tokens logins; /* sorted */
	struct lost_secret *lost_secrets;
	size_t lost_secret_count;
	struct err err; /* why some tokens were not checked */
};

struct diagnostics {
	struct network_policies policies; /* only with OBSERVE_NEEDS */
	struct stall stall;
	struct certificates certs;
	struct federation federation;
	struct client_access clients;
	struct instance_counts instances; /* only with OBSERVE_CLIENTS and OBSERVE_DEEP */
	struct token_holders tokens;      /* only with OBSERVE_HOLDERS and OBSERVE_DEEP */
	struct investigation investigation;
	bool is_deep; /* it was read with OBSERVE_DEEP */
};

const char *log_error_name(enum log_error_kind log_error); /* "full", "storage", … */
const char *cert_use_name(enum cert_use use);              /* "rpc", "https", "grpc", "mesh" */

/* For programs: "storage" includes "sealed", which was a part of it first. */
int64_t recent_log_count(const struct recent_log *log, enum log_error_kind log_error);

/* Used, of 100, rounded up as df does. The size must be known. */
int64_t usage_percent(const struct usage *usage);

/*
 * Adds the certificate of leaf_pem and the authorities that it depends on (certificate_chain), each once. Either text may be
 * NULL. What is not PEM sets trust->err.
 */
void certificates_add(struct certificates *certs, unsigned int uses, const char *leaf_pem, const char *leaf_place,
		      const char *authorities_pem, const char *authorities_place);

/* "the authority of RPC and HTTPS", "the servers' certificate for RPC". New string. */
char *cert_in_use_name(const struct cert_in_use *cert) __attribute__((warn_unused_result));

void server_diagnostics_release(struct server_diagnostics *diagnostics);
void diagnostics_release(struct diagnostics *diagnostics);

#endif
