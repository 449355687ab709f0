#include "tasks/clients/machine_setup.h"

#include "consul/agent/gossip_backlog.h"
#include "consul/model/owners/chart_secrets.h"
#include "consul/observe/inventory/helm_release.h"
#include "consul/observe/inventory/inventory.h"
#include "consul/security/machine_token.h"
#include "tasks/clients/record.h"
#include "util/clock.h"

void machine_setup_release(struct machine_setup *setup)
{
	free_secret(setup->grant.token);
	grants_release(&setup->grant.grants);
	cluster_state_release(&setup->chart);
	key_pair_release(&setup->authority);
	machine_directory_release(&setup->directory);
	machine_files_release(&setup->files);
}

static struct client_record record_of(const struct machine_setup *setup, bool dry_run)
{
	return (struct client_record){ &setup->session->secret, MACHINES_SUFFIX, dry_run };
}

const struct member *machine_setup_member(const struct machine_setup *setup)
{
	return agent_view_member_by_name(&setup->session->caller.server->view, setup->name);
}

/*
 * Refuses the name if the gossip member with that name runs, or may run, in a pod. A member that is known to run
 * outside any pod is the machine's existing agent, which can keep its name.
 */
static int check_member_has_no_pod(const struct machine_setup *setup, const struct member *member, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	const struct acl_caller *caller = &setup->session->caller;
	const struct inventory *inventory = &state.inventory;
	_cleanup_strv_ struct strv gaps = STRV_INIT;
	_cleanup_free_ char *reasons = NULL;
	const struct inventory_pod *pod;

	if (cluster_observe(setup->session->cluster, OBSERVE_INVENTORY, CLUSTER_OBSERVE_MS, &state, err) < 0 ||
	    inventory_read_agent_pods(caller->client, &state, caller->deadline_ms, err) < 0)
		return err_wrap(err, "cannot check whether the member \"%s\" runs in a pod", setup->name);
	pod = inventory_find_agent(inventory, member, inventory_pod_is_member, NULL);
	if (!pod)
		pod = inventory_find_agent(inventory, member, inventory_pod_has_name, NULL);
	if (pod) {
		err_set(err, ERR_REFUSED, "the client agent in pod %s already has the name \"%s\"", pod->name,
		        setup->name);
		return err_hint(err, "choose another name for the machine");
	}
	if (member->status == MEMBER_LEFT || (inventory_knows_agent_pods(inventory) && inventory->gaps.count == 0))
		return 0;
	gaps_describe(&inventory->gaps, &gaps);
	reasons = strv_join(&gaps, "\n", "\n");
	err_set(err, ERR_REFUSED, "the cluster already has a member named \"%s\", which may run in a pod", setup->name);
	return err_hint(err, "choose another name for the machine%s%s", gaps.count > 0 ? "\n" : "", reasons);
}

/*
 * Checks that nothing else uses the machine's name. The machine's token can modify the node and the service with that
 * name, so they must not belong to anything else.
 */
static int check_name_is_free(struct machine_setup *setup, struct err *err)
{
	struct client_session *client = setup->session;
	const struct machines *machines = &client->state.inventory.machines;
	const struct member *member = machine_setup_member(setup);

	if (kube_ordinal(client->state.set.name, setup->name) >= 0 || (member && member->is_server)) {
		err_set(err, ERR_REFUSED, "the name \"%s\" is reserved for a server", setup->name);
		return err_hint(err, "choose another name for the machine");
	}
	if (inventory_read_machines(client->caller.client, &client->state, client->caller.deadline_ms, err) < 0)
		return -1;
	if (err_is_set(&machines->err)) {
		err_copy(err, &machines->err);
		return err_wrap(err, "cannot read configmap/%s" MACHINES_SUFFIX, client->state.set.name);
	}
	if (machines_find(machines, setup->name))
		return 0;
	if (member && check_member_has_no_pod(setup, member, err) < 0)
		return -1;
	if ((!member || member->status == MEMBER_LEFT) &&
	    machine_token_check_node(&client->caller, setup->name, err) < 0)
		return -1;
	return client->self->acls_enabled ? machine_token_check_services(&client->caller, setup->name, err) : 0;
}

static int make_files(struct machine_setup *setup, struct err *err)
{
	struct client_session *client = setup->session;
	const struct clients_request request = {
		.target = cluster_state_target(&client->state),
		.now_s = clock_wall_s(),
		.authority = setup->authority.certificate ? &setup->authority : NULL,
	};

	if (helm_release_read(client->caller.client, &client->state, client->caller.deadline_ms, err) < 0)
		return -1;
	if (chart_runs_servers(&client->state) && cluster_observe(client->cluster, OBSERVE_INVENTORY | OBSERVE_RELEASE,
	                                                          CLUSTER_OBSERVE_MS, &setup->chart, err) < 0)
		return -1;
	return machine_files_make(client->caller.client, &request, &client->state, client->self, setup->name,
	                          client->token, client->caller.deadline_ms, &setup->files, err);
}

/*
 * Writes the files, creates the token, and records the machine. The files get their final names only after the token in
 * them is valid. The record is updated last, so that it never describes a certificate that was not written.
 */
static int write_all(struct machine_setup *setup, const char *new_accessor, struct err *err)
{
	const struct client_session *client = setup->session;
	const struct client_record record = record_of(setup, false);

	if (machine_directory_prepare(&setup->directory, &setup->files, err) < 0 ||
	    (new_accessor && machine_token_create(&client->caller, setup->name, client->self->datacenter, new_accessor,
	                                          client->token, err) < 0) ||
	    machine_directory_commit(&setup->directory, err) < 0)
		return -1;
	if (client_record_save(&record, setup->name, machine_encode(&setup->files.machine), err) == 0)
		return gossip_backlog_expire(client->caller.client, client->caller.access, &client->state,
		                             BACKLOG_BEFORE_CLIENT, client->caller.deadline_ms, err);
	return err_hint(err, "the files were written, but the machine was not added to the cluster's list of machines; "
	                     "to add it, run this command again with --overwrite");
}

static int write_machine(void *context, const char *token, const char *new_accessor, struct err *err)
{
	struct machine_setup *setup = context;
	const struct client_record trial = record_of(setup, true);

	setup->session->token = xstrdup_null(token);
	setup->has_new_token = new_accessor != NULL;
	if (make_files(setup, err) < 0)
		return -1;
	if (setup->session->is_dry_run)
		return 0;
	if (client_record_save(&trial, setup->name, machine_encode(&setup->files.machine), err) < 0)
		return -1;
	return write_all(setup, new_accessor, err);
}

static void select_machine(const struct machine_setup *setup)
{
	struct client_secret *secret = &setup->session->secret;

	secret->kind = "machine";
	secret->namespace_name = NULL;
	secret->grant.service = setup->name;
}

int machine_setup_add(struct machine_setup *setup, struct err *err)
{
	const struct client_session *session = setup->session;

	select_machine(setup);
	setup->grant = (struct client_grant){ .write = write_machine, .context = setup };
	if (check_name_is_free(setup, err) < 0 || client_access_give(&session->secret, &setup->grant, err) < 0)
		return -1;
	if (!session->token || setup->has_new_token)
		return 0;
	if (machine_token_update(&session->caller, session->token, session->is_dry_run, &setup->has_updated_token,
	                         err) < 0)
		return err_wrap(err, "cannot grant operator:read to the ACL token of machine %s", setup->name);
	return 0;
}

int machine_setup_revoke(struct machine_setup *setup, size_t *ret_count, struct err *err)
{
	select_machine(setup);
	return client_access_revoke_tokens(&setup->session->secret, ret_count, err);
}

int machine_setup_forget(struct machine_setup *setup, bool *ret_was_recorded, struct err *err)
{
	const struct client_record record = record_of(setup, setup->session->is_dry_run);

	if (client_record_remove(&record, setup->name, ret_was_recorded, err) < 0)
		return -1;
	return *ret_was_recorded ? 0 : err_move(err, &setup->session->no_servers);
}
