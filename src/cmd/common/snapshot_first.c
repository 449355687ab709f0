#include "cmd/common/snapshot_first.h"

#include <unistd.h>

#include "cmd/common/resume.h"

int save_check_path(const char *path, struct err *err)
{
	if (!path || access(path, F_OK) != 0)
		return 0;
	err_set(err, ERR_CONFIG, "--snapshot %s: the file already exists", path);
	return err_hint(err, "choose another file; to continue an interrupted run, omit --snapshot");
}

static void print_line(void *file, const char *line)
{
	fprintf(file, "%s\n", line);
	fflush(file);
}

int save_snapshot_of(const struct server *server, struct consul_cluster *cluster, const char *path, int64_t deadline_ms,
                     FILE *told, struct err *err)
{
	const struct progress progress = { .print = print_line, .context = told };

	return save_to_file(cluster, server, path, deadline_ms, &progress, err);
}

/* ------------------------------------------------------------------------------------------ undo copies */

int save_check_undo(const struct undo_options *options, struct err *err)
{
	if (options->file && options->is_waived)
		return err_set(err, ERR_USAGE, "--snapshot and --no-undo cannot be combined");
	return save_check_path(options->file, err);
}

static void hint_option(const struct cmd_context *context, const struct consul_cluster *cluster, const char *label,
                        const char *option, struct err *err)
{
	_cleanup_free_ char *words = resume_arguments_with(context, WORDS("snapshot", "no-undo"), option);

	printed_hint_command(err, cluster_target(cluster), label, words);
}

int save_hint_undo(const struct cmd_context *context, const struct consul_cluster *cluster, struct err *err)
{
	if (err->cause != ERR_CAUSE_OPTION || !str_is_one_of(err->detail, WORDS("snapshot", "no-undo")))
		return -1;
	if (str_equal(err->detail, "snapshot"))
		hint_option(context, cluster, "to save the copy to a file", "--snapshot FILE", err);
	else
		printed_hint_command(err, cluster_target(cluster), "to see why", "health");
	hint_option(context, cluster, "to continue without a copy", "--no-undo", err);
	return -1;
}
