#include "tasks/backup/restore/ca.h"

#include "consul/model/inventory/ca_holders.h"
#include "consul/model/inventory/restarts.h"
#include "consul/model/labels.h"
#include "consul/observe/inventory/inventory.h"
#include "consul/security/client_copies.h"
#include "consul/security/client_secret.h"
#include "kube/objects/secret.h"
#include "util/format.h"
#include "util/json.h"

void restore_ca_release(struct restore_ca *ca)
{
	ARRAY_FOR_EACH (secret, ca->secrets, ca->count) {
		free(secret->namespace_name);
		free(secret->name);
		free(secret->command);
	}
	free(ca->secrets);
	free(ca->unchecked);
	err_release(&ca->failure);
	*ca = (struct restore_ca){ 0 };
}

/* Keeps the first failure for the last lines. An interruption is moved to err instead. */
static int note_failure(struct restore_ca *ca, struct err *failure, struct err *err)
{
	if (failure->kind == ERR_INTERRUPTED)
		return err_move(err, failure);
	if (!err_is_set(&ca->failure))
		err_move(&ca->failure, failure);
	return 0;
}

/* --------------------------------------------------------------------------------------------- reading */

/* If the servers' certificate has expired, no CA would verify it now, so the validity periods are ignored. */
static int verify(const struct certificate *certificate, const char *bundle, int64_t now_s, struct err *err)
{
	const bool is_valid = certificate->not_before <= now_s && now_s < certificate->not_after;

	return certificate_verify(certificate->pem, bundle, is_valid ? now_s : CERTIFICATE_ANY_TIME, err);
}

/* `current` caches the CAs that have verified the certificate, because most Secrets have the same CA. */
static bool is_outdated(const cJSON *secret, const struct certificate *certificate, int64_t now_s, struct strv *current)
{
	_cleanup_err_ struct err invalid = ERR_INIT;
	_cleanup_free_ char *copy = NULL;

	if (secret_text(secret, MANIFEST_KEY_AUTHORITY, &copy, &invalid) < 0 || !copy)
		return true;
	if (strv_contains(current, copy))
		return false;
	if (verify(certificate, copy, now_s, &invalid) < 0)
		return true;
	strv_add(current, copy);
	return false;
}

void restore_ca_find(const struct cluster_state *state, const struct server *server, struct restore_ca *ca)
{
	const struct certificate *certificate = &server->view.certificate;
	const struct command_target target = cluster_state_target(state);
	_cleanup_strv_ struct strv current = STRV_INIT;

	JSON_FOR_EACH (secret, state->inventory.secrets) {
		if (!ca_is_needed_with(state, secret))
			continue;
		if (!certificate->pem) {
			if (server->agent.https_port > 0)
				ca->unchecked = printed_command(target, "health --deep");
			return;
		}
		if (is_outdated(secret, certificate, state->taken_at, &current))
			*ARRAY_PUSH(ca->secrets, ca->count) = (struct outdated_secret){
				.namespace_name = xstrdup(json_string_at(secret, "metadata.namespace")),
				.name = xstrdup(json_string_at(secret, "metadata.name")),
				.command = client_secret_command(target, secret),
			};
	}
}

/* --------------------------------------------------------------------------------------------- writing */

static int read_bundle(const struct acl_caller *caller, const struct cluster_state *state, char **ret_bundle,
                       struct err *err)
{
	const struct certificate *certificate = &caller->server->view.certificate;
	_cleanup_free_ char *bundle = NULL;

	if (client_read_authority(caller, state, &bundle, err) < 0)
		return -1;
	if (!certificate->pem)
		return err_set(err, ERR_UNAVAILABLE, "cannot read the certificate of %s", caller->server->name);
	if (verify(certificate, bundle, state->taken_at, err) < 0)
		return err_wrap(err, "the servers' own CA does not verify the certificate of %s", caller->server->name);
	*ret_bundle = TAKE(bundle);
	return 0;
}

static bool has_pending(const struct restore_ca *ca)
{
	ARRAY_FOR_EACH (secret, ca->secrets, ca->count)
		if (!secret->is_done)
			return true;
	return false;
}

static const cJSON *find_live(const cJSON *listed, const struct outdated_secret *secret)
{
	JSON_FOR_EACH (live, listed)
		if (str_equal(json_string_at(live, "metadata.name"), secret->name) &&
		    str_equal(json_string_at(live, "metadata.namespace"), secret->namespace_name))
			return live;
	return NULL;
}

/* `gap` says why the list may be incomplete, in which case a Secret without a `live` object may still exist. */
static int write_secret(struct kube_client *client, const cJSON *live, const struct err *gap, const char *bundle,
                        const struct progress *progress, struct err *err)
{
	if (!live && err_is_set(gap))
		return err_set(err, gap->kind, "cannot list the Secrets of clients: %s", gap->message);
	if (!live || client_copies_publish_one(client, live, bundle, progress, err) == 0)
		return 0;
	if (err->kind != ERR_NOT_FOUND)
		return -1;
	err_release(err);
	return 0;
}

int restore_ca_write(const struct acl_caller *caller, const struct cluster_state *state, struct restore_ca *ca,
                     const struct progress *progress, struct err *err)
{
	_cleanup_json_secret_ cJSON *listed = NULL;
	_cleanup_err_ struct err gap = ERR_INIT, unread = ERR_INIT;
	_cleanup_free_ char *bundle = NULL;

	if (!has_pending(ca))
		return 0;
	err_release(&ca->failure);
	if (read_bundle(caller, state, &bundle, &unread) < 0)
		return note_failure(ca, &unread, err);
	/* The Secrets are listed again, because a patch requires the current resourceVersion. */
	if (inventory_list_secrets(caller->client, state, caller->deadline_ms, &listed, &gap, err) < 0)
		return -1;
	ARRAY_FOR_EACH (secret, ca->secrets, ca->count) {
		_cleanup_err_ struct err failure = ERR_INIT;

		if (secret->is_done)
			continue;
		if (lease_check(&progress->lease, err) < 0)
			return -1;
		if (write_secret(caller->client, find_live(listed, secret), &gap, bundle, progress, &failure) == 0)
			secret->is_done = true;
		else if (note_failure(ca, &failure, err) < 0)
			return -1;
	}
	return 0;
}

/* ---------------------------------------------------------------------------------------------- output */

bool restore_ca_needs_restart(const struct restore_ca *ca, const struct inventory_workload *workload)
{
	const struct kube_source *source = &workload->credentials.ca.source;

	if (!str_equal(source->kind, "secret"))
		return false;
	ARRAY_FOR_EACH (secret, ca->secrets, ca->count)
		if (str_equal(secret->name, source->name) &&
		    str_equal(secret->namespace_name, workload->namespace_name))
			return true;
	return false;
}

static char *list_pending(const struct restore_ca *ca)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	ARRAY_FOR_EACH (secret, ca->secrets, ca->count)
		if (!secret->is_done)
			strv_addf(&names, "secret/%s in namespace %s", secret->name, secret->namespace_name);
	return list_names(&names);
}

#define UNCHECKED "whether the Secrets of clients have the servers' CA (the servers' certificate could not be read)"

void restore_ca_describe(const struct restore_ca *ca, struct strv *lines)
{
	_cleanup_free_ char *names = list_pending(ca);

	if (ca->unchecked)
		strv_add(lines, "Warning: not checked: " UNCHECKED);
	if (ca->count > 0)
		strv_addf(
		    lines,
		    "These Secrets will get the servers' current CA, because their CA does not verify the servers' "
		    "certificate: %s.",
		    names);
}

void restore_ca_conclude(const struct restore_ca *ca, struct strv *steps)
{
	_cleanup_free_ char *names = list_pending(ca);

	if (ca->unchecked) {
		strv_add(steps, "The restore has not checked " UNCHECKED ". To check it:");
		strv_addf(steps, RESTART_COMMAND_INDENT "%s", ca->unchecked);
	}
	if (!has_pending(ca))
		return;
	strv_addf(steps, "The CA in these Secrets does not verify the servers' certificate: %s.", names);
	if (err_is_set(&ca->failure))
		strv_addf(steps, "The restore could not update them: %s.", ca->failure.message);
	strv_add(steps, "To update them:");
	ARRAY_FOR_EACH (secret, ca->secrets, ca->count)
		if (!secret->is_done)
			strv_addf(steps, RESTART_COMMAND_INDENT "%s", secret->command);
}
