/* This build tool prints the man pages. Its usage is `man DATE [PAGE]`. */
#include <stdio.h>

#include "cmd/cli/roff.h"

int main(int argc, char **argv)
{
	const struct program program = { .name = "kubectl consul",
		                         .description = cmd_description,
		                         .commands = cmd_commands,
		                         .help_texts = cmd_help_texts };
	const struct manual_page *page = argc == 3 ? manual_find(argv[2]) : NULL;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	if (argc != 2 && !page) {
		fputs("usage: man DATE [PAGE]\n", stderr);
		return 2;
	}
	if (page)
		man_topic(page, KUBECTL_CONSUL_VERSION, argv[1], &out);
	else
		man_page(&program, KUBECTL_CONSUL_VERSION, argv[1], &out);
	fputs(buf_text(&out), stdout);
	return fflush(stdout) == 0 ? 0 : 1;
}
