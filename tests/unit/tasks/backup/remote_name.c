/* Which remotes may stand in a CronJob. include/tasks/backup/storage/remote_name.h. */
#include <criterion/criterion.h>

#include <string.h>

#include "tasks/backup/storage/remote_name.h"
#include "util/mem.h"

Test(remote_name, takes_names_and_harmless_settings)
{
	static const char *const remotes[] = { NULL,
		                               "",
		                               "backup:",
		                               "s3:bucket/a,b/",
		                               ":s3,provider=AWS,env_auth,no_head=TRUE:bucket",
		                               ":sftp,host=h,user=me@example.org,key_file=/remote/key:dir" };

	for (size_t i = 0; i < ARRAY_SIZE(remotes); i++) {
		_cleanup_err_ struct err err = ERR_INIT;

		cr_expect_eq(remote_name_check(remotes[i], "--to", &err), 0, "%s", remotes[i]);
	}
}

Test(remote_name, refuses_what_may_be_secret_and_does_not_repeat_it)
{
	static const char *const remotes[] = { ":s3,region=eu,unknown=hunter2:b", ":sftp, PASS=hunter2:b",
		                               "s3,endpoint=\"https://host?sig=hunter2\":b",
		                               ":webdav,url=https://me:hunter2@host:b", "-s3,key=hunter2" };

	for (size_t i = 0; i < ARRAY_SIZE(remotes); i++) {
		_cleanup_err_ struct err err = ERR_INIT;

		cr_assert_eq(remote_name_check(remotes[i], "--to", &err), -1, "%s", remotes[i]);
		cr_expect(err.kind == ERR_USAGE && !strstr(err.message, "hunter2"), "%s", err.message);
	}
}
