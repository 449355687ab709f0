#include "tasks/top/raft_files.h"

#include <inttypes.h>
#include <string.h>

#include "consul/model/settings/data_volume.h"
#include "consul/observe/diagnostics/diagnostics.h"
#include "data_pod.h"
#include "util/base64.h"
#include "util/json.h"

/* $1 is the data directory. Raft adds .tmp to the name of a snapshot that is still being written. */
static const char script[] =
    "cd \"$1\" || exit\n"
    "[ ! -e raft ] || { [ -r raft ] && [ -x raft ]; } || { echo \"$1/raft: Permission denied\" >&2; exit 1; }\n"
    "df -Pk . | { read -r l; read -r l s u a l; printf 'used %s\\navailable %s\\n' \"$u\" \"$a\"; }\n"
    "df -Pk \"${TMPDIR:-/tmp}\" 2>/dev/null | { read -r l; read -r l s u a l; echo \"tmp $a\"; }\n"
    "kib() { du -sk \"$@\" 2>/dev/null | { t=0; while read -r n l; do t=$((t + n)); done; echo $t; }; }\n"
    "echo \"log $(kib raft/raft.db raft/wal)\"\n"
    "du -k raft/wal/* 2>/dev/null | { m=0; while read -r n l; do m=$((n > m ? n : m)); done; echo \"segment $m\"; }\n"
    "echo \"snapshots $(kib raft/snapshots)\"\n"
    "for d in raft/snapshots/*[0-9]; do\n"
    "[ -f \"$d/state.bin\" ] || continue\n"
    "m=; IFS= read -r m <\"$d/meta.json\"; printf 'snapshot %s %s\\n' \"${d##*/}\" \"$m\"\n"
    "done\n";

/* -------------------------------------------------------------------------------------------- decoding */

static uint64_t bytes_of_kib(const char *text)
{
	uint64_t kib;

	return str_to_uint64(text, &kib) == 0 && kib <= UINT64_MAX / 1024 ? kib * 1024 : 0;
}

static int decode_crc(const char *text, uint64_t *ret_crc)
{
	_cleanup_buf_ struct buf bytes = BUF_INIT(sizeof(*ret_crc));
	_cleanup_err_ struct err ignored = ERR_INIT;

	if (!text || base64_decode(text, &bytes, &ignored) < 0 || bytes.len != sizeof(*ret_crc))
		return -1;
	*ret_crc = 0;
	for (size_t i = 0; i < bytes.len; i++)
		*ret_crc = *ret_crc << 8 | (unsigned char)bytes.data[i];
	return 0;
}

/*
 * Stores a snapshot in *newest, unless it is invalid or older than *newest. `text` is the name of the snapshot's
 * directory, a space, and the content of meta.json.
 */
static void take_snapshot(const char *text, struct raft_snapshot *newest)
{
	const size_t id_length = strspn(text, "0123456789-");
	_cleanup_json_ cJSON *meta = json_parse_or_null(text + id_length, strlen(text + id_length));
	_cleanup_free_ char *id = xstrndup(text, id_length);
	const int64_t index = json_int_at(meta, "Index", -1), bytes = json_int_at(meta, "Size", -1);
	const char *last_dash = strrchr(id, '-');
	int64_t saved_ms;
	uint64_t crc;

	if (index < 0 || bytes < 0 || !last_dash || str_to_int64(last_dash + 1, &saved_ms) < 0 ||
	    decode_crc(json_string_at(meta, "CRC"), &crc) < 0 || (newest->id && (uint64_t)index < newest->index))
		return;
	free(newest->id);
	*newest = (struct raft_snapshot){ TAKE(id), (uint64_t)index, (uint64_t)bytes, crc, saved_ms / 1000 };
}

void raft_files_decode(const char *text, struct raft_files *files)
{
	struct server_diagnostics usage = { 0 };

	diagnostics_take_usage(text, &usage);
	files->volume = usage.volume;
	while (*text) {
		_cleanup_free_ char *line = str_next_line(&text);

		if (str_starts_with(line, "tmp "))
			files->tmp_free = bytes_of_kib(line + strlen("tmp "));
		else if (str_starts_with(line, "log "))
			files->log_bytes = bytes_of_kib(line + strlen("log "));
		else if (str_starts_with(line, "segment "))
			files->segment_bytes = bytes_of_kib(line + strlen("segment "));
		else if (str_starts_with(line, "snapshots "))
			files->snapshot_bytes = bytes_of_kib(line + strlen("snapshots "));
		else if (str_starts_with(line, "snapshot "))
			take_snapshot(line + strlen("snapshot "), &files->newest);
	}
}

/* ------------------------------------------------------------------------------------------- measuring */

/*
 * Returns the pod to use for reading the Raft files: the temporary pod if there is one, or else the server's own pod.
 * Returns NULL if neither can be used.
 */
static const struct server *reader_of(const struct raft_files *files)
{
	if (files->pod.path)
		return &files->pod.server;
	return files->server && diagnostics_can_read(files->server) ? files->server : NULL;
}

/*
 * Returns whether the files can be read in the server's own container. Returns false for an unready container that has
 * restarted and does not respond, because it may crash again during the exec.
 */
static bool is_stable(const struct server *server)
{
	return server && diagnostics_can_read(server) &&
	       (server->pod.ready || agent_view_answered(&server->view) || server->container->restarts == 0);
}

static void add_server(const struct cluster_state *state, const char *name, const struct server *server,
                       struct raft_volumes *volumes)
{
	struct raft_files *files = ARRAY_PUSH(volumes->items, volumes->count);

	files->name = xstrdup(name);
	files->server = server && server->has_pod ? server : NULL;
	files->data_dir = data_volume_path(files->server ? server : &(struct server){ .agent = state->agent });
}

static void list_servers(const struct cluster_state *state, struct raft_volumes *volumes)
{
	_cleanup_strv_ struct strv scaled_down = STRV_INIT;

	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		add_server(state, server->name, server, volumes);
	cluster_state_asleep(state, &scaled_down);
	for (size_t i = 0; i < scaled_down.count; i++)
		if (!cluster_state_server_by_name(state, scaled_down.items[i]))
			add_server(state, scaled_down.items[i], NULL, volumes);
}

/* During a change, a temporary pod could attach the volume to another node, or delay the deletion of the PVC. */
static int check_no_change(const struct consul_cluster *cluster, struct err *err)
{
	_cleanup_free_ char *holder = NULL;

	if (cluster_peek_lease(cluster, REQUEST_REQUIRED, &holder, err) < 0)
		return err_wrap(err, "no PVC is mounted, because the Lease could not be read");
	if (holder)
		return err_set(err, ERR_REFUSED,
		               "no PVC is mounted while %s holds the Lease; try again after that change", holder);
	return 0;
}

/*
 * Starts a temporary pod for reading the files. If that fails, the server's own container is the fallback, and
 * files->err is set only if that container is unusable too. Returns -1 only if interrupted.
 */
static int open_reader(struct consul_cluster *cluster, const struct cluster_state *state, struct raft_files *files,
                       raft_volumes_notice *notice, void *context, struct err *err)
{
	files->pod.cluster = cluster;
	if (check_no_change(cluster, &files->err) == 0) {
		notice(context, files->name);
		if (data_pod_open(&files->pod, state, files->name, files->data_dir, &files->err) == 0)
			return 0;
	}
	temporary_pod_close(&files->pod);
	if (files->err.kind == ERR_INTERRUPTED)
		return err_move(err, &files->err);
	if (reader_of(files))
		err_release(&files->err);
	return 0;
}

static void take_output(struct pod_command *command, struct raft_files *files)
{
	/* Kubernetes' own message names the pod, so it would be repeated for every server. */
	if (command->err.kind == ERR_FORBIDDEN)
		err_set(&files->err, ERR_FORBIDDEN,
		        "permission denied (pods/exec, which is also needed to measure memory and CPU)");
	else if (err_is_set(&command->err))
		err_move(&files->err, &command->err);
	else if (command->exit_code == 0)
		raft_files_decode(buf_text(&command->output), files);
	else
		err_set(&files->err, ERR_FAILED, "%s", command->last_error);
}

static int measure(const struct consul_cluster *cluster, struct raft_volumes *volumes, struct err *err)
{
	_cleanup_free_ struct pod_command *commands = xcalloc(volumes->count + 1, sizeof(*commands));
	int status;

	for (size_t i = 0; i < volumes->count; i++) {
		if (err_is_set(&volumes->items[i].err))
			continue;
		commands[i] = pod_script(reader_of(&volumes->items[i]), script, volumes->items[i].data_dir, NULL);
		commands[i].purpose = "measuring Raft's files";
	}
	status =
	    pod_run_all(cluster->client, commands, volumes->count, cluster_deadline(cluster, REQUEST_VERDICT), err);
	for (size_t i = 0; i < volumes->count; i++) {
		if (status == 0 && commands[i].server)
			take_output(&commands[i], &volumes->items[i]);
		pod_command_release(&commands[i]);
	}
	return status;
}

int raft_volumes_read(struct consul_cluster *cluster, const struct cluster_state *state, raft_volumes_notice *notice,
                      void *context, struct raft_volumes *ret_volumes, struct err *err)
{
	list_servers(state, ret_volumes);
	ARRAY_FOR_EACH (files, ret_volumes->items, ret_volumes->count) {
		if (cluster->access.via == VIA_TUNNEL) {
			err_set(&files->err, ERR_UNAVAILABLE,
			        "reading the files requires exec, which --via tunnel disables");
		} else if (!is_stable(files->server)) {
			if (open_reader(cluster, state, files, notice, context, err) < 0)
				return -1;
		}
	}
	return measure(cluster, ret_volumes, err);
}

void raft_volumes_close_pods(struct raft_volumes *volumes)
{
	ARRAY_FOR_EACH (files, volumes->items, volumes->count)
		temporary_pod_close(&files->pod);
}

void raft_volumes_release(struct raft_volumes *volumes)
{
	raft_volumes_close_pods(volumes);
	ARRAY_FOR_EACH (files, volumes->items, volumes->count) {
		err_release(&files->err);
		free(files->name);
		free(files->data_dir);
		free(files->newest.id);
	}
	free(volumes->items);
	*volumes = (struct raft_volumes){ 0 };
}

/* ----------------------------------------------------------------------------------- reading a snapshot */

struct transfer {
	const struct snapshot_target *target;
	struct snapshot_check *check;
	uint64_t crc_table[256];
	uint64_t crc; /* The CRC so far, before the final inversion. */
	uint64_t bytes;
};

/*
 * Builds the table for Raft's checksum. Raft uses Go's hash/crc64 with the ECMA polynomial, which none of our libraries
 * implements.
 */
static void start_crc(struct transfer *transfer)
{
	for (uint64_t byte = 0; byte < ARRAY_SIZE(transfer->crc_table); byte++) {
		uint64_t crc = byte;

		for (int bit = 0; bit < 8; bit++)
			crc = crc >> 1 ^ (crc & 1 ? UINT64_C(0xC96C5795D7870F42) : 0);
		transfer->crc_table[byte] = crc;
	}
	transfer->crc = UINT64_MAX;
}

/* Adds a piece of the snapshot file to the checksum, and passes it to the parser. This function is a kube_sink. */
static int take_piece(void *context, const void *data, size_t length, struct err *err)
{
	struct transfer *transfer = context;
	const unsigned char *bytes = data;

	for (size_t i = 0; i < length; i++)
		transfer->crc = transfer->crc_table[(transfer->crc ^ bytes[i]) & 0xff] ^ transfer->crc >> 8;
	transfer->bytes += length;
	if (transfer->target->on_bytes)
		transfer->target->on_bytes(transfer->target->on_bytes_context, transfer->bytes);
	if (snapshot_check_feed(transfer->check, data, length, err) == 0)
		return 0;
	err_release(err);
	return err_set(err, ERR_INVALID, "the file is damaged: it does not start with a snapshot header");
}

static int verify(struct transfer *transfer, const struct raft_snapshot *snapshot, struct snapshot_info *ret_info,
                  struct err *err)
{
	if (transfer->bytes != snapshot->bytes)
		return err_set(err, ERR_INVALID, "the file is damaged: it has %" PRIu64 " bytes instead of %" PRIu64,
		               transfer->bytes, snapshot->bytes);
	if (~transfer->crc != snapshot->crc)
		return err_set(err, ERR_INVALID, "the file is damaged: it does not match its checksum");
	if (snapshot_check_finish(transfer->check, ret_info, err) < 0)
		return -1;
	ret_info->is_bare = false;
	ret_info->index = snapshot->index;
	ret_info->saved_at = snapshot->saved_at;
	return 0;
}

int raft_files_read_snapshot(const struct consul_cluster *cluster, const struct raft_files *files,
                             const struct snapshot_target *target, struct snapshot_info *ret_info, struct err *err)
{
	_cleanup_free_ char *path = xasprintf("%s/raft/snapshots/%s/state.bin", files->data_dir, files->newest.id);
	_cleanup_pod_command_ struct pod_command command = pod_program(reader_of(files), "cat", "--", path, NULL);
	const struct snapshot_check_options options = { .visitor = target->visitor, .accepts_bare = true };
	struct transfer transfer = { .target = target, .check = snapshot_check_new(options) };
	int status;

	start_crc(&transfer);
	command.sink = take_piece;
	command.sink_context = &transfer;
	command.idle_ms = target->idle_ms;
	status = pod_run(cluster->client, &command, cluster_wait_end(cluster, CLUSTER_IDLE_MS), err);
	if (status == 0 && command.exit_code != 0)
		status = err_set(err, ERR_FAILED, "%s", command.last_error);
	if (status == 0)
		status = verify(&transfer, &files->newest, ret_info, err);
	snapshot_check_free(transfer.check);
	return status < 0 ? err_wrap(err, "cannot read snapshot %s of %s", files->newest.id, files->name) : 0;
}
