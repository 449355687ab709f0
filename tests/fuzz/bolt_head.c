/* What a container prints as the head of a BoltDB file: its pages stay within it, and it has its own log. */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include "tasks/recover/boltdb_meta.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf printed = BUF_INIT(size + 1);
	struct err err = ERR_INIT;
	struct boltdb_meta head;
	unsigned char part[3000];

	if (buf_add(&printed, data, size) == 0 && boltdb_meta_read(&printed, &head, &err) == 0) {
		if (!boltdb_meta_has_same_log(&head, &head))
			abort();
		boltdb_meta_put(&head, 100, part, sizeof(part));
	}
	err_release(&err);
	buf_release(&printed);
	return 0;
}
