/*
 * libarchive.h - provides libarchive's functions, which are loaded on first use.
 *
 * A system's libarchive loads libxml2 and ICU, which would slow down every start of the plugin. A static build
 * (KUBECTL_CONSUL_STATIC) fills the table with the linked functions.
 */
#ifndef UTIL_LIBARCHIVE_H
#define UTIL_LIBARCHIVE_H

#include <archive.h>
#include <archive_entry.h>

#include "util/err.h"

#define LIBARCHIVE_FUNCTIONS(X)                                                                         \
	X(read_new) X(read_free) X(read_open) X(read_next_header) X(read_data_block)                    \
	X(read_support_filter_bzip2) X(read_support_filter_xz) X(read_support_filter_zstd)              \
	X(read_support_format_raw) X(read_support_format_empty) X(read_support_format_tar)              \
	X(read_support_format_zip_streamable) X(format) X(filter_code) X(filter_name) X(entry_pathname) \
	X(entry_filetype)

struct libarchive {
#define LIBARCHIVE_MEMBER(function) __typeof__(&archive_##function) function;
	LIBARCHIVE_FUNCTIONS(LIBARCHIVE_MEMBER)
#undef LIBARCHIVE_MEMBER
};

/* Sets *ret_functions to a static table. Fails with ERR_FAILED and a hint if libarchive is not installed. */
int libarchive_load(const struct libarchive **ret_functions, struct err *err) __attribute__((warn_unused_result));

#endif
