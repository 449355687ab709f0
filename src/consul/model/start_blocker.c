/* See include/consul/model/start_blocker.h. */
#include "consul/model/start_blocker.h"

#include <stdarg.h>
#include <stdlib.h>

#include "util/mem.h"

struct obstacle *obstacles_add(struct obstacles *obstacles, enum obstacle_kind kind, const char *format, ...)
{
	_cleanup_free_ char *text = NULL;
	va_list arguments;

	va_start(arguments, format);
	text = xvasprintf(format, arguments);
	va_end(arguments);
	obstacles->items = xreallocarray(obstacles->items, obstacles->count + 1, sizeof(*obstacles->items));
	obstacles->items[obstacles->count] = (struct obstacle){ .kind = kind, .text = str_visible(text, 0) };
	return &obstacles->items[obstacles->count++];
}

void obstacles_release(struct obstacles *obstacles)
{
	for (size_t i = 0; i < obstacles->count; i++) {
		free(obstacles->items[i].server);
		free(obstacles->items[i].object);
		free(obstacles->items[i].text);
		free(obstacles->items[i].hint);
	}
	free(obstacles->items);
	strv_release(&obstacles->not_allowed);
	strv_release(&obstacles->failed);
	*obstacles = (struct obstacles){ 0 };
}
