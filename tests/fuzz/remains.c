/*
 * What a container says of a data directory, and a log of a process that ended: the first byte chooses, the rest is its
 * input.
 */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "consul/observe/diagnostics/data_dir.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void decode(const char *text, size_t length)
{
	struct data_dir remains = DATA_DIR_INIT;
	struct err err = ERR_INIT;
	int status = data_dir_decode(text, length, &remains, &err);

	if ((status < 0) != err_is_set(&err) || remains.known != (status == 0))
		abort();
	if (remains.node_id && strlen(remains.node_id) != 36)
		abort();
	err_release(&err);
	data_dir_release(&remains);
}

/* Words come with a trouble, on one line. */
static void read_log(const char *text, size_t length)
{
	struct data_dir remains = DATA_DIR_INIT;
	_cleanup_free_ char *log = xstrndup(text, length);

	startup_log_read(log, &remains);
	if ((remains.startup_error == STARTUP_FINE) != (remains.exit_message == NULL))
		abort();
	for (const char *c = remains.exit_message; c && *c; c++)
		if ((unsigned char)*c < ' ')
			abort();
	data_dir_release(&remains);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (size == 0)
		return 0;
	if (data[0] % 2)
		decode((const char *)data + 1, size - 1);
	else
		read_log((const char *)data + 1, size - 1);
	return 0;
}
