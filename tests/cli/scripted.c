/* See scripted.h. */
#include "scripted.h"

#include "util/json.h"
#include "util/mem.h"

static void set_body(struct http_answer *answer, const char *text)
{
	answer->scratch.max = BUF_TEXT_MAX;
	buf_clear(&answer->scratch);
	buf_adds(&answer->scratch, text);
	answer->body = buf_text(&answer->scratch);
}

void scripted_answer(struct http_answer *answer, const cJSON *json)
{
	_cleanup_free_ char *text = json_text(json);

	set_body(answer, text);
}

void scripted_echo(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	(void)context;
	answer->status = 201;
	set_body(answer, request->body);
}
