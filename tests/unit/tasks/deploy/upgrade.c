/* What another image means to servers that run. The ways are those of upgrade_path.c. */
#include <criterion/criterion.h>

#include "consul/plan/upgrade.h"
#include "unit/consul/sample.h"
#include "util/mem.h"
#include "util/str.h"

#define HEX64 "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

struct row {
	const char *versions[3]; /* that the servers report; NULL: it does not answer, and no other server knows it */
	const char *tag;         /* of the image in use; NULL: that of the first version */
	const char *image;
	const char *refusal; /* parts; NULL: there is none */
	const char *warning;
	const char *images; /* of the steps; "": none are known */
};

/* As every member list has it. */
static void set_member(struct cluster_state *snapshot, const char *name, const char *version)
{
	for (size_t i = 0; i < snapshot->server_count; i++) {
		struct agent_view *view = &snapshot->servers[i].view;

		for (size_t k = 0; k < view->member_count; k++)
			if (str_equal(view->members[k].name, name))
				replace_string(&view->members[k].version, xstrdup_null(version));
	}
}

static void set_server(struct cluster_state *snapshot, size_t server, const char *version, const char *tag)
{
	struct agent_view *view = &snapshot->servers[server].view;
	struct kube_container *container = &snapshot->servers[server].pod.containers[0];

	set_member(snapshot, snapshot->servers[server].name, version);
	replace_string(&container->image, xasprintf("hashicorp/consul:%s", tag));
	if (version)
		replace_string(&view->self.version, xstrdup(version));
	else
		sample_silence(snapshot, server, ERR_TIMEOUT, "no answer");
}

static bool has_part(const char *text, const char *part)
{
	return part ? text && strstr(text, part) : !text;
}

static void try_row(const struct row *row)
{
	struct cluster_state snapshot;
	struct upgrade upgrade = UPGRADE_INIT;
	_cleanup_free_ char *images = NULL;

	sample_init(&snapshot, ARRAY_SIZE(row->versions));
	for (size_t i = 0; i < ARRAY_SIZE(row->versions); i++)
		set_server(&snapshot, i, row->versions[i],
		           row->tag           ? row->tag
		           : row->versions[i] ? row->versions[i]
		                              : "1.8.7");
	upgrade_judge(&snapshot, row->image, &upgrade);
	images = strv_join(&upgrade.images, " ", " ");
	cr_expect(has_part(upgrade.refusal, row->refusal), "%s: %s", row->image, upgrade.refusal);
	cr_expect(has_part(upgrade.warning, row->warning), "%s: %s", row->image, upgrade.warning);
	cr_expect_str_eq(images, row->images, "%s: %s", row->image, images);
	cr_expect_eq(upgrade.refusal && !*images, upgrade.advice != NULL);
	upgrade_release(&upgrade);
	cluster_state_release(&snapshot);
}

#define ALL(version_)                                                                                                  \
	{                                                                                                              \
		version_, version_, version_                                                                           \
	}

Test(upgrade, images)
{
	static const struct row rows[] = {
		{ ALL("1.8.7"), NULL, "hashicorp/consul:1.10.12", NULL, NULL, "hashicorp/consul:1.10.12" },
		{ ALL("1.8.7"), NULL, "mirror:5000/consul:1.14.11", "1.8.7 cannot be upgraded to 1.14.11 in one step",
		  NULL, "mirror:5000/consul:1.10.12 mirror:5000/consul:1.12.9 mirror:5000/consul:1.14.11" },
		{ ALL("1.14.11"), NULL, "hashicorp/consul:1.8.7", "1.14.11 cannot be downgraded to 1.8.7", NULL, "" },
		{ ALL("1.7.2"), NULL, "hashicorp/consul:2.1.0", "no supported upgrade from Consul 1.7.2", NULL, "" },
		{ ALL("1.12.9"), NULL, "hashicorp/consul:1.13.0", NULL, "1.13.9 can", "hashicorp/consul:1.13.0" },
		{ ALL("1.21.0+ent"), "1.21.0-ent", "hashicorp/consul:1.21.0", "Community Edition 1.21.0", NULL, "" },
		/* An upgrade that was stopped: finished, continued, or taken back. */
		{ { "1.8.7", "1.8.7", "1.10.12" },
		  NULL,
		  "hashicorp/consul:1.10.12",
		  NULL,
		  NULL,
		  "hashicorp/consul:1.10.12" },
		{ { "1.8.7", "1.8.7", "1.10.12" },
		  NULL,
		  "hashicorp/consul:1.12.9",
		  "1.8.7 cannot be upgraded",
		  NULL,
		  "hashicorp/consul:1.10.12 hashicorp/consul:1.12.9" },
		{ { "1.8.7", "1.8.7", "1.10.12" },
		  NULL,
		  "hashicorp/consul:1.8.7",
		  "1.10.12 cannot be downgraded",
		  NULL,
		  "" },
		/* Images in use that tell no version, or that have a numbering of their own in another repository. */
		{ ALL("1.14.11"), "latest", "hashicorp/consul:1.16.6", NULL, NULL, "hashicorp/consul:1.16.6" },
		{ ALL("1.14.11"), "production", "hashicorp/consul:1.18.2", "in one step", NULL,
		  "hashicorp/consul:1.16.6 hashicorp/consul:1.18.2" },
		{ ALL("1.14.11"), "1.14@sha256:" HEX64, "hashicorp/consul:1.12.9", "cannot be downgraded", NULL, "" },
		{ ALL("1.14.11"), "7.1", "mirror/consul:1.18.2", "in one step", NULL,
		  "mirror/consul:1.16.6 mirror/consul:1.18.2" },
		{ ALL("1.21.7+ent"), "production", "hashicorp/consul:1.21.8", NULL, NULL, "hashicorp/consul:1.21.8" },
		{ ALL("1.21.7+ent"), "production", "mirror/consul:1.21.8", "Community Edition", NULL, "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		try_row(&rows[i]);
}

Test(upgrade, images_without_a_version_are_allowed_with_a_warning)
{
	static const struct row rows[] = {
		{ ALL("1.14.11"), NULL, "hashicorp/consul:latest", NULL, "Check that it contains Consul 1.14 to 1.16",
		  "" },
		{ ALL("1.14.11"), NULL, "hashicorp/consul@sha256:" HEX64, NULL, "has no version in its tag", "" },
		{ ALL("2.1.0"), NULL, "hashicorp/consul", NULL, "Consul 2.1 or newer", "" },
		/* A numbering of one's own. */
		{ ALL("1.14.11"), "7.1", "hashicorp/consul:7.2", NULL, "\"hashicorp/consul:7.1\" runs Consul 1.14.11",
		  "" },
		{ { NULL, NULL, NULL }, NULL, "hashicorp/consul:2.1.0", NULL, "no server reports its version", "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		try_row(&rows[i]);
}

Test(upgrade, one_server_that_answers_is_enough)
{
	static const struct row row = { { NULL, "1.8.7", NULL },
		                        NULL,
		                        "hashicorp/consul:1.14.11",
		                        "in one step",
		                        NULL,
		                        "hashicorp/consul:1.10.12 hashicorp/consul:1.12.9 hashicorp/consul:1.14.11" };

	try_row(&row);
}

Test(upgrade, the_steps_in_words)
{
	struct upgrade upgrade = UPGRADE_INIT;
	_cleanup_free_ char *none = upgrade_way(&upgrade), *one = NULL, *three = NULL;

	upgrade.from = xstrdup("1.8.7");
	strv_add(&upgrade.versions, "1.10.12");
	one = upgrade_way(&upgrade);
	strv_add(&upgrade.versions, "1.12.9");
	strv_add(&upgrade.versions, "1.14.11");
	three = upgrade_way(&upgrade);
	cr_expect_null(none);
	cr_expect_str_eq(one, "Consul 1.8.7 to 1.10.12");
	cr_expect_str_eq(three, "Consul 1.8.7 to 1.10.12, then to 1.12.9 and 1.14.11");
	upgrade_release(&upgrade);
}

/* These versions cannot run here: the rows are written from HashiCorp's documentation. */
Test(upgrade, proxies_agents_and_the_license)
{
	static const struct {
		const char *from, *to;
		bool has_proxy;
		const char *agent, *way, *before, *note;
	} rows[] = {
		{ "1.19.2", "1.21.4", false, NULL, "1.21.4", NULL, NULL },
		{ "1.19.2", "1.21.4", true, NULL, "1.20.6 1.21.4", "for the servers' current version, Consul 1.19.2",
		  NULL },
		{ "1.20.5", "1.22.7", true, NULL, "1.21.4 1.22.7", "web-proxy", NULL },
		{ "1.21.1", "2.0.4", true, NULL, "1.22.7 2.0.4", "did not check", NULL },
		{ "1.21.1", "1.21.4", true, "1.21.1", "1.21.4", NULL, NULL },
		{ "2.0.4", "2.1.0", true, NULL, "2.1.0", "web-proxy", "api-gateway-upstream-routing" },
		{ "2.0.4", "2.1.0", false, NULL, "2.1.0", NULL, NULL },
		{ "1.20.8-ent", "2.0.4-ent", false, NULL, "1.21.7+ent 2.0.4+ent", NULL, "IBM" },
		{ "1.21.7-ent", "2.0.4-ent", false, NULL, "2.0.4+ent", "IBM", NULL },
		{ "1.19.2", "1.21.4", false, "1.19.2", "1.21.4", NULL, "upgrade them after the servers" },
		{ "1.19.2", "1.21.4", false, "1.17.3", "1.21.4", NULL,
		  "1.17.3, and at least one agent cannot be upgraded to 1.21.4 in one step" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
		_cleanup_(upgrade_release) struct upgrade upgrade = UPGRADE_INIT;
		_cleanup_free_ char *image = xasprintf("hashicorp/consul:%s", rows[i].to), *way = NULL;

		sample_init(&state, 1);
		set_server(&state, 0, rows[i].from, rows[i].from);
		sample_add_member(&state, "node", "10.0.1.1", MEMBER_ALIVE, false);
		set_member(&state, "node", rows[i].agent);
		state.servers[0].view.self.has_mesh = rows[i].has_proxy;
		if (rows[i].has_proxy)
			strv_add(&state.proxies.names, "web-proxy");
		upgrade_judge(&state, image, &upgrade);
		way = strv_join(&upgrade.versions, " ", " ");
		cr_expect_str_eq(way, rows[i].way, "row %zu: %s", i, way);
		cr_expect_eq(upgrade.refusal != NULL, upgrade.versions.count > 1, "row %zu", i);
		cr_expect(has_part(upgrade.before.count > 0 ? upgrade.before.items[0] : NULL, rows[i].before),
		          "row %zu", i);
		cr_expect(has_part(upgrade.notes.count > 0 ? upgrade.notes.items[0] : NULL, rows[i].note), "row %zu",
		          i);
	}
}

/* consul-0 has left the cluster, and its pod still has the image with this version. */
static void expect_with_stopped(const char *stopped, const char *others, const char *image, const char *refusal)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_(upgrade_release) struct upgrade upgrade = UPGRADE_INIT;

	sample_init(&state, 3);
	for (size_t i = 0; i < state.server_count; i++)
		set_server(&state, i, i == 0 ? stopped : others, i == 0 ? stopped : others);
	ARRAY_FOR_EACH (server, state.servers, state.server_count)
		ARRAY_FOR_EACH (member, server->view.members, server->view.member_count)
			if (str_equal(member->name, state.servers[0].name))
				member->status = MEMBER_LEFT;
	sample_silence(&state, 0, ERR_UNREACHABLE, "connection refused");
	upgrade_judge(&state, image, &upgrade);
	cr_expect(has_part(upgrade.refusal, refusal), "%s: %s", image, upgrade.refusal);
}

Test(upgrade, a_stopped_server_counts_only_with_an_older_version)
{
	expect_with_stopped("1.16.6", "1.18.2", "hashicorp/consul:1.20.6", "1.16.6 cannot be upgraded");
	expect_with_stopped("1.18.2", "1.16.6", "hashicorp/consul:1.16.6", NULL);
}

Test(upgrade, a_server_that_cannot_read_its_data_counts_as_stopped)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_(upgrade_release) struct upgrade working = UPGRADE_INIT, crashing = UPGRADE_INIT;

	sample_init(&state, 1);
	set_server(&state, 0, "1.8.7", "1.8.7");
	upgrade_judge(&state, "hashicorp/consul:1.14.11", &working);
	cr_expect(has_part(working.refusal, "1.8.7 cannot be upgraded"));

	state.servers[0].startup_error = STARTUP_NEWER;
	upgrade_judge(&state, "hashicorp/consul:1.14.11", &crashing);
	cr_expect_null(crashing.refusal, "%s", crashing.refusal);
}

Test(upgrade, only_an_image_that_is_known_to_keep_the_minor_version_can_be_reversed)
{
	static const struct {
		const char *versions[3], *tags[3], *tag;
		bool is_irreversible;
	} rows[] = {
		{ { "1.14.1", "1.14.1", "1.14.1" }, { "1.14.1", "1.14.1", "1.14.1" }, "1.14.11", false },
		{ { "1.14.1", "1.14.1", "1.14.1" }, { "latest", "latest", "latest" }, "1.14.11", false },
		{ { "1.14.1", "1.14.1", "1.14.1" }, { "1.14.1", "1.14.1", "1.14.1" }, "1.15.0", true },
		{ { "1.14.1", "1.14.1", "1.14.1" }, { "1.14.1", "1.14.1", "1.14.1" }, "1.12.9", true },
		{ { "1.14.1", "1.14.1", "1.14.1" }, { "1.14.1", "1.14.1", "1.14.1" }, "latest", true },
		/* These tags are not Consul's version numbers. */
		{ { "1.14.1", "1.14.1", "1.14.1" }, { "7.2.0", "7.2.0", "7.2.0" }, "7.2.1", true },
		/* An interrupted upgrade is finished, or reversed. */
		{ { "1.14.1", "1.14.1", "1.15.0" }, { "1.14.1", "1.14.1", "1.15.0" }, "1.15.0", false },
		{ { "1.14.1", "1.14.1", "1.15.0" }, { "1.14.1", "1.14.1", "1.15.0" }, "1.14.1", true },
		/* The first new server has never started. */
		{ { "1.14.1", "1.14.1", NULL }, { "1.14.1", "1.14.1", "1.15.0" }, "1.14.1", false },
		{ { "1.14.1", "1.14.1", NULL }, { "stable", "stable", "latest" }, "stable", false },
		{ { "1.14.1", "1.14.1", NULL }, { "1.14.1", "1.14.1", "1.15.0" }, "1.15.1", true },
		/* Only the tags are known. */
		{ { NULL }, { "1.14.1", "1.14.1", "1.14.1" }, "1.14.11", false },
		{ { NULL }, { "1.14.1", "1.14.1", "1.14.1" }, "1.15.0", true },
		{ { NULL }, { "latest", "latest", "latest" }, "1.14.11", true },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_(cluster_state_release) struct cluster_state state;
		_cleanup_free_ char *former = xasprintf("hashicorp/consul:%s", row->tags[2]);
		_cleanup_free_ char *image = xasprintf("hashicorp/consul:%s", row->tag);

		sample_init(&state, 3);
		for (size_t i = 0; i < 3; i++)
			set_server(&state, i, row->versions[i], row->tags[i]);
		cr_expect_eq(upgrade_is_irreversible(&state, former, image), row->is_irreversible, "row %td",
		             row - rows);
	}
}

Test(upgrade, servers_that_have_never_started_have_no_data_to_save)
{
	_cleanup_(cluster_state_release) struct cluster_state state;

	sample_init(&state, 1);
	set_server(&state, 0, NULL, "typo");
	state.claims_known = true;
	cr_expect(upgrade_is_irreversible(&state, "hashicorp/consul:typo", "hashicorp/consul:1.14.11"));
	state.servers[0].pod.containers[0].running = false;
	cr_expect_not(upgrade_is_irreversible(&state, "hashicorp/consul:typo", "hashicorp/consul:1.14.11"));
	sample_gap(&state, GAP_KEY_LEASE, ERR_TIMEOUT, "timed out");
	cr_expect(upgrade_is_irreversible(&state, "hashicorp/consul:typo", "hashicorp/consul:1.14.11"));
	gaps_release(&state.gaps);
	state.lineage.at = 1;
	cr_expect(upgrade_is_irreversible(&state, "hashicorp/consul:typo", "hashicorp/consul:1.14.11"));
}

/* The only server has the image of 1.16.4, and exits at each start. */
static void begin_stopped(struct cluster_state *state)
{
	sample_init(state, 1);
	sample_add_claim(state, "data-consul-0", 5000);
	set_server(state, 0, "1.16.4", "1.16.4");
	sample_stop(state, 0, "CrashLoopBackOff");
	state->agent.container = state->servers[0].container;
	replace_string(&state->set.current_revision, xstrdup("earlier"));
	replace_string(&state->set.update_revision, xstrdup("newest"));
	state->lineage.at = SAMPLE_NOW - 100;
	state->lineage.version = xstrdup("1.14.11");
}

static void expect_return(struct cluster_state *state, const char *refusal)
{
	_cleanup_(upgrade_release) struct upgrade upgrade = UPGRADE_INIT;

	upgrade_judge(state, "hashicorp/consul:1.14.11", &upgrade);
	cr_expect(has_part(upgrade.refusal, refusal), "%s", upgrade.refusal ? upgrade.refusal : "no refusal");
	cluster_state_release(state);
}

Test(upgrade, stopped_servers_are_downgraded_only_if_the_later_version_never_served)
{
	static const char downgrade[] = "Consul 1.16.4 cannot be downgraded to 1.14.11";
	struct cluster_state state;

	begin_stopped(&state);
	expect_return(&state, NULL);

	begin_stopped(&state);
	replace_string(&state.lineage.version, xstrdup("1.16.4"));
	expect_return(&state, downgrade);

	begin_stopped(&state);
	replace_string(&state.lineage.version, xstrdup("1.16.4"));
	state.claims[0].created_at = SAMPLE_NOW - 50;
	expect_return(&state, NULL);

	/* An earlier release of the plugin, or another tool, has completed the upgrade. */
	begin_stopped(&state);
	replace_string(&state.set.current_revision, xstrdup("newest"));
	expect_return(&state, downgrade);

	/* The upgrade was killed before it saw the new server. */
	begin_stopped(&state);
	state.servers[0].pod.was_ready = state.servers[0].pod.containers[0].has_readiness_probe = true;
	expect_return(&state, downgrade);

	begin_stopped(&state);
	sample_gap(&state, GAP_KEY_LEASE, ERR_TIMEOUT, "timed out");
	expect_return(&state, "lease/consul-kubectl-consul has failed");
}
