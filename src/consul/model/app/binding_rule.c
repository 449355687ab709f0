#include "consul/model/app/binding_rule.h"

#include "util/str.h"

#define LETTERS "abcdefghijklmnopqrstuvwxyz"

/* If *text starts with word after optional spaces, advances *text past the word and returns true. */
static bool skip(const char **text, const char *word)
{
	const char *start = *text + strspn(*text, " ");

	if (!str_starts_with(start, word))
		return false;
	*text = start + strlen(word);
	return true;
}

static enum binding_match read_comparison(const char **text, const char *namespace_name, const char *account)
{
	_cleanup_free_ char *value = NULL;
	const char *actual;
	bool wants_equal, is_quoted;

	if (skip(text, "serviceaccount.namespace"))
		actual = namespace_name;
	else if (skip(text, "serviceaccount.name"))
		actual = account;
	else
		return BINDING_UNKNOWN;
	wants_equal = skip(text, "==");
	if (!wants_equal && !skip(text, "!="))
		return BINDING_UNKNOWN;
	*text += strspn(*text, " ");
	is_quoted = skip(text, "\"");
	value = xstrndup(*text, strspn(*text, is_quoted ? LETTERS "0123456789-." : LETTERS "0123456789"));
	*text += strlen(value);
	if (!*value || (is_quoted && **text != '"'))
		return BINDING_UNKNOWN;
	*text += is_quoted;
	return str_equal(value, actual) == wants_equal ? BINDING_YES : BINDING_NO;
}

enum binding_match binding_selector_match(const char *selector, const char *namespace_name, const char *account)
{
	enum binding_match result = BINDING_YES;

	if (str_is_empty(selector))
		return BINDING_YES;
	do {
		const enum binding_match match = read_comparison(&selector, namespace_name, account);

		if (match == BINDING_UNKNOWN)
			return match;
		if (match == BINDING_NO)
			result = match;
	} while (skip(&selector, "and "));
	return selector[strspn(selector, " ")] ? BINDING_UNKNOWN : result;
}
