#include "consul/deploy/upgrade.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "consul/manifest/image_reference.h"
#include "util/mem.h"

/* Larger numbers, such as a date, are no version of Consul. */
enum { NUMBER_MAX = 999 };

struct line {
	int64_t major;
	int64_t minor;
};

/*
 * The lines, oldest first; where a way leads through one, its fix release is the version to use. That must be an image:
 * Consul's source has later tags (1.15.11, 1.16.7, 1.17.4) that were released for Enterprise only.
 */
static const struct {
	struct line line;
	int64_t fix;
	int64_t enterprise_fix;
	struct line to;           /* the furthest line that may follow at once; 0: any later one */
	struct line long_term_to; /* Enterprise only, and only to that very line; 0: none */
} lines[] = {
	{ { 1, 8 }, 19, 19, { 1, 10 }, { 0 } },     { { 1, 9 }, 17, 17, { 1, 10 }, { 0 } },
	{ { 1, 10 }, 12, 12, { 1, 12 }, { 0 } },    { { 1, 11 }, 11, 11, { 1, 13 }, { 0 } },
	{ { 1, 12 }, 9, 9, { 1, 14 }, { 0 } },      { { 1, 13 }, 9, 9, { 1, 15 }, { 0 } },
	{ { 1, 14 }, 11, 11, { 1, 16 }, { 0 } },    { { 1, 15 }, 10, 11, { 1, 17 }, { 1, 18 } },
	{ { 1, 16 }, 6, 7, { 1, 18 }, { 0 } },      { { 1, 17 }, 3, 4, { 1, 19 }, { 0 } },
	{ { 1, 18 }, 2, 12, { 1, 20 }, { 1, 21 } }, { { 1, 19 }, 2, 10, { 1, 21 }, { 0 } },
	{ { 1, 20 }, 6, 8, { 1, 22 }, { 0 } },      { { 1, 21 }, 5, 7, { 2, 0 }, { 0 } },
	{ { 1, 22 }, 7, 7, { 2, 0 }, { 0 } },       { { 2, 0 }, 4, 4, { 2, 1 }, { 0 } },
	{ { 2, 1 }, 0, 0, { 0 }, { 0 } },
};

/* Enterprise goes to 2.0 from this one or a later one: it is the first that takes the new licences. */
static const struct upgrade_version bridge = { 1, 21, 7, true };

/* Versions with known problems, as ranges of patch releases. */
static const struct {
	struct line line;
	int64_t first, last;
	bool on_arrival; /* from an earlier line only */
	const char *why;
} bad[] = {
	{ { 1, 10 }, 0, 11, true, "Consul documents the upgrade from 1.8 and 1.9 to 1.10.12 only" },
	{ { 1, 13 }, 0, 0, true, "1.13.0 does not load data of older versions that has mesh proxies; 1.13.9 does" },
	{ { 1, 16 }, 0, 1, false, "1.16.0 and 1.16.1 cannot restore every snapshot of a service mesh; 1.16.6 can" },
	{ { 1, 22 }, 4, 4, false, "1.22.4 cuts long answers off after 30 s, snapshots included; 1.22.7 does not" },
};

static int compare_numbers(int64_t a, int64_t b)
{
	return (a > b) - (a < b);
}

static int compare_lines(struct line a, struct line b)
{
	return a.major != b.major ? compare_numbers(a.major, b.major) : compare_numbers(a.minor, b.minor);
}

static struct line line_of(const struct upgrade_version *version)
{
	return (struct line){ version->major, version->minor };
}

int upgrade_version_compare(const struct upgrade_version *a, const struct upgrade_version *b)
{
	int lines_differ = compare_lines(line_of(a), line_of(b));

	return lines_differ ? lines_differ
	                    : compare_numbers(a->fix < 0 ? INT64_MAX : a->fix, b->fix < 0 ? INT64_MAX : b->fix);
}

bool upgrade_version_same_line(const struct upgrade_version *a, const struct upgrade_version *b)
{
	return compare_lines(line_of(a), line_of(b)) == 0;
}

/* ------------------------------------------------------------------------------------------- the way */

/* The row of this line, or else of the last known one before it. line is none before the first. */
static size_t row_of(struct line line)
{
	size_t row = 0;

	while (row + 1 < ARRAY_SIZE(lines) && compare_lines(lines[row + 1].line, line) <= 0)
		row++;
	return row;
}

static struct upgrade_version newest_of(struct line line, bool enterprise)
{
	size_t row = row_of(line);

	return (struct upgrade_version){ line.major, line.minor,
		                         enterprise ? lines[row].enterprise_fix : lines[row].fix, enterprise };
}

/* The next step from from to target, which is of a later line. */
static struct upgrade_version step_from(const struct upgrade_version *from, const struct upgrade_version *target)
{
	size_t row = row_of(line_of(from));
	struct line to = lines[row].to, long_term_to = lines[row].long_term_to, wanted = line_of(target);

	if (target->enterprise && upgrade_version_same_line(from, &bridge) &&
	    upgrade_version_compare(from, &bridge) < 0 && target->major > bridge.major)
		return bridge;
	if (target->enterprise && long_term_to.major && compare_lines(wanted, long_term_to) >= 0)
		to = long_term_to;
	if (!to.major || compare_lines(wanted, to) <= 0)
		return *target;
	return newest_of(to, target->enterprise);
}

static void find_steps(const struct upgrade_version *oldest, const struct upgrade_version *newest,
                       const struct upgrade_version *target, struct upgrade_path *path)
{
	struct upgrade_version at = *oldest;

	do {
		struct upgrade_version next = upgrade_version_same_line(&at, target) ? *target : step_from(&at, target);

		/* Servers that are further already do not go back for the others. */
		if (compare_lines(line_of(&next), line_of(newest)) < 0)
			next = *newest;
		assert(path->count < UPGRADE_STEPS_MAX);
		path->steps[path->count++] = at = next;
	} while (!upgrade_version_same_line(&at, target));
	path->steps[path->count - 1] = *target;
}

void upgrade_path_find(const struct upgrade_version *oldest, const struct upgrade_version *newest,
                       const struct upgrade_version *target, struct upgrade_path *ret_path)
{
	*ret_path = (struct upgrade_path){ 0 };
	if ((oldest->enterprise || newest->enterprise) && !target->enterprise) {
		ret_path->verdict = UPGRADE_TO_COMMUNITY;
	} else if (compare_lines(line_of(target), line_of(newest)) < 0) {
		ret_path->verdict = UPGRADE_BACK;
	} else if (compare_lines(line_of(oldest), lines[0].line) < 0 && !upgrade_version_same_line(oldest, target)) {
		ret_path->verdict = UPGRADE_TOO_OLD;
	} else {
		find_steps(oldest, newest, target, ret_path);
		ret_path->verdict = ret_path->count > 1 ? UPGRADE_TOO_FAR : UPGRADE_ALLOWED;
	}
}

const char *upgrade_warning(const struct upgrade_version *from, const struct upgrade_version *target)
{
	bool arrives = !upgrade_version_same_line(from, target);

	if (upgrade_version_compare(from, target) == 0)
		return NULL;
	for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
		if (compare_lines(bad[i].line, line_of(target)) == 0 && target->fix >= bad[i].first &&
		    target->fix <= bad[i].last && (arrives || !bad[i].on_arrival))
			return bad[i].why;
	if (!arrives && upgrade_version_compare(target, from) < 0)
		return "it is an older patch release, without the later fixes";
	if (compare_lines(line_of(target), lines[ARRAY_SIZE(lines) - 1].line) > 0 && arrives)
		return "this program does not know it yet: read its upgrade notes first";
	return NULL;
}

char *upgrade_followers(const struct upgrade_version *oldest, const struct upgrade_version *newest)
{
	struct line to = lines[row_of(line_of(oldest))].to;

	if (compare_lines(line_of(oldest), lines[0].line) < 0 || (to.major && compare_lines(line_of(newest), to) >= 0))
		return xasprintf("%" PRId64 ".%" PRId64, newest->major, newest->minor);
	if (!to.major)
		return xasprintf("%" PRId64 ".%" PRId64 " or newer", newest->major, newest->minor);
	return xasprintf("%" PRId64 ".%" PRId64 " to %" PRId64 ".%" PRId64, newest->major, newest->minor, to.major,
	                 to.minor);
}

/* --------------------------------------------------------------------------------------------- words */

/* Digits up to NUMBER_MAX, and moves on. */
static bool read_number(const char **text, int64_t *ret_number)
{
	size_t digits = strspn(*text, "0123456789");
	int64_t number = 0;

	for (size_t i = 0; i < digits && number <= NUMBER_MAX; i++)
		number = number * 10 + ((*text)[i] - '0');
	*text += digits;
	*ret_number = number;
	return digits > 0 && number <= NUMBER_MAX;
}

/* ret_rest is what follows the number: "+ent". */
static bool read_version(const char *text, struct upgrade_version *ret_version, const char **ret_rest)
{
	struct upgrade_version version = { .fix = -1 };

	if (*text == 'v')
		text++;
	if (!read_number(&text, &version.major) || *text++ != '.' || !read_number(&text, &version.minor))
		return false;
	if (*text == '.' && text[1] >= '0' && text[1] <= '9') {
		text++;
		if (!read_number(&text, &version.fix))
			return false;
	}
	/* "1.2.3.4" and "1.2x" are something else. */
	if (*text && !strchr("+-_", *text))
		return false;
	version.enterprise = strstr(text, "+ent") || strstr(text, "-ent") || strstr(text, "_ent");
	*ret_version = version;
	*ret_rest = text;
	return true;
}

bool upgrade_version_read(const char *text, struct upgrade_version *ret_version)
{
	const char *rest;

	return text && read_version(text, ret_version, &rest);
}

char *upgrade_version_text(const struct upgrade_version *version)
{
	const char *edition = version->enterprise ? "+ent" : "";

	if (version->fix < 0)
		return xasprintf("%" PRId64 ".%" PRId64 "%s", version->major, version->minor, edition);
	return xasprintf("%" PRId64 ".%" PRId64 ".%" PRId64 "%s", version->major, version->minor, version->fix,
	                 edition);
}

bool upgrade_image_version(const char *image, struct upgrade_version *ret_version)
{
	_cleanup_free_ char *tag = image_reference_tag(image);
	_cleanup_free_ char *repository = xstrndup(image, image_reference_repository_length(image));

	if (!upgrade_version_read(tag, ret_version))
		return false;
	ret_version->enterprise |= strstr(repository, "enterprise") != NULL;
	return true;
}

char *upgrade_image_at(const char *image, const struct upgrade_version *version)
{
	_cleanup_free_ char *tag = image_reference_tag(image);
	struct upgrade_version number = { version->major, version->minor, version->fix, false }, old;
	_cleanup_free_ char *text = upgrade_version_text(&number);
	const char *rest = "";
	bool told = tag && read_version(tag, &old, &rest);

	assert(told);
	return xasprintf("%.*s:%s%s%s", (int)image_reference_repository_length(image), image,
	                 told && *tag == 'v' ? "v" : "", text, rest);
}

char *upgrade_image_for(const char *given, const char *like)
{
	struct upgrade_version wanted, has;
	const char *rest;
	char *image;

	if (!given || !read_version(given, &wanted, &rest))
		return xstrdup_null(given);
	if (!*rest && upgrade_image_version(like, &has))
		return upgrade_image_at(like, &wanted);
	image = xasprintf("%.*s%s:%s", (int)image_reference_repository_length(like), like,
	                  wanted.enterprise && !strstr(like, "enterprise") ? "-enterprise" : "", given);
	/* "1.21.7+ent" is how Consul says it; a tag has no plus. */
	for (char *at = image; *at; at++)
		*at = *at == '+' ? '-' : *at;
	return image;
}

/* ------------------------------------------------------------------------- the versions of a cluster */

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
	for (size_t i = 0; i < assessment->server_count; i++) {
		const struct server_status *status = &assessment->servers[i];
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
