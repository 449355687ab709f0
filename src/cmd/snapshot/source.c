#include "source.h"

#include <fnmatch.h>
#include <sys/stat.h>

#include "cmd/common/connect.h"
#include "cmd/common/live_progress.h"
#include "cmd/common/resume.h"
#include "util/clock.h"

int source_hint(const struct cmd_context *context, const struct consul_cluster *cluster, const char *label,
                const char *snapshot, const char *snapshot_option, struct err *err)
{
	_cleanup_strv_ struct strv operands = STRV_INIT;
	_cleanup_free_ char *arguments = NULL;
	struct option_words words = *context->words;
	struct cmd_context changed = *context;

	strv_add(&operands, snapshot ? snapshot : words.operands.items[0]);
	for (size_t i = 1; i < words.operands.count; i++)
		strv_add(&operands, words.operands.items[i]);
	words.operands = operands;
	changed.words = &words;
	arguments = resume_arguments_with(&changed, snapshot_option ? WORDS("snapshot") : NULL,
	                                  str_is_empty(snapshot_option) ? NULL : snapshot_option);
	return printed_hint_command(err, cluster_target(cluster), label, arguments);
}

static int read_scheduled(const struct cmd_context *context, const char *operand, struct choice_filter filter,
                          bool keep, struct snapshot_file *file, struct err *err)
{
	_cleanup_(source_request_release) struct source_request request = { .operand = operand,
		                                                            .filter = filter,
		                                                            .keeps = keep };
	struct consul_cluster *cluster;
	struct progress progress;

	if (connect_open(context, &cluster, err) < 0)
		return -1;
	progress = plain_progress(context, cluster);
	if (source_download(cluster, &request, &progress, file, err) == 0)
		return 0;
	ARRAY_FOR_EACH (offer, request.offers, request.offer_count)
		source_hint(context, cluster, offer->label, offer->snapshot, NULL, err);
	if (err->kind != ERR_INTERRUPTED && request.has_listed_any)
		printed_hint_command(err, cluster_target(cluster), "to list the snapshots", "snapshot list -o wide");
	return -1;
}

int source_read(const struct cmd_context *context, bool keep, struct snapshot_file *file, struct err *err)
{
	const char *operand = context->words->operands.items[0];
	const bool is_latest = str_equal(operand, SOURCE_LATEST);
	struct choice_filter filter = { .name =
		                            fnmatch(STORED_NAME_PATTERN, operand, FNM_PATHNAME) == 0 ? operand : NULL };
	const bool is_time = clock_parse_rfc3339(operand, &filter.saved_at) == 0 && filter.saved_at > 0;
	struct stat info;

	/* A broken link counts as a local file, because the user did not mean a scheduled snapshot. */
	if ((is_latest || is_time || filter.name) && (lstat(operand, &info) < 0 || S_ISDIR(info.st_mode)))
		return read_scheduled(context, operand, filter, keep, file, err);
	if (is_latest)
		cmd_notify(context, "Using the local file ./%s instead of a scheduled snapshot.", operand);
	if (snapshot_file_read(context, operand, keep, file, err) == 0)
		return 0;
	if (file->fd < 0 && !strpbrk(operand, "./"))
		err_hint(err, "for a scheduled snapshot, pass latest or a SAVED time from `snapshot list`");
	return -1;
}

bool source_is_latest(const struct cmd_context *context, const struct snapshot_file *file)
{
	return file->label && str_equal(context->words->operands.items[0], SOURCE_LATEST);
}

const char *source_operand(const struct cmd_context *context, const struct snapshot_file *file)
{
	const char *operand = context->words->operands.items[0];

	if (file->label)
		return file->label;
	return str_equal(operand, "-") ? NULL : operand;
}
