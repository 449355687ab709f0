#include "consul/model/owners/rotation_steps.h"

#include <inttypes.h>

#include "consul/model/inventory/ca_steps.h"
#include "consul/model/source_command.h"
#include "util/format.h"
#include "util/mem.h"

/* Adds a command or an instruction below the current step, and takes ownership of it. */
static void add_indented(struct strv *lines, char *text)
{
	strv_addf(lines, RESTART_COMMAND_INDENT "%s", text);
	free(text);
}

static bool is_writable(const struct chart_secret *secret)
{
	return secret->text && !secret->owner && !secret->is_immutable;
}

/* Returns the place in which the user must store a value, as a new string. `what` names the value. */
static char *place_of(const struct chart_secret *secret, const char *what)
{
	if (secret->owner)
		return xasprintf("the source from which %s writes secret/%s", secret->owner, secret->source.name);
	if (secret->text)
		return xasprintf("%ssecret/%s (key \"%s\")", secret->is_immutable ? "a recreated " : "",
		                 secret->source.name, secret->source.key);
	return xasprintf("the source of the servers' %s", what);
}

void rotation_steps_gossip_key(const struct cluster_state *state, const struct chart_secrets *secrets,
                               struct strv *lines)
{
	const struct command_target target = cluster_state_target(state);
	_cleanup_free_ char *place = place_of(&secrets->gossip_key, "gossip key");

	strv_take(lines, printed_text(target, "1. generate a key: kubectl consul exec {set} -- keygen"));
	strv_take(
	    lines,
	    printed_text(target, "2. install it on all agents: kubectl consul exec {set} -- keyring -install NEW-KEY"));
	strv_take(lines, printed_text(target,
	                              "3. make it the primary key: kubectl consul exec {set} -- keyring -use NEW-KEY"));
	strv_addf(lines, "4. store the new key in %s and in every copy, so that new pods use it", place);
	strv_take(lines,
	          printed_text(target, "5. remove the old key: kubectl consul exec {set} -- keyring -remove OLD-KEY"));
}

/* Returns the command that makes the servers use the stored certificate. */
static char *load_command(const struct cluster_state *state, const struct chart_secrets *secrets)
{
	const bool can_reload = secrets->certificate.text && secrets->ca.text;

	return printed_command(cluster_state_target(state), can_reload ? "rotate certs" : "restart");
}

void rotation_steps_certificate(const struct cluster_state *state, const struct chart_secrets *secrets,
                                struct strv *lines)
{
	const struct chart_secret *certificate = &secrets->certificate;
	_cleanup_free_ char *place = place_of(certificate, "certificate"), *load = load_command(state, secrets);

	if (certificate->owner)
		strv_addf(lines, "1. renew the certificate in secret/%s using %s", certificate->source.name,
		          certificate->owner);
	else
		strv_addf(lines, "1. store a new certificate in %s, and replace its private key", place);
	strv_addf(lines, "2. make the servers load it: %s", load);
	if (is_writable(certificate) && secrets->ca.text)
		strv_take(lines,
		          printed_text(cluster_state_target(state),
		                       "if you have the CA's key, run this command instead: kubectl consul rotate "
		                       "certs {set} --tls-ca-cert CA-FILE --tls-ca-key CA-KEY-FILE"));
}

/* -------------------------------------------------------------------------------------------------- CA */

/* The command uses a patch, so that the Secret's other keys are kept. */
static void add_store(struct command_target target, const struct chart_secret *secret, const char *what,
                      const char *file, struct strv *lines)
{
	_cleanup_free_ char *place = place_of(secret, what), *name = NULL, *key = NULL;

	if (!is_writable(secret)) {
		add_indented(lines, xasprintf("store %s in %s", file, place));
		return;
	}
	name = shell_quote(secret->source.name);
	key = shell_quote(secret->source.key);
	add_indented(lines,
	             printed_text(target,
	                          "kubectl create secret generic %s {namespace} --from-file %s=%s --dry-run=client "
	                          "-o json | kubectl patch secret %s {namespace} --patch-file /dev/stdin",
	                          name, key, file, name));
}

/* The new CA's name includes the time, so that it differs from the name of the old CA. */
static void add_files(const struct cluster_state *state, const struct kube_source *ca, struct strv *lines)
{
	strv_add(lines, "1. in an empty directory, create a new CA, and combine it with the old CA:");
	add_indented(lines, xstrdup("openssl ecparam -name prime256v1 -genkey -noout -out new-ca-key.pem"));
	add_indented(lines,
	             xasprintf("openssl req -x509 -new -key new-ca-key.pem -days 3650 -subj /CN=consul-ca-%" PRId64
	                       " -addext basicConstraints=critical,CA:TRUE -addext "
	                       "keyUsage=critical,digitalSignature,keyCertSign,cRLSign -out new-ca.pem",
	                       state->taken_at));
	if (ca->name) {
		_cleanup_free_ char *read = source_read_command(cluster_state_target(state), ca);

		add_indented(lines, xasprintf("%s > old-ca.pem", read));
	} else {
		add_indented(lines, xstrdup("save the servers' CA file as old-ca.pem"));
	}
	/* Unlike cat, awk adds the final newline that a file may lack. */
	add_indented(lines, xstrdup("awk 1 old-ca.pem new-ca.pem > old-first.pem"));
	add_indented(lines, xstrdup("awk 1 new-ca.pem old-ca.pem > new-first.pem"));
}

static void add_client_trust(const struct cluster_state *state, struct strv *lines)
{
	_cleanup_ca_holders_ struct ca_holders holders = ca_holders_find(state, CA_GOAL_FUTURE);
	_cleanup_strv_ struct strv steps = STRV_INIT;

	ca_steps_lines(&holders, false, &steps);
	strv_add(lines, steps.count > 0
	                    ? "3. make the clients trust both the old and the new CA, with these steps in order:"
	                    : "3. give all clients both CAs (the plugin has found no clients)");
	ARRAY_FOR_EACH (step, steps.items, steps.count)
		add_indented(lines, xstrdup(*step));
}

/*
 * The chart and `rotate certs` sign with the first certificate in the CA's Secret, so this step moves the new CA to the
 * front. The chart's client agents get their certificates only when they start.
 */
static void add_new_certificates(const struct cluster_state *state, const struct chart_secrets *secrets,
                                 struct strv *lines)
{
	const struct command_target target = cluster_state_target(state);
	const struct inventory_workload *agents = inventory_first(&state->inventory, COMPONENT_AGENT);
	const struct machines *machines = &state->inventory.machines;
	const char *signer = secrets->ca_key.text ? "" : " --tls-ca-cert new-ca.pem --tls-ca-key new-ca-key.pem";
	_cleanup_free_ char *place = place_of(&secrets->certificate, "certificate"),
	                    *load = load_command(state, secrets);
	const bool can_issue = is_writable(&secrets->certificate) && secrets->ca.text;

	strv_add(lines, "4. switch to certificates that the new CA has signed:");
	add_store(target, &secrets->ca, "CA", "new-first.pem", lines);
	if (secrets->ca_key.text)
		add_store(target, &secrets->ca_key, "CA key", "new-ca-key.pem", lines);
	else if (state->owner.is_chart)
		add_indented(lines,
		             xstrdup("if the release has a Secret with the CA's key, store new-ca-key.pem there"));
	if (!can_issue)
		add_indented(lines, xasprintf("store a server certificate from the new CA in %s", place));
	add_indented(lines, xasprintf("%s%s", load, can_issue ? signer : ""));
	if (agents && agents->release)
		add_indented(lines, printed_command(target, "restart --agents"));
	ARRAY_FOR_EACH (machine, machines->items, machines->count) {
		_cleanup_free_ char *renew = machine_renew_command(machine, target);

		add_indented(lines, xasprintf("%s%s", renew, signer));
	}
	if (machines->count > 0)
		add_indented(lines, xstrdup("copy the files to each machine, and send SIGHUP to its Consul agent"));
}

/* The servers restart to load a CA, because no request shows which CAs a server trusts after a reload. */
void rotation_steps_ca(const struct cluster_state *state, const struct chart_secrets *secrets, struct strv *lines)
{
	const struct command_target target = cluster_state_target(state);

	add_files(state, &secrets->ca.source, lines);
	strv_add(lines, "2. make the servers trust both CAs:");
	add_store(target, &secrets->ca, "CA", "old-first.pem", lines);
	add_indented(lines, printed_command(target, "restart"));
	add_client_trust(state, lines);
	add_new_certificates(state, secrets, lines);
	strv_add(lines, "5. remove the old CA, and check the clients:");
	add_store(target, &secrets->ca, "CA", "new-ca.pem", lines);
	add_indented(lines, printed_command(target, "restart"));
	add_indented(lines, printed_command(target, "health --deep"));
}
