#include "cmd/screen/all_namespaces.h"

#include "cmd/screen/health.h"
#include "util/mem.h"
#include "util/table.h"

/* Returns the codes of the findings that determine the verdict, and the codes of client faults, as a new string. */
static char *codes_of(const struct health_one *one)
{
	const struct findings *findings = &one->assessment.findings;
	_cleanup_strv_ struct strv codes = STRV_INIT;

	for (size_t i = 0; i < findings->count; i++)
		if (findings->items[i].kind->severity >= SEVERITY_DEGRADED || findings->items[i].is_denial ||
		    finding_is_client_fault(&findings->items[i]))
			strv_add_once(&codes, findings->items[i].kind->code);
	return codes.count > 0 ? strv_join(&codes, " ", " ") : xstrdup("-");
}

void health_all_screen(const struct health_all *all, bool with_header, const struct term *term, struct buf *out)
{
	static const struct table_column columns[] = {
		{ .title = "VERDICT" },
		{ .title = "NAMESPACE" },
		{ .title = "NAME" },
		{ .title = "SUMMARY", .shortest = 20 },
		{ .title = "FINDINGS", .priority = 1 },
	};
	_cleanup_table_ struct table *table = table_new(columns, ARRAY_SIZE(columns));

	for (size_t i = 0; i < all->count; i++) {
		const struct health_one *one = all->items[i];
		_cleanup_free_ char *summary = term_text(term, one->failure ? one->failure : one->assessment.summary);
		_cleanup_free_ char *codes = codes_of(one);

		table_add_styled(table, health_screen_style(health_one_verdict(one)),
		                 verdict_name(health_one_verdict(one)));
		table_add(table, one->state.namespace_name);
		table_add(table, one->state.set.name);
		table_add(table, summary);
		table_add(table, codes);
	}
	if (all->count > 0)
		table_render(table, term, with_header, out);
	else
		buf_adds(out, "No Consul servers found.\n");
	if (all->gaps.count > 0)
		buf_addf(out, "\n%zu namespace%s not checked: you do not have permission to read %s.\n",
		         all->gaps.count, all->gaps.count == 1 ? " was" : "s were",
		         all->gaps.count == 1 ? "it" : "them");
}

char *health_all_line(const struct health_all *all)
{
	static const enum verdict order[] = { VERDICT_CRITICAL, VERDICT_UNKNOWN, VERDICT_DEGRADED, VERDICT_HEALTHY };
	_cleanup_strv_ struct strv parts = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	_cleanup_buf_ struct buf line = BUF_TEXT;

	for (size_t i = 0; i < ARRAY_SIZE(order); i++) {
		size_t count = 0;

		for (size_t k = 0; k < all->count; k++)
			count += str_equal(verdict_name(health_one_verdict(all->items[k])), verdict_name(order[i]));
		if (count > 0)
			strv_addf(&parts, "%zu %s", count, verdict_name(order[i]));
	}
	list = strv_join(&parts, ", ", ", ");
	buf_addf(&line, "%zu cluster%s%s%s", all->count, all->count == 1 ? "" : "s", all->count > 0 ? ": " : "",
	         all->count > 0 ? list : "");
	for (size_t i = 0; i < all->count && health_one_verdict(all->items[i]) != VERDICT_HEALTHY; i++) {
		_cleanup_free_ char *codes = codes_of(all->items[i]);

		buf_addf(&line, "; %s %s/%s %s", verdict_name(health_one_verdict(all->items[i])),
		         all->items[i]->state.namespace_name, all->items[i]->state.set.name, codes);
	}
	return str_visible(buf_text(&line), 0);
}
