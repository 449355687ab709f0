/* The manual's pages: they can be shown everywhere, and what they say to type exists. include/cmd/cli/manual.h. */
#include <criterion/criterion.h>

#include <ctype.h>
#include <unistd.h>

#include "cmd/cmd.h"
#include "cmd/cli/roff.h"
#include "cmd/cli/manual.h"
#include "consul/health/cure.h"
#include "util/file.h"
#include "util/mem.h"
#include "consul/model/settings/shell_parse.h"
#include "util/str.h"

#define COMMANDS_MAX 64
#define PAGES_DIR    "src/manual"

static const struct manual_page sample = {
	"sample",
	"# A title\n\nA paragraph of\ntwo lines: see [scale](scale.md) or [a\nfile](../a/b.md).\n\n"
	"- first\n  goes on\n- second\n\n1. numbered\n\n    code  --x\n\n    more\n\n"
	"## More, `quoted`\n\n| to | option |\n| --- | --- |\n| go | `-f A` |\n| stand still | `--wait` |\n",
};

Test(manual, a_page_in_a_terminal)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;

	manual_show(&sample, &(struct term){ .utf8 = true }, &out);
	cr_expect_str_eq(buf_text(&out),
	                 "A title\n\nA paragraph of two lines: see `kubectl consul explain scale` or a file.\n\n"
	                 "- first goes on\n- second\n1. numbered\n\n    code  --x\n\n    more\n\n"
	                 "MORE, `QUOTED`\n\n"
	                 "TO            OPTION\ngo            -f A\nstand still   --wait\n");
}

static const struct manual_page with_subsection = {
	"sample",
	"# A title\n\n### A subsection\n\n**Note:** Keep `**`. See [Holds](backup.md#holds) and [Limits](#limits).\n",
};

Test(manual, a_terminal_shows_subsections_emphasis_and_anchors_without_markup)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;

	manual_show(&with_subsection, &(struct term){ .utf8 = true }, &out);
	cr_expect_str_eq(buf_text(&out),
	                 "A title\n\nA subsection\n\n"
	                 "Note: Keep `**`. See \"Holds\" (`kubectl consul explain backup`) and \"Limits\".\n");
}

Test(manual, a_man_page_shows_subsections_emphasis_and_anchors_without_markup)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;

	man_topic(&with_subsection, "1.2.3", "2026-11-23", &out);
	cr_expect_not_null(strstr(buf_text(&out), "\n.SS \"A subsection\"\nNote: Keep"), "%s", buf_text(&out));
	cr_expect_not_null(strstr(buf_text(&out), "(kubectl\\-consul\\-backup(7))"), "%s", buf_text(&out));
}

Test(manual, the_last_column_of_a_table_is_wrapped)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;

	manual_add_table("| a | b |\n| --- | --- |\n| one | some words that need more than a line |\n", 30, &out);
	cr_expect_str_eq(buf_text(&out), "A     B\none   some words that need\n      more than a line\n");
}

Test(manual, code_within_the_prose_of_a_table_keeps_its_backquotes)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;

	manual_add_table("| a | b |\n| --- | --- |\n| `one` | run `client` again |\n", 30, &out);
	cr_expect_str_eq(buf_text(&out), "A     B\none   run `client` again\n");
}

Test(manual, a_page_as_a_man_page)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;

	man_topic(&sample, "1.2.3", "2026-11-23", &out);
	cr_expect_str_eq(
	    buf_text(&out),
	    ".TH KUBECTL\\-CONSUL\\-SAMPLE 7 2026-11-23 \"kubectl\\-consul 1.2.3\" \"kubectl consul Manual\"\n"
	    ".SH NAME\nkubectl\\-consul\\-sample \\- A title\n"
	    ".SH DESCRIPTION\n"
	    "A paragraph of two lines: see kubectl\\-consul\\-scale(7) or a file.\n"
	    ".IP \\(bu 3\nfirst goes on\n.IP \\(bu 3\nsecond\n.IP 1. 3\nnumbered\n"
	    ".PP\n.nf\n    code  \\-\\-x\n\\&\n    more\n.fi\n"
	    ".SH \"MORE, \\(gaQUOTED\\(ga\"\n"
	    ".nf\nTO            OPTION\ngo            \\-f A\nstand still   \\-\\-wait\n.fi\n"
	    ".SH SEE ALSO\n.BR kubectl\\-consul (1)\n");
}

Test(manual, no_line_of_a_man_page_is_long_after_escaping)
{
	const struct manual_page page = { "sample",
		                          "# A title\n\n`a`, `b`, `c`, `d`, `e`, `f`, `g`, `h`, `i`, `j`, `k`\n" };
	_cleanup_buf_ struct buf out = BUF_TEXT;
	_cleanup_strv_ struct strv lines = STRV_INIT;

	man_topic(&page, "1.2.3", "2026-11-23", &out);
	strv_split(&lines, buf_text(&out), '\n');
	for (size_t i = 1; i < lines.count; i++)
		cr_expect_leq(strlen(lines.items[i]), 80, "%s", lines.items[i]);
}

Test(manual, a_screen_has_all_columns_of_a_man_page)
{
	const struct manual_page page = { "sample", "# A title\n\n    $ a\n    b\n" };
	_cleanup_buf_ struct buf out = BUF_TEXT;

	man_topic(&page, "1.2.3", "2026-11-23", &out);
	cr_expect_not_null(strstr(buf_text(&out), "\n.in 0\n.nf\n    $ a\n    b\n.fi\n.in\n"), "%s", buf_text(&out));
}

Test(manual, each_embedded_page_equals_its_file)
{
	for (const struct manual_page *page = manual_pages(); page->name; page++) {
		_cleanup_free_ char *path = xasprintf(PAGES_DIR "/%s.md", page->name);
		_cleanup_buf_ struct buf file = BUF_TEXT;
		_cleanup_err_ struct err err = ERR_INIT;

		cr_assert_eq(file_read(path, &file, &err), 0, "%s", err.message);
		cr_expect(str_equal(page->text, buf_text(&file)), "%s", path);
	}
}

Test(manual, each_page_fits_a_terminal)
{
	cr_assert_not_null(manual_pages()[0].name);
	for (const struct manual_page *page = manual_pages(); page->name; page++) {
		_cleanup_buf_ struct buf out = BUF_TEXT;
		_cleanup_strv_ struct strv lines = STRV_INIT;

		cr_expect(str_starts_with(page->text, "# "), "%s", page->name);
		manual_show(page, &(struct term){ 0 }, &out); /* only ASCII */
		strv_split(&lines, buf_text(&out), '\n');
		for (size_t i = 0; i < lines.count; i++) {
			size_t length = strlen(lines.items[i]);

			cr_expect_leq(length, TERM_PROSE_WIDTH, "%s: %s", page->name, lines.items[i]);
			cr_expect(length == 0 || lines.items[i][length - 1] != ' ', "%s: %s", page->name,
			          lines.items[i]);
		}
		cr_expect_null(strstr(buf_text(&out), "]("), "%s: a link is no line of text", page->name);
	}
}

/* man(1) indents text by 7 of 80 columns, but for what the program prints. */
Test(manual, each_page_fits_a_man_page)
{
	for (const struct manual_page *page = manual_pages(); page->name; page++) {
		_cleanup_free_ char *linked = manual_linked(page, "kubectl-consul-", "(7)");
		const char *text = linked;
		struct manual_part part;

		while (manual_next(&text, &part)) {
			_cleanup_buf_ struct buf table = BUF_TEXT;
			_cleanup_strv_ struct strv lines = STRV_INIT;

			if (part.kind == MANUAL_TABLE)
				manual_add_table(part.text, MAN_WIDTH, &table);
			if (part.kind == MANUAL_TABLE || part.kind == MANUAL_CODE)
				strv_split(&lines, part.kind == MANUAL_TABLE ? buf_text(&table) : part.text, '\n');
			for (size_t i = 0; i < lines.count; i++)
				cr_expect_leq(term_text_width(lines.items[i]),
				              str_starts_with(part.text, "    $ ") ? 80 : MAN_WIDTH, "%s: %s",
				              page->name, lines.items[i]);
			manual_part_release(&part);
		}
	}
}

Test(manual, no_name_means_two_things)
{
	for (const struct manual_page *page = manual_pages(); page->name; page++) {
		cr_expect_null(finding_kind_find(page->name), "%s", page->name);
		cr_expect_null(glossary_find(page->name), "%s", page->name);
		cr_expect_null(cure_find(page->name), "%s", page->name);
		cr_expect_eq(manual_find(page->name), page);
	}
	for (const struct glossary_word *word = glossary; word->name; word++)
		cr_expect_null(cure_find(word->name), "%s", word->name);
}

/* ------------------------------------------------------------------------------------------- links */

/* Returns whether a heading of the page has this anchor, as GitHub derives it from the heading. */
static bool has_anchor(const char *page, const char *anchor)
{
	while (*page) {
		_cleanup_free_ char *line = str_next_line(&page);
		_cleanup_buf_ struct buf derived = BUF_TEXT;

		if (*line != '#')
			continue;
		for (const char *at = line + strspn(line, "# "); *at; at++)
			if (isalnum((unsigned char)*at) || strchr(" -_", *at))
				buf_addc(&derived, *at == ' ' ? '-' : (char)tolower((unsigned char)*at));
		if (str_equal(buf_text(&derived), anchor))
			return true;
	}
	return false;
}

static void expect_links(const char *path)
{
	_cleanup_buf_ struct buf page = BUF_TEXT;
	_cleanup_err_ struct err err = ERR_INIT;
	const char *slash = strrchr(path, '/');

	cr_assert_eq(file_read(path, &page, &err), 0, "%s", err.message);
	for (const char *link = buf_text(&page); (link = strstr(link, "]("));) {
		size_t length = strcspn(link += 2, ")#");
		_cleanup_free_ char *target =
		    length == 0 ? xstrdup(path)
		                : xasprintf("%.*s%.*s", slash ? (int)(slash + 1 - path) : 0, path, (int)length, link);
		_cleanup_free_ char *anchor =
		    link[length] == '#' ? xstrndup(link + length + 1, strcspn(link + length + 1, ")")) : NULL;
		_cleanup_buf_ struct buf linked = BUF_TEXT;

		if (str_starts_with(link, "https://"))
			continue;
		cr_expect_eq(access(target, F_OK), 0, "%s: there is no file %s", path, target);
		if (anchor && file_read(target, &linked, &err) == 0)
			cr_expect(has_anchor(buf_text(&linked), anchor), "%s: %s has no heading #%s", path, target,
			          anchor);
		err_release(&err);
	}
}

Test(manual, links_lead_somewhere)
{
	expect_links("README.md");
	expect_links("src/README.md");
	expect_links("src/consul/health/README.md");
	expect_links(".github/CONTRIBUTING.md");
	expect_links(".github/development.md");
	expect_links(".github/release.md");
	for (const struct manual_page *page = manual_pages(); page->name; page++) {
		_cleanup_free_ char *path = xasprintf(PAGES_DIR "/%s.md", page->name);

		expect_links(path);
	}
}

/* ---------------------------------------------------------------------------------------- commands */

static int do_nothing(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	(void)context;
	(void)ret_exit_code;
	(void)err;
	return 0;
}

/* Parses words as the program does. A command that is only mentioned may lack its operands. */
static void expect_command(const char *place, char *const *words, bool mentioned)
{
	struct command copies[COMMANDS_MAX];
	const struct command *commands[COMMANDS_MAX + 1] = { NULL };
	const struct program program = { .name = "kubectl consul", .description = "", .commands = commands };
	_cleanup_err_ struct err err = ERR_INIT;
	FILE *output = fopen("/dev/null", "w");
	struct cmd_environment environment = { 0 };
	struct cmd_context context = {
		.program = &program, .environment = &environment, .output = output, .messages = output
	};
	int exit_code;

	for (size_t i = 0; cmd_commands[i]; i++) {
		cr_assert_lt(i, COMMANDS_MAX);
		copies[i] = *cmd_commands[i];
		copies[i].run = do_nothing;
		copies[i].fail = NULL;
		copies[i].operands_min = mentioned ? 0 : copies[i].operands_min;
		commands[i] = &copies[i];
	}
	cr_expect_eq(cmd_dispatch(&context, words, &exit_code, &err), 0, "%s: %s …: %s", place, words[0], err.message);
	fclose(output);
}

static const char *no_variable(void *context, const char *name)
{
	(void)context;
	(void)name;
	return NULL;
}

/* Every `kubectl consul` in a script. Returns how many there are. */
static size_t expect_script(const char *place, const char *text, bool mentioned)
{
	_cleanup_shell_script_ struct shell_script script = SHELL_SCRIPT_INIT;
	size_t count = 0;

	shell_script_read(text, no_variable, NULL, &script);
	for (size_t i = 0; i < script.count; i++) {
		char **words = script.commands[i].items;
		size_t prompt = str_equal(words[0], "$");

		if (!str_equal(words[prompt], "kubectl") || !str_equal(words[prompt + 1], "consul") ||
		    !words[prompt + 2])
			continue;
		expect_command(place, words + prompt + 2, mentioned);
		count++;
	}
	return count;
}

static bool is_option(const char *word)
{
	_cleanup_free_ char *name = xstrndup(word, strcspn(word, "="));
	bool is_long = str_starts_with(name, "--");
	const char *long_name = is_long ? name + 2 : NULL;
	char letter = is_long ? 0 : name[1];

	if (option_find(global_option_table, long_name, letter) || str_equal(long_name, "help"))
		return true;
	for (size_t i = 0; cmd_commands[i]; i++)
		if (cmd_commands[i]->options && option_find(cmd_commands[i]->options, long_name, letter))
			return true;
	return false;
}

/* What stands between backquotes: a whole command, one without "kubectl consul", or options. */
static void expect_span(const char *place, const char *span)
{
	_cleanup_strv_ struct strv words = STRV_INIT;

	if (expect_script(place, span, true) > 0)
		return;
	strv_split(&words, span, ' ');
	if (words.items[0][0] == '-') {
		for (size_t i = 0; i < words.count; i++)
			cr_expect(words.items[i][0] != '-' || !words.items[i][1] || is_option(words.items[i]), "%s: %s",
			          place, words.items[i]);
		return;
	}
	for (size_t i = 0; cmd_commands[i]; i++)
		if (str_equal(cmd_commands[i]->name, words.items[0]))
			expect_command(place, words.items, true);
}

static void expect_spans(const char *place, const char *text)
{
	while ((text = strchr(text, '`'))) {
		_cleanup_free_ char *span = xstrndup(text + 1, strcspn(text + 1, "`"));

		cr_assert_eq(text[strlen(span) + 1], '`', "%s: no end of `%s", place, span);
		expect_span(place, span);
		text += strlen(span) + 2;
	}
}

/* Returns the number of commands in code. */
static size_t expect_commands(const char *place, const char *text)
{
	struct manual_part part;
	size_t count = 0;

	while (manual_next(&text, &part)) {
		if (part.kind == MANUAL_CODE)
			count += expect_script(place, part.text, false);
		else
			expect_spans(place, part.text);
		manual_part_release(&part);
	}
	return count;
}

Test(manual, commands_and_options_exist)
{
	_cleanup_buf_ struct buf readme = BUF_TEXT;
	_cleanup_err_ struct err err = ERR_INIT;
	size_t count = 0;

	cr_assert_eq(file_read("README.md", &readme, &err), 0, "tests run in the top directory");
	cr_expect_geq(expect_commands("README.md", buf_text(&readme)), 2);
	for (const struct manual_page *page = manual_pages(); page->name; page++)
		count += expect_commands(page->name, page->text);
	cr_expect_gt(count, 20);
}
