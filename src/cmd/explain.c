/* Implements `explain`, which prints a page of the manual, or explains a finding, a cure or a term. */
#include "cmd/cli/manual.h"
#include "cmd/cli/pager.h"
#include "cmd/cmd.h"

#include "consul/health/cure.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"
#include "util/table.h"

enum explain_output { EXPLAIN_TEXT, EXPLAIN_JSON };

struct explain_options {
	enum explain_output output;
};

static const char *const output_choices[] = { "", "json", NULL };

static const struct option option_table[] = {
	OPTION(struct explain_options, output, OPTION_CHOICE, "output", .letter = 'o', .choices = output_choices,
	       .default_text = "", .value_name = "json", .wrong_choice = CMD_WRONG_OUTPUT("json"),
	       .help = "Output format. One of: (json)."),
	{ 0 },
};

/*
 * Refers to one topic, which is a page of the manual, a finding, a cure, or a glossary term. The other members are
 * NULL. The pointers are borrowed.
 */
struct subject {
	const struct manual_page *page;
	const struct finding_kind *kind;
	const struct cure *cure;
	const struct glossary_word *word;
};

/* Holds the topics that the user requested. */
struct selection {
	struct subject *subjects;
	size_t count;
};

static const enum term_style severity_styles[] = {
	[SEVERITY_INFO] = TERM_PLAIN,
	[SEVERITY_WARNING] = TERM_YELLOW,
	[SEVERITY_DEGRADED] = TERM_YELLOW,
	[SEVERITY_CRITICAL] = TERM_RED,
};

static int unknown_subject(const struct cmd_context *context, const char *word, struct err *err)
{
	_cleanup_strv_ struct strv names = STRV_INIT, suggestions = STRV_INIT;
	_cleanup_free_ char *message = xasprintf("unknown topic \"%s\"", word);

	if (cmd_find(context->program, word)) {
		err_set(err, ERR_USAGE, "%s", message);
		return err_hint(err, "'%s %s --help' explains the command.", context->program->name, word);
	}
	for (const struct manual_page *page = manual_pages(); page->name; page++)
		strv_add(&names, page->name);
	for (const struct finding_kind *kind = finding_kinds; kind->code; kind++) {
		strv_add(&names, kind->code);
		strv_add(&names, kind->name);
	}
	for (const struct cure *cure = cures; cure->name; cure++)
		strv_add_once(&names, cure->name);
	for (const struct glossary_word *entry = glossary; entry->name; entry++)
		strv_add(&names, entry->name);
	if (names.count > 0)
		cmd_suggest(word, (const char *const *)names.items, &suggestions);
	cmd_unknown(err, message, &suggestions);
	return err_hint(err, "'%s' lists all topics.", context->title);
}

static int select_operands(const struct cmd_context *context, struct selection *selection, struct err *err)
{
	const struct strv *operands = &context->words->operands;

	for (size_t i = 0; i < operands->count; i++) {
		struct subject subject = { .page = manual_find(operands->items[i]),
			                   .kind = finding_kind_find(operands->items[i]),
			                   .cure = cure_find(operands->items[i]),
			                   .word = glossary_find(operands->items[i]) };

		if (!subject.page && !subject.kind && !subject.cure && !subject.word)
			return unknown_subject(context, operands->items[i], err);
		*ARRAY_PUSH(selection->subjects, selection->count) = subject;
	}
	if (operands->count == 0)
		for (const struct finding_kind *kind = finding_kinds; kind->code; kind++)
			ARRAY_PUSH(selection->subjects, selection->count)->kind = kind;
	return 0;
}

static void add_findings(const struct term *term, struct buf *out)
{
	static const struct table_column columns[] = {
		{ .title = "CODE" },
		{ .title = "NAME", .priority = 1 },
		{ .title = "SEVERITY" },
		{ .title = "MEANING", .shortest = 20 },
	};
	_cleanup_table_ struct table *table = table_new(columns, ARRAY_SIZE(columns));

	for (const struct finding_kind *kind = finding_kinds; kind->code; kind++) {
		table_add_styled(table, TERM_BOLD, kind->code);
		table_add(table, kind->name);
		table_add_styled(table, severity_styles[kind->severity], severity_name(kind->severity));
		table_add(table, kind->title);
	}
	table_render(table, term, true, out);
}

static void add_pages(const struct term *term, struct buf *out)
{
	static const struct table_column columns[] = { { .title = "PAGE" }, { .title = "CONTENT", .shortest = 20 } };
	_cleanup_table_ struct table *table = table_new(columns, ARRAY_SIZE(columns));

	for (const struct manual_page *page = manual_pages(); page->name; page++) {
		_cleanup_free_ char *title = manual_title(page);

		table_add_styled(table, TERM_BOLD, page->name);
		table_add(table, title);
	}
	table_render(table, term, true, out);
}

static void add_words(const struct cmd_context *context, struct buf *out)
{
	const struct term *term = &context->output_term;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL, *text = NULL;

	for (const struct glossary_word *word = glossary; word->name; word++)
		strv_add(&names, word->name);
	list = strv_join(&names, ", ", " and ");
	text = xasprintf("Glossary terms: %s.\nUse \"%s TOPIC\" to read about a page, finding or term.", list,
	                 context->title);
	buf_addc(out, '\n');
	term_add_wrapped(out, text, term_prose_width(term), "");
	buf_addc(out, '\n');
}

/*
 * Appends the text with word wrapping. Indented lines are meant to be pasted, so they are not wrapped, except that a
 * long kubectl command is continued with a backslash.
 */
static void add_explanation(const char *text, const struct term *term, struct buf *out)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;

	strv_split(&lines, text, '\n');
	for (size_t i = 0; i < lines.count; i++) {
		const char *line = lines.items[i];
		const size_t margin = strspn(line, " ");
		_cleanup_free_ char *indent = xasprintf("%.*s  ", (int)margin, line);

		if (margin > 0 && str_starts_with(line + margin, "kubectl "))
			term_add_command(out, line, 0, term->width, indent);
		else if (margin > 0)
			buf_adds(out, line);
		else
			term_add_wrapped(out, line, term_prose_width(term), "");
		buf_addc(out, '\n');
	}
}

static void add_kind(const struct finding_kind *kind, const struct term *term, struct buf *out)
{
	_cleanup_free_ char *title = term_text(term, kind->title);
	_cleanup_free_ char *explanation = term_text(term, kind->explanation);

	term_add_styled(out, term, TERM_BOLD, kind->code);
	buf_addf(out, "  %s  ", kind->name);
	term_add_styled(out, term, severity_styles[kind->severity], severity_name(kind->severity));
	buf_addc(out, '\n');
	term_add_styled(out, term, TERM_BOLD, title);
	buf_adds(out, "\n\n");
	add_explanation(explanation, term, out);
}

static void add_topic(const char *name, const char *title, const char *text, const struct term *term, struct buf *out)
{
	_cleanup_free_ char *shown_title = term_text(term, title), *shown_text = term_text(term, text);

	term_add_styled(out, term, TERM_BOLD, name);
	buf_addf(out, "\n%s\n\n", shown_title);
	add_explanation(shown_text, term, out);
}

static void print_text(const struct cmd_context *context, const struct selection *selection)
{
	const struct term *term = &context->output_term;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	if (context->words->operands.count == 0) {
		add_pages(term, &out);
		buf_addc(&out, '\n');
		add_findings(term, &out);
		add_words(context, &out);
	}
	for (size_t i = 0; context->words->operands.count > 0 && i < selection->count; i++) {
		const struct subject *subject = &selection->subjects[i];

		if (i > 0)
			buf_addc(&out, '\n');
		if (subject->page)
			manual_show(subject->page, term, &out);
		else if (subject->kind)
			add_kind(subject->kind, term, &out);
		else if (subject->cure)
			add_topic(subject->cure->name, subject->cure->title, subject->cure->text, term, &out);
		else
			add_topic(subject->word->name, subject->word->title, subject->word->text, term, &out);
	}
	pager_print(context, buf_text(&out));
}

static cJSON *topic_json(const char *name, const char *title, const char *text)
{
	return json_object("name", json_string(name), "title", json_string(title), "explanation", json_string(text),
	                   NULL);
}

static cJSON *subject_json(const struct subject *subject)
{
	const struct finding_kind *kind = subject->kind;
	const struct glossary_word *word = subject->word;

	if (subject->page) {
		_cleanup_free_ char *title = manual_title(subject->page);

		return topic_json(subject->page->name, title, subject->page->text);
	}
	if (subject->cure)
		return topic_json(subject->cure->name, subject->cure->title, subject->cure->text);
	if (!kind)
		return topic_json(word->name, word->title, word->text);
	return json_object("code", json_string(kind->code), "name", json_string(kind->name), "severity",
	                   json_string(severity_name(kind->severity)), "title", json_string(kind->title), "explanation",
	                   json_string(kind->explanation), NULL);
}

static void print_json(const struct cmd_context *context, const struct selection *selection)
{
	cJSON *items = json_array(NULL);

	for (size_t i = 0; i < selection->count; i++)
		cJSON_AddItemToArray(items, subject_json(&selection->subjects[i]));
	cmd_print_json(context, json_object("apiVersion", json_string("kubectl-consul/v1"), "kind",
	                                    json_string("FindingKindList"), "items", items, NULL));
}

static int run_explain(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct explain_options *options = context->options;
	struct selection selection = { 0 };
	int result = select_operands(context, &selection, err);

	(void)ret_exit_code;
	if (result == 0 && options->output == EXPLAIN_JSON)
		print_json(context, &selection);
	else if (result == 0)
		print_text(context, &selection);
	free(selection.subjects);
	return result;
}

const struct command cmd_explain = {
	.name = "explain",
	.group = "Other Commands",
	.summary = "Show the manual, or explain a finding or a term",
	.operands = "[TOPIC...]",
	.operands_max = SIZE_MAX,
	.operand = COMPLETE_TOPIC,
	.options = option_table,
	.options_size = sizeof(struct explain_options),
	.run = run_explain,
};
