/* consul/model/settings/shell_parse.h. */
#include <criterion/criterion.h>

#include "util/mem.h"
#include "consul/model/settings/shell_parse.h"

static const char *variable(void *context, const char *name)
{
	(void)context;
	if (str_equal(name, "PORT"))
		return "18500";
	return str_equal(name, "EXTRA") ? "-ui -server" : NULL;
}

/* "word|word;word|word" */
static char *as_text(const char *text)
{
	_cleanup_shell_script_ struct shell_script script = SHELL_SCRIPT_INIT;
	_cleanup_strv_ struct strv commands = STRV_INIT;

	shell_script_read(text, variable, NULL, &script);
	for (size_t i = 0; i < script.count; i++)
		strv_take(&commands, strv_join(&script.commands[i], "|", "|"));
	return strv_join(&commands, ";", ";");
}

Test(script, commands_are_lists_of_words)
{
	static const char *const rows[][2] = {
		{ "", "" },
		{ "# only a comment", "" },
		{ "exec consul agent \\\n  -server\n", "exec|consul|agent|-server" },
		{ "a 'b c' \"d e\" f\\ g ''", "a|b c|d e|f g|" },
		{ "a; b && c || d & e | f", "a;b;c;d;e;f" },
		{ "a -p=$PORT \"${PORT}\" ${NONE:-5} '$PORT' \\$x", "a|-p=18500|18500|5|$PORT|$x" },
		{ "a $EXTRA b \"$EXTRA\"", "a|-ui|-server|b|-ui -server" },
		{ "a -n=$(echo \"$p\" | wc -w) `id -u` $1 $NONE", "a|-n=$(echo \"$p\" | wc -w)|`id -u`|$1|$NONE" },
		{ "n=3\nexport m=$n\na $m", "n=3;export|m=3;a|3" },
		{ "a=b c $a", "a=b|c|$a" },
		{ "a >out 2>&1 <in b", "a|b" },
		{ "cat >f <<END\nconsul agent 'x\nEND\na", "cat;a" },
		{ "cat <<-'END' ; b\n\tx\n\tEND\na", "cat;b;a" },
		{ "if [ -f x ]; then a#b; fi", "if|[|-f|x|];then|a#b;fi" },
		{ "'no end", "no end" },
		{ "\"no end $(x", "no end $(x" },
		{ "${", "${" },
		{ "a \\", "a" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_free_ char *text = as_text(rows[i][0]);

		cr_expect_str_eq(text, rows[i][1], "%s gives %s", rows[i][0], text);
	}
}

/* Each line doubles the variable: as many as these would fill any memory. */
Test(script, the_size_of_variables_is_limited)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;
	_cleanup_shell_script_ struct shell_script script = SHELL_SCRIPT_INIT;
	_cleanup_free_ char *text = NULL;
	size_t length = 0;

	strv_add(&lines, "a=0123456789");
	for (int i = 0; i < 60; i++)
		strv_add(&lines, "a=$a$a");
	text = strv_join(&lines, "\n", "\n");
	shell_script_read(text, variable, NULL, &script);
	for (size_t i = 0; i < script.count; i++)
		length += strlen(script.commands[i].items[0]);
	cr_assert_eq(script.count, 61);
	cr_assert_leq(length, SHELL_SCRIPT_EXPANDED_MAX + strlen(text));
}
