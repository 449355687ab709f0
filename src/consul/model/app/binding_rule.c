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

static struct fact read_comparison(const char **text, const char *namespace_name, const char *account)
{
	_cleanup_free_ char *value = NULL;
	const char *actual;
	bool wants_equal, is_quoted;

	if (skip(text, "serviceaccount.namespace"))
		actual = namespace_name;
	else if (skip(text, "serviceaccount.name"))
		actual = account;
	else
		return fact_unknown(NULL);
	wants_equal = skip(text, "==");
	if (!wants_equal && !skip(text, "!="))
		return fact_unknown(NULL);
	*text += strspn(*text, " ");
	is_quoted = skip(text, "\"");
	value = xstrndup(*text, strspn(*text, is_quoted ? LETTERS "0123456789-." : LETTERS "0123456789"));
	*text += strlen(value);
	if (!*value || (is_quoted && **text != '"'))
		return fact_unknown(NULL);
	*text += is_quoted;
	return fact_of(str_equal(value, actual) == wants_equal);
}

struct fact binding_selector_match(const char *selector, const char *namespace_name, const char *account)
{
	struct fact result = fact_of(true);

	if (str_is_empty(selector))
		return fact_of(true);
	do {
		const struct fact match = read_comparison(&selector, namespace_name, account);

		if (fact_is_unknown(match))
			return match;
		if (fact_is_no(match))
			result = match;
	} while (skip(&selector, "and "));
	return selector[strspn(selector, " ")] ? fact_unknown(NULL) : result;
}
