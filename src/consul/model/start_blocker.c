#include "consul/model/start_blocker.h"

#include <stdarg.h>
#include <stdlib.h>

#include "util/mem.h"

struct start_blocker *start_blockers_add(struct start_blockers *blockers, enum start_blocker_kind kind,
                                         const char *format, ...)
{
	_cleanup_free_ char *text = NULL;
	va_list arguments;

	va_start(arguments, format);
	text = xvasprintf(format, arguments);
	va_end(arguments);
	blockers->items = xreallocarray(blockers->items, blockers->count + 1, sizeof(*blockers->items));
	blockers->items[blockers->count] = (struct start_blocker){ .kind = kind, .text = str_visible(text, 0) };
	return &blockers->items[blockers->count++];
}

void start_blockers_release(struct start_blockers *blockers)
{
	for (size_t i = 0; i < blockers->count; i++) {
		free(blockers->items[i].server);
		free(blockers->items[i].object);
		free(blockers->items[i].text);
		free(blockers->items[i].hint);
	}
	free(blockers->items);
	strv_release(&blockers->not_allowed);
	strv_release(&blockers->failed);
	*blockers = (struct start_blockers){ 0 };
}
