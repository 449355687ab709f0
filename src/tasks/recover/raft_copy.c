#include "tasks/recover/raft_copy.h"

#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "boltdb_meta.h"
#include "consul/agent/pod_command.h"
#include "util/tar.h"
#include "util/clock.h"
#include "util/file.h"
#include "util/mem.h"
#include "util/private_file.h"
#include "util/str.h"

/*
 * This is the maximum number of attempts to read the BoltDB pages that a Raft vote changes (the "head" in
 * boltdb_meta.h). An attempt fails if the pages change during the read. A read takes milliseconds, and votes occur only
 * every 1 to 10 s, so a retry soon succeeds.
 */
#define HEAD_TRIES 30
/*
 * The copy is attempted up to this many times if the Raft log changes while it is being copied. A few attempts are
 * enough, because without a leader the log changes only when Raft compacts it.
 */
#define COPY_TRIES 3

/* These are the exit codes that the scripts define. */
enum { EXIT_NO_DIRECTORY = 66, EXIT_NO_PROGRAM = 69 };

/* This script writes the tar archive to stdout. $1 is the data directory. */
static const char script[] = "cd \"$1\" && [ -d raft ] || exit 66\n"
                             "command -v tar >/dev/null || exit 69\n"
                             "set -- raft; [ ! -e node-id ] || set -- node-id raft\n"
                             "exec tar -cf - \"$@\"\n";

/* Raft records its votes in one of these files, depending on the log store (BoltDB or write-ahead log). */
static const char *const stores[] = { "raft/raft.db", "raft/wal/wal-meta.db" };

/*
 * Holds the "head" of each file in `stores`. The head is the set of BoltDB pages that change when a server votes in a
 * Raft election (boltdb_meta.h). All pages of one head show the file at the same moment.
 */
struct heads {
	struct buf printed[ARRAY_SIZE(stores)];
	struct boltdb_meta of[ARRAY_SIZE(stores)];
};

static void heads_release(struct heads *heads)
{
	for (size_t i = 0; i < ARRAY_SIZE(stores); i++)
		buf_release(&heads->printed[i]);
}

struct copy_run {
	struct kube_client *client;
	const struct raft_copy *what;
	int64_t deadline_ms;
	struct private_file *file;
	uint64_t bytes; /* The number of bytes received. */

	/* The remaining fields belong to the current attempt. */
	struct tar tar;
	const struct heads *heads; /* The BoltDB pages that votes change, as read before this attempt. */
	/* The BoltDB head (see struct heads) of the current tar entry, or NULL if the entry is not in `stores`. */
	const struct boltdb_meta *head;
	uint64_t offset;      /* The position in the current tar entry. */
	unsigned char *piece; /* The chunk that is being passed to the tar parser. */
};

static int run_script(const struct copy_run *run, struct pod_command *command, struct err *err)
{
	command->purpose = "copying its data";
	return pod_run(run->client, command, run->deadline_ms, err);
}

static int fail_by_exit(const struct copy_run *run, const struct pod_command *command, const char *what,
                        struct err *err)
{
	const char *pod = run->what->server->name, *data_dir = run->what->data_dir;

	if (command->exit_code == EXIT_NO_DIRECTORY)
		return err_set(err, ERR_FAILED, "pod %s: directory %s/raft does not exist", pod, data_dir);
	if (command->exit_code != EXIT_NO_PROGRAM)
		return err_set(err, ERR_FAILED, "pod %s: %s of %s/raft failed with exit code %d: %s", pod, what,
		               data_dir, command->exit_code, command->last_error);
	err_set(err, ERR_FAILED, "pod %s: copying the data requires tar, dd and od in the container", pod);
	return err_hint(
	    err, "omit --save, and copy the data another way, for example with kubectl debug or a volume snapshot");
}

/* -------------------------------------------------------------------------------------------- heads */

static int read_head_once(const struct copy_run *run, size_t store, struct heads *heads, struct err *err)
{
	const struct server *server = run->what->server;
	_cleanup_free_ char *path = file_join(run->what->data_dir, stores[store]);
	_cleanup_pod_command_ struct pod_command command = pod_script(server, boltdb_meta_script, path, NULL);

	if (run_script(run, &command, err) < 0) {
		if (err->kind != ERR_TOO_LARGE)
			return -1;
		/*
		 * Oversized output means that the script read a page that had just been overwritten, and misinterpreted
		 * its contents.
		 */
		err_release(err);
		return err_set(err, ERR_CONFLICT, "pod %s: %s: the file changed while it was being read", server->name,
		               path);
	}
	if (command.exit_code != 0)
		return fail_by_exit(run, &command, "a read", err);
	buf_release(&heads->printed[store]);
	heads->printed[store] = command.output;
	command.output = (struct buf)BUF_TEXT;
	if (boltdb_meta_read(&heads->printed[store], &heads->of[store], err) < 0)
		return err_wrap(err, "pod %s: %s", server->name, path);
	return 0;
}

static int read_heads(const struct copy_run *run, struct heads *heads, struct err *err)
{
	for (size_t store = 0; store < ARRAY_SIZE(stores); store++)
		for (int tries = 1; read_head_once(run, store, heads, err) < 0; tries++) {
			if (err->kind != ERR_CONFLICT || tries == HEAD_TRIES)
				return -1;
			err_release(err);
		}
	return 0;
}

/* -------------------------------------------------------------------------------------- the archive */

static int on_entry(void *context, const char *name, uint64_t size, struct err *err)
{
	struct copy_run *run = context;

	(void)size;
	(void)err;
	run->head = NULL;
	run->offset = 0;
	for (size_t i = 0; i < ARRAY_SIZE(stores); i++)
		if (str_equal(name, stores[i]))
			run->head = &run->heads->of[i];
	return 0;
}

static int on_data(void *context, const void *data, size_t length, struct err *err)
{
	struct copy_run *run = context;

	(void)err;
	if (run->head)
		boltdb_meta_put(run->head, run->offset, run->piece + ((const unsigned char *)data - run->piece),
		                length);
	run->offset += length;
	return 0;
}

static int on_entry_end(void *context, struct err *err)
{
	(void)context;
	(void)err;
	return 0;
}

/*
 * Implements kube_sink. Overwrites the BoltDB head pages in a chunk of the archive with the consistent versions in
 * run->heads, and writes the chunk to the file.
 */
static int take(void *context, const void *data, size_t length, struct err *err)
{
	struct copy_run *run = context;
	_cleanup_free_ unsigned char *piece = xmalloc(length + 1);

	run->piece = memcpy(piece, data, length);
	run->bytes += length;
	run->deadline_ms = clock_later(run->deadline_ms, run->what->idle_ms);
	if (run->what->on_bytes)
		run->what->on_bytes(run->what->context, run->bytes);
	if (tar_feed(&run->tar, piece, length, err) < 0)
		return err_wrap(err, "the copy of the Raft data from pod %s is incomplete", run->what->server->name);
	return private_file_write(run->file, piece, length, err);
}

/*
 * Runs tar. *ret_whole is false if a file was removed or shrank during the copy. This is detected from tar's messages,
 * because GNU tar also exits with 1 if a Raft vote merely changed a file.
 */
static int run_tar(struct copy_run *run, bool *ret_whole, struct err *err)
{
	const struct server *server = run->what->server;
	_cleanup_pod_command_ struct pod_command tar = pod_script(server, script, run->what->data_dir, NULL);
	const char *said;

	tar.sink = take;
	tar.sink_context = run;
	tar.idle_ms = run->what->idle_ms;
	if (run_script(run, &tar, err) < 0)
		return -1;
	said = buf_text(&tar.error_output);
	*ret_whole = !strstr(said, "removed before we read it") && !strstr(said, "shrank by");
	if (tar.exit_code != 0 && !(tar.exit_code == 1 && (!*ret_whole || strstr(said, "changed as we read it"))))
		return fail_by_exit(run, &tar, "tar", err);
	if (run->tar.state != TAR_END)
		return err_set(err, ERR_INVALID, "the copy of pod %s is incomplete: the tar archive is truncated",
		               server->name);
	return 0;
}

static int copy_once(struct copy_run *run, bool *ret_whole, struct err *err)
{
	static const struct tar_events events = { on_entry, on_data, on_entry_end };
	_cleanup_(heads_release) struct heads before = { 0 }, after = { 0 };
	int status;

	if (private_file_restart(run->file, err) < 0 || read_heads(run, &before, err) < 0)
		return -1;
	run->bytes = 0;
	/* cppcheck-suppress autoVariables ; only while tar runs */
	run->heads = &before;
	run->tar = (struct tar)TAR_INIT(&events, run);
	run->tar.has_directories = true;
	status = run_tar(run, ret_whole, err);
	tar_release(&run->tar);
	run->heads = NULL;
	if (status < 0 || read_heads(run, &after, err) < 0)
		return -1;
	for (size_t i = 0; i < ARRAY_SIZE(stores); i++)
		*ret_whole &= boltdb_meta_has_same_log(&before.of[i], &after.of[i]);
	return 0;
}

static int copy(struct copy_run *run, struct err *err)
{
	for (int i = 0; i < COPY_TRIES; i++) {
		bool is_whole = false;

		if (copy_once(run, &is_whole, err) == 0 && is_whole)
			return 0;
		if (err->kind == ERR_TIMEOUT && run->bytes > 0)
			err_hint(err, "received %" PRIu64 " bytes: allow more time with --timeout", run->bytes);
		if (err_is_set(err))
			return -1;
	}
	err_set(err, ERR_CONFLICT, "pod %s: the Raft log in %s/raft changed during each of %d attempts to copy it",
	        run->what->server->name, run->what->data_dir, COPY_TRIES);
	return err_hint(err, "the Raft log grows only while there is a leader, so the cluster may have a leader again "
	                     "and need no recovery; run the command without --yes to see the current plan");
}

/* ---------------------------------------------------------------------------------------- directory */

static int make_directory(const char *directory, bool *ret_made, struct err *err)
{
	*ret_made = mkdir(directory, 0700) == 0;
	if (*ret_made || errno == EEXIST)
		return 0;
	return err_set(err, ERR_CONFIG, "cannot create directory %s: %s", directory, strerror(errno));
}

int raft_copy_save(struct kube_client *client, const struct raft_copy *what, int64_t deadline_ms, char **ret_path,
                   uint64_t *ret_bytes, struct err *err)
{
	const struct server *server = what->server;
	const char *directory = what->directory;
	_cleanup_free_ char *name = xasprintf("%s.tar", server->name), *path = file_join(directory, name);
	struct private_file file = PRIVATE_FILE_INIT;
	struct copy_run run = { .client = client, .what = what, .deadline_ms = deadline_ms, .file = &file };
	bool has_made;
	int status;

	if (strchr(server->name, '/'))
		return err_set(err, ERR_INVALID, "pod %s: its name cannot be a file name", server->name);
	if (!server->has_pod || !server->container)
		return err_set(err, ERR_NOT_FOUND, "pod %s: there is no Consul container to copy from", server->name);
	if (make_directory(directory, &has_made, err) < 0)
		return -1;
	status = private_file_open(&file, path, err);
	if (status == 0)
		status = copy(&run, err);
	if (status == 0 && what->check_log)
		status = what->check_log(what->context, err);
	if (status == 0)
		status = private_file_commit(&file, err);
	private_file_release(&file);
	if (status == 0) {
		*ret_path = TAKE(path);
		*ret_bytes = run.bytes;
	} else if (has_made) {
		rmdir(directory);
	}
	return status;
}
