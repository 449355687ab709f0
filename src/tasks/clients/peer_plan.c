#include "peer_parts.h"

#include "consul/model/parse.h"
#include "consul/model/tls/encryption.h"
#include "util/format.h"

#define LOWER_AND_DIGITS "abcdefghijklmnopqrstuvwxyz0123456789"
#define UPPER            "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

enum { NAME_MAX_LENGTH = 63, META_VALUE_MAX = 512, PORT_MAX = 65535, FIRST_MINOR = 14 };

/* --------------------------------------------------------------------------------------------- checks */

static bool is_peering_name(const char *name)
{
	const size_t length = strspn(name, LOWER_AND_DIGITS "-");

	return length > 0 && length <= NAME_MAX_LENGTH && !name[length] && name[0] != '-' && name[length - 1] != '-';
}

static bool is_address(const char *text)
{
	const bool is_ipv6 = text[0] == '[';
	const size_t length =
	    is_ipv6 ? strspn(text + 1, "0123456789abcdefABCDEF:.") : strspn(text, LOWER_AND_DIGITS UPPER ".-");
	const char *rest = text + is_ipv6 + length, *separator = is_ipv6 ? "]:" : ":";
	int64_t port = 0;

	if (length == 0 || !str_starts_with(rest, separator) || str_to_int64(rest + strlen(separator), &port) < 0)
		return false;
	return port > 0 && port <= PORT_MAX;
}

int peer_request_check(const struct peer_request *request, struct err *err)
{
	_cleanup_free_ char *addresses = strv_join(&request->addresses, ",", ",");

	if (request->name && !is_peering_name(request->name))
		return err_set(err, ERR_USAGE,
		               "invalid peering name \"%s\": pass a NAME of at most 63 lower-case letters, digits and "
		               "inner dashes",
		               request->name);
	if (request->remove && request->addresses.count + request->exports.count > 0)
		return err_set(err, ERR_USAGE,
		               "--remove ends the peering, and cannot be combined with --export or --address");
	ARRAY_FOR_EACH (address, request->addresses.items, request->addresses.count)
		if (!is_address(*address))
			return err_set(err, ERR_USAGE, "--address must have the form HOST:PORT, not \"%s\"", *address);
	if (strlen(addresses) > META_VALUE_MAX)
		return err_set(err, ERR_USAGE, "the values of --address have more than %d characters", META_VALUE_MAX);
	ARRAY_FOR_EACH (name, request->exports.items, request->exports.count) {
		if (str_equal(*name, "consul"))
			return err_set(err, ERR_USAGE, "--export: Consul does not export its own service \"consul\"");
		if (!str_equal(*name, "*") && (*name)[strspn(*name, LOWER_AND_DIGITS UPPER "._-")])
			return err_set(err, ERR_USAGE, "--export takes the name of one service, or *, not \"%s\"",
			               *name);
	}
	return 0;
}

static int check_settings(const struct peer_side *side, struct err *err)
{
	const struct self *self = &side->leader->view.self;

	if (!self->loaded || !self->datacenter || !self->version || !self->network.dns_domain) {
		err_set(err, ERR_REFUSED, "could not read the settings of %s in %s", side->leader->name, side->title);
		return err_hint(err, "this command needs pods/portforward, and does not work with --via exec");
	}
	if (parse_version_minor(self->version) < FIRST_MINOR)
		return err_set(err, ERR_REFUSED, "%s runs Consul %s, but peering needs 1.14 or later", side->title,
		               self->version);
	if (!self->has_peering)
		return err_set(err, ERR_REFUSED, "the servers in %s have the setting peering.enabled = false",
		               side->title);
	return 0;
}

int peer_check_servers(const struct peer_sites *sites, struct err *err)
{
	ARRAY_FOR_EACH (side, sites->sides, PEER_SIDES)
		if (check_settings(side, err) < 0)
			return -1;
	ARRAY_FOR_EACH (side, sites->sides, PEER_SIDES) {
		if (side->leader->view.self.has_mesh)
			continue;
		if (!err_is_set(err))
			err_set(err, ERR_REFUSED, "peering needs the service mesh, which is disabled in %s",
			        side->title);
		if (statefulset_is_ours(&side->state.set) && side->state.owner.kind == OWNER_NONE)
			printed_hint_command(err, cluster_state_target(&side->state), "to enable the mesh",
			                     "deploy --mesh");
		else
			err_add_hint(err, "set connect.enabled with the tool that manages the servers in", side->title);
	}
	return err_is_set(err) ? -1 : 0;
}

/* ---------------------------------------------------------------------------------------------- steps */

__attribute__((format(printf, 4, 5))) static void add_step(struct peer_plan *plan, enum peer_step_kind kind,
                                                           size_t side, const char *format, ...)
{
	*ARRAY_PUSH(plan->steps, plan->step_count) = (struct peer_step){ kind, side, FORMAT_ARGUMENTS(format) };
}

static void add_deletion(const struct peer_sites *sites, size_t i, struct peer_plan *plan)
{
	add_step(plan, PEER_DELETE, i, "delete the peering %s in %s", plan->ends[i].name, sites->sides[i].title);
}

static void add_connection(const struct peer_sites *sites, const char *verb, struct peer_plan *plan)
{
	_cleanup_free_ char *addresses = list_names(&plan->addresses);

	add_step(plan, PEER_CONNECT, !plan->acceptor, "%s %s to %s at %s", verb, sites->sides[!plan->acceptor].title,
	         sites->sides[plan->acceptor].title, addresses);
}

/* -------------------------------------------------------------------------------------------- exports */

static bool is_in_default_namespace(const cJSON *service)
{
	return str_is_one_of(json_string_or(service, "Namespace", ""), WORDS("", "default"));
}

static void list_exported(const cJSON *entry, const char *peer, struct strv *names)
{
	JSON_FOR_EACH (service, json_get(entry, "Services"))
		if (is_in_default_namespace(service) && json_find(json_get(service, "Consumers"), "Peer", peer))
			strv_take(names, str_visible(json_string_or(service, "Name", ""), 0));
}

/* Returns a copy of an item of Services without this peer, or NULL if no consumer is left. */
static cJSON *without_peer(const cJSON *service, const char *peer)
{
	_cleanup_json_ cJSON *consumers = cJSON_CreateArray();
	cJSON *copy;

	JSON_FOR_EACH (consumer, json_get(service, "Consumers"))
		if (!str_equal(json_string_at(consumer, "Peer"), peer))
			cJSON_AddItemToArray(consumers, cJSON_Duplicate(consumer, true));
	if (!json_first(consumers))
		return NULL;
	copy = cJSON_Duplicate(service, true);
	json_set(copy, "Consumers", TAKE(consumers));
	return copy;
}

static void add_export(cJSON *services, const char *name, const char *peer)
{
	cJSON *service = services->child;

	while (service && !(is_in_default_namespace(service) && str_equal(json_string_at(service, "Name"), name)))
		service = service->next;
	if (!service) {
		service = json_object("Name", json_string(name), "Consumers", cJSON_CreateArray(), NULL);
		cJSON_AddItemToArray(services, service);
	}
	if (!json_find(json_get(service, "Consumers"), "Peer", peer))
		cJSON_AddItemToArray(json_member(service, "Consumers"), json_object("Peer", json_string(peer), NULL));
}

/* The namespaces of Consul Enterprise cannot be named with --export, so only --remove changes their exports. */
static cJSON *wanted_services(const cJSON *entry, const struct peer_end *end, bool remove)
{
	cJSON *services = cJSON_CreateArray();

	JSON_FOR_EACH (service, json_get(entry, "Services")) {
		const bool stays = is_in_default_namespace(service)
		                       ? strv_contains(&end->exported, json_string_or(service, "Name", ""))
		                       : !remove;

		cJSON_AddItemToArray(services,
		                     stays ? cJSON_Duplicate(service, true) : without_peer(service, end->name));
	}
	ARRAY_FOR_EACH (name, end->exported.items, end->exported.count)
		add_export(services, *name, end->name);
	return services;
}

static int plan_exports(const struct peer_sites *sites, const struct peer_request *request, size_t i,
                        struct peer_plan *plan, struct err *err)
{
	const struct peer_side *side = &sites->sides[i];
	const cJSON *current = json_get(side->exports, "Services");
	struct peer_end *end = &plan->ends[i];
	_cleanup_strv_ struct strv before = STRV_INIT;
	_cleanup_json_ cJSON *services = NULL;
	_cleanup_free_ char *list = NULL;

	if (!request->remove && (i != PEER_HERE || request->exports.count == 0)) {
		list_exported(side->exports, end->name, &end->exported);
		return 0;
	}
	ARRAY_FOR_EACH (name, request->exports.items, request->exports.count)
		if (**name)
			strv_add_once(&end->exported, *name);
	services = wanted_services(side->exports, end, request->remove);
	if (json_equal(services, current) || (!json_first(services) && !json_first(current)))
		return 0;
	if (str_equal(json_string_at(side->exports, "Meta.external-source"), "kubernetes")) {
		err_set(err, ERR_REFUSED, "HashiCorp's controller manages the exports of %s, and would undo the change",
		        side->title);
		return err_hint(err, "edit the ExportedServices resource instead");
	}
	end->entry = side->exports
	                 ? cJSON_Duplicate(side->exports, true)
	                 : json_object("Kind", json_string("exported-services"), "Name", json_string("default"), NULL);
	json_set(end->entry, "Services", TAKE(services));
	json_set(end->entry, "Hash", NULL); /* Consul computes this number, which has too many digits for cJSON. */
	list_exported(side->exports, end->name, &before);
	ARRAY_FOR_EACH (name, before.items, before.count)
		if (!request->remove && !strv_contains(&end->exported, *name) && !strv_contains(&end->exported, "*"))
			promises_add(&plan->promises, RISK_INTERRUPTS, *name, "%s is no longer exported to %s", *name,
			             sites->sides[!i].title);
	list = end->exported.count > 0 ? list_names(&end->exported) : xstrdup("no service");
	add_step(plan, PEER_EXPORT, i, "export %s from %s to %s", list, side->title, sites->sides[!i].title);
	return 0;
}

/* -------------------------------------------------------------------------------------------- peering */

static bool both_work(const struct peer_sites *sites, const struct peer_plan *plan)
{
	for (size_t i = 0; i < PEER_SIDES; i++)
		if (!plan->ends[i].peering || !peering_works(plan->ends[i].peering, sites->sides[i].listed_at))
			return false;
	return true;
}

/* Fails if the peering belongs to HashiCorp's controller, or if its token needs the addresses of mesh gateways. */
static int check_ownership(const struct peer_sites *sites, const struct peer_plan *plan, bool remove, struct err *err)
{
	for (size_t i = 0; i < PEER_SIDES; i++) {
		const struct peer_side *side = &sites->sides[i];

		if (plan->ends[i].name && strv_contains(&side->managed, plan->ends[i].name)) {
			err_set(err, ERR_REFUSED, "HashiCorp's controller manages the peering %s in %s",
			        plan->ends[i].name, side->title);
			return err_hint(err, "change its PeeringAcceptor or PeeringDialer resource instead");
		}
		if (side->uses_gateways && !remove) {
			err_set(err, ERR_REFUSED, "%s peers through mesh gateways, which this command does not set up",
			        side->title);
			return err_hint(err,
			                "use the PeeringAcceptor and PeeringDialer resources of HashiCorp's chart");
		}
	}
	return 0;
}

static bool has_ended(const struct peering *peering)
{
	return peering->state == PEERING_TERMINATED || peering->state == PEERING_DELETING;
}

static bool can_accept(const struct peer_sites *sites, const struct peer_plan *plan, const char *address)
{
	const struct peer_side *side = &sites->sides[plan->acceptor], *dialer = &sites->sides[!plan->acceptor];
	const struct peering *peering = plan->ends[plan->acceptor].peering;

	if (has_ended(peering) || peering->acceptor_id || !str_equal(peering->address, address))
		return false;
	if (both_work(sites, plan))
		return true;
	return peer_points_to(peering, dialer) &&
	       str_equal(peer_meta(side, peering, PEER_META_CLUSTER), dialer->cluster_id);
}

static void add_connection_steps(const struct peer_sites *sites, const char *address, struct peer_plan *plan)
{
	const size_t acceptor = plan->acceptor, dialer = !acceptor;
	const struct peering *accepting = plan->ends[acceptor].peering, *dialing = plan->ends[dialer].peering;
	const bool replaces_acceptor = accepting && !can_accept(sites, plan, address);
	const bool replaces_dialer = dialing && (replaces_acceptor || has_ended(dialing) || !dialing->acceptor_id);

	if (replaces_acceptor && peering_is_established(accepting))
		promises_add(
		    &plan->promises, RISK_INTERRUPTS, accepting->id,
		    "the peering is created again to record its address, so lookups of imported services fail until "
		    "it is connected");
	/* An open connection survives a token that does not work, so the address is tried first. */
	if (replaces_acceptor && both_work(sites, plan)) {
		add_connection(sites, "test the connection from", plan);
		promises_add(&plan->promises, RISK_REPLACES, address,
		             "if the test fails, the open connection remains, but Consul cannot reopen it until you "
		             "run this command with an address that works");
	}
	if (replaces_acceptor)
		add_deletion(sites, acceptor, plan);
	if (replaces_dialer && (replaces_acceptor || !accepting))
		add_step(plan, PEER_PREPARE, acceptor, "create the peering %s in %s", plan->ends[acceptor].name,
		         sites->sides[acceptor].title);
	if (replaces_dialer)
		add_deletion(sites, dialer, plan);
	add_connection(sites, "connect", plan);
}

/* A restore can replace the accepting side's mesh CA. The open connection survives, but the next one would fail. */
static bool has_current_token(const struct peer_sites *sites, const struct peer_plan *plan, const char *address)
{
	const struct peering *accepting = plan->ends[plan->acceptor].peering,
	                     *dialing = plan->ends[!plan->acceptor].peering;
	const char *trusted = peer_meta(&sites->sides[!plan->acceptor], dialing, PEER_META_CLUSTER);

	return str_equal(accepting->address, address) && str_equal(dialing->address, address) &&
	       str_equal(trusted, sites->sides[plan->acceptor].cluster_id);
}

static int plan_connection(const struct peer_sites *sites, const struct peer_request *request, struct peer_plan *plan,
                           struct err *err)
{
	_cleanup_free_ char *address = NULL;

	if (check_ownership(sites, plan, false, err) < 0)
		return both_work(sites, plan) && request->addresses.count == 0 ? err_ignore(err, ERR_REFUSED) : -1;
	if (peer_choose_address(sites, request, plan, err) < 0)
		return -1;
	address = strv_join(&plan->addresses, ",", ",");
	if (both_work(sites, plan) && has_current_token(sites, plan, address))
		return 0;
	promises_add(&plan->promises, PROMISE_TARGET, address, "the token has the address %s", address);
	peer_check_policies(sites, plan);
	add_connection_steps(sites, address, plan);
	return 0;
}

/* The dialing side is deleted last, because it always has the ID of the other cluster. */
static int plan_removal(const struct peer_sites *sites, const struct peer_request *request, struct peer_plan *plan,
                        struct err *err)
{
	const struct peering *here = plan->ends[PEER_HERE].peering;
	const size_t first = here && here->acceptor_id ? PEER_THERE : PEER_HERE, order[] = { first, !first };

	if (check_ownership(sites, plan, true, err) < 0)
		return -1;
	for (size_t i = 0; i < PEER_SIDES; i++)
		if (plan->ends[i].name && plan_exports(sites, request, i, plan, err) < 0)
			return -1;
	ARRAY_FOR_EACH (i, order, PEER_SIDES) {
		if (!plan->ends[*i].peering)
			continue;
		add_deletion(sites, *i, plan);
		promises_add(&plan->promises, RISK_DELETES, plan->ends[*i].peering->id,
		             "applications in %s no longer find the services of %s", sites->sides[*i].title,
		             sites->sides[!*i].title);
	}
	return 0;
}

int peer_plan(const struct peer_sites *sites, const struct peer_request *request, struct peer_plan *plan,
              struct err *err)
{
	const struct peer_side *here = &sites->sides[PEER_HERE], *there = &sites->sides[PEER_THERE];

	if (str_equal(here->cluster_id, there->cluster_id))
		return err_set(
		    err, ERR_REFUSED,
		    "%s and %s are the same cluster, or one was restored from the other, so they cannot be peers",
		    here->title, there->title);
	ARRAY_FOR_EACH (side, sites->sides, PEER_SIDES)
		promises_add(&plan->promises, PROMISE_TARGET, side->cluster_id, "the cluster in %s is the same",
		             side->title);
	if (peer_match(sites, request, plan, err) < 0)
		return -1;
	if (request->remove && plan_removal(sites, request, plan, err) < 0)
		return -1;
	if (!request->remove && plan_connection(sites, request, plan, err) < 0)
		return -1;
	for (size_t i = 0; i < PEER_SIDES && !request->remove; i++)
		if (plan_exports(sites, request, i, plan, err) < 0)
			return -1;
	plan->promises.is_idle = plan->step_count == 0;
	return 0;
}

cJSON *peer_plan_meta(const struct peer_sites *sites, const struct peer_plan *plan, size_t side)
{
	const struct peer_side *other = &sites->sides[!side];
	_cleanup_free_ char *address = strv_join(&plan->addresses, ",", ",");

	return json_object(PEERING_META_ADDRESS, json_string(address), PEER_META_SERVICE, json_string(plan->service),
	                   PEERING_META_CONTEXT, json_string(other->context), PEERING_META_NAMESPACE,
	                   json_string(other->state.namespace_name), PEER_META_CLUSTER, json_string(other->cluster_id),
	                   PEER_META_ALIAS, json_string(plan->ends[!side].name), NULL);
}

void peer_plan_release(struct peer_plan *plan)
{
	ARRAY_FOR_EACH (end, plan->ends, PEER_SIDES) {
		free(end->name);
		strv_release(&end->exported);
		cJSON_Delete(end->entry);
	}
	ARRAY_FOR_EACH (step, plan->steps, plan->step_count)
		free(step->text);
	free(plan->steps);
	free(plan->service);
	strv_release(&plan->addresses);
	promises_release(&plan->promises);
	*plan = (struct peer_plan){ 0 };
}

void peer_sites_release(struct peer_sites *sites)
{
	ARRAY_FOR_EACH (side, sites->sides, PEER_SIDES) {
		free(side->title);
		cluster_state_release(&side->state);
		free(side->cluster_id);
		peerings_release(&side->peerings);
		cJSON_Delete(side->listed);
		cJSON_Delete(side->exports);
		strv_release(&side->managed);
		cJSON_Delete(side->template);
		cJSON_Delete(side->services);
		cJSON_Delete(side->policies);
		cJSON_Delete(side->namespace_labels);
		err_release(&side->services_err);
		gaps_release(&side->gaps);
	}
	*sites = (struct peer_sites){ 0 };
}
