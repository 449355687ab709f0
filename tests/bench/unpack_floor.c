/* Does the minimum that any reader of a snapshot must do: it decompresses a file and computes its SHA-256 checksum. */
#include <openssl/evp.h>
#include <zlib.h>

int main(int argc, char **argv)
{
	static unsigned char piece[128 * 1024];
	gzFile file = argc == 2 ? gzopen(argv[1], "rb") : NULL;
	EVP_MD_CTX *digest = EVP_MD_CTX_new();
	int count;

	if (!file || !digest || gzbuffer(file, 64 * 1024) != 0 || EVP_DigestInit_ex(digest, EVP_sha256(), NULL) != 1)
		return 1;
	while ((count = gzread(file, piece, sizeof(piece))) > 0)
		if (EVP_DigestUpdate(digest, piece, (size_t)count) != 1)
			return 1;
	return count != 0 || EVP_DigestFinal_ex(digest, piece, NULL) != 1 || gzclose(file) != Z_OK;
}
