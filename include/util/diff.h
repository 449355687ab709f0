/*
 * util/diff.h - computes the differences between two texts, in the format of `diff -u`. Performs no I/O.
 *
 * The diff is minimal (Myers, "An O(ND) Difference Algorithm and Its Variations", 1986), unless computing it exceeds
 * DIFF_EFFORT_MAX. In that case, the remaining lines are shown as one removed block and one added block. Memory use is
 * proportional to the number of lines.
 */
#ifndef UTIL_DIFF_H
#define UTIL_DIFF_H

#include <stdbool.h>
#include <stddef.h>

#include "util/buf.h"

/* This is the number of unchanged lines that are shown before and after each change. */
#define DIFF_CONTEXT ((size_t)3)

/* This is the approximate limit on line comparisons for one diff. Reaching it takes a few tenths of a second. */
#define DIFF_EFFORT_MAX ((size_t)20 * 1000 * 1000)

/*
 * Appends the hunks that change `a` into `b`. Each hunk has a header such as "@@ -1,7 +1,6 @@", followed by lines that
 * begin with ' ', '-' or '+'. The two file header lines are omitted. Returns true if the texts differ.
 */
bool diff_add(const char *a, const char *b, struct buf *out) __attribute__((nonnull));

#endif
