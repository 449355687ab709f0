/* `kubectl consul rotate`: see include/cmd/rotate.h. */
#include "cmd/rotate.h"

#include "cmd/common/connect.h"
#include "cmd/common/live_progress.h"
#include "cmd/common/owner_notes.h"
#include "cmd/deploy/wait.h"
#include "consul/manifest/manifest.h"
#include "consul/model/encryption.h"
#include "consul/model/labels.h"
#include "consul/model/owner_advice.h"
#include "consul/security/rotate_certs.h"
#include "consul/security/rotate_gossip_key.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define TIMEOUT_MS ((int64_t)15 * 60 * 1000)
#define MARK_MS    ((int64_t)10 * 1000)

static const char *const rotate_choices[] = { "certs", "ca", "gossip-key", NULL };

static const struct option rotate_option_table[] = {
	OPTION(struct rotation, files.certificate, OPTION_STRING, "tls-ca-cert", .value_name = "FILE",
	       .complete = COMPLETE_FILE,
	       .help =
	           "Certificate (PEM) of your own CA, to sign with. If it is not the CA in use, the cluster changes "
	           "to it."),
	OPTION(struct rotation, files.key, OPTION_STRING, "tls-ca-key", .value_name = "FILE", .complete = COMPLETE_FILE,
	       .help = "Private key (PEM, not encrypted) of that CA. It is used to sign, and not stored."),
	OPTION(struct rotation, key_in_use_path, OPTION_STRING, "tls-ca-key-in-use", .value_name = "FILE",
	       .complete = COMPLETE_FILE,
	       .help = "To change from your own CA to another one: the private key of the current CA. It is used to "
	               "sign, and not stored."),
	OPTION(struct rotation, cluster_domain, OPTION_STRING, "cluster-domain", .value_name = "DOMAIN",
	       .help = "Another DNS domain of the Kubernetes cluster, for the names in the servers' certificate. By "
	               "default the certificate keeps all its names."),
	{ 0 },
};

struct rotating {
	const struct rotation *rotation;
	struct handle *handle;
	struct key_pair authority;
	char *key_in_use; /* secret */
	struct term_live live;
	struct progress progress;
	bool has_changed; /* the present rotation has told of a change */
	int64_t deadline_ms;
};

static void tell(void *context, const char *line)
{
	struct rotating *rotating = context;

	rotating->has_changed = true;
	live_log(&rotating->live, line);
}

static int keep(void *context, struct err *err)
{
	const struct rotating *rotating = context;

	return handle_check_lock(rotating->handle, err);
}

static const char *datacenter_of(const struct snapshot *snapshot)
{
	for (size_t i = 0; i < snapshot->server_count; i++)
		if (snapshot->servers[i].view.self.datacenter)
			return snapshot->servers[i].view.self.datacenter;
	return MANIFEST_DATACENTER;
}

/* An annotation of the StatefulSet, for `health`. A rotation does not need it: fails only when interrupted. */
static int mark(const struct rotating *rotating, const char *annotation, bool is_set, struct err *err)
{
	const struct handle *handle = rotating->handle;
	_cleanup_free_ char *path = kube_path("/apis/apps/v1", handle->namespace_name, "statefulsets", handle->name);
	_cleanup_free_ char *body = json_text_take(json_object(
	    "metadata",
	    json_object("annotations", json_object(annotation, is_set ? json_string("true") : cJSON_CreateNull(), NULL),
	                NULL),
	    NULL));
	_cleanup_(kube_call_release) struct kube_call call = {
		.method = KUBE_PATCH, .path = path, .content_type = "application/merge-patch+json", .body = body
	};

	return kube_client_perform(handle->client, &call, 1, clock_monotonic_ms() + MARK_MS, err);
}

typedef int rotate_one(struct rotating *rotating, const struct snapshot *snapshot, struct err *err);

/* The mark stays unless the rotation has ended, or was refused before it began. */
static int with_mark(struct rotating *rotating, rotate_one *run, bool of_certificates, struct err *err)
{
	const char *annotation =
	    of_certificates ? MANIFEST_ANNOTATION_ROTATES_CERTS : MANIFEST_ANNOTATION_ROTATES_GOSSIP_KEY;
	_cleanup_(snapshot_release) struct snapshot snapshot = SNAPSHOT_INIT;
	_cleanup_err_ struct err second = ERR_INIT;
	bool was_marked;

	if (handle_observe(rotating->handle, 0, HANDLE_OBSERVE_MS, &snapshot, err) < 0)
		return -1;
	if (!encryption_is_ours(&snapshot.set))
		return run(rotating, &snapshot, err);
	was_marked = of_certificates ? snapshot.rotates_certs : snapshot.rotates_gossip_key;
	rotating->has_changed = false;
	if (mark(rotating, annotation, true, err) < 0)
		return -1;
	if (run(rotating, &snapshot, err) == 0)
		return mark(rotating, annotation, false, err);
	if (!was_marked && !rotating->has_changed && err->kind != ERR_INTERRUPTED && !err_leaves_open(err))
		(void)mark(rotating, annotation, false, &second);
	return -1;
}

static int rotate_certificates(struct rotating *rotating, const struct snapshot *snapshot, struct err *err)
{
	struct handle *handle = rotating->handle;
	const struct key_pair *own = rotating->authority.certificate ? &rotating->authority : NULL;
	struct renew_request request = {
		.cluster_domain = rotating->rotation->cluster_domain,
		.authority = own,
		.key_in_use = rotating->key_in_use,
		.new_authority = rotating->rotation->authority || own,
	};

	request.datacenter = datacenter_of(snapshot);
	return renew_certificates(handle->client, snapshot, &handle->access, &request, &rotating->progress,
	                          rotating->deadline_ms, err);
}

static int rotate_gossip_key(struct rotating *rotating, const struct snapshot *snapshot, struct err *err)
{
	struct handle *handle = rotating->handle;

	return keyring_rotate(handle->client, snapshot, &handle->access, &rotating->progress, rotating->deadline_ms,
	                      err);
}

static void add_option(struct buf *words, const char *option, const char *value)
{
	_cleanup_free_ char *word = value ? shell_word(value) : NULL;

	if (word)
		buf_addf(words, " --%s %s", option, word);
}

/* The same command, with its files. */
static int hint_to_go_on(const struct rotating *rotating, struct err *err)
{
	const struct rotation *rotation = rotating->rotation;
	_cleanup_buf_ struct buf words = BUF_TEXT;

	if (err->hint)
		return -1;
	buf_addf(&words, "rotate%s%s%s", rotation->certificates ? " certs" : "", rotation->authority ? " ca" : "",
	         rotation->gossip_key ? " gossip-key" : "");
	add_option(&words, "tls-ca-cert", rotation->files.certificate);
	add_option(&words, "tls-ca-key", rotation->files.key);
	add_option(&words, "tls-ca-key-in-use", rotation->key_in_use_path);
	add_option(&words, "cluster-domain", rotation->cluster_domain);
	return where_hint_command(err, handle_where(rotating->handle),
	                          "no server was restarted, and the cluster keeps working; to go on from here",
	                          buf_text(&words));
}

static int rotate(const struct cmd_context *context, struct rotating *rotating, struct err *err)
{
	const struct rotation *rotation = rotating->rotation;

	if (connect_lock(context, rotating->handle, "rotate", &rotating->live, rotating->deadline_ms, err) < 0)
		return -1;
	if (((rotation->certificates || rotation->authority) &&
	     with_mark(rotating, rotate_certificates, true, err) < 0) ||
	    (rotation->gossip_key && with_mark(rotating, rotate_gossip_key, false, err) < 0))
		return hint_to_go_on(rotating, err);
	return 0;
}

static int refuse_owned(const struct rotation *rotation, const struct snapshot *snapshot, struct err *err)
{
	_cleanup_strv_ struct strv way = STRV_INIT;

	if (rotation->authority || rotation->certificates)
		owner_way_rotate(snapshot, rotation->authority ? OWNER_AUTHORITY : OWNER_CERTIFICATES, &way);
	if (rotation->gossip_key)
		owner_way_rotate(snapshot, OWNER_GOSSIP_KEY, &way);
	return owned_refuse(snapshot, "a rotation", &way, err);
}

/* Before the Lease, which would be all that is left in a namespace without servers. */
static int find_servers(const struct cmd_context *context, struct rotating *rotating, struct err *err)
{
	_cleanup_(snapshot_release) struct snapshot snapshot = SNAPSHOT_INIT;

	if (connect_open(context, &rotating->handle, err) < 0 ||
	    handle_observe(rotating->handle, OBSERVE_RELEASE, HANDLE_OBSERVE_MS, &snapshot, err) < 0)
		return -1;
	connect_tell_found(context, &snapshot);
	if (owned_by_other(&snapshot))
		return refuse_owned(rotating->rotation, &snapshot, err);
	owned_warn(context, &snapshot.owner);
	return 0;
}

int rotate_run(const struct cmd_context *context, const struct rotation *rotation, int *ret_exit_code, struct err *err)
{
	struct rotating rotating = {
		.rotation = rotation,
		.authority = KEY_PAIR_INIT,
		.progress = { .tell = tell, .keep = keep, .context = &rotating },
		.deadline_ms = clock_monotonic_ms() + global_timeout_ms(context->global, TIMEOUT_MS),
	};
	const struct deploy_wait_options wait = { .deadline_ms = rotating.deadline_ms };
	int status = input_read_authority(&rotation->files, clock_wall_s(), &rotating.authority, err);

	if (status == 0 && rotation->key_in_use_path)
		status =
		    input_read_text("tls-ca-key-in-use", rotation->key_in_use_path, true, &rotating.key_in_use, err);
	if (status == 0)
		status = find_servers(context, &rotating, err);
	if (status == 0) {
		live_begin(&rotating.live, rotating.handle, context->messages, &context->messages_term);
		status = rotate(context, &rotating, err);
		handle_unlock(rotating.handle);
		live_end(&rotating.live, rotating.handle);
	}
	key_pair_release(&rotating.authority);
	free_secret(rotating.key_in_use);
	return status < 0 ? -1 : deploy_wait(context, rotating.handle, &wait, ret_exit_code, err);
}

static int run_rotate(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct strv *operands = &context->words->operands;
	struct rotation rotation = *(const struct rotation *)context->options;

	for (size_t i = 0; i < operands->count; i++)
		if (!str_is_one_of(operands->items[i], rotate_choices))
			return err_set(err, ERR_USAGE, "cannot rotate \"%s\": must be certs, ca or gossip-key",
			               operands->items[i]);
	rotation.certificates = strv_contains(operands, "certs");
	rotation.authority = strv_contains(operands, "ca");
	rotation.gossip_key = strv_contains(operands, "gossip-key");
	for (const struct option *option = rotate_option_table; option->name; option++)
		if (!rotation.certificates && !rotation.authority && option_was_given(context->words, option->name))
			return err_set(err, ERR_USAGE, "--%s is for `rotate certs` and `rotate ca`", option->name);
	return rotate_run(context, &rotation, ret_exit_code, err);
}

const struct command cmd_rotate = {
	.name = "rotate",
	.group = "Cluster",
	.summary = "Renew the certificates, the CA or the gossip key, without a restart",
	.also = "renew rekey",
	.operands = "certs|ca|gossip-key",
	.operands_min = 1,
	.operands_max = 3,
	.operand_choices = rotate_choices,
	.description =
	    "certs renews the servers' certificate. ca changes to a new CA, or to your own, and renews the certificate "
	    "with it. gossip-key changes the key that encrypts gossip. No server restarts. To continue an interrupted "
	    "run, run the same command again.\n\n"
	    "While `rotate ca` runs, clients outside the cluster need the new CA certificate before the second of its "
	    "three steps: interrupt it after the first one, update the clients, and run it again.\n\n"
	    "Exit codes as of deploy. --timeout is 15m unless given.",
	.examples = "# Renew the servers' certificate\n"
	            "kubectl consul rotate certs -n consul\n"
	            "\n"
	            "# Change to your own CA\n"
	            "kubectl consul rotate ca -n consul --tls-ca-cert ca.pem --tls-ca-key ca-key.pem\n"
	            "\n"
	            "# Change the gossip key\n"
	            "kubectl consul rotate gossip-key -n consul",
	.options = rotate_option_table,
	.options_size = sizeof(struct rotation),
	.run = run_rotate,
};
