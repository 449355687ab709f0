/*
 * consul/deploy/upgrade.h - judges whether running servers can be upgraded to another image. Pure.
 *
 * The servers report their version; the new one is in the tag of the image (consul/deploy/upgrade_path.h). The tag does not
 * count if the servers' version differs from the tag of their image, and the new image is from the same repository:
 * "company/consul:7.2" has other numbers than Consul.
 *
 * An image without a version (only a digest, "latest", a private tag) is allowed, with a warning that names the supported
 * versions. Users who pin digests could not upgrade otherwise.
 */
#ifndef CONSUL_UPGRADE_H
#define CONSUL_UPGRADE_H

#include <stdbool.h>

#include "consul/health/assess.h"
#include "util/str.h"

/* Owned, but for advice and risk. */
struct upgrade {
	char *image;          /* NULL: nothing was judged */
	char *refusal;        /* why one step to the image is not supported, a sentence; NULL: it is */
	const char *advice;   /* with a refusal without known steps: what to do instead. Static */
	const char *risk;     /* with a refusal: what may happen with --force; NULL: nothing more to say. Static */
	char *warning;        /* another risk, a sentence; NULL: none */
	struct strv before;   /* what the user must have done before the next step, which cannot be checked; sentences */
	struct strv notes;    /* what the whole way costs applications, and what of that was not checked; the same */
	struct strv images;   /* of all steps, the given image last; empty: no steps are known */
	struct strv versions; /* of the same steps */
	char *from;           /* the oldest version that the servers report; NULL: none */
	bool mixed;           /* the servers are of several minor versions: an upgrade was interrupted */
	bool of_data;         /* there is no StatefulSet to upgrade: the image is for the data that it has left */
};

#define UPGRADE_INIT { .images = STRV_INIT, .versions = STRV_INIT }

/* Judges image for the servers of a state with OBSERVE_PROXIES. The caller releases ret_upgrade. */
void upgrade_judge(const struct cluster_state *state, const char *image, struct upgrade *ret_upgrade);

/* The same for the data that servers of former_image have left, by the tags of both images. */
void upgrade_judge_data(const char *former_image, const char *image, struct upgrade *ret_upgrade);
void upgrade_release(struct upgrade *upgrade);

/* "Consul 1.8.7 to 1.10.12, then to 1.12.9 and 1.14.11"; NULL: no steps are known. New string. */
char *upgrade_way(const struct upgrade *upgrade) __attribute__((warn_unused_result));

/* Adds its warning, and the sentences of before and notes. */
void upgrade_warnings(const struct upgrade *upgrade, struct strv *warnings);

#endif
