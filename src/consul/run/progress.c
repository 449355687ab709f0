#include "consul/run/progress.h"

#include <stdarg.h>

#include "util/mem.h"
#include "util/str.h"

void progress_notify(const struct progress *progress, const char *format, ...)
{
	_cleanup_free_ char *line = NULL;
	va_list arguments;

	if (!progress->notify)
		return;
	va_start(arguments, format);
	line = xvasprintf(format, arguments);
	va_end(arguments);
	progress->notify(progress->context, line);
}

int progress_check_lease(const struct progress *progress, struct err *err)
{
	return progress->check_lease ? progress->check_lease(progress->context, err) : 0;
}
