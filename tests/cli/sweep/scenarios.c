/* The scenarios of scenario.h. A new command that changes a cluster needs a row here. */
#include "scenario.h"

#include "util/json.h"

/* Each server, and TLS, multiply the cost of a run. A scenario has them only if its command treats them specially. */
#define DEPLOY_THREE "deploy --image docker.io/hashicorp/consul:2.0.0"
#define DEPLOY       DEPLOY_THREE " --replicas 1"
#define RESTORE      "snapshot restore DIR/old.snap"

#define DAVE "da7e0000-0000-4000-8000-000000000001"

/* ------------------------------------------------------------------------------------------- clusters */

/* One server with the defaults: TLS, ACLs and a snapshot schedule. */
static void deployed(struct stage *stage)
{
	stage_run(stage, DEPLOY);
	live_set_key(stage->live, "shop/price", "100");
}

static void without_backups(struct stage *stage)
{
	stage_run(stage, DEPLOY " --no-backups");
	live_set_key(stage->live, "shop/price", "100");
}

static void with_three_servers(struct stage *stage)
{
	stage_run(stage, DEPLOY_THREE " --no-tls");
}

static void with_five_servers(struct stage *stage)
{
	stage_run(stage, DEPLOY_THREE " --no-tls --replicas 5");
}

static void with_mesh(struct stage *stage)
{
	stage_run(stage, DEPLOY " --mesh --metrics");
}

static void uninstalled(struct stage *stage)
{
	deployed(stage);
	stage_run(stage, "uninstall --yes");
}

static void with_agents(struct stage *stage)
{
	deployed(stage);
	stage_apply(stage, "client agent");
}

static void add_application(struct stage *stage)
{
	stage_run(stage, "client app web --to-namespace shop --read-prefix shop/");
	live_put(
	    stage->live,
	    cJSON_Parse("{\"apiVersion\":\"apps/v1\",\"kind\":\"Deployment\",\"metadata\":{\"name\":\"web\","
	                "\"namespace\":\"shop\"},\"spec\":{\"selector\":{\"matchLabels\":{\"app\":\"web\"}},"
	                "\"template\":{\"metadata\":{\"labels\":{\"app\":\"web\"}},\"spec\":{\"containers\":[{"
	                "\"name\":\"web\",\"image\":\"web:1\",\"envFrom\":[{\"secretRef\":{\"name\":\"web-consul\"}}],"
	                "\"volumeMounts\":[{\"name\":\"consul\",\"mountPath\":\"/consul\"}]}],"
	                "\"volumes\":[{\"name\":\"consul\",\"secret\":{\"secretName\":\"web-consul\"}}]}}}}"));
}

static void with_application(struct stage *stage)
{
	deployed(stage);
	add_application(stage);
}

static void with_paused_rotation(struct stage *stage)
{
	with_application(stage);
	stage_run(stage, "rotate ca --pause");
}

static void without_tls(struct stage *stage)
{
	stage_run(stage, DEPLOY " --no-tls");
	add_application(stage);
}

static void without_acls(struct stage *stage)
{
	stage_run(stage, DEPLOY " --no-acls");
	stage_apply(stage, "client agent");
}

/* The agents were created before the cluster had ACLs, and have no token. */
static void with_open_acls(struct stage *stage)
{
	without_acls(stage);
	stage_run(stage, "deploy --acls");
}

static void with_registrations(struct stage *stage)
{
	with_three_servers(stage);
	json_set(stage->live->runtime, "services", cJSON_Parse("{\"web\":{\"ID\":\"web\",\"Service\":\"web\"}}"));
}

static void reconfigured(struct stage *stage)
{
	deployed(stage);
	stage_run(stage, "deploy --set-config log_level=\"debug\" --yes");
}

static void with_dead_server(struct stage *stage)
{
	with_five_servers(stage);
	json_set(json_member(json_member(stage->live->objects, LIVE_SET), "spec"), "replicas", json_int(4));
	live_run_controllers(stage->live);
	stage->live->servers[4].member = 'f';
	stage->live->servers[4].peer = 'V';
}

static void with_failed_agent(struct stage *stage)
{
	with_agents(stage);
	json_set(json_member(stage->live->runtime, "failed"), "node-9", json_string("10.244.1.99"));
}

/* The pod shop/gone was deleted, and has left a service instance and a login token. */
static void with_dead_entries(struct stage *stage)
{
	with_application(stage);
	json_set(
	    json_member(stage->live->data, "nodes"), "node-0-virtual",
	    cJSON_Parse("{\"Node\":\"node-0-virtual\",\"Address\":\"10.0.0.1\",\"Meta\":{\"synthetic-node\":\"true\"},"
	                "\"Services\":[{\"ID\":\"gone-web\",\"Service\":\"web\",\"Address\":\"10.244.2.9\","
	                "\"ModifyIndex\":7,\"Meta\":{\"pod-name\":\"gone\",\"k8s-namespace\":\"shop\","
	                "\"managed-by\":\"consul-k8s-endpoints-controller\"}},"
	                "{\"ID\":\"web-0-web\",\"Service\":\"web\",\"Address\":\"10.244.2.2\",\"ModifyIndex\":8,"
	                "\"Meta\":{\"pod-name\":\"web-0\",\"k8s-namespace\":\"shop\","
	                "\"managed-by\":\"consul-k8s-endpoints-controller\"}}]}"));
	json_set(json_member(stage->live->data, "tokens"), "10910000-0000-4000-8000-000000000001",
	         cJSON_Parse("{\"AccessorID\":\"10910000-0000-4000-8000-000000000001\",\"AuthMethod\":\"k8s\","
	                     "\"SecretID\":\"10910000-0000-4000-8000-000000000002\",\"Local\":true,"
	                     "\"Description\":\"token created via login: {\\\"pod\\\":\\\"shop/gone\\\"}\"}"));
}

/* Two of the three servers have come back with empty volumes. */
static void without_quorum(struct stage *stage)
{
	with_three_servers(stage);
	stage->live->state.leader = -1;
	for (size_t i = 1; i < 3; i++) {
		stage->live->servers[i].peers = "-----";
		stage->live->servers[i].lag = (uint64_t)cluster_index(&stage->live->state);
	}
}

static void save_and_change(struct stage *stage)
{
	stage_run(stage, "snapshot save DIR/old.snap");
	live_set_key(stage->live, "shop/price", "900");
	live_set_key(stage->live, "shop/newer", "1");
}

static void with_snapshot(struct stage *stage)
{
	with_application(stage);
	save_and_change(stage);
}

static void with_snapshot_but_no_backups(struct stage *stage)
{
	without_backups(stage);
	save_and_change(stage);
}

/* Since the snapshot, alice's token was revoked, bob has got a token, and dave's token was deleted without the plugin.
 */
static void with_changed_access(struct stage *stage)
{
	with_application(stage);
	stage_run(stage, "client token alice --read-only");
	live_set_acl(stage->live, "tokens", DAVE,
	             cJSON_Parse("{\"AccessorID\":\"" DAVE "\",\"SecretID\":\"da7e0000-0000-4000-8000-000000000002\","
	                         "\"Description\":\"dave\"}"));
	save_and_change(stage);
	live_set_acl(stage->live, "tokens", DAVE, NULL);
	stage_run(stage, "client token alice --remove");
	stage_run(stage, "client token bob --read-only");
}

/* The snapshot is of another Kubernetes cluster, in which carol has a token. */
static void with_foreign_snapshot(struct stage *stage)
{
	stage->live->state.generation = 7;
	deployed(stage);
	stage_run(stage, "client token carol --read-only");
	live_set_key(stage->live, "shop/foreign", "1");
	stage_run(stage, "snapshot save DIR/old.snap");
	live_free(stage->live);
	stage->live = live_new();
	with_application(stage);
}

static void after_loss(struct stage *stage)
{
	with_snapshot(stage);
	live_lose_data(stage->live);
}

static void fail_after_upload(void *context, struct trial *trial, const struct apiserver_request *request,
                              struct http_answer *answer)
{
	(void)context;
	if (request->pod && trial_has_restored(trial))
		live_answer_text(answer, 500, "rpc error making call: EOF");
}

/* A restore after a loss has failed after its upload. Since then, an application has written a key. */
static void with_confirmed_upload(struct stage *stage)
{
	_cleanup_trial_ struct trial trial = { 0 };

	after_loss(stage);
	trial = stage_advance(stage, RESTORE " --yes", (struct trial_options){ .on_request = fail_after_upload });
	cli_assert_says(&trial.result, "the remaining steps did not finish");
	live_set_key(stage->live, "shop/later", "1");
}

static void with_token(struct stage *stage)
{
	deployed(stage);
	stage_run(stage, "client token alice --read-only");
}

#define DECLARED_AGENTS "agents: true, dns: true, "
#define DECLARED_WORKER "{name: worker, namespace: shop, read: [jobs/]}"

static void with_values(struct stage *stage)
{
	without_backups(stage);
	stage_write(stage, "first.yaml",
	            "clients: {" DECLARED_AGENTS "tokens: [{name: auditor, readOnly: true}], "
	            "apps: [{name: web, namespace: shop, write: [shop/]}, " DECLARED_WORKER "]}");
	stage_write(stage, "reduced.yaml",
	            "clients: {" DECLARED_AGENTS "apps: [{name: web, namespace: shop, read: [shop/]}]}");
	stage_write(stage, "empty.yaml", "{}");
	stage_write(stage, "port.yaml",
	            "clients: {agents: {hostPort: true}, dns: true, tokens: [{name: auditor, readOnly: true}], "
	            "apps: [{name: web, namespace: shop, write: [shop/]}, " DECLARED_WORKER "]}");
}

static void with_declared_clients(struct stage *stage)
{
	with_values(stage);
	stage_run(stage, "deploy --values DIR/first.yaml");
}

static void with_machine(struct stage *stage)
{
	deployed(stage);
	stage_run(stage, "client machine db-1 DIR/db-1");
}

/* Each kind of holder has a token. */
static void with_all_clients(struct stage *stage)
{
	with_mesh(stage);
	stage_apply(stage, "client agent");
	stage_run(stage, "client dataplane");
	stage_run(stage, "client prometheus");
	stage_run(stage, "client token alice --read-only");
	stage_run(stage, "client machine db-1 DIR/db-1");
	stage_run(stage, "ui --create-token");
	add_application(stage);
}

static void with_paused_tokens(struct stage *stage)
{
	with_application(stage);
	stage_run(stage, "rotate tokens --pause");
}

static void with_ui_token(struct stage *stage)
{
	deployed(stage);
	stage_run(stage, "ui --create-token");
}

/* ------------------------------------------------------------------------------------------------ table */

/* clang-format off */
const struct scenario scenarios[] = {
	{ "deploy-new", NULL, DEPLOY, NULL, .changes = "+ */cronjobs/consul-snapshot *" },
	{ "deploy-again", uninstalled, "deploy", NULL, .changes = "+ */statefulsets/consul *" },
	{ "deploy-changed", deployed, "deploy --set-config log_level=\"debug\"", NULL, .changes = "+ */pods/consul-0 *debug*" },
	{ "deploy-tls", without_tls, "deploy --tls", "--pause", .changes = "+ */secrets/consul-tls *" },
	{ "deploy-acls", without_acls, "deploy --acls", NULL, .changes = "+ consul tokens *" },
	{ "deploy-deny", with_open_acls, "deploy --acl-default-policy deny", "--pause", .changes = "+ */statefulsets/consul *paused*" },
	{ "deploy-scaled", with_five_servers, "deploy --replicas 3", "--yes", .changes = "- server consul-4 member a peer V" },
	{ "declared-new", with_values, "deploy --values DIR/first.yaml", NULL, .changes = "+ */daemonsets/consul-agent *" },
	{ "declared-reduced", with_declared_clients, "deploy --values DIR/reduced.yaml", "--yes", .changes = "- consul tokens *worker*" },
	{ "declared-agents", with_declared_clients, "deploy --values DIR/port.yaml", "--yes", .changes = "+ step deleted pods/consul-agent-1" },
	{ "declared-none", with_declared_clients, "deploy --values DIR/empty.yaml", "--yes", .changes = "+ step deleted daemonsets/consul-agent" },
	{ "upgrade-patch", with_three_servers, "upgrade 2.0.1", NULL, .changes = "+ */pods/consul-0 *:2.0.1" },
	{ "upgrade-minor", deployed, "upgrade 2.1.0", NULL, .changes = "+ step deleted pods/consul-0, after a copy was stored" },
	{ "upgrade-to-file", without_backups, "upgrade 2.1.0 --snapshot OUT/before.snap", NULL,
	  .changes = "+ step deleted pods/consul-0, after a snapshot*" },
	{ "upgrade-refused", without_backups, "upgrade 2.1.0", NULL, .changes = "--no-undo", .is_refused = true },
	{ "rollback", reconfigured, "upgrade --rollback", "--yes", .changes = "- */pods/consul-0 *debug*" },
	{ "scale-up", with_three_servers, "scale 5", "--yes", .changes = "+ server consul-4 member a peer V" },
	{ "scale-down", with_five_servers, "scale 3", "--yes", .changes = "- server consul-3 member a peer V" },
	{ "restart", with_three_servers, "restart", "--yes", .changes = "+ step deleted pods/consul-0" },
	{ "restart-agents", with_agents, "restart --agents", "--yes", .changes = "+ step deleted pods/consul-agent-1" },
	{ "replace", with_registrations, "replace consul-1", "--yes", .changes = "+ step wrote the registrations of consul-1" },
	{ "replace-refused", deployed, "replace consul-0", "--yes", .changes = "the last copy of the data", .is_refused = true },
	{ "reap", with_dead_server, "reap", "--yes", .changes = "- server consul-4 member f peer V" },
	{ "reap-agents", with_failed_agent, "reap --agents --pod-cidr 10.244.0.0/16", "--yes", .changes = "+ step removed the agent node-9" },
	{ "reap-catalog", with_dead_entries, "reap --services --tokens --only-cluster", "--yes", .changes = "+ step deregistered gone-web" },
	{ "failover", with_three_servers, "failover", "--yes", .changes = "+ step crashed consul-0" },
	{ "recover", without_quorum, "recover --yes", NULL, .changes = "+ step recovered from consul-0", .has_no_dry_run = true },
	{ "rotate-certs", with_agents, "rotate certs", NULL, .changes = "+ certificates consul-0 certificate *" },
	{ "rotate-ca", with_agents, "rotate ca", NULL, .changes = "+ certificates consul-0 certificate *" },
	{ "rotate-ca-pauses", with_application, "rotate ca", "--pause", .changes = "+ */shop/secrets/* data ca.crt *" },
	{ "rotate-ca-continues", with_paused_rotation, "rotate ca --pause=false", NULL, .changes = "+ certificates consul-0 certificate *" },
	{ "rotate-gossip-key", with_agents, "rotate gossip-key", NULL, .changes = "+ step removed a gossip key" },
	{ "rotate-tokens", with_agents, "rotate tokens", NULL, .changes = "+ step deleted the ACL object management token*" },
	{ "rotate-tokens-only", with_all_clients, "rotate tokens --only ui", NULL, .changes = "+ step deleted the ACL object ui in*" },
	{ "rotate-tokens-pauses", with_application, "rotate tokens", "--pause", .changes = "+ */shop/secrets/* data CONSUL_HTTP_TOKEN *" },
	{ "rotate-tokens-continues", with_paused_tokens, "rotate tokens --pause=false", NULL, .changes = "+ step deleted the ACL object app web*" },
	{ "rotate-both-refused", with_failed_agent, "rotate ca gossip-key --pause=false", NULL, .changes = "gossip key", .is_refused = true },
	{ "uninstall", with_application, "uninstall", "--yes", .changes = "+ step deleted statefulsets/consul" },
	{ "uninstall-data", deployed, "uninstall --delete-data --delete-keys --snapshot OUT/last.snap", "--yes",
	  .changes = "+ step deleted persistentvolumeclaims/data-consul-0, after a snapshot*" },
	{ "restore", with_snapshot, RESTORE, "--yes", .changes = "+ step replaced the data, after a copy was stored" },
	{ "restore-to-file", with_snapshot_but_no_backups, RESTORE " --snapshot OUT/before.snap", "--yes",
	  .changes = "+ step replaced the data, after a snapshot*" },
	{ "restore-refused", with_snapshot_but_no_backups, RESTORE, "--yes", .changes = "--no-undo",
	  .is_refused = true },
	{ "restore-keeps-acls", with_changed_access, RESTORE, "--yes", .changes = "- consul keys shop/newer *" },
	{ "restore-acls", with_changed_access, RESTORE " --restore-acls", "--yes", .changes = "+ consul tokens *dave" },
	{ "restore-foreign", with_foreign_snapshot, RESTORE, "--yes", .changes = "--restore-acls=false", .is_refused = true },
	{ "restore-foreign-acls", with_foreign_snapshot, RESTORE " --restore-acls", "--yes", .changes = "+ consul tokens *carol*" },
	{ "restore-foreign-data", with_foreign_snapshot, RESTORE " --restore-acls=false", "--yes", .changes = "+ consul keys shop/foreign *" },
	{ "restore-after-loss", after_loss, RESTORE, "--yes", .changes = "+ consul tokens *web*" },
	{ "restore-finishes", with_confirmed_upload, RESTORE, NULL, .changes = "+ */cronjobs/consul-snapshot *" },
	{ "restore-key", with_snapshot, RESTORE " --key shop/price", "--yes", .changes = "+ step overwrote the key shop/price" },
	{ "restore-keys", with_snapshot, RESTORE " --key-prefix shop/", "--yes", .changes = "+ step overwrote the key shop/price" },
	{ "schedule-new", without_backups, "snapshot schedule", NULL, .changes = "+ */cronjobs/consul-snapshot *" },
	{ "schedule-changed", deployed, "snapshot schedule --keep 9", NULL, .changes = "+ */cronjobs/consul-snapshot * 9" },
	{ "schedule-remove", deployed, "snapshot schedule --remove", NULL, .changes = "+ step deleted cronjobs/consul-snapshot" },
	{ "token", deployed, "client token alice --read-only", NULL, .changes = "+ consul tokens *alice*" },
	{ "token-reduced", with_token, "client token alice --read-prefix shop/", "--yes", .changes = "- consul tokens *read-only-keys*" },
	{ "token-remove", with_token, "client token alice --remove", NULL, .changes = "- consul tokens *alice*" },
	{ "app", deployed, "client app web --to-namespace shop --read-prefix shop/", NULL, .changes = "+ */shop/secrets/*" },
	{ "app-remove", with_application, "client app web --remove", NULL, .changes = "- */shop/secrets/*" },
	{ "agent", deployed, "client agent", NULL, .changes = "+ */secrets/consul-agent *" },
	{ "machine", deployed, "client machine db-1 OUT/db-1", NULL, .changes = "+ consul tokens *db-1*" },
	{ "machine-remove", with_machine, "client machine db-1 --remove", NULL, .changes = "- consul tokens *db-1*" },
	{ "dataplane", with_mesh, "client dataplane", NULL, .changes = "+ *" },
	{ "dns", deployed, "client dns", NULL, .changes = "+ *" },
	{ "prometheus", with_mesh, "client prometheus", NULL, .changes = "+ *" },
	{ "ui-token", deployed, "ui --create-token", NULL, .changes = "+ consul tokens *", .has_no_dry_run = true },
	{ "ui-token-revoke", with_ui_token, "ui --revoke-token", NULL, .changes = "- consul tokens *", .has_no_dry_run = true },
};
/* clang-format on */

const size_t scenario_count = ARRAY_SIZE(scenarios);
