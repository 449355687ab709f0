/* deploy of a cluster that exists: what changes nothing, and the Lease that keeps two of them apart. */
#include "cli.h"

#include <criterion/criterion.h>

#include "kept.h"
#include "util/json.h"
#include "util/str.h"

static void run_deploy(struct kept *kept, struct run_result *ret_result)
{
	cli_run(kept->kubeconfig, RUN_ARGV("deploy", "--wait=false"), ret_result);
}

/* Three servers were deployed to the namespace "consul". */
static void begin(struct kept *kept)
{
	struct run_result result;

	kept_start(kept);
	run_deploy(kept, &result);
	cr_assert_eq(result.exit_code, 0, "%s%s", result.output, result.error_output);
	run_result_release(&result);
}

static const char *holder(const struct kept *kept)
{
	return json_string_at(json_get(kept->objects, LEASE_PATH), "spec.holderIdentity");
}

Test(deploy_again, a_deploy_without_changes_takes_the_lease)
{
	struct kept kept = { 0 };
	struct run_result result;

	begin(&kept);
	cr_assert_eq(apiserver_count(kept.server, NULL, "*/leases*"), 0);
	run_deploy(&kept, &result);
	cr_assert_eq(result.exit_code, 0, "%s%s", result.output, result.error_output);
	cli_assert_says(&result, "statefulset.apps/consul unchanged");
	cr_assert_eq(apiserver_count(kept.server, "POST", "*/leases"), 1);
	cr_assert(str_equal(holder(&kept) ? holder(&kept) : "", ""), "%s", holder(&kept));
	run_result_release(&result);
	kept_end(&kept);
}

Test(deploy_again, the_lease_is_renewed_while_a_slow_api_server_takes_the_objects)
{
	struct kept kept = { 0 };
	struct run_result result;

	begin(&kept);
	kept.slow_path = "/serviceaccounts/";
	run_deploy(&kept, &result);
	cr_assert_eq(result.exit_code, 0, "%s%s", result.output, result.error_output);
	/* That it may be renewed is tried at once; renewed, on a slow machine more than once; given back. */
	cr_assert_geq(apiserver_count(kept.server, "PUT", LEASE_PATH), 3);
	run_result_release(&result);
	kept_end(&kept);
}

Test(deploy_again, after_losing_the_lease_nothing_is_sent)
{
	struct kept kept = { 0 };
	struct run_result result;
	size_t before;

	begin(&kept);
	before = kept_patches(&kept);
	kept.slow_path = "/serviceaccounts/";
	kept.is_lost = true;
	run_deploy(&kept, &result);
	cr_assert_eq(result.exit_code, 1, "%d: %s%s", result.exit_code, result.output, result.error_output);
	cli_assert_says(&result, "bob@desk (pid 7, scale 5)");
	cr_assert_eq(kept_patches(&kept), before + 1, "%zu more", kept_patches(&kept) - before);
	cr_assert_str_eq(holder(&kept), "bob@desk (pid 7, scale 5)");
	run_result_release(&result);
	kept_end(&kept);
}

Test(deploy_again, after_losing_the_lease_the_record_is_not_written)
{
	static const char record[] = "/api/v1/namespaces/consul/configmaps/consul-record";
	struct kept kept = { 0 };
	struct run_result result;

	begin(&kept);
	cr_assert_not_null(json_get(kept.objects, record));
	cJSON_DeleteItemFromObjectCaseSensitive(kept.objects, record);
	kept.slow_path = "/statefulsets/";
	kept.is_lost = true;
	run_deploy(&kept, &result);
	cli_assert_says(&result, "could not save a backup copy of statefulset.apps/consul");
	cli_assert_says(&result, "bob@desk (pid 7, scale 5)");
	cr_expect_null(json_get(kept.objects, record));
	run_result_release(&result);
	kept_end(&kept);
}

/* ------------------------------------------------------------------------------------------------ ACLs */

Test(deploy_again, without_acls_the_last_word_is_a_warning)
{
	struct kept kept = { 0 };
	struct run_result result;

	begin(&kept);
	run_deploy(&kept, &result);
	cli_assert_says(&result, "Warning: anyone who can reach the servers can read and write everything");
	cli_assert_says(&result, "kubectl consul deploy --acls -n consul");
	run_result_release(&result);
	kept_end(&kept);
}
