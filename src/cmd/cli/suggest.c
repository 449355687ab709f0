/* This file finds the suggestions for "Did you mean this?". */
#include "cmd/cmd.h"

#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

#define DISTANCE_MAX    2
#define SUGGESTIONS_MAX 3

/* Returns the edit distance between `word` and `candidate`, or 1 if `candidate` starts with `word`. */
static size_t likeness(const char *word, const char *candidate)
{
	if (*word && str_starts_with(candidate, word))
		return 1;
	return format_edit_distance(word, candidate);
}

void cmd_suggest(const char *word, const char *const *candidates, struct strv *list)
{
	size_t before = list->count;

	for (size_t distance = 0; distance <= DISTANCE_MAX && distance < strlen(word); distance++) {
		for (size_t i = 0; candidates[i] && list->count - before < SUGGESTIONS_MAX; i++)
			if (likeness(word, candidates[i]) == distance)
				strv_add(list, candidates[i]);
		if (list->count > before)
			return; /* Less similar candidates would only distract the user. */
	}
}

int cmd_unknown(struct err *err, const char *message, const struct strv *suggestions)
{
	_cleanup_free_ char *list = NULL;

	err_set(err, ERR_USAGE, "%s", message);
	if (suggestions->count == 0)
		return -1;
	list = strv_join(suggestions, "\n\t", "\n\t");
	return err_hint(err, "\nDid you mean this?\n\t%s\n", list);
}
