#include "consul/history/file.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <unistd.h>
#define ZLIB_CONST
#include <zlib.h>

#include "consul/history/scan.h"
#include "util/file.h"
#include "util/format.h"
#include "util/tar.h"

#define PIECE_BYTES ((size_t)128 * 1024)
#define BLOCK_BYTES ((size_t)16 * 1024)
#define NESTING_MAX 3 /* Enough for a compressed archive of compressed files. */
#define ADVICE      "export Consul's whole lines with RFC 3339 times, as kubectl logs and journalctl -o short-iso do"
#define UNZIP       "save a spreadsheet as CSV, or run:\n  unzip %s -d unzipped && kubectl consul history unzipped"

/* These formats need another program. The first match counts. The filters keep the names of the pods. */
static const struct {
	const char *pattern, *name, *filter;
	/* Joined: the first line is "{", or has several entries. */
	enum { ALWAYS, IF_JOINED, IF_JOINED_AND_PIPED, IF_NO_ENTRY } condition;
} formats[] = {
	{ "PK\3\4*", "a zip archive or a spreadsheet", NULL, ALWAYS },
	{ "\3757zXZ*", "compressed with xz", "xz -d", ALWAYS },
	{ "\x28\xb5\x2f\xfd*", "compressed with zstd", "zstd -d", ALWAYS },
	{ "BZh*", "compressed with bzip2", "bzip2 -d", ALWAYS },
	{ "---\n[a-z]*", "in YAML", "yq -r @json", ALWAYS },
	{ "events:\n- *", "in YAML", "yq -r '.events[] | @json'", ALWAYS },
	{ "[[][[{\"\n]*", "a JSON array", "jq -rc '.[]'", ALWAYS },
	{ "{*\"resultType\"*", "Loki's JSON", "jq -c '.data.result[] | {stream, line: .values[][1]}'", IF_JOINED },
	{ "{*\"results\"*\"field\"*", "AWS's JSON", "jq -c '.results[] | map({(.field): .value}) | add'", IF_JOINED },
	{ "{*\"hits\"*", "Elasticsearch's JSON", "jq -c '.hits.hits[]'", IF_JOINED },
	{ "{*\"tables\"*", "Azure's JSON", "jq -r '.tables[] | [.columns[].name], .rows[] | @csv'", IF_JOINED },
	{ "{*\"resourceLogs\"*", "OpenTelemetry's JSON",
	  "jq -c '.resourceLogs[] | (.resource.attributes | from_entries | map_values(.stringValue)) + "
	  "{line: .scopeLogs[].logRecords[].body.stringValue}'",
	  ALWAYS },
	{ "{\n*\" => *", "in Logstash's rubydebug format",
	  "awk '{ sub(/ => /, \":\"); printf \"%s%s\", $0, /^}/ ? \"\\n\" : \"\" }'", ALWAYS },
	{ "*[!\t\n]\t*", "one line with tabs between the entries", "tr '\\t' '\\n'", IF_JOINED },
	/* This filter loses the pods' names, but it also works for what the next filter could not convert. */
	{ "{*", "a JSON document", "jq -r '.. | strings'", IF_JOINED_AND_PIPED },
	{ "{*", "a JSON document", "jq -rc '(.[] | arrays[] | objects) // .logs // .'", IF_JOINED },
	{ "[12]*T*]: *agent[.:]*", "in Consul's -syslog format, which has no levels",
	  "sed 's/]: *agent/]: [INFO] agent/; /No cluster leader/s/INFO/WARN/'", IF_NO_ENTRY },
};

struct reading {
	struct history *history;
	int input_fd, interrupt_fd;
	struct strv *without_log; /* The files that have no line of Consul. */
	struct err refusal;       /* Why a file that the user named cannot be read. */
};

/* A file's first chunk decides whether it is a log, or is in gzip or tar format and contains further files. */
struct file {
	struct reading *reading;
	char *name;
	int nesting;
	bool is_member; /* The user named its folder or archive, which can contain other files than logs. */
	enum { FILE_NEW, FILE_GZIP, FILE_TAR, FILE_LOG, FILE_SKIPPED } kind;
	bool is_damaged, follows_return, is_in_color;
	struct file *inner;
	z_stream zlib; /* util/gzip_stream.h accepts only one member, but log shippers append one for each batch. */
	int zlib_status;
	struct tar tar;
	struct log_scan *scan;
};

static void feed_file(struct file *file, const char *data, size_t length);

/* Without its NUL bytes, the UTF-16 that PowerShell writes is ASCII. A file that logrotate truncated has them too. */
static size_t clean(struct file *file, const char *data, size_t length, char *out)
{
	size_t kept = 0;

	for (const char *at = data; at < data + length; at++) {
		if (*at == '\0')
			continue;
		if (*at == '\033' || (file->is_in_color && *at >= ' '))
			file->is_in_color = *at < '@' || *at == '[';
		else if (!file->follows_return || (*at != '\r' && *at != '\n'))
			out[kept++] = *at == '\r' ? '\n' : *at;
		file->follows_return = *at == '\r';
	}
	return kept;
}

/* The compiler vectorizes this simple loop of constant length. musl's memchr is several times slower. */
static bool has_control_character(const char *block)
{
	unsigned char found = 0;

	for (size_t i = 0; i < BLOCK_BYTES; i++)
		found |= (unsigned char)block[i] < ' ' && block[i] != '\n';
	return found;
}

static void feed_text(struct file *file, const char *data, size_t length)
{
	char block[BLOCK_BYTES];

	for (size_t part; length > 0; data += part, length -= part) {
		part = length < BLOCK_BYTES ? length : BLOCK_BYTES;
		if (file->follows_return || file->is_in_color || part < BLOCK_BYTES || has_control_character(data))
			log_scan_feed(file->scan, block, clean(file, data, part, block), NULL);
		else
			log_scan_feed(file->scan, data, part, NULL);
	}
}

/* Fails if the first chunk shows a format that needs another program. The hint converts the file. */
static int check_format(const char *path, const char *data, size_t length, struct err *err)
{
	char head[BLOCK_BYTES + 1] = "";
	_cleanup_free_ char *first = NULL, *quoted = shell_quote(str_equal(path, "stdin") ? "FILE" : path);
	const char *text = head;
	struct log_entry entry;
	bool is_joined;

	clean(&(struct file){ 0 }, data, length < BLOCK_BYTES ? length : BLOCK_BYTES, head);
	text += strspn(head, "\xef\xbb\xbf\xfe\xff\n"); /* Skips a byte order mark. */
	first = xstrndup(text, strcspn(text, "\n"));
	is_joined = str_equal(first, "{") || log_has_several_entries(first);
	ARRAY_FOR_EACH (format, formats, ARRAY_SIZE(formats)) {
		if (fnmatch(format->pattern, text, 0) != 0 ||
		    (format->condition == IF_NO_ENTRY && log_entry_parse(text, &entry)) ||
		    (format->condition == IF_JOINED && !is_joined) ||
		    (format->condition == IF_JOINED_AND_PIPED && !(is_joined && str_equal(path, "stdin"))))
			continue;
		err_set(err, ERR_INVALID, "cannot read %s, because it is %s", path, format->name);
		if (!format->filter)
			return err_hint(err, UNZIP, quoted);
		return err_hint(err, "convert it first:\n  gzip -dcf %s%s | %s | kubectl consul history -", quoted,
		                *head == '\xff' ? " | iconv -f UTF-16 -t UTF-8" : "", format->filter);
	}
	return 0;
}

static bool matches(const char *text, const char *const *patterns)
{
	while (*patterns && fnmatch(*patterns, text, 0) != 0)
		patterns++;
	return *patterns != NULL;
}

/* Returns "consul-0" for "consul-0.log.1.gz" and "prod_consul-0_UID/consul/0.log", and "a/out" for "a/out.log". */
static char *agent_name(const char *path)
{
	const char *name = strrchr(path, '/') ? strrchr(path, '/') + 1 : path, *end = name + (*name != '\0'),
	           *pod = NULL;
	_cleanup_free_ char *stem = NULL, *folders = xstrndup(path, (size_t)(name - path));

	while (!matches(end, WORDS("", ".log*", ".txt*", ".json*", ".csv*", ".gz", "[-._]prev*",
	                           "-[12][0-9][0-9][0-9][-0-9][0-9]*")))
		end++;
	stem = xstrndup(name, (size_t)(end - name));
	if (!matches(stem, WORDS("consul", "*server", "agent", "*out", "*log", "logs", "messages", "current",
	                         "previous", "[0-9]", "[0-9][0-9]", "0000??", "@4000*")))
		return TAKE(stem);
	for (char *rest = folders, *word; (word = strsep(&rest, "/_."));)
		if (matches(word, WORDS("*consul*-[0-9]", "*server-[0-9]")))
			pod = word;
	return pod ? xstrdup(pod) : xstrndup(path, (size_t)(end - path));
}

static struct file *new_file(struct reading *reading, const char *name, int nesting, bool is_member)
{
	struct file *file = xcalloc(1, sizeof(*file));

	*file = (struct file){ reading, str_visible(name, 0), nesting, is_member, .kind = FILE_NEW };
	/* The other files of the plugin's own report only quote the logs. */
	if (is_member && matches(name, WORDS("*consul-report-*/*")) && !str_ends_with(name, ".log"))
		file->kind = FILE_SKIPPED;
	return file;
}

/* Ends and frees the file. Damage is reported for the innermost file that it has cut off. */
static void finish_file(struct file *file)
{
	file->is_damaged |= (file->kind == FILE_GZIP && file->zlib_status != Z_STREAM_END) ||
	                    (file->kind == FILE_TAR && file->tar.state != TAR_END);
	if (file->scan ? !log_scan_finish_file(file->scan, file->is_damaged, file->is_member)
	               : file->kind == FILE_NEW && !file->is_member)
		strv_add(file->reading->without_log, file->name);
	if (file->inner) {
		file->inner->is_damaged |= file->is_damaged;
		finish_file(file->inner);
	} else if (file->is_damaged) {
		strv_addf(&file->reading->history->caveats, "%s is damaged or incomplete, so its end was not read",
		          file->name);
	}
	inflateEnd(&file->zlib);
	tar_release(&file->tar);
	free(file->name);
	free(file);
}

static int begin_member(void *context, const char *name, uint64_t size, struct err *err)
{
	struct file *archive = context;

	(void)size, (void)err;
	archive->inner = new_file(archive->reading, name, archive->nesting + 1, true);
	return 0;
}

static int feed_member(void *context, const void *data, size_t length, struct err *err)
{
	(void)err;
	feed_file(((struct file *)context)->inner, data, length);
	return 0;
}

static int end_member(void *context, struct err *err)
{
	(void)err;
	finish_file(TAKE(((struct file *)context)->inner));
	return 0;
}

static void start_file(struct file *file, const char *data, size_t length)
{
	static const struct tar_events events = { begin_member, feed_member, end_member };
	_cleanup_free_ char *agent = agent_name(file->name);
	_cleanup_err_ struct err refusal = ERR_INIT;

	if (*data == 0x1f && file->nesting < NESTING_MAX) {
		file->kind = FILE_GZIP;
		file->inner = new_file(file->reading, file->name, file->nesting + 1, file->is_member);
		if (inflateInit2(&file->zlib, MAX_WBITS + 16) != Z_OK)
			abort(); /* Out of memory. */
	} else if (length >= TAR_BLOCK && memcmp(data + TAR_MAGIC_AT, "ustar", 5) == 0 && file->nesting < NESTING_MAX) {
		file->kind = FILE_TAR;
		file->tar = (struct tar)TAR_INIT(&events, file);
		file->tar.has_any_type = true;
	} else if (check_format(file->name, data, length, &refusal) == 0) {
		file->kind = FILE_LOG;
		file->scan = log_scan_new(file->reading->history, agent);
	} else {
		file->kind = FILE_SKIPPED;
		if (!file->is_member)
			err_move(&file->reading->refusal, &refusal);
		else if (!matches(file->name, WORDS("*.json", "*.yaml")) || memmem(data, length, "agent.", 6))
			strv_addf(&file->reading->history->caveats, "%s; run history on that file", refusal.message);
	}
}

static void feed_gzip(struct file *file, const char *data, size_t length)
{
	_cleanup_free_ char *text = xmalloc(PIECE_BYTES);
	z_stream *zlib = &file->zlib;

	zlib->next_in = (const unsigned char *)data;
	zlib->avail_in = (uInt)length;
	while (!file->is_damaged && (zlib->avail_in > 0 || (zlib->avail_out == 0 && file->zlib_status == Z_OK))) {
		if (file->zlib_status == Z_STREAM_END)
			inflateReset(zlib);
		zlib->next_out = (unsigned char *)text;
		zlib->avail_out = PIECE_BYTES;
		file->zlib_status = inflate(zlib, Z_NO_FLUSH);
		file->is_damaged = file->zlib_status < Z_OK && file->zlib_status != Z_BUF_ERROR;
		feed_file(file->inner, text, PIECE_BYTES - zlib->avail_out);
	}
}

static void feed_file(struct file *file, const char *data, size_t length)
{
	_cleanup_err_ struct err ignored = ERR_INIT;

	if (file->kind == FILE_NEW && length > 0)
		start_file(file, data, length);
	if (file->kind == FILE_LOG)
		feed_text(file, data, length);
	else if (file->kind == FILE_GZIP)
		feed_gzip(file, data, length);
	else if (file->kind == FILE_TAR && !file->is_damaged)
		file->is_damaged = tar_feed(&file->tar, (const unsigned char *)data, length, &ignored) < 0;
}

static int read_file(struct reading *reading, const char *path, bool is_member, struct err *err)
{
	const bool is_input = str_equal(path, "-");
	const int fd = is_input ? dup(reading->input_fd) : open(path, O_RDONLY | O_CLOEXEC);
	char piece[PIECE_BYTES];
	struct file *file;
	size_t length = 0;
	int status = 0;

	if (fd < 0) {
		err_set(err, ERR_CONFIG, "cannot read %s: %s", path, strerror(errno));
		return err_hint(err, "the arguments must be log files; to select a cluster, use -n and --name");
	}
	file = new_file(reading, is_input ? "stdin" : path, 0, is_member);
	do {
		status = file_read_piece(fd, reading->interrupt_fd, file->name, piece, sizeof(piece), &length, err);
		feed_file(file, piece, status == 0 ? length : 0);
	} while (status == 0 && length > 0 && !err_is_set(&reading->refusal));
	finish_file(file);
	close(fd);
	return status < 0 ? -1 : err_move(err, &reading->refusal);
}

static int read_path(struct reading *reading, const char *path, bool is_member, struct err *err)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	if (str_equal(path, "-") || !file_is_directory(path))
		return read_file(reading, path, is_member, err);
	if (file_list(path, &names, err) < 0 || file_list_directories(path, &names, err) < 0)
		return -1;
	ARRAY_FOR_EACH (name, names.items, names.count) {
		_cleanup_free_ char *inner = file_join(path, *name);

		if (read_path(reading, inner, true, err) < 0)
			return -1;
	}
	return 0;
}

int history_read_files(struct history *history, const struct strv *paths, int input_fd, int interrupt_fd,
                       struct err *err)
{
	_cleanup_strv_ struct strv without_log = STRV_INIT;
	struct reading reading = { history, input_fd, interrupt_fd, &without_log, ERR_INIT };
	_cleanup_free_ char *names = NULL;

	ARRAY_FOR_EACH (path, paths->items, paths->count)
		if (read_path(&reading, *path, false, err) < 0)
			return -1;
	names = list_names(history->witness_count > 0 ? &without_log : paths);
	if (history->witness_count == 0) {
		err_set(err, ERR_INVALID, "found no log line of Consul in %s (%" PRId64 " line%s)", names,
		        history->lines, PLURAL(history->lines));
		return err_hint(err, "%s", history->caveats.count > 0 ? history->caveats.items[0] : ADVICE);
	}
	if (history->lines_not_understood > 3 && history->lines_not_understood > history->lines / 10)
		strv_addf(&history->caveats, "%" PRId64 " of %" PRId64 " lines were not understood; " ADVICE,
		          history->lines_not_understood, history->lines);
	if (without_log.count > 0)
		strv_addf(&history->notes, "found no log line of Consul in %s", names);
	return 0;
}
