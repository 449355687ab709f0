/*
 * This file determines why Consul exited, from the last lines of its log.
 *
 * The following messages were reproduced with Consul 1.8.7. Each message is followed by its cause. Unless stated
 * otherwise, Consul exits with code 1 within a second.
 *
 *     Failed to start Raft: invalid database
 *         raft.db contains garbage or only zeros.
 *     Failed to start Raft: file size too small
 *         raft.db has a single page.
 *     panic: invalid page type: 0: 0
 *         Some pages of raft.db contain zeros (exit code 2, with a stack trace from boltdb).
 *     panic: runtime error: index out of range […]
 *         Some pages of raft.db contain garbage (exit code 2, with a stack trace from boltdb).
 *     fatal error: fault, [signal SIGBUS: …
 *         raft.db was truncated to a quarter of its size (exit code 2, with a stack trace from boltdb).
 *     Failed to start Raft: failed to load any existing snapshots
 *         state.bin of the only snapshot is truncated, is empty, or contains garbage.
 *     Failed to start Raft: recovery failed: failed to restore any of the available snapshots
 *         state.bin is damaged in one of those ways, and there is a raft/peers.json.
 *     Failed to start Raft: recovery failed to parse peers.json: …
 *         peers.json is not JSON, is empty, has no voter, ID or address, has a duplicate ID, or uses the
 *         format of Raft protocol 2.
 *     Failed to start Raft: recovery failed: refused to recover cluster with no initial state, …
 *         peers.json is valid, but there is no Raft data.
 *
 * Consul does not delete an invalid peers.json, so every start fails. In the following cases Consul starts, either
 * silently or with a warning:
 * - raft.db is empty. Consul then has the data of the last snapshot, or no data.
 * - raft.db was truncated after its used pages.
 * - A snapshot's meta.json is missing or damaged ("failed to read metadata"). Consul ignores that snapshot.
 * - There is a peers.json but no peers.info. Consul deletes peers.json.
 *
 * The next message was not reproduced. It comes from users' logs of Consul 1.15 and later, which repeat the message for
 * a minute before the process exits:
 *
 *     startup error: error="refusing to rejoin cluster because server has been offline for more than the configured
 *     server_rejoin_age_max (168h0m0s) - consider wiping your data dir"
 *
 * The next messages appear when an older Consul reads the data of a newer version. They come from Consul's source
 * (agent/consul/fsm/fsm.go). The first two appear when the server restores a snapshot, and are followed by the general
 * message about snapshots. The third appears when the server applies its log:
 *
 *     Unrecognized msg type 31
 *     msg type <65> is a Consul Enterprise log entry. Consul CE cannot restore it
 *     panic: failed to apply request: []byte{0x1f, …
 *
 * Consul 1.8.7 printed the next message for data from 1.14.11 that has a config entry of kind mesh. The equivalent
 * message for a snapshot comes from the source:
 *
 *     panic: failed to decode request: invalid config entry kind: mesh
 *
 * The next message comes from users' logs. It means that an entry is missing from Raft's store, usually after the disk
 * was full. Consul prints it at startup, or a moment later:
 *
 *     panic: log not found
 *
 * These messages come from the sources of raft (api.go), raft-wal (types) and bolt (errors.go), and were not
 * reproduced: "WAL is corrupt", "failed to get last log at index", "failed to get log at index", "failed to find last
 * log", "failed to load current term", "checksum error" and "version mismatch". The following messages come from
 * raft-wal's Open (wal.go), and have the prefix "fail to open write-ahead-log: ":
 *
 *     open /consul/data/raft/wal/….wal: no such file or directory
 *         A sealed (completed) segment is missing.
 *     unsealed segment is not at tail
 *         The list of segments is damaged.
 *     segment with BasedIndex=1 uses an unknown codec
 *         The list of segments is damaged, because Consul has only one codec.
 *     open /consul/data/raft/wal/….wal: file exists
 *         wal-meta.db was lost.
 *
 * If a segment was truncated, raft panics with "failed to read segment index".
 */
#include "consul/observe/diagnostics/data_dir.h"

#include <stdlib.h>
#include <string.h>

#include "consul/model/logs/data_too_new.h"
#include "consul/model/logs/log_lines.h"
#include "consul/model/logs/log_patterns.h"
#include "consul/model/redact.h"
#include "util/mem.h"
#include "util/str.h"

#define REFUSAL_S   ((int64_t)120) /* Consul exits a minute after it has first refused to start. */
#define WORDS_BYTES 300            /* The maximum length of a quoted line. */

/*
 * These strings mark errors during startup. They are ignored once Consul is running, because it then logs many errors
 * that are not fatal.
 */
static const char *const log_errors[] = {
	"[ERROR]",   "[ERR]",      "\"@level\":\"error\"", "==> CRITICAL", "==> Error",
	"==> error", "==> failed", "==> data_dir",         NULL,
};

/* Consul logs these messages only if it will not start. */
static const char *const refusals[] = { "agent: startup error",        "\"@message\":\"startup error",
	                                "agent: Error starting agent", "\"@message\":\"Error starting agent",
	                                "==> Error starting agent",    NULL };

/*
 * This line means that another process killed Consul (consul/agent/crash.h). The stack traces of all goroutines follow
 * it.
 */
#define QUIT "SIGQUIT: quit"

/* Go prints these messages before the stack traces. The first trace belongs to the goroutine that caused the panic. */
static const char *const panics[] = { "panic: ", "fatal error: ", "unexpected fault address", NULL };

#define ENTRY_BYTES   ": []byte{0x"
#define UNKNOWN_ENTRY "panic: failed to apply request" ENTRY_BYTES

/* These package names in a stack trace show that the panic came from the Raft store. */
static const char *const stores[] = { "boltdb/bolt.", "/bbolt.", "raft-boltdb", "raft-wal", NULL };

struct reading {
	struct data_dir *dir;
	bool has_run;
	bool is_partial;   /* Whether the beginning of the log may be missing. */
	bool in_panic;     /* Whether the rest of the log consists of stack traces. */
	size_t goroutines; /* The number of stack traces so far. The first trace shows the cause. */
};

static bool begins_with_any(const char *line, const char *const *words)
{
	for (; *words; words++)
		if (str_starts_with(line, *words))
			return true;
	return false;
}

/*
 * Returns the value of error="…" in a line such as
 *   2026-11-22T21:02:06.313Z [ERROR] agent: Error starting agent: error="Failed to start Raft: …"
 * If the line has no such field, returns the text after the log level. The caller frees the string.
 */
static char *words_of(const char *line)
{
	const char *level = strstr(line, "[ERR"), *words = level && strchr(level, ']') ? strchr(level, ']') + 1 : line;
	const char *error = strstr(words, " error=\""), *close;
	_cleanup_free_ char *copy = NULL;

	if (error) {
		error += strlen(" error=\"");
		close = strrchr(error, '"');
		copy = close && close > error ? xstrndup(error, (size_t)(close - error)) : NULL;
	}
	if (!copy)
		copy = xstrdup(str_starts_with(words, "==> ") ? words + strlen("==> ") : words);
	if (strlen(copy) > WORDS_BYTES)
		return redact_quote(copy); /* This keeps the end, which states the cause. */
	return str_visible(copy + strspn(copy, " \t"), WORDS_BYTES);
}

static void take_message(struct data_dir *dir, enum startup_error startup_error, const char *line)
{
	dir->startup_error = startup_error;
	replace_string(&dir->exit_message, words_of(line));
}

static bool take_pattern(struct data_dir *dir, const char *line)
{
	const struct log_pattern *pattern = log_pattern_of(line);

	if (!pattern || pattern->startup_error == STARTUP_FINE)
		return false;
	/*
	 * If a newer Consul wrote the data, Consul also fails to load the snapshots, which looks like corruption. Keep
	 * the earlier message, because it shows the real cause.
	 */
	if (pattern->startup_error != STARTUP_CORRUPT || !data_too_new(dir->startup_error))
		take_message(dir, pattern->startup_error, line);
	return true;
}

static void read_trace(struct reading *reading, const char *line)
{
	reading->goroutines += str_starts_with(line, "goroutine ");
	if (reading->goroutines == 1 && reading->dir->startup_error == STARTUP_OTHER && str_has_any(line, stores))
		reading->dir->startup_error = STARTUP_CORRUPT;
}

/*
 * Handles the panic about a Raft log entry whose type this version of Consul does not know. The type is the entry's
 * first byte, without the highest bit, which is a flag. Types from 64 up belong to Consul Enterprise. The message is
 * truncated before the entry, which may contain secrets.
 */
static bool take_unknown_entry(struct data_dir *dir, const char *line)
{
	const char *entry = str_starts_with(line, UNKNOWN_ENTRY) ? line + strlen(UNKNOWN_ENTRY) : NULL;
	_cleanup_free_ char *words = NULL;

	if (!entry)
		return false;
	words = xstrndup(line, strlen(UNKNOWN_ENTRY) - strlen(ENTRY_BYTES));
	take_message(dir, (strtoul(entry, NULL, 16) & 0x7f) < 64 ? STARTUP_NEWER : STARTUP_ENTERPRISE, words);
	return true;
}

static void begin_panic(struct reading *reading, const char *line)
{
	if (!take_unknown_entry(reading->dir, line) && !take_pattern(reading->dir, line))
		take_message(reading->dir, STARTUP_OTHER, line);
	reading->in_panic = true;
}

/* Handles the line that reports a successful start. Earlier errors are discarded, because they were not fatal. */
static void begin_running(struct reading *reading)
{
	reading->has_run = true;
	reading->dir->startup_error = STARTUP_FINE;
	replace_string(&reading->dir->exit_message, NULL);
}

/*
 * Appends the line to the exit message if it is an item in a list of errors. Consul lists its configuration errors
 * below a line such as "1 error occurred:" or "1 error(s) decoding:".
 */
static bool takes_error_of_list(struct data_dir *dir, const char *line)
{
	_cleanup_free_ char *error = NULL;

	line += strspn(line, " \t");
	if (!dir->exit_message || !str_starts_with(line, "* ") || strlen(dir->exit_message) > 2 * WORDS_BYTES ||
	    !str_has_any(dir->exit_message, WORDS(" occurred:", " decoding:")))
		return false;
	error = words_of(line);
	replace_string(&dir->exit_message, xasprintf("%s %s", dir->exit_message, error));
	return true;
}

/*
 * Returns whether the line reports an error during startup. A partial log does not show whether Consul was already
 * running. In such a log, only the messages about a failed start count, because even a normal stop logs errors.
 */
static bool is_startup_error(const struct reading *reading, const char *line)
{
	_cleanup_free_ char *message = log_line_message(line);

	if (reading->has_run || !str_has_any(line, log_errors) || log_pattern_find(LOG_ROLE_REQUEST, message))
		return false;
	return !reading->is_partial || str_starts_with(line, "==> ") || strstr(line, "Error starting agent");
}

static void read_line(struct reading *reading, const char *line)
{
	struct data_dir *dir = reading->dir;

	if (takes_error_of_list(dir, line))
		return;
	if (reading->in_panic) {
		read_trace(reading, line);
	} else if (begins_with_any(line, panics)) {
		begin_panic(reading, line);
	} else if (str_starts_with(line, QUIT)) {
		begin_panic(reading, line);
		reading->goroutines = 2; /* Skip the stack traces, which do not show why Consul was killed. */
	} else if (log_pattern_find(LOG_ROLE_RUNNING, line)) {
		begin_running(reading);
	} else if (!take_pattern(dir, line) && is_startup_error(reading, line) &&
	           (dir->startup_error == STARTUP_FINE || dir->startup_error == STARTUP_OTHER)) {
		take_message(dir, STARTUP_OTHER, line);
	}
}

void startup_log_read(const char *text, struct data_dir *dir)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;
	struct reading reading = { .dir = dir };

	while (*text)
		strv_take(&lines, str_next_line(&text));
	reading.is_partial = lines.count >= STARTUP_LOG_LINES;
	dir->startup_error = STARTUP_FINE;
	replace_string(&dir->exit_message, NULL);
	ARRAY_FOR_EACH (line, lines.items, lines.count) {
		(*line)[strcspn(*line, "\r")] = '\0';
		read_line(&reading, *line);
	}
}

/* The entry point of a container may start Consul several times, so the last start decides. */
void startup_log_take_current(const char *text, int64_t now_s, struct server *server)
{
	const struct kube_container *container = server->container;
	_cleanup_free_ char *refusal = NULL;
	const struct log_pattern *pattern;
	bool has_started;

	if (!container || !container->running || agent_view_answered(&server->view))
		return;
	has_started = container->started_at > 0 && now_s - container->started_at > REFUSAL_S;
	while (*text) {
		_cleanup_free_ char *line = str_next_line(&text);

		if (log_pattern_find(LOG_ROLE_RUNNING, line)) {
			replace_string(&refusal, NULL);
			has_started = true;
		} else if (str_has_any(line, refusals)) {
			replace_string(&refusal, TAKE(line));
		}
	}
	if (refusal) {
		pattern = log_pattern_of(refusal);
		server->progress = PROGRESS_REFUSES;
		server->startup_error = pattern && pattern->startup_error ? pattern->startup_error : STARTUP_OTHER;
		replace_string(&server->exit_message, words_of(refusal));
	} else if (has_started && server->progress != PROGRESS_REFUSES) {
		server->progress = PROGRESS_STARTED;
		startup_error_expire(server);
	}
}

/* Damaged or newer data is not expired, because Consul can start and fail only when it applies that data. */
void startup_error_expire(struct server *server)
{
	if (server->progress != PROGRESS_STARTED && !agent_view_answered(&server->view))
		return;
	if (startup_error_text(server->startup_error) && server->startup_error != STARTUP_CORRUPT)
		server->startup_error = STARTUP_OTHER;
}
