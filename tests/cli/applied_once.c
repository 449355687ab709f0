/* `health --deep` compares the settings that Consul applies only once with what is in force. */
#include "cli.h"

#define ENTRY_PATH "/v1/config/proxy-defaults/global"
#define FLAG                                                                                                           \
	"-hcl=config_entries { bootstrap { kind = \"proxy-defaults\" name = \"global\" config { protocol = \"http\" "  \
	"} } }"
#define ENTRY(protocol)                                                                                                \
	"{\"Kind\": \"proxy-defaults\", \"Name\": \"global\", \"Config\": {\"protocol\": \"" protocol "\"}}"

static struct cluster *cluster;
static struct run_result result;

static void end(void)
{
	run_result_release(&result);
	cluster_stop(cluster);
}

TestSuite(applied_once_cli, .fini = end);

static void run(int status, const char *body, const char *const *words)
{
	static struct apiserver_route routes[2];

	end();
	routes[0] =
	    (struct apiserver_route){ .pod = "*", .path = ENTRY_PATH, .answer = { .status = status, .body = body } };
	cluster = cluster_start(&(struct cluster_options){ .count = 3, .flag = FLAG, .api.routes = routes });
	cli_run_on(cluster, words, &result);
	cli_assert_verdict(&result, "HEALTHY", 0);
}

Test(applied_once_cli, names_both_values_and_only_advises_reading)
{
	run(200, ENTRY("tcp"), RUN_ARGV("health", "--deep", "-o", "wide"));
	cli_assert_says(&result, "CON560 the config entry proxy-defaults/global in force differs from the flag -hcl");
	cli_assert_says(&result, "config.protocol is \"http\" in the configuration, but \"tcp\" in force");
	cli_assert_says(&result, "config read -kind proxy-defaults -name global");
	cli_assert_says(&result, "kubectl consul explain update-config-entry");
	run(200, ENTRY("http"), RUN_ARGV("health", "--deep", "-o", "wide"));
	cr_expect(!cli_says(&result, "proxy-defaults"), "%s", result.output);
}

Test(applied_once_cli, plain_health_does_not_ask)
{
	run(200, ENTRY("tcp"), RUN_ARGV("health"));
	cr_expect_eq(apiserver_count(cluster_api(cluster), "GET", ENTRY_PATH), 0);
}

Test(applied_once_cli, an_unread_entry_is_no_difference)
{
	run(403, "Permission denied", RUN_ARGV("health", "--deep", "-o", "wide"));
	cli_assert_says(&result, "the config entry proxy-defaults/global (the ACL token lacks read permission");
	cr_expect(!cli_says(&result, "CON560"), "%s", result.output);
}

Test(applied_once_cli, says_that_settings_in_an_unread_object_were_not_compared)
{
	static const struct apiserver_route routes[] = {
		{ .path = "*/configmaps/settings",
		  .answer = { .status = 403, .body = STATUS_FAILURE(403, "Forbidden", "no access to settings") } },
		{ 0 },
	};

	cluster =
	    cluster_start(&(struct cluster_options){ .count = 3, .config_map = "settings", .api.routes = routes });
	cli_run_on(cluster, RUN_ARGV("health", "--deep", "-o", "wide"), &result);
	cli_assert_verdict(&result, "HEALTHY", 0);
	cli_assert_says(&result, "the configured values of one-time settings (");
}
