/* util/hcl.h. */
#include <criterion/criterion.h>

#include "util/hcl.h"
#include "util/json.h"
#include "util/mem.h"

static char *as_json(const char *text)
{
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_json_ cJSON *json = NULL;

	cr_assert_eq(hcl_parse(text, strlen(text), &json, &err), 0, "%s: %s", text, err.message);
	return json_text(json);
}

Test(hcl, reads_consuls_configuration)
{
	static const char *const rows[][2] = {
		{ "", "{}" },
		{ "server = true\nbootstrap_expect = 3", "{\"server\":true,\"bootstrap_expect\":3}" },
		{ "ports { http = -1, https = 8501 }", "{\"ports\":{\"http\":-1,\"https\":8501}}" },
		{ "auto_encrypt = {allow_tls = true}", "{\"auto_encrypt\":{\"allow_tls\":true}}" },
		{ "tls { https { verify_incoming = true } }", "{\"tls\":{\"https\":{\"verify_incoming\":true}}}" },
		{ "retry_join = [\"a\", \"b\",]", "{\"retry_join\":[\"a\",\"b\"]}" },
		{ "x = [{a = 1}, {b = 2}] # end", "{\"x\":[{\"a\":1},{\"b\":2}]}" },
		{ "a = \"{{ GetInterfaceIP \\\"eth0\\\" }}\"", "{\"a\":\"{{ GetInterfaceIP \\\"eth0\\\" }}\"}" },
		{ "a = \"${f(\"x\")}\"", "{\"a\":\"${f(\\\"x\\\")}\"}" },
		{ "service \"web\" { port = 80 }", "{\"service\":{\"web\":{\"port\":80}}}" },
		{ "s { a = 1 }\ns { b = 2 }\ns { c = 3 }", "{\"s\":[{\"a\":1},{\"b\":2},{\"c\":3}]}" },
		{ "a = 1\na = 2", "{\"a\":2}" },
		{ "a = [1]\na = [2, 3]", "{\"a\":[1,2,3]}" },
		{ "a = {b = 1}\na = [{c = 2}]\na { d = 3 }", "{\"a\":[{\"b\":1},{\"c\":2},{\"d\":3}]}" },
		{ "a = [0400, 0x1E, -010, 0, 010.5, 1E2]", "{\"a\":[256,30,-8,0,10.5,100]}" },
		{ "a = \"\\101\\x42\\u00e4\\U0001F600\\xc3\\xa4\\ud800\"", "{\"a\":\"ABä😀ä\xef\xbf\xbd\"}" },
		{ "a = <<-END\n  one\ntwo\n  END\n", "{\"a\":\"  one\\ntwo\\n\"}" },
		{ "\"quoted\" = 0.5 // a comment\n/* and\nanother */ b = 1e3", "{\"quoted\":0.5,\"b\":1000}" },
		{ "a = <<END\none\n two\nEND\nb = 1", "{\"a\":\"one\\n two\\n\",\"b\":1}" },
		{ "a = <<-END\n  one\n    two\n  END\n", "{\"a\":\"one\\n  two\\n\"}" },
		{ " \n{\"server\": true}", "{\"server\":true}" },
		{ "# why\n{\"a\": 1, \"a\": 2}", "{\"a\":2}" },
		{ "a = 9223372036854775807", "{\"a\":9223372036854775807}" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_free_ char *text = as_json(rows[i][0]);

		cr_expect_str_eq(text, rows[i][1], "%s gives %s", rows[i][0], text);
	}
}

Test(hcl, errors_name_the_line)
{
	static const char *const rows[][2] = {
		{ "a = 1\nb = yes", "line 2: a value must be" },
		{ "a = ", "line 1: a value must be" },
		{ "ports {\n http = 1\n", "line 3: unterminated block" },
		{ "a = \"x\nb = 1", "unterminated string" },
		{ "a = [1 2]", "a list needs a comma" },
		{ "a = 1.2.3", "a number is invalid" },
		{ "a = 09", "a number is invalid" },
		{ "a = \"\\x4\"", "too few digits" },
		{ "a = \"\\U00110000\"", "invalid escape" },
		{ "{\n\"a\": 1,\n}", "line 2 has a comma before \"}\"" },
		{ "{\"a\": [1, ], \"b\": 2}", "line 1 has a comma before \"]\"" },
		{ "a = <<END\nno end", "unterminated heredoc" },
		{ "/* no end", "unterminated comment" },
		{ "a b = 1", "only one name is allowed before \"=\"" },
		{ "= 1", "a name is missing" },
		{ "a = 1\nb = \xe2\x80\x9cx\xe2\x80\x9d",
		  "line 2 uses \xe2\x80\x9c as a quotation mark; use a straight double quote (\") instead" },
		{ "{\"a\": 1} {\"b\": 2}", "more than one JSON object" },
		{ "a = \"\\u0000\"", "NUL" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_err_ struct err err = ERR_INIT;
		cJSON *json = NULL;

		cr_expect_eq(hcl_parse(rows[i][0], strlen(rows[i][0]), &json, &err), -1, "%s", rows[i][0]);
		cr_expect_null(json);
		cr_expect_not_null(strstr(err.message ? err.message : "", rows[i][1]), "%s: %s", rows[i][0],
		                   err.message);
	}
}

static bool is_port(const char *path)
{
	return str_equal(path, "ports.http");
}

Test(hcl, the_canonical_text_is_sorted_and_has_no_comments_or_omitted_items)
{
	static const char *const rows[][2] = {
		{ "# encrypt = \"key\"\na\t=1 // one\r\n", "a = 1\n" },
		{ "a/* x\ny */\"b\" { c = \"# /* */\" }", "a \"b\" {\n  c = \"# /* */\"\n}\n" },
		{ "b=[<<END\n# text\nEND\n,]\na = <<END\nEND\n#", "a = <<END\nEND\n\nb = [<<END\n# text\nEND\n]\n" },
		{ "b = 2, a = 0400, B = 1, b = [ 2,1, ]", "a = 0400\nb = 2\nB = 1\nb = [2, 1]\n" },
		{ "ports { http = 1, dns = 2 } http = 3", "http = 3\nports {\n  dns = 2\n}\n" },
		{ "ports { http = 1 } ports = [{ http = 1 }] ports \"http\" { a = 1 } empty {}", "empty {\n}\n" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_err_ struct err err = ERR_INIT;
		_cleanup_json_ cJSON *json = NULL;
		_cleanup_free_ char *text = NULL;

		cr_assert_eq(hcl_parse_canonical(rows[i][0], strlen(rows[i][0]), is_port, &json, &text, &err), 0, "%s",
		             err.message);
		cr_expect_str_eq(text, rows[i][1]);
	}
}

Test(hcl, nesting_is_bounded)
{
	char text[2 * HCL_DEPTH_MAX + 8] = "a = ";
	_cleanup_err_ struct err err = ERR_INIT;
	cJSON *json = NULL;

	memset(text + 4, '[', HCL_DEPTH_MAX + 1);
	cr_assert_eq(hcl_parse(text, strlen(text), &json, &err), -1);
	cr_assert_eq(err.kind, ERR_TOO_LARGE);
}
