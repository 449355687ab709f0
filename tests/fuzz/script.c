/* Shell scripts of any origin: every command has a word. */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include "util/mem.h"
#include "consul/model/settings/shell_parse.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *variable(void *context, const char *name)
{
	(void)context;
	return str_starts_with(name, "V") ? "a b" : NULL;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_free_ char *text = xstrndup((const char *)data, size);
	_cleanup_shell_script_ struct shell_script script = SHELL_SCRIPT_INIT;

	shell_script_read(text, variable, NULL, &script);
	for (size_t i = 0; i < script.count; i++)
		if (script.commands[i].count == 0)
			abort();
	return 0;
}
