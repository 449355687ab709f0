#include "libarchive.h"

#ifdef KUBECTL_CONSUL_STATIC

int libarchive_load(const struct libarchive **ret_functions, struct err *err)
{
#define LINKED(function) archive_##function,
	static const struct libarchive linked = { LIBARCHIVE_FUNCTIONS(LINKED) };
#undef LINKED

	(void)err;
	*ret_functions = &linked;
	return 0;
}

#else

#include <dlfcn.h>
#include <stddef.h>
#include <string.h>

#include "util/mem.h"

#ifdef __APPLE__
#define LIBRARY "@rpath/libarchive.13.dylib" /* Homebrew's libarchive, because the system's has no headers. */
#else
#define LIBRARY "libarchive.so.13"
#endif

static const struct {
	const char *name;
	size_t offset;
} symbols[] = {
#define SYMBOL(function) { "archive_" #function, offsetof(struct libarchive, function) },
	LIBARCHIVE_FUNCTIONS(SYMBOL)
#undef SYMBOL
};

static int fail_to_load(struct err *err)
{
	const char *reason = dlerror();

	err_set(err, ERR_FAILED, "cannot load libarchive: %s", reason ? reason : LIBRARY);
	return err_hint(err, "install libarchive (Debian and Ubuntu: apt install libarchive13)");
}

int libarchive_load(const struct libarchive **ret_functions, struct err *err)
{
	static struct libarchive functions;
	static void *library; /* Never unloaded, because its dependencies register exit handlers. */

	if (!library)
		library = dlopen(LIBRARY, RTLD_LAZY | RTLD_LOCAL);
	if (!library)
		return fail_to_load(err);
	ARRAY_FOR_EACH (symbol, symbols, ARRAY_SIZE(symbols)) {
		void *address = dlsym(library, symbol->name);

		if (!address)
			return fail_to_load(err);
		/* POSIX guarantees that object pointers and function pointers have the same representation. */
		memcpy((char *)&functions + symbol->offset, &address, sizeof(address));
	}
	*ret_functions = &functions;
	return 0;
}

#endif
