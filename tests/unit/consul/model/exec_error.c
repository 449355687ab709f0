/* Whether a container has no shell, by the words of its runtime. */
#include "consul/model/errors/exec_error.h"

#include <criterion/criterion.h>

#include "util/mem.h"

Test(shell, messages_of_runtimes_for_a_missing_shell)
{
	static const char *const missing[] = {
		"exec: \"sh\": executable file not found in $PATH: unknown",
		"exec: \"/bin/sh\": stat /bin/sh: no such file or directory: unknown",
		"OCI runtime exec failed: executable file `sh` not found in $PATH: No such file or directory",
		"OCI runtime exec failed: executable file `/bin/sh` not found: No such file or directory",
	};

	for (size_t i = 0; i < ARRAY_SIZE(missing); i++) {
		_cleanup_err_ struct err err = ERR_INIT;

		err_set(&err, ERR_FAILED, "pod consul-0: the command could not be run: %s", missing[i]);
		cr_expect(exec_error_is_no_shell(&err), "%s", missing[i]);
	}
}

Test(shell, other_errors_do_not_mean_a_missing_shell)
{
	_cleanup_err_ struct err err = ERR_INIT;

	err_set(&err, ERR_FAILED, "pod consul-0: container not found");
	cr_expect_not(exec_error_is_no_shell(&err));
}
