#include <criterion/criterion.h>

#include "util/json_stream.h"
#include "util/str.h"

static int take(void *context, const cJSON *json, struct err *err)
{
	(void)err;
	strv_take(context, json_text(json));
	return 0;
}

/* Byte by byte. NULL: it has failed. */
static char *read_all(const char *text)
{
	_cleanup_strv_ struct strv seen = STRV_INIT;
	_cleanup_(json_stream_release) struct json_stream stream =
	    JSON_STREAM(.take_item = take, .take_part = take, .context = &seen);
	_cleanup_err_ struct err err = ERR_INIT;

	for (; *text; text++)
		if (json_stream_feed(&stream, text, 1, &err) < 0)
			return NULL;
	return json_stream_finish(&stream, &err) < 0 ? NULL : strv_join(&seen, " ", " ");
}

Test(json_stream, parts_come_before_their_item)
{
	_cleanup_free_ char *seen =
	    read_all("[ {\"a\":{\"b\":{}},\"c\":[{\"d\":[{\"e\":\"}\\\"\\\\\"}]},\"{\"]},\n{}]\n");

	cr_expect_str_eq(seen, "{\"d\":[{\"e\":\"}\\\"\\\\\"}]} {\"a\":{\"b\":{}},\"c\":[0,\"{\"]} {}");
}

Test(json_stream, only_a_whole_list_of_objects_counts)
{
	static const char *const bad[] = { "", "null", "{}", "[", "[{}", "[{]]", "[1]", "[][]", "<html>" };

	for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
		cr_expect_null(read_all(bad[i]), "%s", bad[i]);
}
