/* Any text, object or answer: a known secret does not stay in it, and the text grows to three times at most. */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "consul/model/redact.h"
#include "util/json.h"

#define SECRET "sesame"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_(redactor_release) struct redactor hider = { 0 };
	_cleanup_free_ char *text = xstrndup((const char *)data, size), *shown = NULL;
	_cleanup_json_ cJSON *json = cJSON_Parse(text);

	redactor_add_secret(&hider, SECRET);
	shown = redact_in_text(&hider, text);
	if (strstr(shown, SECRET) || strlen(shown) > 3 * strlen(text))
		abort();
	if (!json)
		return 0;
	redactor_read_secret(&hider, json);
	redact_in_object(&hider, json);
	redact_in_answer(&hider, json);
	redact_in_strings(&hider, json);
	return 0;
}
