#include "util/base64.h"

#include <assert.h>
#include <limits.h>
#include <string.h>

#include <openssl/evp.h>

#include "util/mem.h"

#define DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
#define BREAKS "\r\n"

int base64_decode(const char *text, struct buf *out, struct err *err)
{
	const size_t digits_end = strspn(text, DIGITS BREAKS), end = digits_end + strspn(text + digits_end, "=" BREAKS);
	_cleanup_secret_ char *joined = xcalloc(end + 1, 1);
	_cleanup_free_ unsigned char *bytes = xmalloc(end + 1);
	size_t length = 0, padding;
	int count, status;

	/* EVP_DecodeUpdate would skip line breaks, but it also stops at a "-" without an error. */
	for (size_t i = 0; i < end; i++)
		if (!strchr(BREAKS, text[i]))
			joined[length++] = text[i];
	padding = length - strcspn(joined, "=");
	count = length <= INT_MAX && padding <= 2 ? EVP_DecodeBlock(bytes, (unsigned char *)joined, (int)length) : -1;
	if (count < 0 || text[end])
		status =
		    err_set(err, ERR_INVALID, "illegal base64 data at input byte %zu", text[end] ? end : digits_end);
	else if (buf_add(out, bytes, (size_t)count - padding) < 0)
		status = err_set(err, ERR_TOO_LARGE, "the decoded base64 data is larger than %zu bytes", out->max);
	else
		status = 0;
	mem_wipe(bytes, end);
	return status;
}

char *base64_encode(const void *bytes, size_t count)
{
	unsigned char *text = xmalloc(count / 3 * 4 + 5);

	assert(count <= INT_MAX / 2);
	EVP_EncodeBlock(text, bytes, (int)count);
	return (char *)text;
}
