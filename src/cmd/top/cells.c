/* Formats the numbers and names that the tables of `top` have in common. */
#include "screen.h"

#include <inttypes.h>

char *top_quantity_text(uint64_t bytes)
{
	static const char *const units[] = { "B", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei" };
	double size = (double)bytes;
	size_t unit = 0;

	for (; size >= 999.5; unit++)
		size /= 1024;
	return xasprintf("%.*f%s", unit > 0 && size < 9.95, size, units[unit]);
}

char *top_count_text(uint64_t count)
{
	_cleanup_free_ char *thousands = count >= 1000 ? top_count_text(count / 1000) : NULL;

	return thousands ? xasprintf("%s,%03" PRIu64, thousands, count % 1000) : xasprintf("%" PRIu64, count);
}

void top_add_cell(struct table *table, enum term_style style, char *text)
{
	table_add_styled(table, style, text);
	free(text);
}

struct table *top_new_table(const struct top_screen *screen, const struct table_column *columns, size_t count)
{
	struct table *table = table_new(columns, count);

	table_set_wide(table, screen->wide);
	return table;
}

char *top_fit_name(const struct top_screen *screen, const char *name, size_t other_columns)
{
	_cleanup_free_ char *visible = term_visible(screen->term, name);
	const size_t terminal = screen->term->width;
	const size_t width =
	    terminal > other_columns + TOP_NAME_WIDTH_MIN ? terminal - other_columns : TOP_NAME_WIDTH_MIN;
	const char *tail = visible;
	struct buf fit = BUF_TEXT;

	if (screen->wide || terminal == 0 || term_text_width(visible) <= width)
		return TAKE(visible);
	term_add_cut(&fit, screen->term, visible, width / 3);
	while (term_text_width(tail) > width - width / 3 || (*tail & 0xc0) == 0x80)
		tail++;
	buf_adds(&fit, tail);
	return buf_detach(&fit);
}

char *top_prefix_label(const struct prefix_row *row)
{
	if (!*row->path)
		return xstrdup(row->is_rest ? "(other keys)" : "*");
	if (row->is_key)
		return xstrdup(row->path);
	return xasprintf("%s*%s", row->path, row->is_rest ? " (other)" : "");
}
