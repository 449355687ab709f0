#include "consul/health/finding.h"

#include <stdlib.h>

#include "util/str.h"

const struct finding_kind *finding_kind_find(const char *code_or_name)
{
	for (const struct finding_kind *kind = finding_kinds; kind->code; kind++)
		if (str_equal_nocase(kind->code, code_or_name) || str_equal_nocase(kind->name, code_or_name))
			return kind;
	return NULL;
}

const struct glossary_word *glossary_find(const char *name)
{
	for (const struct glossary_word *word = glossary; word->name; word++)
		if (str_equal_nocase(word->name, name) || (word->other && str_equal_nocase(word->other, name)))
			return word;
	return NULL;
}

const char *severity_name(enum severity severity)
{
	static const char *const names[] = { "info", "warning", "degraded", "critical" };

	return names[severity];
}

void findings_release(struct findings *findings)
{
	for (size_t i = 0; i < findings->count; i++) {
		free(findings->items[i].server);
		free(findings->items[i].message);
		free(findings->items[i].cause);
		free(findings->items[i].command);
	}
	free(findings->items);
	*findings = (struct findings){ 0 };
}
