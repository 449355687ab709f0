#include "util/bytes.h"

#include <stdint.h>
#include <string.h>

static uint64_t word_at(const char *bytes)
{
	uint64_t word;

	memcpy(&word, bytes, sizeof(word));
	return word;
}

int bytes_compare(const char *left, const char *right, size_t length)
{
	size_t same = 0;

	while (length - same >= sizeof(uint64_t) && word_at(left + same) == word_at(right + same))
		same += sizeof(uint64_t);
	return memcmp(left + same, right + same, length - same);
}
