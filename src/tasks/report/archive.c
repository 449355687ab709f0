/* Stores the report's files, and writes them as a gzip-compressed POSIX ustar archive. */
#include "tasks/report/archive.h"

#include <string.h>

#define ZLIB_CONST
#include <zlib.h>

#include "util/json.h"
#include "util/tar.h"
#include "util/yaml.h"

enum {
	NAME_MAX_BYTES = 90, /* With this limit, the path TOP/servers/SERVER/FILE fits in a tar header. */
	GZIP_WINDOW = 15 + 16,
	GZIP_MEMORY = 8,
};

void report_release(struct report_archive *archive)
{
	for (size_t i = 0; i < archive->file_count; i++) {
		free(archive->files[i].directory);
		free(archive->files[i].name);
		json_free_secret(archive->files[i].content);
	}
	free(archive->files);
	strv_release(&archive->missing);
	redactor_release(&archive->redactor);
	*archive = (struct report_archive){ 0 };
}

/*
 * Returns a safe file name as a new string. A long name is shortened at the start, because its end distinguishes pods
 * and file types.
 */
static char *safe_name(const char *name)
{
	const size_t length = strlen(name);
	char *safe = xstrdup(name + (length > NAME_MAX_BYTES ? length - NAME_MAX_BYTES : 0));

	for (char *at = safe; *at; at++)
		if (!strchr("abcdefghijklmnopqrstuvwxyz0123456789", *at) && (at == safe || !strchr(".-", *at)))
			*at = '_';
	return safe;
}

void report_add(struct report_archive *archive, const char *server, const char *name, cJSON *content)
{
	_cleanup_free_ char *safe_server = server ? safe_name(server) : NULL;

	*ARRAY_PUSH(archive->files, archive->file_count) = (struct report_file){
		.directory = server ? xasprintf("/servers/%s", safe_server) : xstrdup(""),
		.name = safe_name(name),
		.content = content,
	};
}

void report_miss(struct report_archive *archive, const struct err *why, const char *format, ...)
{
	_cleanup_free_ char *what = FORMAT_ARGUMENTS(format);
	_cleanup_free_ char *line = xasprintf("%s: %s", what, why->message);

	strv_take(&archive->missing, str_visible(line, 0));
}

/* ----------------------------------------------------------------------------------------- the archive */

struct writer {
	z_stream gzip;
	kube_sink *sink;
	void *context;
	const char *top;
	int64_t time_s;
};

static int pour(struct writer *writer, const void *bytes, size_t count, int flush, struct err *err)
{
	unsigned char out[64 * 1024];

	writer->gzip.next_in = bytes;
	writer->gzip.avail_in = (uInt)count;
	do {
		writer->gzip.next_out = out;
		writer->gzip.avail_out = sizeof(out);
		(void)deflate(&writer->gzip, flush); /* This can fail only if the stream is not initialized. */
		if (writer->sink(writer->context, out, sizeof(out) - writer->gzip.avail_out, err) < 0)
			return -1;
	} while (writer->gzip.avail_out == 0);
	return 0;
}

static struct tar_header header_of(const struct writer *writer, const struct report_file *file, size_t size)
{
	_cleanup_free_ char *directory = xasprintf("%s%s", writer->top, file->directory);

	return tar_header_of(&(struct tar_file){ .directory = directory,
	                                         .name = file->name,
	                                         .size = size,
	                                         .mode = 0644,
	                                         .time_s = (uint32_t)writer->time_s });
}

static char *text_of(const struct report_file *file)
{
	if (cJSON_IsString(file->content))
		return xstrdup(file->content->valuestring);
	return str_ends_with(file->name, ".yaml") ? yaml_text(file->content) : json_text_pretty(file->content);
}

static int add_file(struct writer *writer, const struct report_file *file, struct err *err)
{
	_cleanup_free_ char *text = text_of(file);
	const size_t size = strlen(text);
	const struct tar_header header = header_of(writer, file, size);

	if (pour(writer, &header, sizeof(header), Z_NO_FLUSH, err) < 0 || pour(writer, text, size, Z_NO_FLUSH, err) < 0)
		return -1;
	return pour(writer, tar_zeros, tar_padding(size), Z_NO_FLUSH, err);
}

static void add_missing(struct report_archive *archive)
{
	_cleanup_free_ char *lines = NULL;

	if (archive->missing.count == 0)
		return;
	for (size_t i = 0; i < archive->missing.count; i++)
		replace_string(&archive->missing.items[i],
		               redact_in_text(&archive->redactor, archive->missing.items[i]));
	lines = strv_join(&archive->missing, "\n", "\n");
	report_add(archive, NULL, "missing.txt", json_stringf("%s\n", lines));
}

int report_write(struct report_archive *archive, const char *top, int64_t time_s, kube_sink *sink, void *context,
                 struct err *err)
{
	struct writer writer = { .sink = sink, .context = context, .top = top, .time_s = time_s };
	int status = 0;

	for (size_t i = 0; i < archive->file_count; i++)
		redact_in_strings(&archive->redactor, archive->files[i].content);
	add_missing(archive);
	if (deflateInit2(&writer.gzip, Z_DEFAULT_COMPRESSION, Z_DEFLATED, GZIP_WINDOW, GZIP_MEMORY,
	                 Z_DEFAULT_STRATEGY) != Z_OK)
		abort(); /* Out of memory. */
	for (size_t i = 0; i < archive->file_count && status == 0; i++)
		status = add_file(&writer, &archive->files[i], err);
	if (status == 0)
		status = pour(&writer, tar_zeros, sizeof(tar_zeros), Z_FINISH, err);
	deflateEnd(&writer.gzip);
	return status;
}
