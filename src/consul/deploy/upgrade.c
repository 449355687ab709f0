#include "consul/deploy/upgrade.h"

#include <stdlib.h>
#include <string.h>

#include "consul/deploy/upgrade_path.h"
#include "consul/manifest/image_reference.h"
#include "util/mem.h"

/* What the servers run. */
struct running {
	struct upgrade_version oldest;
	struct upgrade_version newest;
	size_t count; /* of servers that report a version */
	bool any;     /* some server runs, whether it reports one or not */
	const char
	    *other_tag; /* an image whose tag names another version than its server reports; NULL: none. Borrowed */
	char *other_version; /* the version that this server reports */
	bool edition_untold; /* Enterprise runs from images whose names do not tell it */
};

void upgrade_release(struct upgrade *upgrade)
{
	free(upgrade->image);
	free(upgrade->refusal);
	free(upgrade->warning);
	free(upgrade->from);
	strv_release(&upgrade->images);
	strv_release(&upgrade->versions);
	*upgrade = (struct upgrade)UPGRADE_INIT;
}

/* ---------------------------------------------------------------------------------------- what runs */

static bool is_same_repository(const char *a, const char *b)
{
	size_t length = image_reference_repository_length(a);

	return length == image_reference_repository_length(b) && strncmp(a, b, length) == 0;
}

/* Compares the tag with the version, in the repository of the new image only: others may number differently. */
static void compare_with_tag(const struct server *server, const struct upgrade_version *version, const char *new_image,
                             struct running *running)
{
	const char *image = server->container ? server->container->image : NULL;
	struct upgrade_version told;
	bool tells;

	if (!image || !is_same_repository(image, new_image))
		return;
	tells = upgrade_image_version(image, &told);
	running->edition_untold |= version->enterprise && !(tells && told.enterprise);
	if (!tells || running->other_tag || upgrade_version_same_line(&told, version))
		return;
	running->other_tag = image;
	running->other_version = upgrade_version_text(version);
}

static void add_version(const struct upgrade_version *version, struct running *running)
{
	if (running->count == 0 || upgrade_version_compare(version, &running->oldest) < 0)
		running->oldest = *version;
	if (running->count == 0 || upgrade_version_compare(version, &running->newest) > 0)
		running->newest = *version;
	running->count++;
}

/* If a live server does not answer, its version is in the other servers' member lists. */
static void read_versions(const struct assessment *assessment, const char *new_image, struct running *running)
{
	ARRAY_FOR_EACH (status, assessment->servers, assessment->server_count) {
		const struct server *server = status->server;
		struct upgrade_version version;

		running->any |= server->container && server->container->running;
		if (!server->has_pod || (!server->view.self_known && status->member != MEMBER_ALIVE) ||
		    !upgrade_version_read(status->version, &version))
			continue;
		add_version(&version, running);
		/* A member list may still show the former pod's server. */
		if (server->view.self_known)
			compare_with_tag(server, &version, new_image, running);
	}
}

/* -------------------------------------------------------------------------------------------- saying */

static void refuse(enum upgrade_verdict verdict, const struct running *running, const struct upgrade_version *target,
                   struct upgrade *upgrade)
{
	_cleanup_free_ char *oldest = upgrade_version_text(&running->oldest);
	_cleanup_free_ char *newest = upgrade_version_text(&running->newest), *to = upgrade_version_text(target);

	switch (verdict) {
	case UPGRADE_ALLOWED:
		break;
	case UPGRADE_TOO_FAR:
		upgrade->refusal = xasprintf("Consul %s cannot be upgraded to %s in one step", oldest, to);
		if (running->count > 1)
			upgrade->risk = "if a newer server becomes the leader too early, the older ones may crash, and "
			                "writes may stop until they are replaced";
		break;
	case UPGRADE_TOO_OLD:
		upgrade->refusal = xasprintf("no supported upgrade from Consul %s to %s is known", oldest, to);
		upgrade->advice = "Consul's documentation describes upgrades from versions before 1.8";
		break;
	case UPGRADE_BACK:
		upgrade->refusal = xasprintf("Consul %s cannot be downgraded to %s", newest, to);
		upgrade->advice =
		    "servers may not start with data of a newer Consul; the supported way back is a snapshot "
		    "from before the upgrade, restored into a new cluster";
		break;
	case UPGRADE_TO_COMMUNITY:
		upgrade->refusal =
		    xasprintf("Consul Enterprise %s cannot be replaced by Community Edition %s", newest, to);
		upgrade->advice = "servers of Community Edition do not start with data that only Enterprise knows";
		break;
	}
}

static char *untold_warning(const char *image, const struct running *running)
{
	_cleanup_free_ char *allowed = NULL;

	if (running->count == 0)
		return xasprintf(
		    "no server reports its version: it is unknown whether an upgrade to \"%s\" is supported", image);
	allowed = upgrade_followers(&running->oldest, &running->newest);
	if (running->other_tag)
		return xasprintf(
		    "the image tags are not versions of Consul: \"%s\" runs Consul %s. Check that \"%s\" has Consul %s",
		    running->other_tag, running->other_version, image, allowed);
	return xasprintf("\"%s\" does not name a version. Check that it has Consul %s", image, allowed);
}

static char *warning_of(const struct upgrade_version *from, const struct upgrade_version *target)
{
	const char *why = upgrade_warning(from, target);
	_cleanup_free_ char *before = upgrade_version_text(from), *after = upgrade_version_text(target);

	return why ? xasprintf("Consul %s to %s: %s", before, after, why) : NULL;
}

static void add_steps(const struct upgrade_path *path, const char *image, struct upgrade *upgrade)
{
	for (size_t i = 0; i < path->count; i++) {
		bool is_last = i + 1 == path->count;

		strv_take(&upgrade->versions, upgrade_version_text(&path->steps[i]));
		strv_take(&upgrade->images, is_last ? xstrdup(image) : upgrade_image_at(image, &path->steps[i]));
	}
}

static void judge(const struct running *running, const char *image, struct upgrade *upgrade)
{
	struct upgrade_version target;
	struct upgrade_path path;

	if (running->count == 0 || running->other_tag || !upgrade_image_version(image, &target)) {
		/* Without a running server there is nothing to upgrade. */
		if (running->any)
			upgrade->warning = untold_warning(image, running);
		return;
	}
	target.enterprise |= running->edition_untold;
	upgrade_path_find(&running->oldest, &running->newest, &target, &path);
	add_steps(&path, image, upgrade);
	refuse(path.verdict, running, &target, upgrade);
	upgrade->warning = warning_of(&running->oldest, &target);
}

void upgrade_judge(const struct assessment *assessment, const char *image, struct upgrade *ret_upgrade)
{
	struct running running = { 0 };

	read_versions(assessment, image, &running);
	ret_upgrade->image = xstrdup(image);
	if (running.count > 0) {
		ret_upgrade->from = upgrade_version_text(&running.oldest);
		ret_upgrade->mixed = !upgrade_version_same_line(&running.oldest, &running.newest);
	}
	judge(&running, image, ret_upgrade);
	free(running.other_version);
}

void upgrade_judge_data(const char *former_image, const char *image, struct upgrade *ret_upgrade)
{
	struct running running = { .any = true };
	struct upgrade_version version;

	ret_upgrade->image = xstrdup(image);
	ret_upgrade->of_data = true;
	if (upgrade_image_version(former_image, &version)) {
		add_version(&version, &running);
		ret_upgrade->from = upgrade_version_text(&version);
	}
	judge(&running, image, ret_upgrade);
}

char *upgrade_way(const struct upgrade *upgrade)
{
	const struct strv *versions = &upgrade->versions;
	_cleanup_free_ char *list = NULL;
	struct strv later;

	if (versions->count < 2)
		return versions->count == 0 ? NULL : xasprintf("Consul %s to %s", upgrade->from, versions->items[0]);
	later = (struct strv){ .items = versions->items + 1, .count = versions->count - 1 };
	list = strv_join(&later, ", ", " and ");
	return xasprintf("Consul %s to %s, then to %s", upgrade->from, versions->items[0], list);
}
