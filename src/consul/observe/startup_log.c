/*
 * Finds out why Consul ended, from the last lines of its log.
 *
 * Tested with 1.8.7 (Consul ends with code 1 within a second, unless stated otherwise):
 *
 *     Failed to start Raft: invalid database                    raft.db is garbage, or all zeros
 *     Failed to start Raft: file size too small                 raft.db has a single page
 *     panic: invalid page type: 0: 0                            pages of raft.db are zeros (code 2, a trace of boltdb)
 *     panic: runtime error: index out of range […]              pages of raft.db are garbage (the same)
 *     fatal error: fault, [signal SIGBUS: …                     raft.db was cut to a quarter (the same)
 *     Failed to start Raft: failed to load any existing snapshots
 *                                                               state.bin of the only snapshot is cut, empty, garbage
 *     Failed to start Raft: recovery failed: failed to restore any of the available snapshots
 *                                                               the same, with a raft/peers.json
 *     Failed to start Raft: recovery failed to parse peers.json: …
 *                                                               it is not JSON, is empty, has no voter, id or address,
 *                                                               has an id twice, or the format of raft protocol 2
 *     Failed to start Raft: recovery failed: refused to recover cluster with no initial state, …
 *                                                               a valid peers.json, but no raft data
 *
 * Consul keeps a bad peers.json, so every start fails. Consul starts, without a message or with a warning, if raft.db
 * is empty (it then has the last snapshot, or nothing), if raft.db was cut after its used pages, if a snapshot's
 * meta.json is missing or broken ("failed to read metadata"; it ignores that snapshot), and if there is a peers.json
 * but no peers.info (it deletes peers.json).
 *
 * Not tested, from users' logs of 1.15 and later, which repeat it for a minute before the process ends:
 *
 *     startup error: error="refusing to rejoin cluster because server has been offline for more than the configured
 *     server_rejoin_age_max (168h0m0s) - consider wiping your data dir"
 *
 * Data of a newer Consul on an older one, from Consul's source (agent/consul/fsm/fsm.go). The first two appear
 * when the server restores a snapshot, and the general message about snapshots follows; the third when it applies its
 * log:
 *
 *     Unrecognized msg type 31
 *     msg type <65> is a Consul Enterprise log entry. Consul CE cannot restore it
 *     panic: failed to apply request: []byte{0x1f, …
 *
 * From Consul 1.8.7 with data of 1.14.11 that has a config entry of kind mesh; the same message about a snapshot is
 * from the source:
 *
 *     panic: failed to decode request: invalid config entry kind: mesh
 *
 * From users' logs: raft's store lacks an entry, usually after a full disk. Consul prints this when it starts, or a
 * moment later:
 *
 *     panic: log not found
 *
 * From the sources of raft (api.go), raft-wal (types) and bolt (errors.go), not tested: "WAL is corrupt", "failed to
 * get last log at index", "failed to get log at index", "failed to find last log", "failed to load current term",
 * "checksum error", "version mismatch". From raft-wal's Open (wal.go), after "fail to open write-ahead-log: ":
 *
 *     open /consul/data/raft/wal/….wal: no such file or directory   a sealed segment is missing
 *     unsealed segment is not at tail                               the list of segments is damaged
 *     segment with BasedIndex=1 uses an unknown codec               the same: Consul has only one codec
 *     open /consul/data/raft/wal/….wal: file exists                 wal-meta.db is lost
 *
 * With a segment that was cut, raft panics: "failed to read segment index".
 */
#include "consul/observe/data_dir.h"

#include <stdlib.h>
#include <string.h>

#include "consul/model/logs/data_too_new.h"
#include "consul/model/logs/log_patterns.h"
#include "util/mem.h"
#include "util/str.h"

#define WORDS_BYTES 300 /* how much of a line is shown */

/* Errors before Consul runs. After that, it reports many errors that do not end it. */
static const char *const log_errors[] = {
	"[ERROR]",   "[ERR]",      "\"@level\":\"error\"", "==> CRITICAL", "==> Error",
	"==> error", "==> failed", "==> data_dir",         NULL,
};

/* Another process ended it (consul/agent/crash.h); the traces of all goroutines follow. */
#define QUIT "SIGQUIT: quit"

/* Go's messages before the traces. The goroutine that caused the panic comes first. */
static const char *const panics[] = { "panic: ", "fatal error: ", "unexpected fault address", NULL };

#define ENTRY_BYTES   ": []byte{0x"
#define UNKNOWN_ENTRY "panic: failed to apply request" ENTRY_BYTES

/* Packages of the store, in such a trace. */
static const char *const stores[] = { "boltdb/bolt.", "/bbolt.", "raft-boltdb", "raft-wal", NULL };

struct reading {
	struct data_dir *dir;
	bool has_run;
	bool in_panic;     /* traces follow up to the end */
	size_t goroutines; /* how many traces began; the first one has the cause */
};

static bool begins_with_any(const char *line, const char *const *words)
{
	for (; *words; words++)
		if (str_starts_with(line, *words))
			return true;
	return false;
}

/*
 * The error in `2026-11-22T21:02:06.313Z [ERROR] agent: Error starting agent: error="Failed to start Raft: …"`; if
 * there is none, the text after the level. A new string.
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
	/* If a newer Consul wrote the data, no snapshot can be loaded: the earlier message has the cause. */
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
 * A log entry with a type that this version does not know. The type is the entry's first byte: from 64 on it is
 * Enterprise's; the highest bit is a flag. The message is cut before the entry, which may have secrets.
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

/* Errors before this did not end Consul. */
static void begin_running(struct reading *reading)
{
	reading->has_run = true;
	reading->dir->startup_error = STARTUP_FINE;
	replace_string(&reading->dir->exit_message, NULL);
}

/* Consul lists the errors in its configuration below "1 error occurred:". */
static bool takes_error_of_list(struct data_dir *dir, const char *line)
{
	_cleanup_free_ char *error = NULL;

	line += strspn(line, " \t");
	if (!dir->exit_message || !str_starts_with(line, "* ") || strlen(dir->exit_message) > 2 * WORDS_BYTES ||
	    !(str_ends_with(dir->exit_message, " occurred:") || strstr(dir->exit_message, " occurred: *")))
		return false;
	error = words_of(line);
	replace_string(&dir->exit_message, xasprintf("%s %s", dir->exit_message, error));
	return true;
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
		reading->goroutines = 2; /* the first goroutine is not the cause */
	} else if (strstr(line, "Consul agent running!")) {
		begin_running(reading);
	} else if (!take_pattern(dir, line) && !reading->has_run && str_has_any(line, log_errors) &&
	           (dir->startup_error == STARTUP_FINE || dir->startup_error == STARTUP_OTHER)) {
		take_message(dir, STARTUP_OTHER, line);
	}
}

void startup_log_read(const char *text, size_t length, struct data_dir *dir)
{
	struct reading reading = { .dir = dir };
	const char *end = text + length;

	dir->startup_error = STARTUP_FINE;
	replace_string(&dir->exit_message, NULL);
	while (text < end) {
		const char *line_end = memchr(text, '\n', (size_t)(end - text));
		size_t line_length = (size_t)((line_end ? line_end : end) - text);
		_cleanup_free_ char *line = xstrndup(text, line_length);

		line[strcspn(line, "\r")] = '\0';
		read_line(&reading, line);
		text += line_length + (line_end ? 1 : 0);
	}
}
