#include "consul/model/owners/rotation_steps.h"

#include "util/mem.h"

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
