#include "util/random.h"

#include <assert.h>

#include <openssl/rand.h>

#include "util/base64.h"
#include "util/mem.h"

static int fill(unsigned char *bytes, size_t count, struct err *err)
{
	if (RAND_bytes(bytes, (int)count) == 1)
		return 0;
	return err_set(err, ERR_FAILED, "cannot get random bytes from the system");
}

int random_base64(size_t count, char **ret_text, struct err *err)
{
	unsigned char bytes[RANDOM_BYTES_MAX];

	assert(count <= sizeof(bytes));
	if (fill(bytes, count, err) < 0)
		return -1;
	*ret_text = base64_encode(bytes, count);
	mem_wipe(bytes, sizeof(bytes));
	return 0;
}

int random_uuid(char **ret_text, struct err *err)
{
	unsigned char b[16];

	if (fill(b, sizeof(b), err) < 0)
		return -1;
	b[6] = (unsigned char)((b[6] & 0x0f) | 0x40);
	b[8] = (unsigned char)((b[8] & 0x3f) | 0x80);
	*ret_text = xasprintf("%02x%02x%02x%02x-%02x%02x-%02x%02x-%02x%02x-%02x%02x%02x%02x%02x%02x", b[0], b[1], b[2],
	                      b[3], b[4], b[5], b[6], b[7], b[8], b[9], b[10], b[11], b[12], b[13], b[14], b[15]);
	mem_wipe(b, sizeof(b));
	return 0;
}
