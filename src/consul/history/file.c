#include "consul/history/file.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <unistd.h>

#include "consul/history/scan.h"
#include "util/encoding.h"
#include "util/file.h"
#include "util/format.h"
#include "util/unpack.h"

#define BLOCK_BYTES ((size_t)16 * 1024)
#define ADVICE      "export Consul's whole lines with RFC 3339 times, as kubectl logs and journalctl -o short-iso do"

/* These formats need another program. The first match counts. The filters keep the names of the pods. */
static const struct {
	const char *pattern, *name, *filter;
	/* Joined: the first line is "{", or has several entries. */
	enum { ALWAYS, IF_JOINED, IF_JOINED_AND_PIPED, IF_NO_ENTRY } condition;
} formats[] = {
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
	bool is_in_folder;        /* The user named the folder of the current file. */
};

/* The state of one log between its chunks. */
struct file {
	bool follows_return, is_in_color;
	struct log_scan *scan;
};

/* Removes colors and carriage returns, and the NUL bytes in a file that logrotate has truncated. */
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
static int check_format(const struct unpacked *unpacked, bool is_utf16, const char *data, size_t length,
                        struct err *err)
{
	const char *path = unpacked->name;
	char head[BLOCK_BYTES + 1] = "";
	_cleanup_free_ char *first = NULL, *quoted = shell_quote(str_equal(path, "stdin") ? "FILE" : path);
	const char *text = head;
	struct log_entry entry;
	bool is_joined;

	clean(&(struct file){ 0 }, data, length < BLOCK_BYTES ? length : BLOCK_BYTES, head);
	text += strspn(head, "\xef\xbb\xbf\n"); /* Skips a byte order mark. */
	first = xstrndup(text, strcspn(text, "\n"));
	is_joined = str_equal(first, "{") || log_has_several_entries(first);
	ARRAY_FOR_EACH (format, formats, ARRAY_SIZE(formats)) {
		if (fnmatch(format->pattern, text, 0) != 0 ||
		    (format->condition == IF_NO_ENTRY && log_entry_parse(text, &entry)) ||
		    (format->condition == IF_JOINED && !is_joined) ||
		    (format->condition == IF_JOINED_AND_PIPED && !(is_joined && str_equal(path, "stdin"))))
			continue;
		err_set(err, ERR_INVALID, "cannot read %s, because it is %s", path, format->name);
		return err_hint(err, "convert it first:\n  %s -dcf %s%s | %s | kubectl consul history -",
		                unpacked->compression ? unpacked->compression : "gzip", quoted,
		                is_utf16 ? " | iconv -f UTF-16 -t UTF-8" : "", format->filter);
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

	while (!matches(end, WORDS("", ".log*", ".txt*", ".json*", ".csv*", ".gz", ".xz", ".zst", ".bz2", "[-._]prev*",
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

/* The other files of the plugin's own report only quote the logs. XML files are the parts of a spreadsheet. */
static bool is_skipped_member(const char *name)
{
	return str_ends_with(name, ".xml") ||
	       (matches(name, WORDS("*consul-report-*/*")) && !str_ends_with(name, ".log"));
}

/* Consumes the next chunk, and sets *ret_text to it. UTF-16 is converted into `converted`. Returns 0 at the end. */
static size_t next_text(struct unpacked *unpacked, const char *utf16, struct buf *converted, const char **ret_text)
{
	char *data;
	size_t length = unpack_peek(unpacked, &data);

	*ret_text = data;
	if (!utf16 || length == 0) {
		unpack_consume(unpacked, length);
		return length;
	}
	buf_clear(converted);
	length = encoding_convert(utf16, data, length, converted);
	unpack_consume(unpacked, length);
	unpacked->is_damaged |= length == 0;
	*ret_text = buf_text(converted);
	return converted->len;
}

/* A folder or an archive can contain other files than logs, so only a file that the user has named is refused. */
static int read_log(void *context, struct unpacked *unpacked, struct err *err)
{
	struct reading *reading = context;
	const bool is_member = unpacked->is_member || reading->is_in_folder;
	_cleanup_free_ char *agent = agent_name(unpacked->name);
	_cleanup_buf_ struct buf converted = BUF_TEXT;
	_cleanup_err_ struct err refusal = ERR_INIT;
	struct file file = { 0 };
	const char *utf16, *text;
	char *head;
	size_t length;

	if (is_member && is_skipped_member(unpacked->name))
		return 0;
	length = unpack_peek(unpacked, &head);
	utf16 = encoding_utf16_name(head, length);
	length = next_text(unpacked, utf16, &converted, &text);
	if (check_format(unpacked, utf16 != NULL, text, length, &refusal) < 0) {
		if (!is_member)
			return err_move(err, &refusal);
		if (!matches(unpacked->name, WORDS("*.json", "*.yaml")) || memmem(text, length, "agent.", 6))
			strv_addf(&reading->history->caveats, "%s; run history on that file", refusal.message);
		return 0;
	}
	if (length > 0)
		file.scan = log_scan_new(reading->history, agent);
	for (; length > 0; length = next_text(unpacked, utf16, &converted, &text))
		feed_text(&file, text, length);
	if (file.scan ? !log_scan_finish_file(file.scan, unpacked->is_damaged, is_member) : !is_member)
		strv_add(reading->without_log, unpacked->name);
	return 0;
}

static void note_damage(void *context, const char *name)
{
	struct reading *reading = context;

	strv_addf(&reading->history->caveats, "%s is damaged or incomplete, so its end was not read", name);
}

static int read_file(struct reading *reading, const char *path, bool is_member, struct err *err)
{
	const struct unpack_visitor visitor = { read_log, note_damage, reading };
	const bool is_input = str_equal(path, "-");
	const int fd = is_input ? dup(reading->input_fd) : open(path, O_RDONLY | O_CLOEXEC);
	int status;

	if (fd < 0) {
		err_set(err, ERR_CONFIG, "cannot read %s: %s", path, strerror(errno));
		return err_hint(err, "the arguments must be log files; to select a cluster, use -n and --name");
	}
	reading->is_in_folder = is_member;
	status = unpack_file(fd, reading->interrupt_fd, is_input ? "stdin" : path, &visitor, err);
	close(fd);
	return status;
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
	struct reading reading = { history, input_fd, interrupt_fd, &without_log, false };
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
