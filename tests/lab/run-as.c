/*
 * run-as UID GID PROGRAM [ARGUMENT...]: for the lab's images, what su-exec is for HashiCorp's. Only root may set the
 * groups, so it fails for every other user, also for UID itself.
 */
#include <err.h>
#include <grp.h>
#include <stdlib.h>
#include <unistd.h>

int main(int argc, char **argv)
{
	gid_t group;

	if (argc < 4)
		errx(2, "usage: run-as UID GID PROGRAM [ARGUMENT...]");
	group = (gid_t)strtoul(argv[2], NULL, 10);
	if (setgroups(1, &group) < 0)
		err(1, "setgroups(%s)", argv[2]);
	if (setgid(group) < 0 || setuid((uid_t)strtoul(argv[1], NULL, 10)) < 0)
		err(1, "cannot become %s:%s", argv[1], argv[2]);
	execvp(argv[3], argv + 3);
	err(1, "%s", argv[3]);
}
