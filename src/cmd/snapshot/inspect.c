/*
 * Implements `kubectl consul snapshot inspect`, which verifies a snapshot file and summarizes its contents. A local
 * file needs no cluster.
 */
#include "cmd/cmd.h"
#include "source.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

enum inspect_output { INSPECT_TEXT, INSPECT_JSON };

struct inspect_options {
	enum inspect_output output;
};

static const char *const output_choices[] = { "", "json", NULL };

static const struct option inspect_option_table[] = {
	OPTION(struct inspect_options, output, OPTION_CHOICE, "output", .letter = 'o', .choices = output_choices,
	       .default_text = "", .value_name = "json", .wrong_choice = CMD_WRONG_OUTPUT("json"),
	       .help = "Output format. One of: (json)."),
	{ 0 },
};

static cJSON *info_json(const struct snapshot_info *info)
{
	_cleanup_free_ char *time = info->saved_at > 0 ? clock_format_rfc3339(info->saved_at) : NULL;
	cJSON *content = info->counted ? cJSON_CreateObject() : NULL;

	for (enum snapshot_kind kind = 0; content && kind < SNAPSHOT_KINDS; kind++)
		json_set(content, snapshot_kind_key(kind), json_int((int64_t)info->counts[kind]));
	return json_object("apiVersion", json_string("kubectl-consul/v1"), "kind", json_string("Snapshot"), "savedAt",
	                   json_string(time), "index", json_int((int64_t)info->index), "term",
	                   json_int((int64_t)info->term), "version", json_int(info->version), "bytes",
	                   json_int((int64_t)info->bytes), "content", content, NULL);
}

static int run_inspect(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct inspect_options *options = context->options;
	_cleanup_(snapshot_file_release) struct snapshot_file file = SNAPSHOT_FILE_INIT;
	_cleanup_buf_ struct buf text = BUF_TEXT;

	(void)ret_exit_code;
	if (source_read(context, false, &file, err) < 0)
		return -1;
	if (options->output == INSPECT_JSON) {
		cmd_print_json(context, info_json(&file.info));
	} else {
		snapshot_file_describe(&file.info, clock_wall_s(), &text);
		fprintf(context->output, "%s is complete\n\n%s", file.shown, buf_text(&text));
	}
	return 0;
}

const struct command cmd_snapshot_inspect = {
	.name = "snapshot inspect",
	.summary = "Check a snapshot file and summarize its contents",
	.operands = SOURCE_OPERANDS,
	.operands_min = 1,
	.operands_max = 1,
	.operand = COMPLETE_FILE,
	.operand_choices = WORDS(SOURCE_LATEST),
	.options = inspect_option_table,
	.options_size = sizeof(struct inspect_options),
	.run = run_inspect,
};
