#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <openssl/rand.h>

#include "util/mem.h"
#include "util/private_file.h"
#include "util/str.h"

static int fail(const char *what, const struct private_file *file, int number, struct err *err)
{
	err_set(err, ERR_CONFIG, "cannot %s %s: %s", what, file->shown, strerror(number));
	if (number == ENOSPC || number == EDQUOT)
		return err_hint(err, "free some space, or choose a file on another disk");
	return -1;
}

static int fail_as_existing(const struct private_file *file, struct err *err)
{
	err_set(err, ERR_CONFIG, "%s already exists", file->shown);
	return err_hint(err, "the file was not overwritten: choose another name");
}

/* -------------------------------------------------------------------------------------------- open */

/* Opens the directory that contains `path`, and stores the last path component in file->name. */
static int open_directory(struct private_file *file, const char *path, struct err *err)
{
	const char *slash = strrchr(path, '/');
	_cleanup_free_ char *directory = slash ? xstrndup(path, (size_t)(slash - path) + 1) : xstrdup(".");

	file->name = xstrdup(slash ? slash + 1 : path);
	if (!*file->name || str_equal(file->name, ".") || str_equal(file->name, ".."))
		return err_set(err, ERR_CONFIG, "\"%s\" is not a file name", file->shown);
	file->directory = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (file->directory < 0)
		return err_set(err, ERR_CONFIG, "cannot write %s: directory %s: %s", file->shown, directory,
		               strerror(errno));
	return 0;
}

static char *hidden_name(void)
{
	unsigned char random[8];
	uint64_t number;

	if (RAND_bytes(random, sizeof(random)) != 1)
		abort();
	memcpy(&number, random, sizeof(number));
	return xasprintf(".kubectl-consul-%016llx", (unsigned long long)number);
}

int private_file_open(struct private_file *file, const char *path, struct err *err)
{
	_cleanup_free_ char *beside = hidden_name();
	struct stat info;

	file->shown = str_visible(path, 0);
	if (open_directory(file, path, err) < 0)
		return -1;
	if (fstatat(file->directory, file->name, &info, AT_SYMLINK_NOFOLLOW) == 0) {
		if (!file->replaces)
			return fail_as_existing(file, err);
		if (!S_ISREG(info.st_mode))
			return err_set(err, ERR_CONFIG, "%s is not a regular file, and cannot be replaced",
			               file->shown);
	} else if (errno != ENOENT) {
		return fail("write", file, errno, err);
	}
	file->fd = openat(file->directory, beside, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (file->fd < 0)
		return fail("write", file, errno, err);
	file->beside = TAKE(beside);
	return 0;
}

/* ------------------------------------------------------------------------------------------- write */

int private_file_write(struct private_file *file, const void *data, size_t length, struct err *err)
{
	const char *at = data;

	while (length > 0) {
		ssize_t written = write(file->fd, at, length);

		if (written < 0 && errno == EINTR)
			continue;
		if (written <= 0)
			return fail("write", file, written < 0 ? errno : ENOSPC, err);
		at += written;
		length -= (size_t)written;
	}
	return 0;
}

int private_file_restart(struct private_file *file, struct err *err)
{
	if (ftruncate(file->fd, 0) < 0 || lseek(file->fd, 0, SEEK_SET) < 0)
		return fail("write", file, errno, err);
	return 0;
}

/* -------------------------------------------------------------------------------------------- keep */

/*
 * Syncs and closes the file. A write that appeared to succeed may still fail later, for example on a network file
 * system or a full disk, and fsync and close report such failures.
 */
static int flush(struct private_file *file, struct err *err)
{
	int fd = file->fd;

	if (fsync(fd) < 0 && errno != EINVAL && errno != ENOTSUP)
		return fail("write", file, errno, err);
	file->fd = -1;
	if (close(fd) < 0 && errno != EINTR)
		return fail("write", file, errno, err);
	return 0;
}

/*
 * Renames the file on a file system without hard links. An empty file reserves the name first, so that no existing file
 * is replaced.
 */
static int rename_without_links(struct private_file *file, struct err *err)
{
	int fd = openat(file->directory, file->name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
	int number;

	if (fd < 0)
		return errno == EEXIST ? fail_as_existing(file, err) : fail("write", file, errno, err);
	close(fd);
	if (renameat(file->directory, file->beside, file->directory, file->name) == 0) {
		replace_string(&file->beside, NULL);
		return 0;
	}
	number = errno;
	unlinkat(file->directory, file->name, 0);
	return fail("write", file, number, err);
}

static int replace(struct private_file *file, struct err *err)
{
	if (renameat(file->directory, file->beside, file->directory, file->name) < 0)
		return fail("replace", file, errno, err);
	replace_string(&file->beside, NULL);
	return 0;
}

/*
 * Gives the file its final name. A hard link is preferred because, unlike a rename, it never replaces an existing file.
 */
static int give_name(struct private_file *file, struct err *err)
{
	if (file->replaces)
		return replace(file, err);
	if (linkat(file->directory, file->beside, file->directory, file->name, 0) == 0)
		return 0;
	return errno == EEXIST ? fail_as_existing(file, err) : rename_without_links(file, err);
}

int private_file_commit(struct private_file *file, struct err *err)
{
	if (flush(file, err) < 0 || give_name(file, err) < 0)
		return -1;
	if (file->beside)
		unlinkat(file->directory, file->beside, 0);
	replace_string(&file->beside, NULL);
	(void)fsync(file->directory); /* Try to make the new name survive a crash. */
	return 0;
}

void private_file_release(struct private_file *file)
{
	if (file->fd >= 0)
		close(file->fd);
	if (file->beside)
		unlinkat(file->directory, file->beside, 0);
	if (file->directory >= 0)
		close(file->directory);
	free(file->shown);
	free(file->name);
	free(file->beside);
	*file = (struct private_file)PRIVATE_FILE_INIT;
}
