#include "consul/model/image_reference.h"

#include <regex.h>
#include <string.h>

#include "util/mem.h"
#include "util/str.h"

enum { REPOSITORY_MAX = 255, TAG_MAX = 128, DIGEST_HEX_MIN = 32, SHA256_HEX = 64 };

/*
 * These macros define the grammar. The first component of a reference is a registry only if it has a dot or a port, or
 * is "localhost" or an IPv6 address in brackets. Otherwise it is part of the path.
 */
#define LABEL     "[a-zA-Z0-9]+(-+[a-zA-Z0-9]+)*"
#define PORT      ":[0-9]{1,5}"
#define HOST      "(" LABEL "(\\." LABEL ")+|localhost|\\[[0-9a-fA-F:]+\\])"
#define REGISTRY  "(" HOST "(" PORT ")?|" LABEL PORT ")/"
#define COMPONENT "[a-z0-9]+((\\.|_|__|-+)[a-z0-9]+)*"
#define TAG       ":[a-zA-Z0-9_][a-zA-Z0-9_.-]*"
#define DIGEST    "@[a-zA-Z][a-zA-Z0-9]*([-_+.][a-zA-Z][a-zA-Z0-9]*)*:[0-9a-fA-F]+"

static const char grammar[] = "^(" REGISTRY ")?" COMPONENT "(/" COMPONENT ")*(" TAG ")?(" DIGEST ")?$";

/* This struct holds the parts of an image reference. The pointers point into the original string. */
struct parts {
	size_t repository_length;
	const char *tag; /* the text after the colon, or NULL if there is no tag */
	size_t tag_length;
	const char *digest; /* the text after the @, or NULL if there is no digest */
};

static struct parts split(const char *image)
{
	size_t length = strcspn(image, "@");
	const char *slash = str_last(image, length, '/'), *name = slash ? slash : image;
	const char *colon = memchr(name, ':', length - (size_t)(name - image));
	struct parts parts = { .repository_length = length, .digest = image[length] ? image + length + 1 : NULL };

	if (colon) {
		parts.repository_length = (size_t)(colon - image);
		parts.tag = colon + 1;
		parts.tag_length = length - parts.repository_length - 1;
	}
	return parts;
}

static bool fits_grammar(const char *image)
{
	regex_t regex;
	bool fits = regcomp(&regex, grammar, REG_EXTENDED | REG_NOSUB) == 0 && regexec(&regex, image, 0, NULL, 0) == 0;

	regfree(&regex);
	return fits;
}

/* Returns true if all parts have valid lengths, and the name is not an image ID (64 hexadecimal digits). */
static bool fits_limits(const char *image, const struct parts *parts)
{
	size_t hex = parts->digest ? strlen(parts->digest) - strcspn(parts->digest, ":") - 1 : SHA256_HEX;
	bool is_sha256 = parts->digest && str_starts_with(parts->digest, "sha256:");

	return parts->repository_length <= REPOSITORY_MAX && parts->tag_length <= TAG_MAX && hex >= DIGEST_HEX_MIN &&
	       (!is_sha256 || hex == SHA256_HEX) &&
	       !(parts->repository_length == SHA256_HEX && strspn(image, "0123456789abcdef") == SHA256_HEX);
}

int image_reference_check(const char *image, struct err *err)
{
	struct parts parts = split(image ? image : "");

	if (image && fits_grammar(image) && fits_limits(image, &parts))
		return 0;
	return err_set(err, ERR_INVALID, "use [REGISTRY/]NAME[:TAG][@DIGEST], with NAME in lower case");
}

bool image_reference_floats(const char *image)
{
	struct parts parts = split(image);

	return !parts.digest && (!parts.tag || (parts.tag_length == strlen("latest") &&
	                                        strncmp(parts.tag, "latest", parts.tag_length) == 0));
}

char *image_reference_tag(const char *image)
{
	struct parts parts = split(image);

	return parts.tag ? xstrndup(parts.tag, parts.tag_length) : NULL;
}

size_t image_reference_repository_length(const char *image)
{
	return split(image).repository_length;
}
