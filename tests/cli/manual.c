/*
 * A block of the manual that starts with "$ kubectl consul" shows what that command prints on a terminal. This file
 * checks the blocks that come from scripted clusters or recorded logs, and writes them for `make screens`. Every other
 * block must come from a real cluster: from tests/e2e/support/screens/screens.sh, or from tests/e2e/core/tutorial.sh
 * for the tutorial.
 *
 * The table of keys in values.md is checked and written in the same way.
 */
#include "cli.h"

#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "consul/manifest/settings.h"
#include "util/file.h"
#include "util/mem.h"
#include "util/str.h"

#define INDENT "    "
#define PROMPT INDENT "$ kubectl consul "
/* With the indent, 80. */
#define COLUMNS 76
#define WEEKS_S ((int64_t)16 * 24 * 3600)

#define WELL .version = "1.22.7", .leaves_on_term = true, .age_s = WEEKS_S
#define TLS  .deployed = true, .https = true, .verifies = true

static const struct cluster_server well[] = { { WELL }, { WELL }, { WELL }, { WELL }, { WELL } };
static const struct cluster_server crashing[] = {
	{ WELL },
	{ WELL, .agent = AGENT_DOWN, .member = 'f', .waiting = "CrashLoopBackOff", .restarts = 1, .restarted_s = 8,
	  .says = "[ERROR] agent: Error starting agent: error=\"Failed to start Raft: open /consul/data/raft/raft.db: "
	          "permission denied\"" },
	{ WELL },
};
static const struct cluster_server scaled[] = {
	{ WELL }, { WELL }, { WELL }, { WELL, .no_pod = true, .member = 'f' }, { WELL, .no_pod = true, .member = 'f' }
};
/* What a change asks before its plan: the clock, the nodes, and whether a pod is admitted. */
static const struct apiserver_route checks[] = {
	{ .path = "/version", .answer.body = "{}" },
	{ .path = "/api/v1/nodes", .answer.body = "{\"items\":[{\"metadata\":{\"name\":\"node-0\"}}]}" },
	{ .method = "POST", .path = "*/pods", .answer.body = "{}" },
	{ 0 },
};

struct screen {
	const char *page, *command;
	struct cluster_options cluster;
};

static const struct screen screens[] = {
	{ "src/manual/health.md", "health -n consul", { TLS, .servers = well, .count = 3 } },
	{ "src/manual/troubleshooting.md",
	  "health -n consul",
	  { TLS, .servers = crashing, .has_claim_uids = true, .count = 3, .leader = 3 } },
	{ "src/manual/history.md", "history servers.log", { .count = 1 } },
	{ "src/manual/reap.md", "reap -n consul --dry-run", { TLS, .servers = scaled, .count = 5, .replicas = 3 } },
	{ "src/manual/failover.md",
	  "failover -n consul --dry-run",
	  { TLS, .servers = well, .count = 3, .api.routes = checks } },
	{ "src/manual/restart.md",
	  "restart -n consul --dry-run",
	  { TLS, .servers = well, .count = 3, .api.routes = checks } },
};

/* ------------------------------------------------------------------------------------- the terminal */

/* What is on the terminal at the end, with what its live block leaves: the program moves up, and clears to the end. */
static void read_terminal(const char *output, struct strv *ret_lines)
{
	_cleanup_buf_ struct buf line = BUF_TEXT;

	for (const char *at = output; *at; at++) {
		size_t length = strspn(at + 1, "[0123456789");

		if (*at == '\n') {
			strv_add(ret_lines, buf_text(&line));
			buf_clear(&line);
		} else if (*at == '\x1b') {
			for (int up = at[1 + length] == 'A' ? atoi(at + 2) : 0; up > 0 && ret_lines->count > 0; up--) {
				free(ret_lines->items[--ret_lines->count]);
				ret_lines->items[ret_lines->count] = NULL;
			}
			at += 1 + length;
		} else if (*at != '\r') {
			buf_addc(&line, *at);
		}
	}
}

/* The command and its output, as the page has them. */
static void add_screen(const struct screen *screen, struct buf *out)
{
	static const char *const environment[] = { "NO_COLOR=1", "TZ=UTC", NULL };
	struct cluster *cluster = cluster_start(&screen->cluster);
	_cleanup_strv_ struct strv words = STRV_INIT, lines = STRV_INIT;
	_cleanup_result_ struct run_result result = { 0 };

	strv_split(&words, screen->command, ' ');
	ARRAY_FOR_EACH (word, words.items, words.count)
		if (str_ends_with(*word, ".log"))
			replace_string(word, xasprintf("tests/cli/fixtures/history/%s", *word));
	cli_run_program(cluster,
	                &(struct run_options){ .argv = (const char *const *)words.items,
	                                       .environment = environment,
	                                       .terminal = true,
	                                       .columns = COLUMNS,
	                                       .rows = 24 },
	                &result);
	cluster_stop(cluster);
	read_terminal(result.output, &lines);
	buf_addf(out, PROMPT "%s\n", screen->command);
	for (size_t i = 0; i < lines.count; i++)
		buf_addf(out, "%s%s\n", lines.items[i][0] ? INDENT : "", lines.items[i]);
}

/* ---------------------------------------------------------------------------------- the table of keys */

#define KEYS_HEADING "| Kind | Keys |"

enum key_kind { KEY_OPTION, KEY_SERVER_PODS, KEY_OTHER };

static enum key_kind kind_of(const struct setting *setting)
{
	if (setting->field.option)
		return KEY_OPTION;
	return setting->targets & SETTING_SERVERS ? KEY_SERVER_PODS : KEY_OTHER;
}

static void add_keys(const char *title, enum key_kind kind, struct buf *out)
{
	_cleanup_strv_ struct strv keys = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	FOR_EACH_SETTING (setting)
		if (kind_of(setting) == kind)
			strv_addf(&keys, "`%s`", setting->field.name);
	list = strv_join(&keys, ", ", ", ");
	buf_addf(out, "| %s | %s |\n", title, list);
}

static void add_key_table(struct buf *out)
{
	buf_adds(out, KEYS_HEADING "\n| --- | --- |\n");
	add_keys("Option keys", KEY_OPTION, out);
	add_keys("Values for the server pods", KEY_SERVER_PODS, out);
	add_keys("Other values", KEY_OTHER, out);
}

/* ------------------------------------------------------------------------------------------ the pages */

static const struct screen *find_screen(const char *page, const char *line)
{
	for (size_t i = 0; i < ARRAY_SIZE(screens); i++)
		if (str_equal(page, screens[i].page) && str_equal(line + strlen(PROMPT), screens[i].command))
			return &screens[i];
	cr_assert_fail("%s has a screen that nothing makes: %s", page, line);
	return NULL;
}

/* Returns whether a test on a real cluster generates the block that starts with this line. */
static bool is_from_real_cluster(const char *page, const char *line)
{
	const char *name = str_starts_with(page, "src/manual/") ? page + strlen("src/manual/") : page;
	_cleanup_free_ char *call = xasprintf("screen %.*s '%s'", (int)strcspn(name, "."), name, line + strlen(PROMPT));
	const char *path = "tests/e2e/support/screens/screens.sh";
	_cleanup_buf_ struct buf script = BUF_TEXT;
	_cleanup_err_ struct err err = ERR_INIT;

	if (str_equal(name, "top.md"))
		path = "tests/e2e/backup/top.sh";
	if (str_equal(name, "peering.md"))
		path = "tests/e2e/clients/peering.sh";
	cr_assert_eq(file_read(path, &script, &err), 0, "%s", err.message);
	return strstr(buf_text(&script), call) != NULL;
}

/* The page with all its screens as they are today. A block goes on until text that is not indented. Returns their
 * number. */
static size_t make_page(const char *page, const char *text, struct buf *out)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;
	size_t made = 0;

	strv_split(&lines, text, '\n');
	for (size_t i = 0; i + 1 < lines.count; i++) {
		if (str_equal(lines.items[i], KEYS_HEADING)) {
			add_key_table(out);
			made++;
			while (i + 2 < lines.count && lines.items[i + 1][0] == '|')
				i++;
			continue;
		}
		if (!str_starts_with(lines.items[i], PROMPT) || is_from_real_cluster(page, lines.items[i])) {
			buf_addf(out, "%s\n", lines.items[i]);
			continue;
		}
		add_screen(find_screen(page, lines.items[i]), out);
		made++;
		while (i + 2 < lines.count && (!lines.items[i + 1][0] || str_starts_with(lines.items[i + 1], INDENT)))
			i++;
		if (i + 2 < lines.count)
			buf_addc(out, '\n');
	}
	return made;
}

/* The first line that differs, but for seconds: "8s ago". NULL: none does. */
static const char *find_difference(const char *old, const char *new)
{
	const char *line = new;

	while (*new || *old) {
		size_t old_digits = strspn(old, "0123456789"), new_digits = strspn(new, "0123456789");

		if (old_digits > 0 && new_digits > 0 && old[old_digits] == 's' && new[new_digits] == 's') {
			old += old_digits;
			new += new_digits;
		}
		if (*old != *new)
			return line;
		line = *new == '\n' ? new + 1 : line;
		old++;
		new ++;
	}
	return NULL;
}

static void write_page(const char *page, const char *text)
{
	FILE *file = fopen(page, "w");

	cr_assert_not_null(file);
	cr_assert_geq(fputs(text, file), 0);
	cr_assert_eq(fclose(file), 0);
}

Test(manual, its_screens_are_what_the_program_prints)
{
	size_t made = 0;
	glob_t pages;

	cr_assert_eq(glob("README.md", 0, NULL, &pages), 0);
	cr_assert_eq(glob("src/manual/*.md", GLOB_APPEND, NULL, &pages), 0);
	for (size_t i = 0; i < pages.gl_pathc; i++) {
		const char *page = pages.gl_pathv[i], *difference;
		_cleanup_buf_ struct buf text = BUF_TEXT, today = BUF_TEXT;
		_cleanup_err_ struct err err = ERR_INIT;

		if (str_ends_with(page, "/tutorial.md"))
			continue;
		cr_assert_eq(file_read(page, &text, &err), 0, "%s", page);
		made += make_page(page, buf_text(&text), &today);
		difference = find_difference(buf_text(&text), buf_text(&today));
		if (difference && getenv("RENEW_SCREENS"))
			write_page(page, buf_text(&today));
		else
			cr_expect_null(difference,
			               "%s: not what the program prints: `make screens` mends it. Today:\n%.*s", page,
			               (int)strcspn(difference, "\n"), difference);
	}
	cr_assert_eq(made, ARRAY_SIZE(screens) + 1, "each screen and the table of keys have their places in the pages");
	globfree(&pages);
}
