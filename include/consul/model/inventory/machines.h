/*
 * consul/model/inventory/machines.h - the machines outside Kubernetes for which `client machine` has written a
 * directory. Pure.
 *
 * The ConfigMap NAME-machines has one key for each machine. The value is a JSON object that describes the most recently
 * written directory, and contains no secrets. The plugin cannot know whether the user has copied that directory to the
 * machine.
 */
#ifndef CONSUL_MODEL_MACHINES_H
#define CONSUL_MODEL_MACHINES_H

#include <stdbool.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "consul/model/agent_view.h"
#include "kube/config/printed_command.h"

#define MACHINES_SUFFIX    "-machines"
#define MACHINES_COMPONENT "machines" /* the ConfigMap's app.kubernetes.io/component */

/* This is the result of a test TCP connection from a server to the machine's gossip port. */
enum machine_connection {
	MACHINE_NOT_TESTED,
	MACHINE_CONNECTS,
	MACHINE_TIMES_OUT,
	MACHINE_FAILS, /* The connection failed immediately, for example because it was refused. */
};

struct machine {
	char *name; /* The machine's name, which is also its Consul node name. */
	int64_t written_at;
	bool has_token;
	struct strv trusted_cas; /* the fingerprints of the CAs in its directory; empty without TLS */

	/*
	 * These fields describe the machine's own certificate. They are NULL and 0 without TLS, or if the servers issue
	 * the certificate (auto_encrypt).
	 */
	char *issuer;
	int64_t not_before, not_after;

	/* The following fields are set only by connection_tests_run_machines. */
	enum machine_connection connection;
	char *connection_text; /* "TCP connection from consul-0 to 10.0.0.7 port 8301: succeeded" */
};

struct machines {
	struct machine *items; /* sorted by name */
	size_t count;
	bool is_read;   /* The ConfigMap was requested. */
	struct err err; /* Why the ConfigMap could not be read. */
};

/*
 * Fails with ERR_USAGE unless name is valid as a DNS label, and as the node identity and service identity of an ACL
 * token.
 */
int machine_check_name(const char *name, struct err *err) __attribute__((warn_unused_result));

/*
 * Adds the machines that a ConfigMap records. config_map may be NULL. A ConfigMap that another tool created is ignored,
 * and so are keys that are not valid machine names.
 */
void machines_decode(const cJSON *config_map, struct machines *machines);

/* Returns the value for the machine's key in the ConfigMap, as a new string. */
char *machine_encode(const struct machine *machine) __attribute__((warn_unused_result));

/*
 * Stores the fingerprints of the CAs in bundle_pem, and the issuer and validity period of certificate_pem, which may be
 * NULL. Fails if either text is not valid PEM.
 */
int machine_set_certificates(struct machine *machine, const char *bundle_pem, const char *certificate_pem, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Returns whether the machine was given every CA in the PEM bundle, according to the fingerprints that `client machine`
 * recorded when it wrote the machine's files.
 */
bool machine_trusts(const struct machine *machine, const char *bundle_pem);

/* Returns the machine with this name, or NULL. */
const struct machine *machines_find(const struct machines *machines, const char *name);

/* Adds the names of all machines. */
void machines_add_names(const struct machines *machines, struct strv *names);

/* Returns the machine's entry in a server's member list, or NULL. */
const struct member *machine_member(const struct machine *machine, const struct agent_view *view);

/* Returns the `client machine` command that regenerates the files for this machine, as a new string. */
char *machine_renew_command(const struct machine *machine, struct command_target target) __attribute__((warn_unused_result));

void machine_release(struct machine *machine);
void machines_release(struct machines *machines);

#endif
