/*
 * util/mem.h - provides allocation functions that cannot fail, and automatic cleanup at the end of a scope.
 *
 * The process aborts when memory runs out, so callers do not check for NULL. Use util/buf.h to limit the size of
 * external data.
 */
#ifndef UTIL_MEM_H
#define UTIL_MEM_H

#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

/* Releases a variable at the end of its scope: `_cleanup_(buf_release) struct buf b = BUF_INIT(…)`. */
#define _cleanup_(release) __attribute__((cleanup(release)))

/* Use this attribute for pointers that are released with free(). */
#define _cleanup_free_ _cleanup_(mem_free_pointer)

/* Given a function X_free(T *), defines the wrapper X_free_pointer(T **) that _cleanup_ requires. */
#define DEFINE_POINTER_CLEANUP(type, free_function)                                                \
	static inline void free_function##_pointer(type *pointer)                                  \
	{                                                                                          \
		free_function(*pointer);                                                           \
	}

/* Transfers ownership of a pointer. The macro evaluates to the pointer's value, and sets the variable to NULL. */
#define TAKE(pointer)                                                                              \
	__extension__({                                                                            \
		__typeof__(pointer) taken_ = (pointer);                                            \
		(pointer) = NULL;                                                                  \
		taken_;                                                                            \
	})

#define ARRAY_SIZE(array) (sizeof(array) / sizeof((array)[0]))

/*
 * Loops over an array, and declares `item` as a pointer to each element, as in `ARRAY_FOR_EACH (server, state->servers,
 * state->server_count)`. `array` may be NULL if `count` is 0. Both arguments are evaluated in every iteration, and the
 * loop body must not reallocate the array.
 */
#define ARRAY_FOR_EACH(item, array, count)                                                         \
	for (__typeof__(*(array)) *item = (array); (count) > 0 && (item) < (array) + (count); (item)++)

void *xmalloc(size_t size) __attribute__((malloc, warn_unused_result, returns_nonnull));
void *xcalloc(size_t count, size_t size) __attribute__((malloc, warn_unused_result, returns_nonnull));

/* Resizes an array to `count` elements of `size` bytes. Asserts that the total size does not overflow. */
void *xreallocarray(void *array, size_t count, size_t size) __attribute__((warn_unused_result, returns_nonnull));

/*
 * Appends a zeroed element to a heap-allocated array, increments `count`, and evaluates to the new element's address,
 * as in `*ARRAY_PUSH(list->items, list->count) = item`. The array may be reallocated, so the rest of the statement must
 * not use either argument. Both arguments are evaluated several times.
 */
#define ARRAY_PUSH(array, count)                                                                   \
	((array) = mem_append_zeroed((array), (count), sizeof(__typeof__(*(array)))), &(array)[(count)++])

/* Grows an array of `count` elements by one zeroed element, and returns the array. ARRAY_PUSH uses this function. */
void *mem_append_zeroed(void *array, size_t count, size_t size) __attribute__((warn_unused_result, returns_nonnull));

char *xstrdup(const char *text) __attribute__((malloc, warn_unused_result, returns_nonnull, nonnull));
char *xstrndup(const char *text, size_t length) __attribute__((malloc, warn_unused_result, returns_nonnull, nonnull));

/* Works like xstrdup, but returns NULL if text is NULL. */
char *xstrdup_null(const char *text) __attribute__((warn_unused_result));

char *xasprintf(const char *format, ...) __attribute__((malloc, warn_unused_result, returns_nonnull, format(printf, 1, 2)));
char *xvasprintf(const char *format, va_list arguments)
	__attribute__((malloc, warn_unused_result, returns_nonnull, format(printf, 1, 0)));

/* Evaluates to the formatted text as a new string. Use it in a function whose last parameters are `format, ...`. */
#define FORMAT_ARGUMENTS(format)                                                                   \
	__extension__({                                                                            \
		va_list arguments_;                                                                \
		va_start(arguments_, format);                                                      \
		char *text_ = xvasprintf(format, arguments_);                                      \
		va_end(arguments_);                                                                \
		text_;                                                                             \
	})

/* Frees *target, and replaces it with `value`. Takes ownership of `value`. */
void replace_string(char **target, char *value);

/*
 * Overwrites memory with zeros in a way that the compiler cannot optimize away. Does not free the memory. `memory` may
 * be NULL.
 */
void mem_wipe(void *memory, size_t size);

/* Wipes and frees a secret string, which may be NULL. */
void free_secret(char *secret);

static inline void mem_free_pointer(void *pointer)
{
	free(*(void **)pointer);
}

DEFINE_POINTER_CLEANUP(char *, free_secret)

/* Use this attribute for secret strings, which are wiped before they are freed. */
#define _cleanup_secret_ _cleanup_(free_secret_pointer)

#endif
