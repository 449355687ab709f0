#include "tasks/backup/snapshot/reader.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "util/file.h"

#define PIECE ((size_t)64 * 1024)

static const struct lease_check no_lease;

int snapshot_fail_to_keep(const char *shown, struct err *err)
{
	return err_set(err, ERR_CONFIG, "cannot write a temporary file in /tmp for %s: %s", shown, strerror(errno));
}

static int open_copy(struct snapshot_file *file, struct err *err)
{
	file->copy = file_open_unnamed();
	return file->copy ? 0 : snapshot_fail_to_keep(file->shown, err);
}

static int write_copy(void *context, const void *piece, size_t count, struct err *err)
{
	const struct snapshot_file *file = context;

	if (file->copy && fwrite(piece, 1, count, file->copy) != count)
		return snapshot_fail_to_keep(file->shown, err);
	return 0;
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
static int read_all(struct snapshot_file *file, struct snapshot_check *check, const struct lease_check *lease,
                    int interrupt_fd, bool is_again, struct err *err)
{
	_cleanup_free_ char *piece = xmalloc(PIECE);
	size_t count = 0;
	int status = 0;

	do {
		if (lease_check(lease, err) < 0)
			return -1;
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
		status = read_all(file, check, &no_lease, interrupt_fd, false, err);
	snapshot_check_free(check);
	if (file->copy) {
		close(file->fd);
		file->fd = fileno(file->copy);
	}
	return status;
}

int snapshot_file_read_again(const struct snapshot_file *file, struct snapshot_check_options options,
                             const struct lease_check *lease, int interrupt_fd, struct snapshot_info *ret_info,
                             struct err *err)
{
	struct snapshot_file again = { .shown = file->shown, .fd = file->fd };
	struct snapshot_check *check;
	int status;

	if (lseek(file->fd, 0, SEEK_SET) != 0)
		return err_set(err, ERR_CONFIG, "cannot read %s: %s", file->shown, strerror(errno));
	check = snapshot_check_new(options);
	status = read_all(&again, check, lease, interrupt_fd, true, err);
	snapshot_check_free(check);
	if (status == 0)
		*ret_info = again.info;
	return status;
}

int snapshot_file_visit_again(const struct snapshot_file *file, int interrupt_fd, struct err *err)
{
	const struct snapshot_check_options options = { .visitor = file->visitor, .accepts_bare = file->accepts_bare };
	struct snapshot_info info;

	return snapshot_file_read_again(file, options, &no_lease, interrupt_fd, &info, err);
}

void snapshot_file_release(struct snapshot_file *file)
{
	if (file->copy)
		fclose(file->copy);
	else if (file->fd >= 0)
		close(file->fd);
	snapshot_services_release(&file->services);
	snapshot_credentials_release(&file->credentials);
	free(file->shown);
	free(file->label);
	free(file->stored_name);
	*file = (struct snapshot_file)SNAPSHOT_FILE_INIT;
}
