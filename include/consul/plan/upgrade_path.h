/*
 * consul/plan/upgrade_path.h - determines which Consul upgrades are supported directly, and computes the intermediate
 * versions for the others. The functions send no requests.
 *
 * A release line consists of all versions with the same first two numbers, such as 1.14 or 2.0. The following rules
 * come from Consul's documentation, with the pages in brackets:
 *  - An upgrade skips at most one line, for example from 1.12 to 1.14. From 1.8 and 1.9, the documented upgrade is to
 *    1.10.12. [Upgrade instructions]
 *  - An upgrade from 1.21 to 2.1 goes through 2.0. No page allows skipping 2.0 from 1.22 either. [Upgrade Consul to
 *    v2.1.x]
 *  - Enterprise can upgrade from one long-term support release to the next (1.15, 1.18, 1.21). It can upgrade to 2.0
 *    only from 1.21.7 or later. [Upgrade instructions; Upgrade Consul to v2.0.x]
 *  - A server supports the proxies of the previous line, and may reject older proxies. [Envoy proxy configuration]
 *  - Within a line, any patch release may follow any other. No version supports a downgrade to an earlier line, or from
 *    Enterprise to Community Edition, because a server does not start if it finds an unknown log entry. (Consul's
 *    fsm/fsm.go)
 *
 * An upgrade from the newest line in the table to an even newer line is allowed, with a warning.
 *
 * The patch releases in the table were looked up in December 2026. For 1.8 to 1.20, they are the newest Community
 * Edition tags in the release data of endoflife.date. 1.22.7, 2.0.4 and 2.1.0 are tags of hashicorp/consul that
 * are used in public files. For Enterprise, 1.18.12, 1.19.10 and 1.20.8 are listed on releases.hashicorp.com, 1.21.7 is
 * in the documentation, and 1.15.11, 1.16.7 and 1.17.4 are tags in Consul's source. For the other lines, Enterprise is
 * assumed to have the same number, because both editions were released together.
 *
 * The table has 1.21.4 instead of the newer 1.21.5, which restricts the characters in KV keys (Consul's pull request
 * 22682). 1.22.0 removed that restriction.
 */
#ifndef CONSUL_PLAN_UPGRADE_PATH_H
#define CONSUL_PLAN_UPGRADE_PATH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct upgrade_version {
	int64_t major;
	int64_t minor;
	int64_t fix; /* The patch number, or -1 if it is omitted, as in the tag "2.1". */
	bool enterprise;
};

/* This limit exceeds the number of steps from the oldest known line to the newest. */
#define UPGRADE_STEPS_MAX 24

enum upgrade_verdict {
	UPGRADE_ALLOWED,      /* The upgrade is possible in one step. */
	UPGRADE_TOO_FAR,      /* The upgrade needs several steps. */
	UPGRADE_TOO_OLD,      /* No upgrade path is known from such an old version. */
	UPGRADE_BACK,         /* The target is in an earlier release line. */
	UPGRADE_TO_COMMUNITY, /* The change is from Enterprise to Community Edition. */
};

struct upgrade_path {
	enum upgrade_verdict verdict;
	/*
	 * These are the versions to deploy, ending with the target. The list is empty unless the verdict is
	 * UPGRADE_ALLOWED or UPGRADE_TOO_FAR.
	 */
	struct upgrade_version steps[UPGRADE_STEPS_MAX];
	size_t count;
};

/*
 * Computes the upgrade path to the version `target`. `oldest` and `newest` are the oldest and the newest version that
 * the servers run. They differ only after an interrupted upgrade, and the path then finishes that upgrade first. If
 * every_line is true, no step skips a release line, such as 1.15.x.
 */
void upgrade_path_find(const struct upgrade_version *oldest, const struct upgrade_version *newest,
                       const struct upgrade_version *target, bool every_line, struct upgrade_path *ret_path);

/*
 * Returns a warning about a known problem with changing the Consul version from `from` to `target`, or NULL if no
 * problem is known. The result is a static string that can be part of a sentence.
 */
const char *upgrade_warning(const struct upgrade_version *from, const struct upgrade_version *target);

/*
 * Returns the release lines to which servers with versions from oldest to newest can upgrade directly, as a new string.
 * Examples are "1.14 to 1.16" and "2.1 or newer".
 */
char *upgrade_followers(const struct upgrade_version *oldest, const struct upgrade_version *newest)
    __attribute__((warn_unused_result));

/*
 * Compares two versions by release line and then by patch number, and returns -1, 0 or 1. An omitted patch number is
 * treated as the newest. Editions are not compared.
 */
int upgrade_version_compare(const struct upgrade_version *a, const struct upgrade_version *b);
bool upgrade_version_same_line(const struct upgrade_version *a, const struct upgrade_version *b);

/*
 * Parses a version such as "1.8.7", "v1.18.0+ent", "2.1" or "1.21.7-ent". Returns false and leaves *ret_version
 * unchanged if text is not a version.
 */
bool upgrade_version_read(const char *text, struct upgrade_version *ret_version);

/* Returns the version as a new string, for example "1.21.7+ent" or "2.1". */
char *upgrade_version_text(const struct upgrade_version *version) __attribute__((warn_unused_result));

/*
 * Reads the version from the tag of an image. Returns false if there is no version, as with "latest", a digest without
 * a tag, or a private tag. A repository with "enterprise" in its name is treated as Consul Enterprise, regardless of
 * the tag.
 */
bool upgrade_image_version(const char *image, struct upgrade_version *ret_version);

/* Returns true if the names are equal, or if both tags have the same release line. Either image may be NULL. */
bool upgrade_images_share_line(const char *a, const char *b);

/*
 * Returns the name of the image in another version, as a new string. The image's tag must contain a version. Only that
 * number changes ("v2.1.0-ent" becomes "v1.21.7-ent"), and a digest is removed. The repository is kept, except that
 * Docker's discontinued "consul" becomes "hashicorp/consul" for versions after 1.15.
 */
char *upgrade_image_at(const char *image, const struct upgrade_version *version) __attribute__((warn_unused_result));

/*
 * Returns the image that the user's argument `given` refers to, as a new string, or NULL if `given` is NULL. A bare
 * version ("1.21", "v1.21.7-ent") is combined with the repository of the image `like`. For an Enterprise version,
 * "-enterprise" is appended to a repository that does not have it. Any other value is used as the image name.
 */
char *upgrade_image_for(const char *given, const char *like) __attribute__((warn_unused_result));

#endif
