/*
 * This file formats the findings for cmd/screen/health.h. Each root cause is shown with its evidence, its consequences
 * and the command to run next.
 */
#include "cmd/screen/health.h"

#include "consul/health/cure.h"
#include "consul/model/logs/log_lines.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

/* The text after a label such as "cause" or "next" starts in this column. */
#define LABEL_WIDTH 11
static const char label_indent[LABEL_WIDTH + 1] = "           ";

/* Without -o wide, at most this many lines of evidence are shown for each finding. */
#define EVIDENCE_SHOWN ((size_t)3)

enum form { FORM_FULL, FORM_UNDER_OTHER, FORM_CODE, FORM_TITLE, FORM_NOTE, FORM_NONE };

struct findings_screen {
	const struct findings *findings;
	const struct health_screen_options *options;
	const struct term *term;
	enum form *forms; /* How to show each finding. FORM_NONE after it has been printed. */
	struct buf *out;
};

static void add_wrapped(const struct findings_screen *screen, const char *line, const char *indent)
{
	term_add_wrapped(screen->out, line, term_prose_width(screen->term), indent);
	buf_addc(screen->out, '\n');
}

static void add_labelled(const struct findings_screen *screen, const char *label, const char *text)
{
	_cleanup_free_ char *fit = term_visible(screen->term, text);

	buf_addf(screen->out, "    %-6s ", label);
	term_finish_line(screen->out, fit, LABEL_WIDTH, term_prose_width(screen->term), label_indent);
}

static void add_command(struct buf *out, const struct term *term, const char *label, const char *text)
{
	_cleanup_free_ char *command = term_visible(term, text);

	buf_addf(out, "    %-6s ", label);
	term_add_command(out, command, LABEL_WIDTH, term->width, label_indent);
	buf_addc(out, '\n');
}

/* ---------------------------------------------------------------------------------------- one finding */

static void add_headline(const struct findings_screen *screen, const struct finding *finding)
{
	static const enum term_style styles[] = { TERM_DIM, TERM_YELLOW, TERM_YELLOW, TERM_RED };
	const struct finding_kind *kind = finding->kind;
	_cleanup_free_ char *message = term_visible(screen->term, finding->message);
	_cleanup_buf_ struct buf line = BUF_TEXT;

	if (finding_is_client_fault(finding))
		term_add_styled(&line, screen->term, TERM_RED, "fault");
	else
		term_add_styled(&line, screen->term, styles[finding_severity(finding)],
		                severity_name(finding_severity(finding)));
	buf_addf(&line, " %s  %s", kind->code, message);
	add_wrapped(screen, buf_text(&line), "    ");
}

/*
 * Returns whether two texts are equal except for details such as timestamps and addresses, which differ between quoted
 * log lines.
 */
static bool says_the_same(const char *a, const char *b)
{
	_cleanup_free_ char *first = a ? log_words_pattern(a) : NULL, *second = b ? log_words_pattern(b) : NULL;

	return str_equal(first, second);
}

static bool is_repeated(const struct finding *finding, const struct finding *other)
{
	if (finding->kind != other->kind || !finding->server || !other->server ||
	    !(finding->evidence_count > 0 ? says_the_same : str_equal)(finding->cause, other->cause))
		return false;
	/* If both findings have the same observed cause, differences in the remaining evidence do not matter. */
	if (finding->cause && finding->basis == CAUSE_SEEN)
		return true;
	for (size_t i = 0; i < other->evidence_count; i++)
		if (i >= finding->evidence_count || !says_the_same(finding->evidence[i].text, other->evidence[i].text))
			return false;
	return true;
}

/* Adds an "also" line that lists the other servers with the same finding, and marks their findings as printed. */
static void add_alike(struct findings_screen *screen, const struct finding *finding)
{
	_cleanup_strv_ struct strv also = STRV_INIT;
	_cleanup_free_ char *names = NULL;

	for (size_t i = 0; !screen->options->wide && i < screen->findings->count; i++) {
		const struct finding *other = &screen->findings->items[i];
		bool has_consequences = false;

		for (size_t k = 0; k < screen->findings->count; k++)
			has_consequences |= screen->findings->items[k].cause_id == other->id;
		if (screen->forms[i] != FORM_FULL || has_consequences || !is_repeated(finding, other))
			continue;
		strv_add(&also, other->server);
		screen->forms[i] = FORM_NONE;
	}
	names = list_names(&also);
	if (also.count > 0)
		add_labelled(screen, "also", names);
}

static void add_evidence(const struct findings_screen *screen, const struct finding *finding)
{
	size_t count = 0;

	for (size_t i = 0; i < finding->evidence_count; i++) {
		const char *text = finding->evidence[i].text;

		if (finding->cause && str_starts_with(finding->cause, text))
			continue;
		if (screen->options->wide || count < EVIDENCE_SHOWN)
			add_labelled(screen, "seen", text);
		count++;
	}
	if (!screen->options->wide && count > EVIDENCE_SHOWN) {
		_cleanup_free_ char *more = xasprintf("and %zu more (see -o wide)", count - EVIDENCE_SHOWN);

		add_labelled(screen, "seen", more);
	}
}

static void add_consequences(const struct findings_screen *screen, const struct finding *cause)
{
	const struct findings *findings = screen->findings;

	for (const struct finding *effect = findings->items; effect < findings->items + findings->count; effect++) {
		_cleanup_free_ char *line = NULL;

		if (effect == cause || findings_root(findings, effect) != cause)
			continue;
		line = xasprintf("%s %s%s%s", effect->kind->code, effect->message, effect->cause ? "; " : "",
		                 effect->cause ? effect->cause : "");
		add_labelled(screen, "so", line);
	}
}

static void add_obstacle(const struct findings_screen *screen, const struct finding *finding)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;

	if (finding->obstacle)
		strv_split(&lines, finding->obstacle, '\n');
	for (size_t i = 0; i < lines.count; i++)
		add_labelled(screen, i == 0 ? "note" : i == 1 ? "first" : "", lines.items[i]);
}

static void add_cure(const struct findings_screen *screen, const struct finding *finding)
{
	_cleanup_free_ char *command = finding->cure ? cure_command(finding->cure) : NULL;

	if (command && !str_equal(command, finding->command))
		add_command(screen->out, screen->term, "help", command);
}

static void add_finding(struct findings_screen *screen, const struct finding *finding)
{
	screen->forms[finding - screen->findings->items] = FORM_NONE;
	add_headline(screen, finding);
	add_alike(screen, finding);
	if (finding->cause && finding->basis == CAUSE_SEEN)
		add_labelled(screen, "cause", finding->cause);
	add_evidence(screen, finding);
	if (finding->cause && finding->basis != CAUSE_SEEN)
		add_labelled(screen, "guess", finding->cause);
	add_consequences(screen, finding);
	add_obstacle(screen, finding);
	if (finding->command)
		add_command(screen->out, screen->term, "next", finding->command);
	if (finding->permanent)
		add_labelled(screen, "then", finding->permanent);
	if (finding->permanent_command)
		add_command(screen->out, screen->term, "", finding->permanent_command);
	if (finding->discard_command) {
		add_labelled(screen, "or", "to delete that data permanently, and start with an empty cluster:");
		add_command(screen->out, screen->term, "", finding->discard_command);
	}
	if (finding->space_command)
		add_command(screen->out, screen->term, "usage", finding->space_command);
	add_cure(screen, finding);
}

/* --------------------------------------------------------------------------------------- all findings */

/*
 * Adds a one-line summary, such as "2 warnings: TITLE; TITLE (see -o wide)", of the findings whose entry in
 * screen->forms is `form`. Each title or finding code appears once.
 */
static void add_counted(const struct findings_screen *screen, enum form form, const char *word)
{
	_cleanup_strv_ struct strv titles = STRV_INIT;
	_cleanup_free_ char *list = NULL, *line = NULL, *fit = NULL;
	size_t count = 0;

	for (size_t i = 0; i < screen->findings->count; i++) {
		const struct finding_kind *kind = screen->findings->items[i].kind;

		if (screen->forms[i] != form)
			continue;
		strv_add_once(&titles, form == FORM_CODE ? kind->code : kind->title);
		count++;
	}
	if (count == 0)
		return;
	list = form == FORM_CODE ? strv_join(&titles, ", ", ", ") : strv_join(&titles, "; ", "; ");
	line = xasprintf("%zu %s%s: %s (see -o wide)", count, word, PLURAL(count), list);
	fit = term_visible(screen->term, line);
	add_wrapped(screen, fit, "    ");
}

static bool is_fault(const struct finding *finding)
{
	return finding->kind->severity > SEVERITY_INFO && !finding_has_class(finding, CLASS_STANDING);
}

static bool is_active_fault(const struct finding *finding)
{
	return finding->kind->severity >= SEVERITY_DEGRADED || finding_is_client_fault(finding) ||
	       finding_is_gap(finding);
}

static bool is_any(const struct finding *finding)
{
	(void)finding;
	return true;
}

static bool is_left_out(const struct health_screen_options *options, const struct finding *finding)
{
	/* The age of the last backup already shows that a schedule exists. */
	if (!options->wide && finding_is(finding, FINDING_SNAPSHOTS_SCHEDULED))
		return true;
	return finding_is(finding, options->omitted) || (options->only_faults && !options->wide && !is_fault(finding));
}

static void choose_forms(struct findings_screen *screen, bool is_outage, size_t warnings_in_full)
{
	const bool has_client_fault = findings_count_client_faults(screen->findings) > 0;
	size_t warnings = 0;

	for (size_t i = 0; i < screen->findings->count; i++) {
		const struct finding *finding = &screen->findings->items[i];
		enum severity severity = finding->kind->severity;

		if (finding->cause_id)
			screen->forms[i] = FORM_UNDER_OTHER;
		else if (is_left_out(screen->options, finding))
			screen->forms[i] = FORM_NONE;
		else if (screen->options->wide || severity >= SEVERITY_DEGRADED || finding_is_gap(finding) ||
		         (!is_outage && finding_is_client_fault(finding)))
			screen->forms[i] = FORM_FULL;
		else if (severity == SEVERITY_INFO)
			screen->forms[i] = FORM_NOTE;
		else if ((is_outage || has_client_fault) && finding_has_class(finding, CLASS_STANDING))
			screen->forms[i] = FORM_CODE;
		else
			screen->forms[i] = warnings++ < warnings_in_full ? FORM_FULL : FORM_TITLE;
	}
}

static bool shows_any(const struct findings_screen *screen)
{
	for (size_t i = 0; i < screen->findings->count; i++)
		if (screen->forms[i] != FORM_NONE)
			return true;
	return false;
}

/*
 * Adds to the screen the root cause of each finding for which is_due returns true, most severe first. Returns the
 * topmost finding on the screen, or NULL if there is none yet. `first` is the result of the previous call, or NULL in
 * the first call.
 */
static const struct finding *add_roots(struct findings_screen *screen, bool (*is_due)(const struct finding *finding),
                                       const struct finding *first)
{
	const struct findings *findings = screen->findings;

	ARRAY_FOR_EACH (finding, findings->items, findings->count) {
		const struct finding *root = findings_root(findings, finding);
		enum form form = screen->forms[root - findings->items];

		if (form == FORM_NONE || (form != FORM_FULL && root == finding) || !is_due(finding))
			continue;
		first = first ? first : root;
		add_finding(screen, root);
	}
	return first;
}

void health_screen_some_findings(const struct assessment *assessment, size_t warnings_in_full,
                                 const struct health_screen_options *options, const struct term *term, struct buf *out)
{
	const struct findings *findings = &assessment->findings;
	_cleanup_free_ enum form *forms = xcalloc(findings->count + 1, sizeof(*forms));
	struct findings_screen screen = { findings, options, term, forms, out };
	const struct finding *first;

	choose_forms(&screen, assessment->verdict != VERDICT_HEALTHY, warnings_in_full);
	if (shows_any(&screen) && !options->only_faults)
		buf_addc(out, '\n');
	first = add_roots(&screen, is_active_fault, NULL);
	first = add_roots(&screen, is_fault, first);
	first = add_roots(&screen, is_any, first);
	if (first && !options->only_faults) {
		_cleanup_free_ char *more =
		    xasprintf("More on a finding: %s explain %s", options->program, first->kind->code);

		buf_addc(out, '\n');
		add_wrapped(&screen, more, "    ");
	}
	add_counted(&screen, FORM_TITLE, first ? "more warning" : "warning");
	add_counted(&screen, FORM_CODE, "pre-existing warning");
	add_counted(&screen, FORM_NOTE, "note");
}

void health_screen_findings(const struct assessment *assessment, const struct health_screen_options *options,
                            const struct term *term, struct buf *out)
{
	health_screen_some_findings(assessment, SIZE_MAX, options, term, out);
}
