/*
 * Implements `completion install` and `completion uninstall`, which manage the symbolic link that kubectl needs for tab
 * completion.
 *
 * The link is created next to the path with which the plugin was started, without resolving symbolic links. The reason
 * is that krew installs a symbolic link in its bin directory, and only that directory is on PATH.
 */
#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cmd/cli/complete.h"
#include "cmd/cmd.h"
#include "util/file.h"
#include "util/mem.h"
#include "util/str.h"

static const char *const action_choices[] = { "install", "uninstall", NULL };

/* Holds the paths of the plugin and of the completion link. The struct owns its strings. */
struct paths {
	char *program; /* The file name of the plugin or of a link to it, such as "kubectl-consul". */
	char *directory;
	char *target; /* directory/program */
	char *link;   /* directory/kubectl_complete-consul */
};

static void paths_release(struct paths *paths)
{
	free(paths->program);
	free(paths->directory);
	free(paths->target);
	free(paths->link);
}

/*
 * Returns the first directory in `path` that contains the executable `name`, as a new string, or NULL. An empty entry
 * in PATH means the current directory.
 */
static char *find_on_path(const char *path, const char *name)
{
	_cleanup_strv_ struct strv directories = STRV_INIT;

	strv_split(&directories, path ? path : "", ':');
	for (size_t i = 0; i < directories.count; i++) {
		const char *directory = *directories.items[i] ? directories.items[i] : ".";
		_cleanup_free_ char *file = file_join(directory, name);

		if (file_exists(file) && access(file, X_OK) == 0)
			return xstrdup(directory);
	}
	return NULL;
}

static int find_paths(const struct cmd_context *context, struct paths *ret_paths, struct err *err)
{
	const char *path = context->program->path, *slash = path ? strrchr(path, '/') : NULL;

	if (str_is_empty(path) || str_ends_with(path, "/"))
		return err_set(err, ERR_FAILED,
		               "cannot find the plugin's directory: the plugin was started without a program name");
	ret_paths->program = xstrdup(slash ? slash + 1 : path);
	if (slash)
		ret_paths->directory = slash == path ? xstrdup("/") : xstrndup(path, (size_t)(slash - path));
	else
		ret_paths->directory = find_on_path(context->environment->path, path);
	if (!ret_paths->directory)
		return err_set(err, ERR_FAILED, "cannot find the directory of %s: it is not on PATH",
		               ret_paths->program);
	ret_paths->target = file_join(ret_paths->directory, ret_paths->program);
	ret_paths->link = file_join(ret_paths->directory, COMPLETE_FILE_NAME);
	return 0;
}

/* ------------------------------------------------------------------------------------- what is there */

enum found {
	FOUND_NOTHING,
	FOUND_OURS, /* The file is, or links to, this executable. */
	FOUND_OLD,  /* A link to a different or deleted kubectl-consul. */
	FOUND_FOREIGN,
};

static bool is_same_file(const char *a, const char *b)
{
	struct stat first, second;

	return stat(a, &first) == 0 && stat(b, &second) == 0 && first.st_dev == second.st_dev &&
	       first.st_ino == second.st_ino;
}

static enum found find_link(const struct paths *paths)
{
	char target[PATH_MAX];
	const char *name;
	ssize_t length = readlink(paths->link, target, sizeof(target) - 1);

	if (length < 0)
		return errno == ENOENT                            ? FOUND_NOTHING
		       : is_same_file(paths->link, paths->target) ? FOUND_OURS
		                                                  : FOUND_FOREIGN;
	target[length] = '\0';
	if (is_same_file(paths->link, paths->target))
		return FOUND_OURS;
	name = strrchr(target, '/');
	return str_equal(name ? name + 1 : target, paths->program) ? FOUND_OLD : FOUND_FOREIGN;
}

static int foreign(const struct paths *paths, struct err *err)
{
	_cleanup_free_ char *link = str_visible(paths->link, 0);

	err_set(err, ERR_CONFIG, "%s already exists, and is not a link to this plugin", link);
	return err_hint(err, "check it with ls -l %s, and remove it if you do not need it", link);
}

/* Sets the error for a link that cannot be created, replaced or removed, with a hint for working around it. */
static int cannot(const struct paths *paths, const char *what, struct err *err)
{
	int reason = errno;
	_cleanup_free_ char *link = str_visible(paths->link, 0), *whole = realpath(paths->target, NULL);
	_cleanup_free_ char *target = str_visible(whole ? whole : paths->target, 0);

	err_set(err, ERR_CONFIG, "cannot %s %s: %s", what, link, strerror(reason));
	if (str_equal(what, "remove"))
		return err_hint(err, "remove it as root: sudo rm %s", link);
	return err_hint(err,
	                "use another directory on PATH, such as ~/.local/bin:\n"
	                "ln -s %s ~/.local/bin/" COMPLETE_FILE_NAME,
	                target);
}

/* ------------------------------------------------------------------------------------------- actions */

static bool is_on_path(const char *path, const char *directory)
{
	_cleanup_strv_ struct strv directories = STRV_INIT;

	strv_split(&directories, path ? path : "", ':');
	for (size_t i = 0; i < directories.count; i++)
		if (is_same_file(*directories.items[i] ? directories.items[i] : ".", directory))
			return true;
	return false;
}

static void notify(const struct cmd_context *context, const struct paths *paths, const char *what)
{
	_cleanup_free_ char *link = str_visible(paths->link, 0), *whole = realpath(paths->directory, NULL);
	_cleanup_free_ char *directory = str_visible(whole ? whole : paths->directory, 0);

	fprintf(context->output, "%s %s\n", link, what);
	if (!is_on_path(context->environment->path, paths->directory))
		cmd_notify(context,
		           "Warning: %s is not on PATH, so kubectl cannot find the link. Add this to your shell's "
		           "profile: export PATH=\"%s:$PATH\"",
		           directory, directory);
	cmd_print(context, "Try it: kubectl consul scale <TAB>");
	cmd_print(context, "This needs kubectl 1.26 or newer, and kubectl's own completion in your shell.");
	cmd_print(context, "In bash, run: source <(kubectl completion bash)");
	cmd_print(context, "For other shells, see: kubectl completion --help");
}

static int install(const struct cmd_context *context, const struct paths *paths, struct err *err)
{
	enum found found = find_link(paths);

	if (found == FOUND_FOREIGN)
		return foreign(paths, err);
	if (found == FOUND_OURS) {
		notify(context, paths, "unchanged: already installed");
		return 0;
	}
	if (found == FOUND_OLD && unlink(paths->link) < 0)
		return cannot(paths, "replace", err);
	/*
	 * The link is relative, so it still works if it is moved together with the plugin. With krew, it points to
	 * krew's own link in the same directory, and therefore always leads to the installed version.
	 */
	if (symlink(paths->program, paths->link) < 0)
		return cannot(paths, "create", err);
	notify(context, paths, found == FOUND_OLD ? "replaced (the previous link pointed to another file)" : "created");
	return 0;
}

static int uninstall(const struct cmd_context *context, const struct paths *paths, struct err *err)
{
	_cleanup_free_ char *link = str_visible(paths->link, 0);
	enum found found = find_link(paths);

	if (found == FOUND_FOREIGN)
		return foreign(paths, err);
	if (found == FOUND_NOTHING) {
		fprintf(context->output, "%s does not exist: nothing to do\n", link);
		return 0;
	}
	if (unlink(paths->link) < 0)
		return cannot(paths, "remove", err);
	fprintf(context->output, "%s deleted\n", link);
	return 0;
}

static int run_completion(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const char *action = context->words->operands.items[0];
	_cleanup_(paths_release) struct paths paths = { 0 };

	(void)ret_exit_code;
	if (!str_equal(action, action_choices[0]) && !str_equal(action, action_choices[1])) {
		_cleanup_free_ char *message = xasprintf("unknown command \"%s\" for \"%s\"", action, context->title);
		_cleanup_strv_ struct strv suggestions = STRV_INIT;

		cmd_suggest(action, action_choices, &suggestions);
		if (str_equal(action, "bash") || str_equal(action, "zsh") || str_equal(action, "fish")) {
			err_set(err, ERR_USAGE, "%s", message);
			return err_hint(
			    err,
			    "First load kubectl's own completion: source <(kubectl completion %s); then: %s install",
			    action, context->title);
		}
		return cmd_unknown(err, message, &suggestions);
	}
	if (find_paths(context, &paths, err) < 0)
		return -1;
	assert(paths.link && paths.target);
	return str_equal(action, action_choices[0]) ? install(context, &paths, err) : uninstall(context, &paths, err);
}

const struct command cmd_completion = {
	.name = "completion",
	.group = "Other Commands",
	.summary = "Enable or disable shell completion",
	.operands = "install|uninstall",
	.operands_min = 1,
	.operands_max = 1,
	.operand_choices = action_choices,
	.run = run_completion,
};
