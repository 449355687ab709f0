#include "consul/plan/upgrade_path.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "consul/model/image_reference.h"
#include "util/mem.h"
#include "util/str.h"

/* A larger number, such as a date, is not part of a Consul version. */
enum { NUMBER_MAX = 999 };

struct line {
	int64_t major;
	int64_t minor;
};

/*
 * This table lists Consul's release lines (such as 1.15.x), oldest first. When an upgrade passes through a line, it
 * uses the patch release in `fix`, or in `enterprise_fix` for Enterprise. An image must exist for that patch release.
 * Some later tags in Consul's Git repository (1.15.11, 1.16.7, 1.17.4) cannot be used for `fix`, because they were
 * released only for Enterprise.
 */
static const struct {
	struct line line;
	int64_t fix;
	int64_t enterprise_fix;
	struct line to;           /* The newest release line that one upgrade can reach, or 0 for no limit. */
	struct line long_term_to; /* The next long-term support line, or 0. Enterprise can skip ahead to it. */
} lines[] = {
	{ { 1, 8 }, 19, 19, { 1, 10 }, { 0 } },     { { 1, 9 }, 17, 17, { 1, 10 }, { 0 } },
	{ { 1, 10 }, 12, 12, { 1, 12 }, { 0 } },    { { 1, 11 }, 11, 11, { 1, 13 }, { 0 } },
	{ { 1, 12 }, 9, 9, { 1, 14 }, { 0 } },      { { 1, 13 }, 9, 9, { 1, 15 }, { 0 } },
	{ { 1, 14 }, 11, 11, { 1, 16 }, { 0 } },    { { 1, 15 }, 10, 11, { 1, 17 }, { 1, 18 } },
	{ { 1, 16 }, 6, 7, { 1, 18 }, { 0 } },      { { 1, 17 }, 3, 4, { 1, 19 }, { 0 } },
	{ { 1, 18 }, 2, 12, { 1, 20 }, { 1, 21 } }, { { 1, 19 }, 2, 10, { 1, 21 }, { 0 } },
	{ { 1, 20 }, 6, 8, { 1, 22 }, { 0 } },      { { 1, 21 }, 4, 7, { 2, 0 }, { 0 } },
	{ { 1, 22 }, 7, 7, { 2, 0 }, { 0 } },       { { 2, 0 }, 4, 4, { 2, 1 }, { 0 } },
	{ { 2, 1 }, 0, 0, { 0 }, { 0 } },
};

/*
 * Enterprise can upgrade to 2.0 only from this version or a later one, because it is the first version that accepts the
 * new licenses.
 */
static const struct upgrade_version bridge = { 1, 21, 7, true };

/* This table lists the versions with known problems, as ranges of patch releases. */
static const struct {
	struct line line;
	int64_t first, last;
	bool on_arrival; /* The problem affects only upgrades from an earlier release line. */
	const char *why;
} bad[] = {
	{ { 1, 10 },
	  0,
	  11,
	  true,
	  "Consul's documentation covers upgrades from 1.8 and 1.9 to 1.10.12, but not to an earlier 1.10 release" },
	{ { 1, 13 },
	  0,
	  0,
	  true,
	  "1.13.0 cannot load data from an older version if the data contains mesh proxies; 1.13.9 can load such "
	  "data" },
	{ { 1, 15 },
	  0,
	  1,
	  false,
	  "1.15.0 and 1.15.1 can break a service mesh after 72 hours, when the mesh certificates expire; 1.15.10 does "
	  "not have this bug" },
	{ { 1, 16 },
	  0,
	  1,
	  false,
	  "1.16.0 and 1.16.1 can fail to restore a snapshot if the service mesh is in use; 1.16.6 does not" },
	{ { 1, 16 }, 5, 5, false, "1.16.5 can break terminating gateways; 1.16.6 does not" },
	{ { 1, 17 }, 2, 2, false, "1.17.2 can break terminating gateways; 1.17.3 does not" },
	{ { 1, 21 },
	  5,
	  5,
	  false,
	  "1.21.5 rejects KV keys that contain characters such as \":\", \"@\", \"%\" or a space; 1.21.4 and 1.22.7 "
	  "accept them" },
	{ { 1, 22 },
	  4,
	  4,
	  false,
	  "1.22.4 cuts off responses that take longer than 30 s, including snapshot downloads; 1.22.7 does not" },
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

/*
 * Returns the index of this release line in the table, or else the index of the last known line before it. line must
 * not be older than the first row.
 */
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

/*
 * Returns the next version to deploy on the upgrade path from `from` to `target`. `target` must be in a later release
 * line than `from`.
 */
static struct upgrade_version step_from(const struct upgrade_version *from, const struct upgrade_version *target,
                                        bool every_line)
{
	size_t row = row_of(line_of(from));
	struct line to = lines[row].to, long_term_to = lines[row].long_term_to, wanted = line_of(target);

	if (target->enterprise && upgrade_version_same_line(from, &bridge) &&
	    upgrade_version_compare(from, &bridge) < 0 && target->major > bridge.major)
		return bridge;
	if (target->enterprise && long_term_to.major && compare_lines(wanted, long_term_to) >= 0)
		to = long_term_to;
	if (target->enterprise && target->major > bridge.major && compare_lines(line_of(from), line_of(&bridge)) < 0 &&
	    compare_lines(to, line_of(&bridge)) > 0)
		to = line_of(&bridge);
	if (every_line && row + 1 < ARRAY_SIZE(lines))
		to = lines[row + 1].line;
	if (!to.major || compare_lines(wanted, to) <= 0)
		return *target;
	return newest_of(to, target->enterprise);
}

static void find_steps(const struct upgrade_version *oldest, const struct upgrade_version *newest,
                       const struct upgrade_version *target, bool every_line, struct upgrade_path *path)
{
	struct upgrade_version at = *oldest;

	do {
		struct upgrade_version next =
		    upgrade_version_same_line(&at, target) ? *target : step_from(&at, target, every_line);

		/*
		 * If some servers already run a newer release line (major and minor version) than this step, use their
		 * version, so that no server is downgraded.
		 */
		if (compare_lines(line_of(&next), line_of(newest)) < 0)
			next = *newest;
		assert(path->count < UPGRADE_STEPS_MAX);
		path->steps[path->count++] = at = next;
	} while (!upgrade_version_same_line(&at, target));
	path->steps[path->count - 1] = *target;
}

void upgrade_path_find(const struct upgrade_version *oldest, const struct upgrade_version *newest,
                       const struct upgrade_version *target, bool every_line, struct upgrade_path *ret_path)
{
	*ret_path = (struct upgrade_path){ 0 };
	if ((oldest->enterprise || newest->enterprise) && !target->enterprise) {
		ret_path->verdict = UPGRADE_TO_COMMUNITY;
	} else if (compare_lines(line_of(target), line_of(newest)) < 0) {
		ret_path->verdict = UPGRADE_BACK;
	} else if (compare_lines(line_of(oldest), lines[0].line) < 0 && !upgrade_version_same_line(oldest, target)) {
		ret_path->verdict = UPGRADE_TOO_OLD;
	} else {
		find_steps(oldest, newest, target, every_line, ret_path);
		ret_path->verdict = ret_path->count > 1 ? UPGRADE_TOO_FAR : UPGRADE_ALLOWED;
	}
}

const char *upgrade_warning(const struct upgrade_version *from, const struct upgrade_version *target)
{
	bool arrives = !upgrade_version_same_line(from, target);

	if (upgrade_version_compare(from, target) == 0)
		return NULL;
	for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
		if (compare_lines(bad[i].line, line_of(target)) != 0)
			continue;
		if (target->fix < bad[i].first || target->fix > bad[i].last)
			continue;
		if (arrives || !bad[i].on_arrival)
			return bad[i].why;
	}
	if (!arrives && upgrade_version_compare(target, from) < 0)
		return "the target is an older patch release, without the later fixes";
	if (compare_lines(line_of(target), lines[ARRAY_SIZE(lines) - 1].line) > 0 && arrives)
		return "the target version is newer than any Consul version that this plugin knows; read Consul's "
		       "upgrade notes for that version first";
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

/*
 * Parses a decimal number, and advances *text past it. Returns false if there are no digits or if the number exceeds
 * NUMBER_MAX.
 */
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

/* Parses a version, and sets *ret_rest to the text after the number, for example "+ent". */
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
	/* Strings such as "1.2.3.4" and "1.2x" are not versions. */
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

bool upgrade_images_share_line(const char *a, const char *b)
{
	struct upgrade_version of_a, of_b;

	if (!a || !b)
		return false;
	if (str_equal(a, b))
		return true;
	return upgrade_image_version(a, &of_a) && upgrade_image_version(b, &of_b) &&
	       upgrade_version_same_line(&of_a, &of_b);
}

/*
 * Returns the image repository that provides this version, as a new string. The Docker official image "consul" has no
 * versions after 1.15, so "hashicorp/consul" is used for later versions.
 */
static char *repository_for(const char *image, const struct upgrade_version *version)
{
	static const char *const discontinued[] = { "consul", "library/consul", "docker.io/consul",
		                                    "docker.io/library/consul", NULL };
	_cleanup_free_ char *repository = xstrndup(image, image_reference_repository_length(image));

	if (str_is_one_of(repository, discontinued) && (version->major > 1 || version->minor > 15))
		return xasprintf("%shashicorp/consul", str_starts_with(image, "docker.io/") ? "docker.io/" : "");
	return TAKE(repository);
}

char *upgrade_image_at(const char *image, const struct upgrade_version *version)
{
	_cleanup_free_ char *tag = image_reference_tag(image);
	struct upgrade_version number = { version->major, version->minor, version->fix, false }, old;
	_cleanup_free_ char *text = upgrade_version_text(&number);
	_cleanup_free_ char *repository = repository_for(image, version);
	const char *rest = "";
	bool told = tag && read_version(tag, &old, &rest);

	assert(told);
	return xasprintf("%s:%s%s%s", repository, told && *tag == 'v' ? "v" : "", text, rest);
}

char *upgrade_image_for(const char *given, const char *like)
{
	struct upgrade_version wanted, has;
	_cleanup_free_ char *repository = NULL;
	const char *rest;
	char *image;

	if (!given || !read_version(given, &wanted, &rest))
		return xstrdup_null(given);
	if (!*rest && upgrade_image_version(like, &has))
		return upgrade_image_at(like, &wanted);
	repository = repository_for(like, &wanted);
	image = xasprintf("%s%s:%s", repository, wanted.enterprise && !strstr(like, "enterprise") ? "-enterprise" : "",
	                  given);
	/* Consul reports its version as "1.21.7+ent", but an image tag cannot contain a plus sign. */
	for (char *at = image; *at; at++)
		*at = *at == '+' ? '-' : *at;
	return image;
}
