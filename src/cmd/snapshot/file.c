#include "file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

#define LABEL_SIZE 17 /* The width of the label column. */

int snapshot_file_read(const struct cmd_context *context, const char *path, bool keep, struct snapshot_file *ret_file,
                       struct err *err)
{
	const bool is_input = str_equal(path, "-");

	ret_file->shown = is_input ? xstrdup("standard input") : str_visible(path, 0);
	ret_file->fd = is_input ? dup(context->input_fd) : open(path, O_RDONLY | O_CLOEXEC);
	if (ret_file->fd < 0)
		return err_set(err, ERR_CONFIG, "cannot read %s: %s", ret_file->shown, strerror(errno));
	return snapshot_file_verify(ret_file, keep, context->interrupt_fd, err);
}

/* ------------------------------------------------------------------------------------ standard output */

int snapshot_file_write(void *file, const void *data, size_t length, struct err *err)
{
	if (fwrite(data, 1, length, file) == length)
		return 0;
	return err_set(err, ERR_FAILED, "cannot write the snapshot to standard output: %s", strerror(errno));
}

int snapshot_file_check_output(const struct cmd_context *context, const char *path, struct err *err)
{
	if (!str_equal(path, "-") || !context->output_term.is_tty)
		return 0;
	err_set(err, ERR_USAGE, "cannot write a binary snapshot to a terminal");
	return err_hint(err, "specify a file name, or redirect the output");
}

int snapshot_file_print_saved(const struct cmd_context *context, const char *path, const struct snapshot_info *info,
                              int64_t now_s, struct err *err)
{
	bool to_output = str_equal(path, "-");
	FILE *told = to_output ? context->messages : context->output;
	_cleanup_free_ char *shown = str_visible(path, 0);
	_cleanup_buf_ struct buf text = BUF_TEXT;

	if (to_output && fflush(context->output) != 0)
		return err_set(err, ERR_FAILED, "cannot write the snapshot to standard output: %s", strerror(errno));
	snapshot_file_describe(info, now_s, &text);
	fprintf(told, "snapshot saved: %s\n\n%s", to_output ? "standard output" : shown, buf_text(&text));
	return 0;
}

/* ---------------------------------------------------------------------------------------------- text */

char *snapshot_file_time(const struct snapshot_info *info, int64_t now_s)
{
	return info->saved_at > 0 ? clock_format_time_and_age(info->saved_at, now_s) : xstrdup("?");
}

static void add(struct buf *out, const char *label, const char *value)
{
	buf_addf(out, "%-*s %s\n", LABEL_SIZE, label, value);
}

static void add_number(struct buf *out, const char *label, uint64_t value)
{
	buf_addf(out, "%-*s %" PRIu64 "\n", LABEL_SIZE, label, value);
}

void snapshot_file_describe(const struct snapshot_info *info, int64_t now_s, struct buf *out)
{
	_cleanup_free_ char *time = snapshot_file_time(info, now_s), *size = size_text(info->bytes);
	_cleanup_free_ char *datacenter = str_visible(info->datacenter, 0);

	add(out, "saved", time);
	if (*datacenter)
		add(out, "datacenter", datacenter);
	add_number(out, "index", info->index);
	add_number(out, "term", info->term);
	add_number(out, "format version", (uint64_t)info->version);
	add(out, "size", size);
	if (!info->counted) {
		add(out, "content", "unknown: the file is intact, but the plugin cannot parse its data");
		return;
	}
	for (enum snapshot_kind kind = 0; kind < SNAPSHOT_KINDS; kind++)
		if (info->counts[kind] > 0 || kind == SNAPSHOT_KEYS)
			add_number(out, snapshot_kind_name(kind), info->counts[kind]);
}
