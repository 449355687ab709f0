/*
 * util/mem.h - allocation that cannot fail, and release at the end of a scope.
 *
 * If there is no memory, the process aborts, so callers do not check for NULL. util/buf.h limits the size of data from
 * outside.
 */
#ifndef UTIL_MEM_H
#define UTIL_MEM_H

#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

/* Releases a variable at the end of its scope: `_cleanup_(buf_release) struct buf b = BUF_INIT(…)`. */
#define _cleanup_(release) __attribute__((cleanup(release)))

/* For pointers that free() releases. */
#define _cleanup_free_ _cleanup_(mem_free_pointer)

/* Defines X_free_pointer(T **), which _cleanup_ needs, for X_free(T *). */
#define DEFINE_POINTER_CLEANUP(type, free_function)                                                \
	static inline void free_function##_pointer(type *pointer)                                  \
	{                                                                                          \
		free_function(*pointer);                                                           \
	}

/* Moves a pointer: evaluates to its value, and sets it to NULL. */
#define TAKE(pointer)                                                                              \
	__extension__({                                                                            \
		__typeof__(pointer) taken_ = (pointer);                                            \
		(pointer) = NULL;                                                                  \
		taken_;                                                                            \
	})

#define ARRAY_SIZE(array) (sizeof(array) / sizeof((array)[0]))

/*
 * Declares item, a pointer to each element in turn: `ARRAY_FOR_EACH (server, state->servers, state->server_count)`.
 * array may be NULL if count is 0. Both are evaluated for each element, and the loop must not move the array.
 */
#define ARRAY_FOR_EACH(item, array, count)                                                         \
	for (__typeof__(*(array)) *item = (array); (count) > 0 && (item) < (array) + (count); (item)++)

void *xmalloc(size_t size) __attribute__((malloc, warn_unused_result, returns_nonnull));
void *xcalloc(size_t count, size_t size) __attribute__((malloc, warn_unused_result, returns_nonnull));

/* Resizes an array to count elements of that size; the product must not overflow (asserted). */
void *xreallocarray(void *array, size_t count, size_t size) __attribute__((warn_unused_result, returns_nonnull));

/*
 * Appends a zeroed element to an array on the heap, increases count, and evaluates to the element's address:
 * `*ARRAY_PUSH(list->items, list->count) = item`. The array may move, so the rest of the statement must use neither
 * argument. Both are evaluated several times.
 */
#define ARRAY_PUSH(array, count)                                                                   \
	((array) = mem_append_zeroed((array), (count), sizeof(__typeof__(*(array)))), &(array)[(count)++])

/* For ARRAY_PUSH: the array of count elements, with one more. */
void *mem_append_zeroed(void *array, size_t count, size_t size) __attribute__((warn_unused_result, returns_nonnull));

char *xstrdup(const char *text) __attribute__((malloc, warn_unused_result, returns_nonnull, nonnull));
char *xstrndup(const char *text, size_t length) __attribute__((malloc, warn_unused_result, returns_nonnull, nonnull));

/* The same, but NULL for NULL. */
char *xstrdup_null(const char *text) __attribute__((warn_unused_result));

char *xasprintf(const char *format, ...) __attribute__((malloc, warn_unused_result, returns_nonnull, format(printf, 1, 2)));
char *xvasprintf(const char *format, va_list arguments)
	__attribute__((malloc, warn_unused_result, returns_nonnull, format(printf, 1, 0)));

/* In a function whose parameters end with `format, ...`: the text that they make; a new string. */
#define FORMAT_ARGUMENTS(format)                                                                   \
	__extension__({                                                                            \
		va_list arguments_;                                                                \
		va_start(arguments_, format);                                                      \
		char *text_ = xvasprintf(format, arguments_);                                      \
		va_end(arguments_);                                                                \
		text_;                                                                             \
	})

/* Frees *target, and sets it to value, which is then owned by it. */
void replace_string(char **target, char *value);

/* Overwrites a secret; the compiler does not remove this. Does not free. memory may be NULL. */
void mem_wipe(void *memory, size_t size);

/* Wipes and frees a secret string, which may be NULL. */
void free_secret(char *secret);

static inline void mem_free_pointer(void *pointer)
{
	free(*(void **)pointer);
}

DEFINE_POINTER_CLEANUP(char *, free_secret)

/* For secret strings. */
#define _cleanup_secret_ _cleanup_(free_secret_pointer)

#endif
