#include "consul/snapshot/reader.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "util/file.h"

#define PIECE     ((size_t)64 * 1024)
#define KEEP_COPY "write a temporary file in /tmp for"

static int fail(const struct snapshot_file *file, const char *what, struct err *err)
{
	return err_set(err, ERR_CONFIG, "cannot %s %s: %s", what, file->shown, strerror(errno));
}

/* A child process, such as a credential plugin, must not inherit the copy, because it could outlive the plugin. */
static int open_copy(struct snapshot_file *file, struct err *err)
{
	file->copy = tmpfile();
	if (!file->copy || fcntl(fileno(file->copy), F_SETFD, FD_CLOEXEC) < 0)
		return fail(file, KEEP_COPY, err);
	setvbuf(file->copy, NULL, _IONBF, 0);
	return 0;
}

static int write_copy(void *context, const void *piece, size_t count, struct err *err)
{
	const struct snapshot_file *file = context;

	return !file->copy || fwrite(piece, 1, count, file->copy) == count ? 0 : fail(file, KEEP_COPY, err);
}

int snapshot_file_receive(struct snapshot_file *file, struct snapshot_target *ret_target, struct err *err)
{
	if (open_copy(file, err) < 0)
		return -1;
	file->fd = fileno(file->copy);
	*ret_target = (struct snapshot_target){ .sink = write_copy,
		                                .sink_context = file,
		                                .visitor = file->visitor,
		                                .services = &file->services,
		                                .credentials = &file->credentials };
	return 0;
}

/* With is_again, the file was already verified, so an error is not reported as a damaged snapshot. */
static int read_all(struct snapshot_file *file, struct snapshot_check *check, int interrupt_fd, bool is_again,
                    struct err *err)
{
	_cleanup_free_ char *piece = xmalloc(PIECE);
	size_t count = 0;
	int status = 0;

	do {
		if (file_read_piece(file->fd, interrupt_fd, file->shown, piece, PIECE, &count, err) < 0 ||
		    write_copy(file, piece, count, err) < 0)
			return -1;
		if (count > 0)
			status = snapshot_check_feed(check, piece, count, err);
	} while (status == 0 && count > 0);
	mem_wipe(piece, PIECE);
	if (status == 0)
		status = snapshot_check_finish(check, &file->info, err);
	if (status < 0 && !is_again)
		return err_wrap(err, "%s is damaged, or is not a Consul snapshot", file->shown);
	return status;
}

static bool can_read_twice(int fd)
{
	struct stat info;

	return fstat(fd, &info) == 0 && S_ISREG(info.st_mode) && lseek(fd, 0, SEEK_SET) == 0;
}

int snapshot_file_verify(struct snapshot_file *file, bool keep, int interrupt_fd, struct err *err)
{
	const struct snapshot_check_options options = { .visitor = file->visitor,
		                                        .services = keep ? &file->services : NULL,
		                                        .credentials = keep ? &file->credentials : NULL,
		                                        .accepts_bare = file->accepts_bare };
	struct snapshot_check *check = snapshot_check_new(options);
	int status;

	status = (keep || file->is_read_twice) && !can_read_twice(file->fd) ? open_copy(file, err) : 0;
	if (status == 0)
		status = read_all(file, check, interrupt_fd, false, err);
	snapshot_check_free(check);
	if (file->copy) {
		close(file->fd);
		file->fd = fileno(file->copy);
	}
	return status;
}

int snapshot_file_visit_again(const struct snapshot_file *file, int interrupt_fd, struct err *err)
{
	struct snapshot_file again = { .shown = file->shown, .fd = file->fd };
	const struct snapshot_check_options options = { .visitor = file->visitor, .accepts_bare = file->accepts_bare };
	struct snapshot_check *check = snapshot_check_new(options);
	int status;

	status = lseek(file->fd, 0, SEEK_SET) == 0 ? read_all(&again, check, interrupt_fd, true, err)
	                                           : fail(file, "read", err);
	snapshot_check_free(check);
	return status;
}

void snapshot_file_release(struct snapshot_file *file)
{
	if (file->copy)
		fclose(file->copy);
	else if (file->fd >= 0)
		close(file->fd);
	strv_release(&file->services.of_agents);
	strv_release(&file->services.external);
	snapshot_credentials_release(&file->credentials);
	free(file->shown);
	free(file->label);
	free(file->stored_name);
	*file = (struct snapshot_file)SNAPSHOT_FILE_INIT;
}
