#include "util/gzip.h"

#define ZLIB_CONST
#include <zlib.h>

#include "util/mem.h"

#define GZIP_WINDOW (16 + MAX_WBITS)
#define CHUNK_BYTES 16384

int gzip_decompress(const void *data, size_t size, struct buf *out)
{
	z_stream stream = { .next_in = data, .avail_in = (uInt)size };
	unsigned char chunk[CHUNK_BYTES];
	int status = inflateInit2(&stream, GZIP_WINDOW);

	while (status == Z_OK) {
		stream.next_out = chunk;
		stream.avail_out = sizeof(chunk);
		status = inflate(&stream, Z_NO_FLUSH);
		if (buf_add(out, chunk, sizeof(chunk) - stream.avail_out) < 0)
			status = Z_MEM_ERROR;
	}
	inflateEnd(&stream);
	mem_wipe(chunk, sizeof(chunk));
	return status == Z_STREAM_END ? 0 : -1;
}
