#include "util/pem.h"

#include <stdbool.h>
#include <stdlib.h>

BIO *pem_open(const char *pem)
{
	BIO *bio = BIO_new_mem_buf(pem, -1);

	if (!bio)
		abort();
	return bio;
}

int pem_no_password(char *password, int size, int for_writing, void *context)
{
	bool *asked = context;

	(void)password;
	(void)size;
	(void)for_writing;
	*asked = true;
	return -1;
}
