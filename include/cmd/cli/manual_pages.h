/*
 * cmd/cli/manual_pages.h - provides the manual pages src/manual/NAME.md, which the build embeds in the plugin.
 *
 * The pages are stored compressed, to keep the executable small. A page is decompressed when it is first requested, and
 * then remains valid until the process exits.
 */
#ifndef CMD_CLI_MANUAL_PAGES_H
#define CMD_CLI_MANUAL_PAGES_H

#include <stddef.h>

struct manual_page {
	const char *name; /* "scale" */
	const char *text; /* The page's Markdown source. */
};

/* Returns an array of all pages, sorted by name. The last row has a NULL name. */
const struct manual_page *manual_pages(void);

/* Returns the page with this name, ignoring case, or NULL if there is no such page. */
const struct manual_page *manual_find(const char *name);

/* The script src/manual/compress generates the following table. Only manual_pages.c reads it. */
struct compressed_page {
	const char *name;
	const unsigned char *gzip;
	size_t size;
};

extern const struct compressed_page compressed_pages[];
extern const size_t compressed_page_count;

#endif
