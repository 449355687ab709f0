/* Finding 325 reports servers of another installation, such as a copy of the namespace, that use the same node names.
 */
#include "consul/health/remedies/remedy.h"
#include "consul/model/parse.h"
#include "util/format.h"

/* The line is "Conflicting address for NAME. Mine: ADDRESS Theirs: ADDRESS ..." (hashicorp/memberlist, state.go). */
#define CONFLICT "memberlist.lan: memberlist: Conflicting address for "
#define THEIRS   " Theirs: "

static bool is_foreign(const struct cluster_state *state, const char *ip)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server_has_address(server, ip) || parse_address_is(server->view.self.network.gossip_address, ip))
			return false;
	return true;
}

static void add_if_named_like_server(const struct cluster_state *state, const char *name, const char *ip,
                                     struct strv *addresses)
{
	if (kube_ordinal(state->set.name, name) >= 0 && parse_is_ip(ip))
		strv_add_once(addresses, ip);
}

static void add_logged(const struct cluster_state *state, const char *line, struct strv *addresses)
{
	const char *conflict = strstr(line, CONFLICT), *theirs = strstr(line, THEIRS);
	_cleanup_free_ char *name = NULL, *address = NULL, *ip = NULL;
	int64_t port;

	if (!conflict || !theirs)
		return;
	conflict += strlen(CONFLICT);
	theirs += strlen(THEIRS);
	name = xstrndup(conflict, strcspn(conflict, "."));
	address = xstrndup(theirs, strcspn(theirs, " "));
	ip = parse_split_address(address, &port);
	add_if_named_like_server(state, name, ip, addresses);
}

void namesakes_list_addresses(const struct cluster_state *state, bool only_recurring, struct strv *addresses)
{
	/* Every server lists the same members, so each address is collected once before it is examined. */
	_cleanup_strv_ struct strv candidates = STRV_INIT;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		ARRAY_FOR_EACH (group, server->diagnostics.log.groups, server->diagnostics.log.group_count)
			if (!only_recurring || log_group_goes_on(group, state->taken_at))
				add_logged(state, group->words, &candidates);
		ARRAY_FOR_EACH (member, server->view.members, server->view.member_count)
			if (!only_recurring && member->is_server && member->status == MEMBER_ALIVE)
				add_if_named_like_server(state, member->name, member->address, &candidates);
	}
	ARRAY_FOR_EACH (ip, candidates.items, candidates.count)
		if (is_foreign(state, *ip))
			strv_add_once(addresses, *ip);
}

static void check_namesakes(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	_cleanup_strv_ struct strv addresses = STRV_INIT, recurring = STRV_INIT, names = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	struct finding *finding;

	namesakes_list_addresses(state, false, &addresses);
	namesakes_list_addresses(state, true, &recurring);
	ARRAY_FOR_EACH (address, addresses.items, addresses.count) {
		const struct client_pod *found = client_pods_at(&state->inventory.inspected, *address);

		if (found && kube_ordinal(state->set.name, found->pod.name) >= 0 &&
		    !str_equal(found->pod.namespace_name, state->namespace_name))
			strv_addf(&names, "pod %s in namespace %s", found->pod.name, found->pod.namespace_name);
		else if (strv_contains(&recurring, *address))
			strv_addf(&names, "the agent at %s", *address);
	}
	if (names.count == 0)
		return;
	strv_sort(&names);
	list = list_names(&names);
	finding = diagnosis_add(diagnosis, FINDING_NAME_CONFLICT, NULL,
	                        "foreign servers use this cluster's node names, and can take its votes: %s", list);
	finding_guess(finding, "one installation is a copy of the other, for example from a restore drill");
	remedy_explain(finding);
}

const struct diagnosis_check namesake_checks[] = { { .cluster = check_namesakes }, { 0 } };
