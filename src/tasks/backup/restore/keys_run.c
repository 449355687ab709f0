#include "tasks/backup/restore/keys_run.h"

#include "consul/health/remedies/snapshot_advice.h"
#include "consul/observe/diagnostics/damage.h"
#include "consul/run/server_choice.h"
#include "tasks/backup/restore/run.h"
#include "tasks/backup/snapshot/key_lookup.h"
#include "tasks/backup/storage/save_first.h"
#include "util/clock.h"
#include "util/format.h"

void keys_run_release(struct keys_run *run)
{
	keys_release(&run->keys);
	snapshot_file_release(&run->file);
	cluster_state_release(&run->state);
}

int keys_run_select(struct keys_run *run, const struct strv *names, const struct strv *prefixes, struct err *err)
{
	struct saved_keys *keys = &run->keys;

	run->file.visitor = (struct snapshot_visitor){ .kind = SNAPSHOT_KEYS, .visit = keys_collect, .context = keys };
	if (strv_contains(prefixes, ""))
		return err_set(err, ERR_USAGE, "--key-prefix must not be empty; use / for all keys");
	for (size_t i = 0; i < prefixes->count; i++)
		strv_add_once(&keys->prefixes, key_name_of(prefixes->items[i]));
	for (size_t i = 0; i < names->count; i++) {
		if (key_name_check(names->items[i], "--key", err) < 0)
			return -1;
		strv_add_once(&keys->names, key_name_of(names->items[i]));
	}
	return 0;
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

char *keys_describe_selection(const struct saved_keys *keys)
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

size_t keys_count_to_write(const struct saved_keys *keys)
{
	return keys_count(keys, KEY_MISSING) + keys_count(keys, KEY_DIFFERS);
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

int keys_run_check_file(const struct keys_run *run, const struct progress *progress, struct err *err)
{
	if (!run->file.info.counted) {
		err_set(err, ERR_INVALID,
		        "%s contains records that the plugin cannot parse, so some keys may not be found",
		        run->file.shown);
		return err_hint(err, "restore the whole snapshot into a spare cluster, and export the keys from there");
	}
	if (run->keys.left_out > 0)
		progress_notify(
		    progress,
		    "Warning: skipping %zu of the snapshot's keys. Keys are skipped if they are outside the "
		    "default namespace or partition, or have a NUL byte in their name.",
		    run->keys.left_out);
	if (check_names(run, err) < 0)
		return -1;
	return check_prefixes(run, err);
}

static int find_server(struct keys_run *run, struct err *err)
{
	struct consul_cluster *cluster = run->cluster;
	const struct server *server;

	cluster_state_release(&run->state);
	if (server_choose(cluster, SERVER_FOR_USER(NULL), run->progress, &run->state, &server, err) < 0)
		return -1;
	run->keys.idle_ms = cluster->idle_ms;
	run->keys.caller =
	    (struct acl_caller){ cluster->client, server, &cluster->access,
		                 cluster_timeout_end(cluster, RESTORE_TIMEOUT_MS), lease_check_of(cluster) };
	return 0;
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
int keys_run_plan(struct keys_run *run, struct promises *ret, struct err *err)
{
	const struct kube_statefulset *set = &run->state.set;

	if (find_server(run, err) < 0)
		return -1;
	if (!run->is_compared && compare_keys(run, err) < 0)
		return -1;
	promises_add(ret, PROMISE_TARGET, set->uid, "statefulset.apps/%s is the one that was shown", set->name);
	promises_add(ret, RISK_REPLACES, NULL, "keys are written");
	ret->is_idle = keys_count_to_write(&run->keys) == 0;
	return 0;
}

static int save_current_data(struct keys_run *run, struct err *err)
{
	const struct acl_caller *caller = &run->keys.caller;

	if (damage_read(run->cluster, &run->state, err) < 0)
		return -1;
	return save_to_file(run->cluster, snapshot_source_for(&run->state, caller->server), run->undo_file,
	                    caller->deadline_ms, run->progress, err);
}

int keys_run_execute(struct keys_run *run, struct err *err)
{
	struct saved_keys *keys = &run->keys;
	const size_t wanted = keys_count_to_write(keys);

	run->cluster->deadline_ms = 0; /* Each request for the keys has its own deadline. */
	if (run->undo_file && save_current_data(run, err) < 0)
		return -1;
	keys->caller.deadline_ms = clock_later(keys->caller.deadline_ms, keys->idle_ms);
	run->file.visitor.visit = keys_write;
	run->has_begun = true;
	if (snapshot_file_visit_again(&run->file, run->interrupt_fd, err) == 0 && keys_flush(keys, err) == 0)
		return 0;
	return err_wrap(err, "the restore stopped after Consul confirmed %zu of %zu keys",
	                keys_count(keys, KEY_WRITTEN), wanted);
}

int keys_check_rejected(const struct saved_keys *keys, struct err *err)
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
