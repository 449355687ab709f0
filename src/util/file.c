#include "util/file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "util/encoding.h"
#include "util/mem.h"

#define CHUNK ((size_t)16 * 1024)

static int fail(struct err *err, const char *operation, const char *path, int reason)
{
	_cleanup_free_ char *text = err_reason(reason);

	return err_set(err, ERR_CONFIG, "%s %s: %s", operation, path, text);
}

static int read_all(int fd, const char *path, struct buf *out, struct err *err)
{
	char chunk[CHUNK];
	int result = 0;

	for (;;) {
		ssize_t count = read(fd, chunk, sizeof(chunk));

		if (count < 0 && errno == EINTR)
			continue;
		if (count < 0)
			result = fail(err, "read", path, errno);
		if (count <= 0)
			break;
		if (buf_add(out, chunk, (size_t)count) < 0) {
			result =
			    err_set(err, ERR_TOO_LARGE, "read %s: the file is larger than %zu bytes", path, out->max);
			break;
		}
	}
	if (out->secret)
		mem_wipe(chunk, sizeof(chunk));
	return result;
}

int file_read(const char *path, struct buf *out, struct err *err)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
	int result;

	if (fd < 0)
		return fail(err, "open", path, errno);
	result = read_all(fd, path, out, err);
	close(fd);
	return result;
}

int file_read_text(const char *path, struct buf *out, struct err *err)
{
	if (file_read(path, out, err) < 0)
		return -1;
	if (encoding_to_utf8(out, err) == 0)
		return 0;
	err->kind = ERR_CONFIG;
	return err_wrap(err, "read %s", path);
}

int file_read_piece(int fd, int interrupt_fd, const char *name, void *piece, size_t size, size_t *ret_count,
                    struct err *err)
{
	struct pollfd fds[] = { { .fd = fd, .events = POLLIN }, { .fd = interrupt_fd, .events = POLLIN } };
	ssize_t count = -1;

	while (count < 0) {
		const int ready = poll(fds, ARRAY_SIZE(fds), -1);

		if (fds[1].revents)
			return err_set(err, ERR_INTERRUPTED, "interrupted");
		if (ready > 0)
			count = read(fd, piece, size);
		if (count < 0 && errno != EINTR && errno != EAGAIN)
			return err_set(err, ERR_CONFIG, "cannot read %s: %s", name, strerror(errno));
	}
	*ret_count = (size_t)count;
	return 0;
}

FILE *file_open_unnamed(void)
{
	FILE *file = tmpfile();

	if (!file)
		return NULL;
	fcntl(fileno(file), F_SETFD, FD_CLOEXEC); /* This can fail only for an invalid descriptor. */
	setvbuf(file, NULL, _IONBF, 0);
	return file;
}

int file_write_all(int fd, const void *bytes, size_t count)
{
	for (size_t done = 0; done < count;) {
		ssize_t written = write(fd, (const char *)bytes + done, count - done);

		if (written >= 0)
			done += (size_t)written;
		else if (errno == EAGAIN)
			(void)poll(&(struct pollfd){ .fd = fd, .events = POLLOUT }, 1, -1);
		else if (errno != EINTR)
			return -1;
	}
	return 0;
}

int file_stat(const char *path, struct err *err)
{
	struct stat info;

	if (stat(path, &info) < 0)
		return fail(err, "stat", path, errno);
	return 0;
}

bool file_exists(const char *path)
{
	struct stat info;

	return stat(path, &info) == 0 && !S_ISDIR(info.st_mode);
}

bool file_is_directory(const char *path)
{
	struct stat info;

	return stat(path, &info) == 0 && S_ISDIR(info.st_mode);
}

static bool is_regular(int directory, const char *name)
{
	struct stat info;

	return *name != '.' && fstatat(directory, name, &info, 0) == 0 && S_ISREG(info.st_mode);
}

static bool is_inner_directory(int directory, const char *name)
{
	struct stat info;

	return *name != '.' && fstatat(directory, name, &info, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(info.st_mode);
}

static int list(const char *directory, bool (*is_wanted)(int directory, const char *name), struct strv *names,
                struct err *err)
{
	DIR *stream = opendir(directory);
	const struct dirent *entry;
	size_t count = 0;
	int result = 0;

	if (!stream)
		return fail(err, "open", directory, errno);
	while ((entry = readdir(stream))) {
		if (!is_wanted(dirfd(stream), entry->d_name))
			continue;
		if (++count > FILE_LIST_MAX) {
			result = err_set(err, ERR_TOO_LARGE, "read %s: the directory has more than %zu files",
			                 directory, FILE_LIST_MAX);
			break;
		}
		strv_add(names, entry->d_name);
	}
	closedir(stream);
	strv_sort(names);
	return result;
}

int file_list(const char *directory, struct strv *names, struct err *err)
{
	return list(directory, is_regular, names, err);
}

int file_list_directories(const char *directory, struct strv *names, struct err *err)
{
	return list(directory, is_inner_directory, names, err);
}

char *file_join(const char *directory, const char *name)
{
	if (*name == '/' || !*directory)
		return xstrdup(name);
	return xasprintf(str_ends_with(directory, "/") ? "%s%s" : "%s/%s", directory, name);
}

char *file_beside(const char *beside, const char *path)
{
	const char *slash = strrchr(beside, '/');
	_cleanup_free_ char *directory = slash ? xstrndup(beside, (size_t)(slash - beside) + 1) : xstrdup("");

	return file_join(directory, path);
}

char *file_clean(const char *path)
{
	_cleanup_strv_ struct strv parts = STRV_INIT, kept = STRV_INIT;
	_cleanup_free_ char *joined = NULL;

	strv_split(&parts, path, '/');
	for (size_t i = 0; i < parts.count; i++) {
		bool is_up = str_equal(parts.items[i], "..");

		if (is_up && kept.count > 0 && !str_equal(kept.items[kept.count - 1], ".."))
			replace_string(&kept.items[--kept.count], NULL);
		else if (*parts.items[i] && !str_equal(parts.items[i], ".") && !(is_up && *path == '/'))
			strv_add(&kept, parts.items[i]);
	}
	joined = strv_join(&kept, "/", "/");
	return xasprintf("%s%s", *path == '/' ? "/" : *joined ? "" : ".", joined);
}
