/* Texts with gaps. include/util/template.h. */
#include <criterion/criterion.h>

#include "util/json.h"
#include "util/template.h"

Test(template, fills_gaps_and_leaves_out_what_has_no_value)
{
	_cleanup_json_ cJSON *values = json_object("name", json_string("web"), "port", json_int(53), "labels",
	                                           json_object("a", json_string("b"), NULL), NULL);
	_cleanup_buf_ struct buf out = BUF_TEXT;

	template_fill("@name@:@port@\n%if tls\n@missing@\n%end\n%if port\n{{ $x }} @labels@\n%end\nlast", values, "  ",
	              &out);
	cr_expect_str_eq(buf_text(&out), "  web:53\n  {{ $x }} {\"a\":\"b\"}\n  last\n");
}

Test(template, a_value_stays_text_in_its_quotes)
{
	_cleanup_json_ cJSON *values = json_object("name", json_string("a\"\n%if x\n@name@\x1b"), NULL);
	_cleanup_buf_ struct buf out = BUF_TEXT;

	template_fill("name: \"@name@\"\n", values, "", &out);
	cr_expect_str_eq(buf_text(&out), "name: \"a\\\"\\n%if x\\n@name@\\u001b\"\n");
}
