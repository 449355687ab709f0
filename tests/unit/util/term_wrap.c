#include <criterion/criterion.h>

#include "util/mem.h"
#include "util/str.h"
#include "util/term.h"

static void expect_wrapped(const char *text, size_t width, const char *expected)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;

	term_add_wrapped(&out, text, width, "  ");
	cr_expect_str_eq(buf_text(&out), expected);
}

static void expect_script(const char *script, size_t width, const char *expected)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;

	term_add_script(&out, script, width);
	cr_expect_str_eq(buf_text(&out), expected);
}

Test(term_wrap, a_command_moves_to_the_next_line_as_a_whole)
{
	expect_wrapped("to resume: kubectl consul scale 5 -n a", 38, "to resume: kubectl consul scale 5 -n a");
	expect_wrapped("to resume: kubectl consul scale 5 -n a", 37, "to resume:\n  kubectl consul scale 5 -n a");
	expect_wrapped("run `helm upgrade a b` first", 21, "run\n  `helm upgrade a b`\n  first");
	expect_wrapped("Use \"kubectl consul explain TOPIC\" to read", 33,
	               "Use\n  \"kubectl consul explain TOPIC\"\n  to read");
}

Test(term_wrap, a_long_command_continues_after_a_backslash)
{
	expect_wrapped("to resume: kubectl consul scale 5 --yes -n prod --context paris", 36,
	               "to resume:\n  kubectl consul scale 5 --yes \\\n    -n prod --context paris");
	expect_wrapped("then: for p in a b; do kubectl delete pod $p; done", 30,
	               "then:\n  for p in a b; do kubectl \\\n    delete pod $p; done");
}

Test(term_wrap, prose_after_a_command_gets_no_backslash)
{
	expect_wrapped("kubectl get pods shows which pods still run", 24,
	               "kubectl get pods shows\n  which pods still run");
	expect_wrapped("kubectl get pods; delete them first", 24, "kubectl get pods; delete\n  them first");
	expect_wrapped("kubectl does not find the link", 20, "kubectl does not\n  find the link");
	expect_wrapped("namespace consul members are gone", 20, "namespace consul\n  members are gone");
}

Test(term_wrap, a_value_is_not_mistaken_for_prose)
{
	expect_wrapped("kubectl get pods --context lists", 26, "kubectl get pods \\\n  --context lists");
	expect_wrapped("kubectl delete pod shows -n a", 26, "kubectl delete pod shows \\\n  -n a");
}

Test(term_wrap, an_option_in_prose_stays_with_its_value)
{
	expect_wrapped("wait longer with --timeout 10m", 27, "wait longer with\n  --timeout 10m");
	expect_wrapped("end the command with: < a.hcl", 24, "end the command with:\n  < a.hcl");
	expect_wrapped("for all, see `client agent`", 22, "for all, see\n  `client agent`");
}

Test(term_wrap, quoted_text_and_comments_are_never_broken)
{
	expect_script("kubectl patch a -p '{\"a\":  \"b c d e f g\"}'", 20,
	              "kubectl patch a \\\n  -p '{\"a\":  \"b c d e f g\"}'\n");
	expect_script("kubectl get pods # it's a long comment\nls", 20,
	              "kubectl get pods \\\n  # it's a long comment\nls\n");
	expect_script("sh -c 'one two three\nfour five six'", 10, "sh -c 'one two three\nfour five six'\n");
}

Test(term_wrap, a_here_document_is_unchanged)
{
	expect_script("kubectl apply -f - <<'END' &&\nname: it's one two three four five six\nEND\n"
	              "kubectl delete pod consul-0 --now -n a",
	              32,
	              "kubectl apply -f - <<'END' &&\nname: it's one two three four five six\nEND\n"
	              "kubectl delete pod consul-0 \\\n  --now -n a\n");
}

Test(term_wrap, a_renamed_plugin_is_recognized)
{
	term_wrap_set_program("kc");
	expect_wrapped("to resume: kc scale 5 -n a", 20, "to resume:\n  kc scale 5 -n a");
	term_wrap_set_program(NULL);
}

/* Returns the text as a shell reads it after joining the continued lines, with single spaces. */
static char *joined(const char *text)
{
	struct buf out = BUF_TEXT;

	for (; *text; text++) {
		if (str_starts_with(text, "\\\n"))
			text += strspn(text + 2, " ") + 1;
		else
			buf_addc(&out, *text);
	}
	return buf_detach(&out);
}

Test(term_wrap, a_command_is_the_same_at_every_width)
{
	static const char *const commands[] = {
		"kubectl consul exec -n prod --context 'a b' -- acl policy read -name web",
		"kubectl get sts a -o json | sed 's/a b/c/' | kubectl replace --force -f - --context paris",
		"ca=$(kubectl get secret a -n b) && kubectl create secret c --from-literal ca=\"$ca\"",
		"helm upgrade mesh hashicorp/consul -n prod --version 1.2.0 --reuse-values --set a=1",
	};

	for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
		for (size_t width = 1; width < 120; width++) {
			_cleanup_free_ char *text = xasprintf("to fix it: %s", commands[i]), *pasted = NULL;
			_cleanup_buf_ struct buf out = BUF_TEXT;

			term_add_wrapped(&out, text, width, "  ");
			pasted = joined(buf_text(&out));
			cr_assert(str_ends_with(pasted, commands[i]), "at %zu columns:\n%s", width, buf_text(&out));
			cr_assert_null(strstr(buf_text(&out), "-n \\"), "%s", buf_text(&out));
		}
	}
}
