/*
 * Implements `kubectl consul snapshot restore` with --key or --key-prefix. The command shows which keys are missing or
 * differ, asks for confirmation, and writes only those keys.
 */
#include "cmd/common/connect.h"
#include "cmd/common/snapshot_first.h"
#include "consul/health/remedies/snapshot_advice.h"
#include "consul/observe/diagnostics/damage.h"
#include "tasks/backup/snapshot/key_lookup.h"
#include "tasks/backup/restore/keys.h"
#include "tasks/backup/restore/restore.h"
#include "restore.h"
#include "util/clock.h"
#include "util/format.h"

/*
 * The plan lists at most this many keys for each status, such as missing or different. A dry run lists all keys. Keys
 * that were locked when the snapshot was saved are always listed in full.
 */
#define NAMES_SHOWN ((size_t)10)

#define REJECTED_HEADING "Rejected by Consul"

struct keys_run {
	const struct cmd_context *context;
	const struct restore_options *options;
	struct consul_cluster *cluster;
	struct cluster_state state;
	struct snapshot_file file;
	struct saved_keys keys;
	bool is_compared;
};

static int find_server(struct keys_run *run, struct err *err)
{
	const struct server *server;

	cluster_state_release(&run->state);
	if (connect_server(run->context, (struct server_choice){ .accepts_denial = true }, &run->state, &server, err) <
	    0)
		return -1;
	run->keys.idle_ms = run->cluster->idle_ms;
	run->keys.caller =
	    (struct acl_caller){ run->cluster->client, server, &run->cluster->access,
		                 cmd_deadline_ms(run->context, RESTORE_TIMEOUT_MS), lease_check_of(run->cluster) };
	return 0;
}

static void print_reason(const struct cmd_context *screen, const char *reason)
{
	_cleanup_buf_ struct buf line = BUF_TEXT;

	cmd_add_linef(&line, &screen->output_term, "    ", "    %s", reason);
	fputs(buf_text(&line), screen->output);
}

static void print_keys(const struct cmd_context *screen, const struct keys_run *run, enum key_status status,
                       const char *heading, size_t most)
{
	const size_t count = keys_count(&run->keys, status);
	FILE *output = screen->output;
	size_t shown = 0;

	if (count > 0)
		fprintf(output, "\n%s (%zu):\n", heading, count);
	ARRAY_FOR_EACH (key, run->keys.items, run->keys.count) {
		_cleanup_free_ char *name = key->status == status && shown++ < most ? str_visible(key->name, 0) : NULL;

		if (name)
			fprintf(output, "  %s\n", name);
		if (name && key->reason)
			print_reason(screen, key->reason);
	}
	if (count > most)
		fprintf(output, "  and %zu more; --dry-run shows all\n", count - most);
}

static size_t count_to_write(const struct saved_keys *keys)
{
	return keys_count(keys, KEY_MISSING) + keys_count(keys, KEY_DIFFERS);
}

static bool will_write(const struct keys_run *run)
{
	return run->options->dry_run == CHANGE_DRY_RUN_NONE && count_to_write(&run->keys) > 0;
}

/* Returns `"a/", "b/" and "c/"` as a new string. */
static char *quote_all(const struct strv *names, const char *last_separator)
{
	_cleanup_strv_ struct strv quoted = STRV_INIT;

	for (size_t i = 0; i < names->count; i++) {
		_cleanup_free_ char *visible = str_visible(names->items[i], 0);

		strv_addf(&quoted, "\"%s\"", *visible ? visible : "/");
	}
	return strv_join(&quoted, ", ", last_separator);
}

/* Returns `the prefix "a/"` or `the prefixes "a/" and "b/"` as a new string. */
static char *describe_prefixes(const struct strv *prefixes, const char *last_separator)
{
	_cleanup_free_ char *list = quote_all(prefixes, last_separator);

	return xasprintf("the prefix%s %s", prefixes->count == 1 ? "" : "es", list);
}

/* Returns `the key "a/b"` or `2 keys with the prefix "a/"` as a new string. */
static char *describe_selection(const struct saved_keys *keys)
{
	_cleanup_free_ char *names = quote_all(&keys->names, " and ");
	_cleanup_free_ char *prefixes = describe_prefixes(&keys->prefixes, " and ");

	if (keys->prefixes.count == 0)
		return xasprintf("the key%s %s", PLURAL(keys->names.count), names);
	if (keys->names.count == 0)
		return xasprintf("%zu key%s with %s", keys->count, PLURAL(keys->count), prefixes);
	return xasprintf("%zu key%s with the name%s %s or %s", keys->count, PLURAL(keys->count),
	                 PLURAL(keys->names.count), names, prefixes);
}

/* Other keys of the cluster are counted only under a prefix. */
static char *describe_counts(const struct saved_keys *keys)
{
	struct buf text = BUF_TEXT;

	buf_addf(&text, "%zu to write, %zu unchanged", count_to_write(keys), keys_count(keys, KEY_SAME));
	if (keys->prefixes.count > 0)
		buf_addf(&text, ", %zu only in the cluster", keys->only_in_cluster);
	return buf_detach(&text);
}

static int show_plan(void *context, const struct cmd_context *screen, bool asks, struct err *err)
{
	const struct keys_run *run = context;
	const struct saved_keys *keys = &run->keys;
	const struct term *term = &screen->output_term;
	const size_t most = run->options->dry_run == CHANGE_DRY_RUN_NONE ? NAMES_SHOWN : SIZE_MAX,
	             writes = count_to_write(keys);
	const char *open = restore_open_warning(&run->file.info, &keys->caller.server->view.self);
	_cleanup_free_ char *time = snapshot_file_time(&run->file.info, run->state.taken_at);
	_cleanup_free_ char *selection = describe_selection(keys), *counts = describe_counts(keys);
	_cleanup_buf_ struct buf head = BUF_TEXT, tail = BUF_TEXT;

	(void)asks, (void)err;
	cmd_add_linef(&head, term, "", "%s, saved %s, has %s.", run->file.label ? "The snapshot" : run->file.shown,
	              time, selection);
	fputs(buf_text(&head), screen->output);
	print_keys(screen, run, KEY_WAS_LOCKED, "Skipped, because they were locked when the snapshot was saved",
	           SIZE_MAX);
	print_keys(screen, run, KEY_MISSING, "Missing from the cluster, and will be created", most);
	print_keys(screen, run, KEY_DIFFERS, "Different from the snapshot, and will be overwritten", most);
	print_keys(screen, run, KEY_LOCKED,
	           "Different from the snapshot, but skipped, because they are locked by a session", most);
	if (keys_count(keys, KEY_REJECTED) > 0 && will_write(run))
		print_keys(screen, run, KEY_REJECTED, "Skipped, because Consul refused to list them", most);
	cmd_add_linef(&tail, term, "", "%s/%s: %s. No key is deleted.", run->state.namespace_name, run->state.set.name,
	              counts);
	if (open && writes > 0)
		cmd_add_line(&tail, term, open, "");
	fprintf(screen->output, "\n%s", buf_text(&tail));
	return 0;
}

/*
 * Fails if a prefix matches no key in the snapshot, so that nothing is written. The prefix is probably mistyped, or the
 * snapshot was taken after the keys were lost.
 */
static int check_prefixes(const struct keys_run *run, struct err *err)
{
	const struct strv *prefixes = &run->keys.prefixes;
	_cleanup_strv_ struct strv unmatched = STRV_INIT;
	_cleanup_free_ char *described = NULL;

	for (size_t i = 0; i < prefixes->count; i++)
		if (!keys_have_prefix(&run->keys, prefixes->items[i]))
			strv_add(&unmatched, prefixes->items[i]);
	if (unmatched.count == 0)
		return 0;
	if (strv_contains(&unmatched, "")) {
		err_set(err, ERR_NOT_FOUND, "%s has no keys", run->file.shown);
		return err_hint(err, "use a snapshot that was saved while the keys existed");
	}
	described = describe_prefixes(&unmatched, " or ");
	err_set(err, ERR_NOT_FOUND, "%s has no key with %s; nothing was restored", run->file.shown, described);
	return err_hint(err,
	                "check the spelling, or use a snapshot that was saved while the keys existed\nto compare all "
	                "keys with the snapshot, use the prefix \"/\": --key-prefix / --dry-run");
}

/* Fails if the snapshot does not have a key that --key names, so that nothing is written. */
static int check_names(const struct keys_run *run, struct err *err)
{
	const struct strv *names = &run->keys.names;
	_cleanup_strv_ struct strv missing = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	for (size_t i = 0; i < names->count; i++)
		if (!keys_have_name(&run->keys, names->items[i]))
			strv_add(&missing, names->items[i]);
	if (missing.count == 0)
		return 0;
	list = quote_all(&missing, " or ");
	err_set(err, ERR_NOT_FOUND, "%s has no key %s; nothing was restored", run->file.shown, list);
	return err_hint(err, "check the spelling, or find a snapshot that has the key with `snapshot list --key`\n"
	                     "to restore all keys under a path, use --key-prefix");
}

static int read_file(struct keys_run *run, struct err *err)
{
	run->file.visitor =
	    (struct snapshot_visitor){ .kind = SNAPSHOT_KEYS, .visit = keys_collect, .context = &run->keys };
	if (source_read(run->context, true, &run->file, err) < 0)
		return -1;
	if (!run->file.info.counted) {
		err_set(err, ERR_INVALID,
		        "%s contains records that the plugin cannot parse, so some keys may not be found",
		        run->file.shown);
		return err_hint(err, "restore the whole snapshot into a spare cluster, and export the keys from there");
	}
	if (run->keys.left_out > 0)
		cmd_notify(run->context,
		           "Warning: skipping %zu of the snapshot's keys. Keys are skipped if they are outside the "
		           "default namespace or partition, or have a NUL byte in their name.",
		           run->keys.left_out);
	if (check_names(run, err) < 0)
		return -1;
	return check_prefixes(run, err);
}

/* Fails if Consul rejected any key, with a hint for each kind of rejection. */
static int check_rejected(const struct saved_keys *keys, struct err *err)
{
	static const struct {
		const char *label, *text;
	} remedies[] = {
		[KEY_REJECTION_OTHER] = { "if Consul does not accept a key's name",
		                          "restore the whole snapshot into a spare cluster, read the value there, and "
		                          "store it in this cluster under a different key name" },
		[KEY_REJECTION_SIZE] = { "for values that are too large",
		                         "raise limits.kv_max_value_size on the servers, and run this command again" },
		[KEY_REJECTION_ACL] = { "where permission was denied",
		                        "run this command again with --token-file and a token that has key:write" },
	};
	const size_t rejected = keys_count(keys, KEY_REJECTED);

	if (rejected == 0)
		return 0;
	err_set(err, ERR_FAILED, "%zu key%s not restored, because Consul rejected %s", rejected,
	        rejected == 1 ? " was" : "s were", rejected == 1 ? "it" : "them");
	ARRAY_FOR_EACH (key, keys->items, keys->count)
		if (key->status == KEY_REJECTED)
			err_add_hint(err, remedies[key->rejection].label, remedies[key->rejection].text);
	return -1;
}

static int write_keys(struct keys_run *run, struct err *err)
{
	struct saved_keys *keys = &run->keys;
	const size_t wanted = count_to_write(keys);
	size_t written;
	int status;

	if (run->options->undo.file && damage_read(run->cluster, &run->state, err) < 0)
		return -1;
	if (run->options->undo.file &&
	    save_snapshot_of(snapshot_source_for(&run->state, keys->caller.server), run->cluster,
	                     run->options->undo.file, keys->caller.deadline_ms, run->context->output, err) < 0)
		return -1;
	keys->caller.deadline_ms = clock_later(keys->caller.deadline_ms, keys->idle_ms);
	run->file.visitor.visit = keys_write;
	status =
	    snapshot_file_visit_again(&run->file, run->context->interrupt_fd, err) < 0 ? -1 : keys_flush(keys, err);
	written = keys_count(keys, KEY_WRITTEN);
	print_keys(run->context, run, KEY_CHANGED, "Skipped, because they changed in the cluster during this run",
	           SIZE_MAX);
	print_keys(run->context, run, KEY_REJECTED, REJECTED_HEADING, SIZE_MAX);
	if (status < 0) {
		err_wrap(err, "the restore stopped after Consul confirmed %zu of %zu keys", written, wanted);
		return source_hint(run->context, run->cluster, "to resume", run->file.label, "", err);
	}
	fprintf(run->context->output, "\n%zu key%s restored\n", written, PLURAL(written));
	return check_rejected(keys, err);
}

static int compare_keys(struct keys_run *run, struct err *err)
{
	/* Without a token, Consul silently omits the keys that ACLs protect, so all keys would appear to be missing. */
	if (!access_token(&run->cluster->access) && !run->keys.caller.server->view.self_known) {
		err_set(err, ERR_FORBIDDEN, "cannot compare the keys: the servers refuse requests without a token");
		return err_hint(err, "pass a token that has key:write on all selected keys: --token-file FILE");
	}
	if (keys_compare(&run->keys, err) < 0)
		return err_wrap(err, "cannot compare the keys");
	run->is_compared = true;
	return 0;
}

/* The keys are compared only once, because a key is written only if it has not changed since then. */
static int make_plan(void *context, struct promises *ret, struct err *err)
{
	struct keys_run *run = context;
	const struct kube_statefulset *set = &run->state.set;

	if (find_server(run, err) < 0)
		return -1;
	if (!run->is_compared && compare_keys(run, err) < 0)
		return -1;
	promises_add(ret, PROMISE_TARGET, set->uid, "statefulset.apps/%s is the one that was shown", set->name);
	promises_add(ret, RISK_REPLACES, NULL, "keys are written");
	ret->is_idle = count_to_write(&run->keys) == 0;
	return 0;
}

static int run_steps(struct keys_run *run, struct err *err)
{
	const struct cmd_context *context = run->context;
	const struct change change = { .label = "snapshot restore",
		                       .yes = run->options->yes,
		                       .dry_run = run->options->dry_run != CHANGE_DRY_RUN_NONE,
		                       .timeout_ms = global_timeout_ms(context->global, RESTORE_TIMEOUT_MS) };
	const struct change_planner planner = { .context = run, .plan = make_plan, .show = show_plan };
	_cleanup_(change_end) struct change_run base = CHANGE_RUN_INIT(context, &change);

	if (read_file(run, err) < 0 || change_begin(&base, err) < 0)
		return -1;
	run->cluster = base.cluster;
	if (change_approve(&base, &planner, err) < 0)
		return -1;
	run->cluster->deadline_ms = 0; /* Each request for the keys has its own deadline. */
	if (base.may_run)
		return write_keys(run, err);
	print_keys(context, run, KEY_REJECTED, REJECTED_HEADING, SIZE_MAX);
	return check_rejected(&run->keys, err);
}

static int select_keys(const struct restore_options *options, struct saved_keys *keys, struct err *err)
{
	if (strv_contains(&options->key_prefixes, ""))
		return err_set(err, ERR_USAGE, "--key-prefix must not be empty; use / for all keys");
	for (size_t i = 0; i < options->key_prefixes.count; i++)
		strv_add_once(&keys->prefixes, key_name_of(options->key_prefixes.items[i]));
	for (size_t i = 0; i < options->keys.count; i++) {
		if (key_name_check(options->keys.items[i], "--key", err) < 0)
			return -1;
		strv_add_once(&keys->names, key_name_of(options->keys.items[i]));
	}
	return 0;
}

int restore_keys(const struct cmd_context *context, struct err *err)
{
	const struct restore_options *options = context->options;
	struct keys_run run = {
		.context = context, .options = options, .state = CLUSTER_STATE_INIT, .file = SNAPSHOT_FILE_INIT
	};
	int status;

	status = select_keys(options, &run.keys, err);
	if (status == 0)
		status = run_steps(&run, err);
	keys_release(&run.keys);
	snapshot_file_release(&run.file);
	cluster_state_release(&run.state);
	return status;
}
