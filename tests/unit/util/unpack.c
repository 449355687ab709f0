/* util/unpack.h. tests/cli/history_files.c covers the formats and the damaged files. */
#include "util/unpack.h"

#include <sys/socket.h>
#include <unistd.h>

#include <criterion/criterion.h>

#include "util/buf.h"
#include "util/tar.h"

static int record_file(void *context, struct unpacked *file, struct err *err)
{
	char *data;
	const size_t length = unpack_peek(file, &data);

	(void)err;
	buf_addf(context, "%s=%.*s;", file->name, (int)length, data);
	return 0;
}

static void record_damage(void *context, const char *name)
{
	buf_addf(context, "%s is damaged;", name);
}

static void send_all(int fd, const void *data, size_t length)
{
	cr_assert_eq(write(fd, data, length), (ssize_t)length);
}

/* Each read of a datagram socket returns one datagram, and an empty datagram reads like the end of a file. */
Test(unpack, recognizes_an_archive_after_a_short_first_read)
{
	const struct tar_header header = tar_header_of(&(struct tar_file){ .name = "a.log", .size = 4, .mode = 0644 });
	_cleanup_buf_ struct buf seen = BUF_TEXT;
	_cleanup_err_ struct err err = ERR_INIT;
	const struct unpack_visitor visitor = { record_file, record_damage, &seen };
	int fds[2];

	cr_assert_eq(socketpair(AF_UNIX, SOCK_DGRAM, 0, fds), 0);
	send_all(fds[1], header.bytes, 100);
	send_all(fds[1], header.bytes + 100, TAR_BLOCK - 100);
	send_all(fds[1], "text", 4);
	send_all(fds[1], tar_zeros, tar_padding(4));
	send_all(fds[1], tar_zeros, sizeof(tar_zeros));
	send_all(fds[1], "", 0);
	cr_assert_eq(unpack_file(fds[0], -1, "stdin", &visitor, &err), 0, "%s", err.message);
	cr_expect_str_eq(buf_text(&seen), "a.log=text;");
	close(fds[0]);
	close(fds[1]);
}
