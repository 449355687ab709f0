#include "cmd/common/resume.h"

#include "util/format.h"
#include "util/mem.h"

static void add_value(struct buf *out, const struct option *option, const char *value)
{
	_cleanup_free_ char *quoted = shell_quote(value);

	buf_addf(out, " --%s%c%s", option->name, option_is_bare(option) ? '=' : ' ', quoted);
}

static void add_option(struct buf *out, const struct option *option, const void *options)
{
	const void *member = (const char *)options + option->offset;
	const struct strv *list = member;
	_cleanup_free_ char *number = NULL;
	bool is_on;

	switch (option->kind) {
	case OPTION_FLAG:
		is_on = option->size == sizeof(bool) ? *(const bool *)member : *(const int *)member == TRISTATE_YES;
		buf_addf(out, " --%s%s", option->name, is_on ? "" : "=false");
		break;
	case OPTION_STRING:
		add_value(out, option, *(const char *const *)member);
		break;
	case OPTION_INT:
	case OPTION_DURATION:
		number =
		    xasprintf("%lld%s", (long long)*(const int64_t *)member, option->kind == OPTION_INT ? "" : "ms");
		add_value(out, option, number);
		break;
	case OPTION_CHOICE:
		add_value(out, option, option->choices[*(const int *)member - option->first_choice]);
		break;
	case OPTION_LIST:
		for (size_t i = 0; i < list->count; i++)
			add_value(out, option, list->items[i]);
		break;
	}
}

char *resume_arguments_with(const struct cmd_context *context, const char *const *omitted, const char *added)
{
	const struct option_words *words = context->words;
	_cleanup_free_ char *operands = shell_quote_all(&words->operands);
	bool operands_last = false;
	struct buf out = BUF_TEXT;

	for (size_t i = 0; i < words->operands.count; i++)
		operands_last |= words->operands.items[i][0] == '-' && words->operands.items[i][1];
	buf_addf(&out, "%s%s", context->command->name, operands_last ? "" : operands);
	for (size_t i = 0; i < words->given.count; i++) {
		const struct option *option = option_find(context->command->options, words->given.items[i], 0);

		if (option && !(omitted && str_is_one_of(option->name, omitted)))
			add_option(&out, option, context->options);
	}
	if (added)
		buf_addf(&out, " %s", added);
	if (operands_last)
		buf_addf(&out, " --%s", operands);
	return buf_detach(&out);
}

char *resume_arguments(const struct cmd_context *context, const char *const *omitted)
{
	return resume_arguments_with(context, omitted, NULL);
}

char *resume_arguments_for_journal(const struct cmd_context *context)
{
	const struct option_words *words = context->words;
	_cleanup_free_ char *operands = shell_quote_all(&words->operands);
	struct buf out = BUF_TEXT;

	buf_addf(&out, "%s%s", context->command->name, operands);
	for (size_t i = 0; i < words->given.count; i++) {
		const struct option *option = option_find(context->command->options, words->given.items[i], 0);

		if (!option)
			continue;
		if ((option->kind == OPTION_STRING || option->kind == OPTION_LIST) &&
		    !str_is_one_of(option->name, WORDS("image", "values", "storage-size", "storage-class")))
			buf_addf(&out, " --%s ...", option->name);
		else
			add_option(&out, option, context->options);
	}
	return buf_detach(&out);
}
