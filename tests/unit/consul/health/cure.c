/* consul/health/cure.h and remedies/pod_reasons.h. sample.c checks every tested finding for a cause without a cure. */
#include <criterion/criterion.h>

#include "consul/health/remedies/pod_reasons.h"
#include "util/mem.h"
#include "util/str.h"

Test(cure, every_row_is_a_section_or_a_page)
{
	for (const struct cure *cure = cures; cure->name; cure++) {
		cr_expect_eq(cure_of(cure->id), cure);
		if (!cure->text) {
			cr_expect(finding_kind_find(cure->name)->classes & CLASS_ONE_CURE, "%s", cure->name);
			continue;
		}
		cr_expect_eq(cure_find(cure->name), cure);
		cr_expect(strlen(cure->title) < 70, "%s", cure->name);
		cr_expect(strlen(cure->text) > 60, "%s explains nothing", cure->name);
	}
	cr_expect_null(cure_of(CURE_NONE));
	cr_expect_null(cure_find("no-such-cure"));
}

Test(cure, is_a_part_of_its_page_without_the_other_cures)
{
	cr_expect_not_null(strstr(finding_kind_find("CON612")->explanation, cure_find("webhook-ca")->text));
	cr_expect_null(strstr(cure_find("webhook-ca")->text, "firewall"));
}

Test(cure, follows_the_words_of_kubernetes)
{
	static const struct {
		const char *message, *cure;
	} cases[] = {
		{ "pods \"a\" is forbidden: exceeded quota: q, requested: pods=1", "quota-exceeded" },
		{ "pods \"a\" is forbidden: maximum cpu usage per Container is 1, but limit is 2", "limit-range" },
		{ "pods \"a\" is forbidden: violates PodSecurity \"baseline:latest\": hostPort", "pod-security" },
		{ "admission webhook \"policy.example.com\" denied the request", "admission-denied" },
		{ "error looking up service account a/b: serviceaccount \"b\" not found", "pod-object-missing" },
		{ "MountVolume.SetUp failed for volume \"tls\" : secret \"tls\" not found", "pod-object-missing" },
		{ "Multi-Attach error for volume \"pvc-1\"", "volume-not-attached" },
		{ "Failed to create pod sandbox: no IP addresses available in range set", "pod-network" },
		{ "cannot start container a: Back-off pulling image \"b\"", "image-pull" },
		{ "Liveness probe failed: connection refused", "probe-fails" },
		{ "is Pending: 0/3 nodes are available: 3 Insufficient memory.", "nodes-full" },
		{ "is Pending: 0/3 nodes are available: 3 node(s) had a new reason.", "pod-requirements" },
		{ "a new reason", "kubernetes-reason" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		cr_expect_str_eq(cure_of(cure_for_pod(cases[i].message))->name, cases[i].cure, "%s", cases[i].message);
}
