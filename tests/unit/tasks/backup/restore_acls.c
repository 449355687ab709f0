/* tasks/backup/restore/acls.h */
#include "tasks/backup/restore/acls.h"

#include "unit/consul/model/acl_scene.h"

#define SAVED_SERVER "aaaaaaaa-0000-4000-8000-000000000000"

enum fact_bit {
	/* Where the snapshot's server is known. */
	IS_PEER = 1 << 0,
	IN_LINEAGE = 1 << 1,
	IN_RUN = 1 << 2,
	IN_LOSS = 1 << 3,
	/* The loss. */
	SUSPECTED = 1 << 4,
	PROVEN = 1 << 5,
	PARTIAL = 1 << 6,
	OF_OTHERS = 1 << 7, /* The loss names other servers. */
	/* The snapshot's tokens. */
	SHARES = 1 << 8,
	HELD_RECREATED = 1 << 9, /* A Secret has a saved token, and the cluster has it with a new accessor ID. */
	HELD_MISSING = 1 << 10,
	UNRECOGNIZED = 1 << 11, /* Consul does not recognize the management token, which the snapshot has. */
	HIDDEN = 1 << 12,       /* The API hides the secrets. */
	NO_TOKENS = 1 << 13,
	/* The rest. */
	OWN_BACKUP = 1 << 14,
	DISABLED = 1 << 15,
	ENTERPRISE_FILE = 1 << 16,
	ENTERPRISE_SERVER = 1 << 17,
	ASKS = 1 << 18,
	DECLINES = 1 << 19,
	SAME_ANONYMOUS = 1 << 20,
	INTERRUPTED = 1 << 21, /* A restore of the ACLs has not finished. */
};

static const struct choice_case {
	const char *name;
	unsigned facts;
	enum acl_way way;
	bool is_of_other_installation;
} cases[] = {
	{ "the same servers", IS_PEER | SHARES, ACLS_KEPT, false },
	{ "the same servers after a rotation of all tokens", IS_PEER, ACLS_KEPT, false },
	{ "the same servers, and a Secret with a revoked token", IS_PEER | HELD_MISSING, ACLS_KEPT, false },
	{ "the journal's voters", IN_LINEAGE, ACLS_KEPT, false },
	{ "replaced servers", IN_RUN | SHARES, ACLS_KEPT, false },
	{ "replaced servers, and a Secret with a revoked token", IN_RUN | SHARES | HELD_MISSING, ACLS_KEPT, false },
	{ "replaced servers and tokens, and a revoked token", IN_RUN | SAME_ANONYMOUS | HELD_MISSING, ACLS_KEPT,
	  false },
	{ "forgotten servers, and a revoked token", SAME_ANONYMOUS | HELD_MISSING, ACLS_UNDECIDED, true },
	{ "earlier servers without a shared token", IN_RUN, ACLS_UNDECIDED, false },
	{ "a request", IS_PEER | SHARES | ASKS, ACLS_RESTORED, false },

	{ "a proven loss", IN_LOSS | PROVEN, ACLS_RESTORED, false },
	{ "a proven loss after an interrupted upload", IN_LOSS | PROVEN | SHARES | INTERRUPTED, ACLS_RESTORED, false },
	{ "a proven loss that another tool has restored", IN_LOSS | PROVEN | SHARES, ACLS_KEPT, false },
	{ "a snapshot from after a proven loss", IS_PEER | PROVEN | SHARES, ACLS_KEPT, false },
	{ "a proven loss, declined", IN_LOSS | PROVEN | DECLINES, ACLS_KEPT, false },
	{ "a suspected loss", IN_LOSS | SUSPECTED, ACLS_RESTORED, false },
	{ "a suspected loss that the tokens contradict", IN_LOSS | SUSPECTED | SHARES, ACLS_KEPT, false },
	{ "a partial loss", IS_PEER | PROVEN | PARTIAL | SHARES, ACLS_KEPT, false },
	{ "a loss without a journal, and an unrecognized token", UNRECOGNIZED, ACLS_RESTORED, false },
	{ "a loss without a journal, and a missing token", HELD_MISSING, ACLS_RESTORED, false },
	{ "hidden secrets prove no loss", HELD_MISSING | HIDDEN, ACLS_UNDECIDED, true },
	{ "a loss of unknown servers, and an own backup", SUSPECTED | OWN_BACKUP | HELD_RECREATED, ACLS_RESTORED,
	  false },
	{ "a loss of unknown servers, and only the same storage", SUSPECTED | OWN_BACKUP, ACLS_UNDECIDED, false },
	{ "an own backup of forgotten servers", OWN_BACKUP | SHARES, ACLS_KEPT, false },

	{ "other servers", 0, ACLS_UNDECIDED, true },
	{ "other servers with the same management token", HELD_RECREATED, ACLS_UNDECIDED, true },
	{ "other servers, whose ACLs were restored before", SHARES, ACLS_UNDECIDED, true },
	{ "other servers after a loss", PROVEN | OF_OTHERS, ACLS_UNDECIDED, true },
	{ "other servers in the same storage after a loss", PROVEN | OF_OTHERS | OWN_BACKUP, ACLS_UNDECIDED, true },
	{ "other servers, requested", ASKS, ACLS_RESTORED, true },
	{ "other servers, declined", DECLINES, ACLS_KEPT, true },

	{ "Enterprise records", IS_PEER | SHARES | ENTERPRISE_FILE, ACLS_UNDECIDED, false },
	{ "Enterprise servers", IS_PEER | SHARES | ENTERPRISE_SERVER, ACLS_UNDECIDED, false },
	{ "Enterprise, requested", IS_PEER | ENTERPRISE_FILE | ASKS, ACLS_RESTORED, false },
	{ "Enterprise, declined", IS_PEER | ENTERPRISE_FILE | DECLINES, ACLS_KEPT, false },
	{ "Enterprise after a loss", IN_LOSS | PROVEN | ENTERPRISE_FILE, ACLS_RESTORED, false },

	{ "a snapshot without ACLs", NO_TOKENS, ACLS_KEPT, false },
	{ "a snapshot without ACLs, requested", NO_TOKENS | ASKS, ACLS_KEPT, false },
	{ "no ACLs on either side", NO_TOKENS | DISABLED, ACLS_ABSENT, false },
};

static void fill_lineage(unsigned facts, struct lineage *lineage)
{
	strv_add(&lineage->voters, facts & IN_LINEAGE ? SAVED_SERVER : "bbbbbbbb");
	lineage->loss = (struct data_loss){ .evidence = facts & (SUSPECTED | PROVEN) ? xstrdup("evidence") : NULL,
		                            .is_proven = facts & PROVEN,
		                            .is_partial = facts & PARTIAL };
	if (facts & (IN_LOSS | OF_OTHERS))
		strv_add(&lineage->loss.voters, facts & IN_LOSS ? SAVED_SERVER : "cccccccc");
}

/* Unless the anonymous token is the same, the two clusters have created theirs within one second. */
static void fill_tokens(unsigned facts, struct acl_set *saved, struct acl_set *current)
{
	add_token(saved, ACL_ANONYMOUS_TOKEN, "'CreateTime':100.25");
	if (!(facts & NO_TOKENS))
		add_token(saved, "saved", "");
	if (facts & (HELD_RECREATED | HELD_MISSING | UNRECOGNIZED))
		add_token(saved, "held", "");
	if (facts & (UNRECOGNIZED | DISABLED))
		return;
	add_record(current, TOKEN, facts & HIDDEN ? "'AccessorID':'own'" : "'AccessorID':'own','SecretID':'own'");
	if (!(facts & HIDDEN))
		add_token(current, ACL_ANONYMOUS_TOKEN,
		          facts & SAME_ANONYMOUS ? "'CreateTime':100.25" : "'CreateTime':100.5");
	if (facts & SHARES)
		add_token(current, "saved", "");
	if (facts & HELD_RECREATED)
		add_record(current, TOKEN, "'AccessorID':'new','SecretID':'s-held'");
}

static enum tristate request_of(unsigned facts)
{
	return facts & (ASKS | DECLINES) ? tristate_of(facts & ASKS) : TRISTATE_UNSET;
}

static struct acl_choice choose(unsigned facts)
{
	static char peer_id[] = SAVED_SERVER, enterprise[] = "1.16.1+ent";
	struct peer peer = { .id = facts & IS_PEER ? peer_id : NULL };
	struct server leader = { .view = { .self_known = true, .peers = &peer, .peer_count = 1 } };
	_cleanup_(journal_run_release) struct journal_run run = { 0 };
	struct cluster_state state = { .servers = &leader, .server_count = 1, .runs = { &run, 1 } };
	struct snapshot_info snapshot = { .peers = { "aaaaaa" }, .peer_count = 1 };
	_cleanup_set_ struct acl_set saved = { 0 }, current = { 0 };
	_cleanup_strv_ struct strv held = STRV_INIT;
	struct acl_choice choice;

	leader.view.self.role = RAFT_LEADER;
	leader.view.self.version = facts & ENTERPRISE_SERVER ? enterprise : NULL;
	strv_add(&run.voters, facts & IN_RUN ? "aaaaaaaa" : "bbbbbbbb");
	run.restore.snapshot = facts & INTERRUPTED ? xstrdup("1-2-3") : NULL;
	run.restore.restores_acls = true;
	strv_add(&held, "s-held");
	fill_lineage(facts, &state.lineage);
	fill_tokens(facts, &saved, &current);
	snapshot.counts[SNAPSHOT_TOKENS] = saved.of[ACL_KIND_TOKEN].count;
	snapshot.has_enterprise_records = facts & ENTERPRISE_FILE;
	choice =
	    restore_acls_choose(&state, &(struct acl_facts){ .snapshot = &snapshot,
	                                                     .saved = &saved,
	                                                     .is_own_backup = facts & OWN_BACKUP,
	                                                     .request = request_of(facts),
	                                                     .are_enabled = !(facts & DISABLED),
	                                                     .current = &current,
	                                                     .held = &held,
	                                                     .lost_token = facts & UNRECOGNIZED ? "s-held" : NULL });
	lineage_release(&state.lineage);
	return choice;
}

Test(restore_acls, chooses_from_the_servers_the_loss_and_the_request)
{
	ARRAY_FOR_EACH (row, cases, ARRAY_SIZE(cases)) {
		const struct acl_choice choice = choose(row->facts);

		cr_expect_eq(choice.way, row->way, "%s: %d", row->name, (int)choice.way);
		cr_expect_eq(choice.is_of_other_installation, row->is_of_other_installation, "%s", row->name);
		cr_expect_eq(choice.follows_loss, row->way == ACLS_RESTORED && !(row->facts & ASKS), "%s", row->name);
		cr_expect_eq(choice.reason != NULL, row->way == ACLS_UNDECIDED, "%s", row->name);
	}
}

Test(restore_acls, a_refusal_gives_its_reason)
{
	cr_expect_str_eq(choose(0).reason, "is of other servers");
	cr_expect_str_eq(choose(IS_PEER | ENTERPRISE_FILE).reason, "has the ACLs of Consul Enterprise");
}
