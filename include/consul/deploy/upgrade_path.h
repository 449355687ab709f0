/*
 * consul/deploy/upgrade_path.h - which version of Consul may follow which, and the steps to one that may not follow at
 * once. Pure.
 *
 * A line is what its first two numbers say: 1.14, 2.0. What holds (Consul's documentation, pages in brackets):
 *  - An upgrade passes over one line at most: 1.12 to 1.14. From 1.8 and 1.9 the described one is to 1.10.12. [Upgrade
 *    instructions]
 *  - From 1.21 to 2.1 by way of 2.0; no page lets 1.22 pass over 2.0 either. [Upgrade Consul to v2.1.x]
 *  - Enterprise: from one long-term support release to the next (1.15, 1.18, 1.21); to 2.0 from 1.21.7 or later only.
 *    [Upgrade instructions; Upgrade Consul to v2.0.x]
 *  - A server supports the proxies of the line before it, and may refuse older ones. [Envoy proxy configuration]
 *  - Within a line every fix release may follow any other. No version promises a way back to an earlier line, and none
 * from Enterprise to Community: a server that meets an entry it does not know does not start. (Consul's fsm/fsm.go)
 *
 * A line that is newer than this table may follow the table's newest line, with a warning.
 *
 * Where the fix releases in the table come from: 1.8 to 1.20 are the newest tags of Community Edition in the release
 * data of endoflife.date; 1.21.5, 1.22.7, 2.0.4 and 2.1.0 are tags of hashicorp/consul in use in public files; of
 * Enterprise 1.18.12, 1.19.10 and 1.20.8 are in the list of releases.hashicorp.com, 1.21.7 in the documentation. Looked
 * up in December 2026. For the other lines Enterprise is taken to have the same number, since both were released
 * together.
 */
#ifndef CONSUL_DEPLOY_UPGRADE_PATH_H
#define CONSUL_DEPLOY_UPGRADE_PATH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct upgrade_version {
	int64_t major;
	int64_t minor;
	int64_t fix; /* -1: not told, as in a tag "2.1" */
	bool enterprise;
};

/* More than the way from the oldest known line to the newest has. */
#define UPGRADE_STEPS_MAX 24

enum upgrade_verdict {
	UPGRADE_ALLOWED,      /* in one step */
	UPGRADE_TOO_FAR,      /* in several */
	UPGRADE_TOO_OLD,      /* no way is known from so old a version */
	UPGRADE_BACK,         /* to an earlier line */
	UPGRADE_TO_COMMUNITY, /* from Enterprise */
};

struct upgrade_path {
	enum upgrade_verdict verdict;
	/* The versions on the way, the target last. None but for UPGRADE_ALLOWED and UPGRADE_TOO_FAR. */
	struct upgrade_version steps[UPGRADE_STEPS_MAX];
	size_t count;
};

/*
 * From servers that run versions from oldest to newest (the same, unless an upgrade was stopped half way) to target. A
 * half-finished upgrade is finished first. every_line: no step passes over a line.
 */
void upgrade_path_find(const struct upgrade_version *oldest, const struct upgrade_version *newest,
                       const struct upgrade_version *target, bool every_line, struct upgrade_path *ret_path);

/* What speaks against a version that may follow from: a clause; NULL: nothing. Static. */
const char *upgrade_warning(const struct upgrade_version *from, const struct upgrade_version *target);

/* Which lines may follow at once where oldest and newest run: "1.14 to 1.16", "2.1 or newer". New string. */
char *upgrade_followers(const struct upgrade_version *oldest, const struct upgrade_version *newest)
    __attribute__((warn_unused_result));

/* -1, 0, 1: by line, then fix release (one that is not told is the newest). Editions are not compared. */
int upgrade_version_compare(const struct upgrade_version *a, const struct upgrade_version *b);
bool upgrade_version_same_line(const struct upgrade_version *a, const struct upgrade_version *b);

/* Reads "1.8.7", "v1.18.0+ent", "2.1", "1.21.7-ent". False, and nothing is set: it is no version. */
bool upgrade_version_read(const char *text, struct upgrade_version *ret_version);

/* "1.21.7+ent", "2.1"; a new string. */
char *upgrade_version_text(const struct upgrade_version *version) __attribute__((warn_unused_result));

/*
 * The version that the name of an image tells, by its tag. False: it tells none ("latest", a digest alone, a private
 * tag). A repository with "enterprise" in its name has that edition, whatever the tag says.
 */
bool upgrade_image_version(const char *image, struct upgrade_version *ret_version);

/*
 * Returns the name of the image in another version, as a new string. The image's tag must contain a version. Only that
 * number changes ("v2.1.0-ent" becomes "v1.21.7-ent"), and a digest is removed. The repository is kept, except that
 * Docker's discontinued "consul" becomes "hashicorp/consul" for versions after 1.15.
 */
char *upgrade_image_at(const char *image, const struct upgrade_version *version) __attribute__((warn_unused_result));

/*
 * The image that the user means: a version alone ("1.21", "v1.21.7-ent") is that version of the image like; anything
 * else is the name of an image. New string; NULL for NULL.
 */
char *upgrade_image_for(const char *given, const char *like) __attribute__((warn_unused_result));

#endif
