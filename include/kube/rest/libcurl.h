/*
 * kube/rest/libcurl.h - provides libcurl's functions, which are loaded when the first connection is needed.
 *
 * A dynamically linked libcurl loads about thirty other libraries, which takes longer than running `--help`, `explain`
 * or shell completion. Therefore the library is opened on first use (libcurl_load), and its functions are called
 * through a table, as in `curl->easy_init()`. A static build (KUBECTL_CONSUL_STATIC) fills the table with the linked
 * functions.
 */
#ifndef KUBE_LIBCURL_H
#define KUBE_LIBCURL_H

#include <stdbool.h>
#include <stdint.h>

#include <curl/curl.h>

#include "util/err.h"

/* Some libcurl versions define these names as type-checking macros, but the table needs the real functions. */
#undef curl_easy_setopt
#undef curl_easy_getinfo
#undef curl_multi_setopt

#define LIBCURL_FUNCTIONS(X)                                                                       \
	X(global_init) X(easy_init) X(easy_setopt) X(easy_getinfo) X(easy_cleanup) X(easy_recv)     \
	X(easy_send) X(easy_strerror) X(multi_init) X(multi_setopt)                   \
	X(multi_add_handle) X(multi_remove_handle) X(multi_socket_action) X(multi_info_read)        \
	X(multi_cleanup) X(share_init) X(share_setopt) X(share_cleanup) X(slist_append)             \
	X(slist_free_all) X(version_info) X(getdate)

struct libcurl {
#define LIBCURL_MEMBER(function) __typeof__(&curl_##function) function;
	LIBCURL_FUNCTIONS(LIBCURL_MEMBER)
#undef LIBCURL_MEMBER
};

/* This table is valid only after libcurl_load has succeeded. */
extern const struct libcurl *curl;

/*
 * Loads and initializes libcurl. Later calls do nothing. Fails with ERR_FAILED and a hint if libcurl is not installed.
 */
int libcurl_load(struct err *err) __attribute__((warn_unused_result));

/* Converts an HTTP date to seconds since 1970. Returns 0 if the text is invalid. */
int64_t libcurl_date(const char *text);

/* Appends a copy of the line to the list. */
void libcurl_append(struct curl_slist **list, const char *line);

/*
 * Returns the address of a function in libcurl or in a library that libcurl uses, such as its TLS library. Returns NULL
 * if there is no such function.
 */
void *libcurl_symbol(const char *name);

/*
 * Returns true if kubectl-consul and libcurl resolve this symbol name to the same function, which means that they use
 * the same copy of the library that defines it.
 */
bool libcurl_shares(const char *name);

#endif
