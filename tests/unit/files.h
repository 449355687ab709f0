/* Writes and removes the temporary files of a test. */
#ifndef TEST_FILES_H
#define TEST_FILES_H

#include <ftw.h>
#include <stdio.h>

#include <criterion/criterion.h>

static inline void write_file(const char *path, const char *text)
{
	FILE *file = fopen(path, "w");

	cr_assert(file && fputs(text, file) >= 0 && fclose(file) == 0, "cannot write %s", path);
}

static inline int remove_entry(const char *path, const struct stat *info, int kind, struct FTW *where)
{
	(void)info;
	(void)kind;
	(void)where;
	remove(path);
	return 0;
}

/* Removes the directory and its content. Symbolic links are not followed. */
static inline void remove_tree(const char *directory)
{
	nftw(directory, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

#endif
