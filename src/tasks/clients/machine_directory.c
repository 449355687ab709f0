#include "tasks/clients/machine_directory.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "util/file.h"

void machine_directory_init(struct machine_directory *directory, const char *path, bool overwrites)
{
	size_t length = strlen(path);

	/* With a trailing slash, lstat would follow a symbolic link. */
	while (length > 1 && path[length - 1] == '/')
		length--;
	*directory = (struct machine_directory){ .path = xstrndup(path, length), .overwrites = overwrites };
	for (size_t i = 0; i < MACHINE_FILES; i++) {
		directory->files[i] = (struct private_file)PRIVATE_FILE_INIT;
		directory->files[i].replaces = overwrites;
	}
}

static int check_file(const struct machine_directory *directory, enum machine_file file, struct err *err)
{
	_cleanup_free_ char *path = file_join(directory->path, machine_file_name(file)), *shown = str_visible(path, 0);
	struct stat info;

	if (lstat(path, &info) < 0)
		return errno == ENOENT ? 0 : err_set(err, ERR_CONFIG, "cannot write %s: %s", shown, strerror(errno));
	if (!S_ISREG(info.st_mode)) {
		err_set(err, ERR_CONFIG, "%s exists and is not a regular file", shown);
		return err_hint(err, "remove it, or choose another directory");
	}
	if (directory->overwrites)
		return 0;
	err_set(err, ERR_CONFIG, "%s already exists", shown);
	return err_hint(err, "to replace the files and renew the certificate, add --overwrite");
}

int machine_directory_check(const struct machine_directory *directory, struct err *err)
{
	_cleanup_free_ char *shown = str_visible(directory->path, 0);
	struct stat info;

	if (!*directory->path)
		return err_set(err, ERR_CONFIG, "the directory name is empty");
	if (lstat(directory->path, &info) < 0)
		return errno == ENOENT ? 0 : err_set(err, ERR_CONFIG, "cannot write %s: %s", shown, strerror(errno));
	if (!S_ISDIR(info.st_mode)) {
		err_set(err, ERR_CONFIG, "%s is %s", shown,
		        S_ISLNK(info.st_mode) ? "a symbolic link" : "not a directory");
		return err_hint(err, "specify a directory path as the argument that follows the machine name");
	}
	for (enum machine_file file = 0; file < MACHINE_FILES; file++)
		if (check_file(directory, file, err) < 0)
			return -1;
	return 0;
}

int machine_directory_prepare(struct machine_directory *directory, const struct machine_files *files, struct err *err)
{
	_cleanup_free_ char *shown = str_visible(directory->path, 0);

	directory->is_new = mkdir(directory->path, 0700) == 0;
	if (!directory->is_new && errno != EEXIST)
		return err_set(err, ERR_CONFIG, "cannot create directory %s: %s", shown, strerror(errno));
	/* The directory may have changed while the cluster was read. */
	if (machine_directory_check(directory, err) < 0)
		return -1;
	for (enum machine_file file = 0; file < MACHINE_FILES; file++) {
		_cleanup_free_ char *path = file_join(directory->path, machine_file_name(file));
		const char *text = files->texts[file];

		if (text && (private_file_open(&directory->files[file], path, err) < 0 ||
		             private_file_write(&directory->files[file], text, strlen(text), err) < 0))
			return -1;
	}
	return 0;
}

int machine_directory_commit(struct machine_directory *directory, struct err *err)
{
	for (size_t i = 0; i < MACHINE_FILES; i++)
		if (directory->files[i].beside && private_file_commit(&directory->files[i], err) < 0)
			return -1;
	return 0;
}

void machine_directory_release(struct machine_directory *directory)
{
	for (size_t i = 0; i < MACHINE_FILES; i++)
		private_file_release(&directory->files[i]);
	if (directory->is_new)
		rmdir(directory->path);
	free(directory->path);
}
