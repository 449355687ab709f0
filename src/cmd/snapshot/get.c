/*
 * Implements `kubectl consul snapshot get`, which prints the value that one key has in a snapshot. A local file needs
 * no cluster.
 */
#include "cmd/common/connect.h"
#include "tasks/backup/snapshot/key_lookup.h"
#include "source.h"
#include "util/format.h"

/* Prints the character at `at`, and returns its length. Sets *ret_is_escaped if it could control the terminal. */
static size_t print_character(FILE *output, const char *at, bool *ret_is_escaped)
{
	uint32_t point = 0;
	const size_t decoded = str_decode_utf8(at, &point), length = decoded > 0 ? decoded : 1;
	_cleanup_secret_ char *character = xstrndup(at, length);
	_cleanup_secret_ char *visible = *at ? str_visible(character, 0) : xstrdup("^@");

	if (*at == '\n' || *at == '\t') {
		fputc(*at, output);
		return 1;
	}
	*ret_is_escaped |= !str_equal(visible, character);
	fputs(visible, output);
	return length;
}

static void print_on_terminal(const struct cmd_context *context, const struct buf *value)
{
	const char *text = buf_text(value);
	bool is_escaped = false;

	if (value->len == 0) {
		cmd_notify(context, "The value is empty.");
		return;
	}
	for (size_t at = 0; at < value->len;)
		at += print_character(context->output, text + at, &is_escaped);
	if (text[value->len - 1] != '\n')
		fputc('\n', context->output);
	fflush(context->output);
	if (is_escaped)
		cmd_notify(context, "Unprintable bytes are escaped. To get the exact value, redirect the output.");
}

static int fail_as_missing(const struct cmd_context *context, const struct snapshot_file *file, struct err *err)
{
	const char *key = context->words->operands.items[1];
	_cleanup_free_ char *quoted = shell_quote(key), *words = xasprintf("snapshot list --key %s", quoted);
	struct consul_cluster *cluster = NULL;

	if (file->label && connect_open(context, &cluster, err) < 0)
		return -1;
	err_set(err, ERR_NOT_FOUND, "%s has no key \"%s\"", file->shown, key_name_of(key));
	if (cluster)
		return printed_hint_command(err, cluster_target(cluster), "to find the snapshots that have it", words);
	return err_hint(err, "pass the key's full name, and a snapshot that was saved while the key existed");
}

static int run_get(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const char *key = context->words->operands.items[1];
	_cleanup_(key_lookup_release) struct key_lookup lookup = { .name = key_name_of(key) };
	_cleanup_(snapshot_file_release) struct snapshot_file file = SNAPSHOT_FILE_INIT;

	(void)ret_exit_code;
	if (key_name_check(key, "KEY", err) < 0)
		return -1;
	file.visitor = key_lookup_visitor(&lookup);
	if (source_read(context, false, &file, err) < 0)
		return -1;
	if (key_lookup_finish(&lookup, &file.info, err) < 0) {
		err_wrap(err, "cannot find \"%s\" in %s", lookup.name, file.shown);
		return err_hint(err, "restore the whole snapshot into a spare cluster, and read the key there");
	}
	if (!lookup.is_found)
		return fail_as_missing(context, &file, err);
	if (context->output_term.is_tty)
		print_on_terminal(context, &lookup.value);
	else
		fwrite(buf_text(&lookup.value), 1, lookup.value.len, context->output);
	return 0;
}

const struct command cmd_snapshot_get = {
	.name = "snapshot get",
	.summary = "Print the value that a key has in a snapshot",
	.operands = SOURCE_OPERANDS " KEY",
	.operands_min = 2,
	.operands_max = 2,
	.operand = COMPLETE_FILE,
	.operand_choices = WORDS(SOURCE_LATEST),
	.later_operand_hint = "Type the full name of a key.",
	.run = run_get,
};
