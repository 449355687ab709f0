/*
 * consul/manifest/manifest.h - the Kubernetes objects of a Consul cluster, from settings. Pure.
 *
 * Names, of a cluster NAME:
 *   ServiceAccount       NAME                without a token: a server never talks to Kubernetes
 *   Secret               NAME-gossip         gossip.json, the gossip key as a piece of Consul configuration
 *   Secret               NAME-ca             tls.crt, tls.key: the authority; no pod has it   (TLS)
 *   Secret               NAME-tls            ca.crt, tls.crt, tls.key: what servers present   (TLS)
 *   Secret               NAME-acl            agent.json, agent-1.11.json, probe: the servers' own tokens (ACLs)
 *   Secret               NAME-acl-bootstrap  token: the management token; no pod has it       (ACLs)
 *   Secret               NAME-license        license: of Consul Enterprise, if it is given as a file
 *   Certificate          NAME                of cert-manager, instead of NAME-ca and NAME-tls  (certificateIssuer)
 *   NetworkPolicy        NAME-servers, ...   consul/manifest/network_policy.h                 (networkPolicy)
 *   ConfigMap            NAME-ca             ca.crt of NAME-tls, for clients; no pod has it   (TLS)
 *   ConfigMap            NAME-server         server.json, bootstrap_expect
 *   Service              NAME                headless, unready pods included: how servers find each other
 *   Service              NAME-client         HTTP API and DNS on ready servers (= voters): for clients
 *   PodDisruptionBudget  NAME                one server at a time
 *   StatefulSet          NAME                the servers; claims data-NAME-N
 *
 * What holds for them:
 *  - Only fields that Kubernetes 1.20 and all newer ones have. Every port names its protocol, every claim
 *    template its apiVersion and kind: server-side apply of old servers needs both.
 *  - The pod template does not depend on the number of servers: scaling restarts no server. bootstrap_expect is in the
 *    ConfigMap, and keeps the value of the first deploy. The rest of the configuration is in annotations of the template,
 *    which become files in the pod (downward API): a change is a new revision, and a server of an older revision restarts
 *    with the configuration of that revision.
 *  - What users have set for pods and objects stays: consul/manifest/merge.h; `deploy --values`: consul/manifest/values.h.
 *  - Secrets are not in the template: certificates and keys are renewed without a restart.
 *  - With TLS the plain HTTP API is on the pod's loopback only, for the readiness probe and for pods/exec.
 *  - Every planned stop is a clean leave, and ready means: the pod's own address is a raft voter.
 *  - The pods fit Pod Security "restricted", unless they have host ports (consul/manifest/host_ports.h).
 *
 * Sources: Consul agent configuration reference (1.8 to 1.21), Kubernetes API reference v1.20.
 */
#ifndef CONSUL_MANIFEST_H
#define CONSUL_MANIFEST_H

#include <stdbool.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "consul/security/ca.h"
#include "util/err.h"
#include "util/str.h"

#define MANIFEST_IMAGE        "hashicorp/consul:2.1.0"
#define MANIFEST_STORAGE_SIZE "10Gi"
#define MANIFEST_DATACENTER   "dc1"
#define MANIFEST_REPLICAS     3
#define MANIFEST_REPLICAS_MAX 100

/*
 * Modes of TLS. Only servers of neighbouring modes understand each other (seen on 1.8.7), so TLS is turned on and off one mode
 * at a time, and one server at a time:
 *   accepted  servers have certificates and accept plain and encrypted connections; they make plain ones
 *   spoken    servers make encrypted and verified connections for RPC; they still accept plain ones
 *   on        RPC without a certificate by the authority is refused, and plain HTTP is on the pod's loopback only
 */
enum manifest_tls { MANIFEST_TLS_OFF, MANIFEST_TLS_ACCEPTED, MANIFEST_TLS_SPOKEN, MANIFEST_TLS_ON };

/*
 * Modes of ACLs. deny: requests that no rule allows are refused. allow: servers check tokens, but allow requests without one.
 * ACLs are turned on in a running cluster by way of allow, because servers and clients need tokens before deny.
 *
 * A follower with ACLs whose leader has none knows no token, not even the anonymous one, until a server with ACLs leads: it
 * answers "ACL not found" to questions about itself, and passes on all others to the leader (seen on 1.14.11).
 */
enum manifest_acls { MANIFEST_ACLS_OFF, MANIFEST_ACLS_DENY, MANIFEST_ACLS_ALLOW };

const char *manifest_tls_name(enum manifest_tls tls); /* "off", "accepted", "spoken", "on" */
/* The mode of this name; otherwise if there is none. */
enum manifest_tls manifest_tls_named(const char *name, enum manifest_tls otherwise);

/* The next mode from live to wanted. */
enum manifest_tls manifest_next_tls(enum manifest_tls live, enum manifest_tls wanted);

/*
 * Names of Consul settings. A server does not start with a name that its version does not know, and warns of names that have a
 * successor. So the names depend on the image, and belong to the revision of the pod template, as the image does.
 *   1.11  acl.tokens.agent_recovery, earlier agent_master
 *   1.12  the tls stanza
 *   1.14  ports.grpc_tls, which is open unless it is -1
 * Sources: Consul's agent/config/deprecated.go and builder.go of 1.14.11; its documentation, "Configuration reference".
 */
enum manifest_names { MANIFEST_NAMES_OLDEST, MANIFEST_NAMES_1_11, MANIFEST_NAMES_1_12, MANIFEST_NAMES_1_14 };

/* The newest names for the version in the image's tag; the oldest if the tag has no version. */
enum manifest_names manifest_names_of_image(const char *image);

/* The tokens of the servers themselves (consul/security/acl.h): UUIDs, secret. */
struct manifest_tokens {
	char *agent;
	char *probe;
	char *management;
	char *recovery;
};

/*
 * The content of new Secrets; NULL: the Secret exists, and is left out. Borrowed, secret. authority has no key if it is the
 * user's own.
 */
struct manifest_secrets {
	const char *gossip_key;
	const struct key_pair *authority;
	const struct key_pair *server; /* signed by authority */
	const struct manifest_tokens *tokens;
	const char *license; /* for NAME-license */
};

/* Everything the objects depend on. All strings are borrowed. */
struct manifest_settings {
	const char *namespace_name;
	const char *name;
	const char *image;
	const char *datacenter;
	const char *storage_size;  /* a quantity, "10Gi" */
	const char *storage_class; /* NULL: the cluster's default; "": none, volumes are made by hand */
	struct manifest_secrets secrets;
	const char *bundle; /* ca.crt of NAME-tls, for the ConfigMap NAME-ca; NULL: that is left out */
	const cJSON *server_config; /* instead of the configuration of the other settings; NULL: not replaced */
	const cJSON *shared_config; /* also in the ConfigMap, for pods of a template without annotations; NULL: none */
	const cJSON *extra; /* the user's own settings, of consul/manifest/user_config.h; NULL: none */
	const char *license_secret; /* Consul Enterprise: the Secret that has its licence; NULL: none is mounted */
	const char *probe; /* the readiness script of an earlier release, which stays until servers restart; NULL: today's */
	enum manifest_names names;
	bool names_recovery; /* ACLs: servers read MANIFEST_AGENT_FILE_1_11; needs at least MANIFEST_NAMES_1_11 */
	enum manifest_tls tls;
	enum manifest_tls tls_wanted; /* the goal */
	const char *going_back_to;    /* a revision's name; NULL: no rollback */
	enum manifest_acls acls;
	bool mesh; /* service mesh: Consul's own authority for services and client agents, and the gRPC ports */
	bool reloads; /* the servers load a renewed certificate by themselves; needs at least MANIFEST_NAMES_1_12 */
	const char *cluster_domain; /* for the Certificate; NULL: the default */
	bool metrics; /* for Prometheus */
	bool spreads; /* the pods have topologySpreadConstraints: those of clusters made by earlier versions do not */
	bool platform_ids; /* the platform gives the pods their user and groups, as OpenShift does */
	const cJSON *values; /* of consul/manifest/values.h; NULL: none. Without effect on extra */
	const cJSON *former_ports; /* see consul/manifest/host_ports.h; NULL: none */
	int64_t replicas;
	int64_t bootstrap_expect; /* servers that must have joined before the first election */
};

/* ERR_USAGE names the option of the first wrong setting. Does not check Secrets. */
int manifest_check(const struct manifest_settings *settings, struct err *err) __attribute__((warn_unused_result));

/*
 * Whether the image is one of Consul Enterprise that does not start without a licence: from 1.10 on (Consul's documentation,
 * "Consul Enterprise license"). By repository and tag.
 */
bool manifest_needs_license(const char *image);

/* The Secret that a live StatefulSet's servers have their licence from; NULL: none that deploy has mounted. Borrowed. */
const char *manifest_license_secret_of(const cJSON *set);

/*
 * Whether new volumes are large enough for the log store of this image. ERR_USAGE. settings have passed manifest_check.
 */
int manifest_check_volume(const struct manifest_settings *settings, struct err *err) __attribute__((warn_unused_result));

/* Adds warnings for an even, a small or a very large number of servers. */
void manifest_warn_replicas(int64_t replicas, struct strv *warnings);

/* The objects, a JSON array in the order in which they are applied; settings must pass manifest_check. Caller frees. */
cJSON *manifest_render(const struct manifest_settings *settings) __attribute__((warn_unused_result));

/*
 * Copies the immutable fields of live into set, a rendered StatefulSet: claim templates, selector, serviceName,
 * podManagementPolicy.
 */
void manifest_keep_immutable(cJSON *set, const cJSON *live);

/*
 * Whether Kubernetes replaces old pods by itself, or (false) only after they are deleted. true ends a rollback.
 */
void manifest_set_rolling(cJSON *set, bool rolling);

/* Changes the image of the Consul container, and of other containers with the same image. */
void manifest_set_image(cJSON *set, const char *image);

/* Whether pods of a live StatefulSet may still have an older template. */
bool manifest_is_rolling(const cJSON *set);

/* What a configuration tells. config NULL: off. */
enum manifest_tls manifest_tls_of(const cJSON *config);
enum manifest_acls manifest_acls_of(const cJSON *config);
bool manifest_mesh_of(const cJSON *config);

/*
 * The configuration that a pod template's annotations have, in its two parts; each NULL where there is none. Owned by the
 * caller. Fails if it cannot be read.
 */
int manifest_configuration(const cJSON *pod_template, cJSON **ret_server, cJSON **ret_extra, struct err *err)
    __attribute__((warn_unused_result));

/* Whether two quantities are the same amount ("1Gi" and "1024Mi", "0.5" and "500m"). */
bool manifest_same_quantity(const char *a, const char *b);

/*
 * Adds optional fields that server-side apply of old API servers requires: the protocol of ports, apiVersion and kind of claim
 * templates. For objects from the user's files; rendered ones have them.
 */
void manifest_complete(cJSON *object);

/* True when a StatefulSet's pods seem to run Consul servers: an image or a container named consul, alone or started
 * with "-server". */
bool manifest_runs_consul(const cJSON *set);

/* The container of a StatefulSet's pods that Consul runs in: the one named consul, or the only one. NULL: neither.
 * Borrowed. */
const cJSON *manifest_consul_container(const cJSON *set);

/*
 * The programs that the image must have for the readiness probe of deploy, besides its shell: { "tr", …, "curl wget", NULL
 * } (one of the last two). Static; NULL: set has another probe.
 */
const char *const *manifest_probe_needs(const cJSON *set);

/* The script of its readiness probe, if that is exactly one of an earlier release; else NULL. Borrowed. */
const char *manifest_earlier_probe(const cJSON *set);

/* --------------------------------------------------------------------- between the manifest files */

/* A DNS name, also with "*." first, or an IP address, as a certificate has it; a new string. NULL: it is neither. */
char *manifest_certificate_name(const char *text) __attribute__((warn_unused_result));

/* The name of the Secret with the servers' certificate, as a JSON string. */
cJSON *manifest_tls_secret(const struct manifest_settings *settings) __attribute__((warn_unused_result));

cJSON *manifest_metadata(const struct manifest_settings *settings, const char *suffix)
    __attribute__((warn_unused_result));
cJSON *manifest_statefulset(const struct manifest_settings *settings) __attribute__((warn_unused_result));
cJSON *manifest_secret(const struct manifest_settings *settings, const char *suffix, cJSON *string_data)
    __attribute__((warn_unused_result));
cJSON *manifest_server_config(const struct manifest_settings *settings) __attribute__((warn_unused_result));

/* Which of the gRPC ports the servers open. */
bool manifest_has_grpc(const struct manifest_settings *settings);
bool manifest_has_grpc_tls(const struct manifest_settings *settings);

#endif
