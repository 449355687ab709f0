/*
 * Criterion starts libgit2 in the process of each test, only for the differences that its newer assertions print. The
 * tests use none of those. On Debian that start parses all certificate authorities of the system, which takes longer
 * than most tests: this definition takes its place.
 */
int git_libgit2_init(void);

int git_libgit2_init(void)
{
	return 1;
}
