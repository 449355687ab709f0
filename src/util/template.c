#include "util/template.h"

#include <assert.h>

#include "util/json.h"
#include "util/str.h"

#define IF "%if "

static void add_line(const char *line, const cJSON *values, struct buf *out)
{
	_cleanup_strv_ struct strv parts = STRV_INIT;

	strv_split(&parts, line, '@');
	for (size_t i = 0; i < parts.count; i++) {
		const cJSON *value = json_get(values, parts.items[i]);
		_cleanup_free_ char *json = NULL;

		if (i % 2 == 0) {
			buf_adds(out, parts.items[i]);
			continue;
		}
		assert(value);
		json = json_text(value);
		if (cJSON_IsString(value))
			buf_addf(out, "%.*s", (int)strlen(json) - 2, json + 1);
		else
			buf_adds(out, json);
	}
	buf_addc(out, '\n');
}

void template_fill(const char *text, const cJSON *values, const char *indent, struct buf *out)
{
	bool skips = false;

	while (*text) {
		_cleanup_free_ char *line = str_next_line(&text);

		if (*line == '%') {
			skips = str_starts_with(line, IF) && !json_get(values, line + strlen(IF));
		} else if (!skips) {
			buf_adds(out, indent);
			add_line(line, values, out);
		}
	}
}
