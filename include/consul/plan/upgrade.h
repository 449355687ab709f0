/*
 * consul/plan/upgrade.h - determines whether running servers can be upgraded to another image. The functions send no
 * requests.
 *
 * The servers report their current version, and the new version is taken from the image tag
 * (consul/plan/upgrade_path.h). The tag is ignored if the new image is from the same repository as the current image,
 * and the current tag differs from the version that the servers report. For example, "company/consul:7.2" does not use
 * Consul's version numbers.
 *
 * An image without a version (only a digest, "latest", or a private tag) is allowed, with a warning that lists the
 * supported versions. Otherwise, users who pin digests could not upgrade.
 */
#ifndef CONSUL_PLAN_UPGRADE_H
#define CONSUL_PLAN_UPGRADE_H

#include <stdbool.h>

#include "consul/plan/promise.h"
#include "consul/health/assess.h"
#include "util/str.h"

/* This struct holds the result of checking an upgrade. It owns all members except advice and risk. */
struct upgrade {
	char *image;          /* The checked image, or NULL if no image was checked. */
	char *refusal;        /* Why a direct upgrade to the image is not supported, or NULL if it is. */
	const char *advice;   /* What to do instead, for a refusal without an upgrade path (static). */
	const char *risk;     /* What may happen if --force overrides the refusal (static), or NULL. */
	char *warning;        /* A warning about the upgrade that does not cause a refusal, or NULL. */
	struct strv before;   /* Sentences about what the user must verify before the next step. */
	struct strv notes;    /* Sentences about the effects of the whole upgrade on applications. */
	/*
	 * The image of each step, ending with the target. Empty if no path is known, or if --force overrides a refusal.
	 */
	struct strv images;
	struct strv versions; /* The Consul version of each step. */
	/*
	 * The oldest Consul version that the servers run, or NULL. If of_data is true, this is the version in the image
	 * tag of the deleted StatefulSet.
	 */
	char *from;
	bool mixed;           /* The servers run several minor versions, after an interrupted upgrade. */
	/*
	 * True if the StatefulSet was deleted. The new image was then checked against the version of the former image,
	 * which wrote the remaining data.
	 */
	bool of_data;
};

#define UPGRADE_INIT { .images = STRV_INIT, .versions = STRV_INIT }

/*
 * Checks whether the servers can be upgraded to image. The state must have been observed with OBSERVE_PROXIES. With
 * OBSERVE_FOR_UPGRADE, a server that is too old for its data counts as stopped. If all servers are stopped, a
 * downgrade is refused if the journal or Kubernetes shows that a later version has run, or if the journal is unread.
 * The caller releases ret_upgrade.
 */
void upgrade_judge(const struct cluster_state *state, const char *image, struct upgrade *ret_upgrade);

/*
 * Works like upgrade_judge, but for the data left by servers that ran former_image. The versions are taken from the
 * tags of both images.
 */
void upgrade_judge_data(const char *former_image, const char *image, struct upgrade *ret_upgrade);
void upgrade_release(struct upgrade *upgrade);

/*
 * Returns whether `image` may be the first to give the data another minor version. An unknown version never counts as
 * the same one. If no server reports its version, or if `state` is NULL, the data is assumed to be from data_image.
 */
bool upgrade_is_irreversible(const struct cluster_state *state, const char *data_image, const char *image);

/*
 * Returns the upgrade path as a new string, for example "Consul 1.8.7 to 1.10.12, then to 1.12.9 and 1.14.11". Returns
 * NULL if no path is known.
 */
char *upgrade_way(const struct upgrade *upgrade) __attribute__((warn_unused_result));

/* Adds a risk for each prerequisite in upgrade->before, because the plugin cannot check it. */
void upgrade_risks(const struct upgrade *upgrade, struct promises *ret);

/* Adds upgrade->warning, and the sentences in upgrade->before and upgrade->notes, to warnings. */
void upgrade_warnings(const struct upgrade *upgrade, struct strv *warnings);

#endif
