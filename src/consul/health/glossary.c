#include "consul/health/glossary.h"

#include <stddef.h>

#include "util/str.h"

const struct glossary_word *glossary_find(const char *name)
{
	for (const struct glossary_word *word = glossary; word->name; word++)
		if (str_equal_nocase(word->name, name) || (word->other && str_equal_nocase(word->other, name)))
			return word;
	return NULL;
}
