/* See include/consul/run/progress.h. */
#include "consul/run/progress.h"

#include <stdarg.h>

#include "util/mem.h"
#include "util/str.h"

void progress_tell(const struct progress *progress, const char *format, ...)
{
	_cleanup_free_ char *line = NULL;
	va_list arguments;

	if (!progress->tell)
		return;
	va_start(arguments, format);
	line = xvasprintf(format, arguments);
	va_end(arguments);
	progress->tell(progress->context, line);
}

int progress_keep(const struct progress *progress, struct err *err)
{
	return progress->keep ? progress->keep(progress->context, err) : 0;
}
