#include "consul/model/logs/machine_log.h"

#include <string.h>

#include "util/mem.h"

/* The name of the member follows each of these texts. */
static const struct {
	const char *text;
	enum machine_symptom symptom;
} patterns[] = {
	{ "memberlist: Was able to connect to ", MACHINE_UDP_FAILS },
	{ "memberlist: Push/Pull with ", MACHINE_TCP_FAILS },
	{ "memberlist: Suspect ", MACHINE_IS_SILENT },
	{ "memberlist: Refuting a suspect message (from: ", MACHINE_ACCUSES },
	{ "memberlist: Refuting a dead message (from: ", MACHINE_ACCUSES },
};

static const char *find_name(const char *text, const struct strv *names)
{
	const size_t length = strcspn(text, " )");

	ARRAY_FOR_EACH (name, names->items, names->count)
		if (strlen(*name) == length && str_starts_with(text, *name))
			return *name;
	return NULL;
}

const char *machine_log_match(const char *line, const struct strv *names, enum machine_symptom *ret_symptom)
{
	if (!names || names->count == 0)
		return NULL;
	for (size_t i = 0; i < ARRAY_SIZE(patterns); i++) {
		const char *found = strstr(line, patterns[i].text);

		if (!found)
			continue;
		*ret_symptom = patterns[i].symptom;
		return find_name(found + strlen(patterns[i].text), names);
	}
	return NULL;
}
