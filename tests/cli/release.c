/* health and the newest revision of the servers' Helm release. With real Helm: tests/e2e/advice/advice_owners.sh. */
#include "cli.h"

#include "scripted.h"
#include "util/mem.h"

#define REVISION(number, status)                                                                                       \
	"{\"metadata\":{\"name\":\"v" #number "\",\"namespace\":\"helm\",\"labels\":{\"version\":\"" #number           \
	"\",\"status\":\"" status "\"}}}"

/* Helm's encoding (gzip, then base64 twice) of a release whose description is "cannot create Service: exceeded quota".
 */
static const char content[] = "{\"data\":{\"release\":"
                              "\"SDRzSUFBQUFBQUFDQXczSHdRMkFRQWdFd0ZZSVpWd2JWa0JnVGZpQUlocVR5L1d1ODV2Sk"
                              "hudnlvTW1HUzh1UDlvei9yQktSVFZxUUJtMm94eFdEOENwZ01EcnZiT0cxUHQ2WGtNMUNBQUFB\"}}";

static const char metadata[] = "{\"annotations\":{\"meta.helm.sh/release-name\":\"mesh\","
                               "\"meta.helm.sh/release-namespace\":\"helm\"},\"managedFields\":[{\"manager\":\"helm\","
                               "\"fieldsV1\":{\"f:spec\":{\"f:replicas\":{}}}}]}";

TestSuite(release, .timeout = 300);

Test(release, reads_and_reports_only_an_unfinished_newest_revision)
{
	static const struct {
		struct http_answer revisions;
		bool is_reported;
	} cases[] = {
		{ { .body = "{\"items\":[" REVISION(1, "deployed") "," REVISION(2, "failed") "]}" }, true },
		{ { .body = "{\"items\":[" REVISION(1, "failed") "," REVISION(2, "deployed") "]}" }, false },
		{ { .status = 403, .body = "{\"kind\":\"Status\",\"reason\":\"Forbidden\",\"code\":403}" }, false },
	};

	ARRAY_FOR_EACH (each, cases, ARRAY_SIZE(cases)) {
		const struct apiserver_route routes[] = {
			{ .path = "*/helm/secrets", .answer = each->revisions },
			{ .path = "*/helm/secrets/v2", .answer.body = content },
			{ 0 },
		};
		struct cluster *cluster =
		    cluster_start(&(struct cluster_options){ .metadata = metadata, .count = 3, .api.routes = routes });
		_cleanup_result_ struct run_result result = { 0 };

		cli_run_on(cluster, RUN_ARGV("health"), &result);
		cli_assert_verdict(&result, "HEALTHY", 0);
		cr_expect_eq(cli_says(&result, "CON558"), each->is_reported, "%s", result.output);
		cr_expect_eq(cli_says(&result, "Helm reports: cannot create Service: exceeded quota"),
		             each->is_reported);
		cr_expect_eq(apiserver_count(cluster_api(cluster), "GET", "*/helm/secrets/v2"),
		             (size_t)each->is_reported);
		cr_expect_eq(apiserver_count(cluster_api(cluster), "GET", "*/jobs"), (size_t)each->is_reported);
		cluster_stop(cluster);
	}
}
