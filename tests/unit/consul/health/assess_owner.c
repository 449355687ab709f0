/* What health advises for a cluster that has an owner. */
#include <criterion/criterion.h>
#include <string.h>

#include "consul/model/owners/owner_advice.h"
#include "consul/observe/diagnostics/diagnostics.h"
#include "unit/consul/sample.h"
#include "util/mem.h"

#define HELM_UPGRADE "helm upgrade m hashicorp/consul -n ns --version 1.4.0 --reuse-values --set "

/* HashiCorp's chart, with the number of servers that run. */
static void init(struct cluster_state *snapshot, size_t servers, enum owner_kind kind, const char *title)
{
	sample_init(snapshot, servers);
	snapshot->owner =
	    (struct owner){ .kind = kind, .replicas_known = true, .replicas = (int64_t)servers, .is_chart = true };
	snapshot->owner.title = xstrdup(title);
	snapshot->owner.release = xstrdup("m");
	snapshot->owner.chart_version = xstrdup("1.4.0");
}

static void init_helm(struct cluster_state *snapshot, size_t servers)
{
	init(snapshot, servers, OWNER_HELM, "Helm release m");
}

/* cause: a part of it. Releases the snapshot. */
static void expect_advice(struct cluster_state *snapshot, const char *name, const char *cause, const char *command)
{
	struct assessment assessment;
	const struct finding *finding;

	assess(snapshot, &assessment);
	finding = sample_finding(&assessment, name);
	cr_expect(strstr(finding->cause ? finding->cause : "", cause), "%s: %s", name, finding->cause);
	cr_expect_str_eq(finding->command, command);
	assessment_release(&assessment);
	cluster_state_release(snapshot);
}

Test(assess_owner, an_owner_alone_is_no_finding)
{
	struct cluster_state snapshot;

	init_helm(&snapshot, 3);
	sample_set_min_quorum(&snapshot, 2);
	sample_expect(&snapshot, "HEALTHY");
	init_helm(&snapshot, 3);
	snapshot.owner.is_chart = false;
	sample_set_min_quorum(&snapshot, 3);
	sample_expect(&snapshot, "HEALTHY");
}

Test(assess_owner, another_number_names_what_undoes_it)
{
	struct cluster_state snapshot;

	init_helm(&snapshot, 5);
	snapshot.owner.replicas = 3;
	expect_advice(&snapshot, "owner-replicas", "`helm upgrade` removes 2 servers at once",
	              HELM_UPGRADE "server.replicas=5,server.updatePartition=5");
	init(&snapshot, 5, OWNER_ARGO, "Argo CD application shop");
	snapshot.owner.replicas_known = false;
	snapshot.owner.scaled_by = xstrdup("kubectl");
	expect_advice(&snapshot, "owner-replicas",
	              "if they differ, its next sync resets the replica count to the configured value, adding or "
	              "removing servers all at once; set server.replicas=5,server.updatePartition=5 in the values of "
	              "Argo CD application shop",
	              "kubectl consul explain helm");
}

static bool scale_advice_has(const struct cluster_state *snapshot, const char *words)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;
	_cleanup_free_ char *text = NULL;

	owner_advice_scale(snapshot, 5, &lines);
	text = strv_join(&lines, "\n", "\n");
	return strstr(text, words) != NULL;
}

Test(assess_owner, scale_warns_that_another_chart_can_restart_all_servers)
{
	struct cluster_state snapshot;
	struct kube_container container = { 0 };

	init_helm(&snapshot, 3);
	cr_expect_not(scale_advice_has(&snapshot, "restarts all servers"));
	snapshot.owner.is_chart = false;
	snapshot.agent.container = &container;
	cr_expect(scale_advice_has(&snapshot, "restarts all servers") &&
	          scale_advice_has(&snapshot, "\"partition\":5"));
	cr_expect(scale_advice_has(&snapshot, "no readiness probe"));
	container.has_readiness_probe = true;
	cr_expect_not(scale_advice_has(&snapshot, "no readiness probe"));
	replace_string(&snapshot.set.update_strategy, xstrdup("OnDelete"));
	cr_expect_not(scale_advice_has(&snapshot, "restarts all servers"));
	cluster_state_release(&snapshot);
}

Test(assess_owner, scale_gives_back_the_field_and_corrects_min_quorum)
{
	struct cluster_state snapshot;

	init_helm(&snapshot, 3);
	snapshot.owner.applies = true;
	snapshot.owner.scaled_by = xstrdup("kubectl");
	expect_advice(&snapshot, "owner-field-taken", "conflict", "kubectl consul scale 3 -n ns");
	init_helm(&snapshot, 3);
	sample_set_min_quorum(&snapshot, 3);
	expect_advice(&snapshot, "min-quorum", "keep dead servers", "kubectl consul scale 3 -n ns");
}

Test(assess_owner, advice_names_the_charts_value)
{
	struct cluster_state snapshot;

	init_helm(&snapshot, 1);
	expect_advice(&snapshot, "few-replicas", "", HELM_UPGRADE "server.replicas=3,server.updatePartition=1");
	init_helm(&snapshot, 3);
	snapshot.budget.exists = false;
	expect_advice(&snapshot, "budget-missing", "", HELM_UPGRADE "server.disruptionBudget.enabled=true");
	init_helm(&snapshot, 3);
	snapshot.owner.is_chart = false;
	replace_string(&snapshot.set.update_strategy, xstrdup("Recreate"));
	expect_advice(&snapshot, "updates-at-once", "in the chart or manifests of Helm release m",
	              "kubectl consul explain helm");
}

/* With server.bootstrapExpect alone, Helm would return to the release's single server. */
Test(assess_owner, bootstrap_mode_is_cured_with_the_number_of_servers)
{
	struct cluster_state snapshot;

	init_helm(&snapshot, 3);
	ARRAY_FOR_EACH (server, snapshot.servers, snapshot.server_count)
		ARRAY_FOR_EACH (member, server->view.members, server->view.member_count)
			member->expect = 1;
	snapshot.agent.expect = 1;
	expect_advice(&snapshot, "bootstrap-mode", "", HELM_UPGRADE "server.replicas=3,server.updatePartition=3");
}

Test(assess_owner, more_memory_is_rolled_out_by_restart)
{
	struct cluster_state snapshot;

	init_helm(&snapshot, 3);
	diagnostics_take_usage("limit 104857600\nanon 94371840\n", &snapshot.servers[0].diagnostics);
	snapshot.servers[0].pod.containers[0].memory_limit = xstrdup("100Mi");
	expect_advice(&snapshot, "memory-near-limit", "",
	              HELM_UPGRADE "server.resources.limits.memory=200Mi,server.updatePartition=3 && "
	                           "kubectl consul restart -n ns");
}

Test(assess_owner, the_partition_goes_only_after_restart)
{
	struct cluster_state snapshot;

	for (int is_held = 0; is_held < 2; is_held++) {
		init_helm(&snapshot, 3);
		if (is_held)
			sample_new_template(&snapshot);
		replace_string(&snapshot.set.update_strategy, xstrdup("RollingUpdate"));
		snapshot.set.partition = 3;
		expect_advice(&snapshot, "updates-held-back", "",
		              is_held ? "kubectl consul restart -n ns" : HELM_UPGRADE "server.updatePartition=0");
	}
	init_helm(&snapshot, 3);
	sample_new_template(&snapshot);
	snapshot.unfinished.of[UNFINISHED_RESTART] =
	    (struct unfinished_change){ .kind = UNFINISHED_RESTART, .phase = UNFINISHED_STARTED };
	expect_advice(&snapshot, "restart-unfinished",
	              "set the StatefulSet's updateStrategy to OnDelete to override the partition",
	              "kubectl consul restart -n ns");
}

Test(assess_owner, a_helm_command_leads_to_the_same_cluster_or_is_not_printed)
{
	struct connection_flags reach = { .helm_options = " --kube-context paris" };
	_cleanup_free_ char *command = NULL;
	struct cluster_state snapshot;

	init_helm(&snapshot, 3);
	snapshot.connection = &reach;
	command = owner_advice_command(&snapshot, "a=b");
	cr_expect(strstr(command, " -n ns --kube-context paris "), "%s", command);
	reach.is_beyond_helm = true;
	cr_expect_null(owner_advice_command(&snapshot, "a=b"));
	cluster_state_release(&snapshot);
}

Test(assess_owner, scale_says_how_to_pause_flux)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;
	struct cluster_state snapshot;

	init(&snapshot, 3, OWNER_FLUX_RELEASE, "Flux HelmRelease shop");
	owner_advice_scale(&snapshot, 3, &lines);
	cr_expect_eq(lines.count, 0);
	owner_advice_scale(&snapshot, 5, &lines);
	cr_expect(strv_contains(&lines, "to pause Flux HelmRelease shop, set spec.suspend: true in it"));
	cluster_state_release(&snapshot);
}

/* A server that has had no leader since its start. */
static void refuse(struct cluster_state *snapshot, size_t server, size_t peers)
{
	struct status_view *status = &snapshot->servers[server].view.status;

	sample_silence(snapshot, server, ERR_FORBIDDEN, "Consul refuses /v1/agent/self: ACL not found");
	status->known = true;
	for (size_t i = 0; i < peers; i++)
		strv_addf(&status->peers, "10.0.0.%zu:8300", 10 + i);
}

static void lose_two(struct cluster_state *snapshot, bool has_restarted)
{
	init_helm(snapshot, 3);
	snapshot->token.source = TOKEN_GIVEN;
	sample_no_leader(snapshot);
	refuse(snapshot, 1, 0);
	refuse(snapshot, 2, 0);
	if (has_restarted)
		refuse(snapshot, 0, 3);
}

Test(assess_owner, lost_data_is_seen_without_a_token)
{
	struct cluster_state snapshot;

	for (int has_restarted = 0; has_restarted < 2; has_restarted++) {
		lose_two(&snapshot, has_restarted);
		expect_advice(&snapshot, "quorum-lost", "consul-1 and consul-2 run without Raft data",
		              "kubectl consul recover -n ns");
		lose_two(&snapshot, has_restarted);
		expect_advice(&snapshot, "acl-denied",
		              "after a server starts, it cannot verify the specified token or any other token until it "
		              "has had a leader",
		              "kubectl consul logs --errors -n ns");
	}
}
