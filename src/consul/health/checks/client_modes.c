/* Findings 553 and 616 report a change of TLS or ACLs that the clients have yet to follow. */
#include "consul/health/diagnosis.h"

#include "consul/health/remedies/clients.h"
#include "consul/health/remedies/remedy.h"
#include "consul/model/inventory/client_modes.h"
#include "consul/model/tls/encryption.h"

static struct client_requirements requirements_of(const struct self *self)
{
	struct client_requirements required = { .has_acls = self->acls_enabled == 1,
		                                .denies = self->acls_enabled == 1 && self->acls_allow == 0 };

	if (self->verifies_incoming == 1)
		required.tls = TRISTATE_YES;
	else if (self->verifies_incoming == 0 && self->https_port == 0 && !self->cert_files[0])
		required.tls = TRISTATE_NO;
	return required;
}

/* Returns the finding that already reports the client's failure, or NULL. */
static struct finding *find_failure(struct diagnosis *diagnosis, const struct client_mode *client)
{
	if (client->kind == CLIENT_AGENTS)
		return finding_of_workload(diagnosis, FINDING_AGENT_ERRORS, client->workload->namespace_name,
		                           client->workload->name);
	if (client->kind != CLIENT_SCHEDULE || !diagnosis->state->schedule.job_fails)
		return NULL;
	ARRAY_FOR_EACH (finding, diagnosis->assessment->findings.items, diagnosis->assessment->findings.count)
		if (finding_is(finding, FINDING_SNAPSHOT_JOB) || finding_is(finding, FINDING_SNAPSHOTS_OVERDUE))
			return finding;
	return NULL;
}

static void report(struct diagnosis *diagnosis, const struct client_mode *client, const char *fault)
{
	_cleanup_free_ char *text = xasprintf("%s %s, which does not match the servers' settings", client->name, fault);
	struct finding *finding = find_failure(diagnosis, client);

	if (finding)
		finding_set_cause(finding, "%s", text);
	else
		finding = diagnosis_add(diagnosis, FINDING_CLIENT_OUTDATED, NULL, "%s", text);
	if (client->note)
		finding_set_cause(finding, "its scrape settings are outdated too; %s", client->note);
	finding_set_command(finding, "%s", client->command);
}

/* Machines have their own finding, and an application is covered by its Secret. */
static void check_modes(struct diagnosis *diagnosis)
{
	_cleanup_(client_modes_release) struct client_modes clients = { 0 };
	struct client_requirements required;

	if (!statefulset_is_ours(&diagnosis->state->set) || !diagnosis->members_of || !diagnosis_works(diagnosis))
		return;
	required = requirements_of(&diagnosis->members_of->view.self);
	clients = client_modes_of(diagnosis->state);
	ARRAY_FOR_EACH (client, clients.items, clients.count) {
		const char *fault = client_mode_fault(client, &required);

		if (fault && client->command && client->kind != CLIENT_MACHINE)
			report(diagnosis, client, fault);
	}
}

static void check_pause(struct diagnosis *diagnosis)
{
	const struct unfinished_change *change = &diagnosis->state->unfinished.of[UNFINISHED_DEPLOY];
	_cleanup_free_ char *description = NULL;
	struct finding *finding;

	if (change->phase != UNFINISHED_PAUSED)
		return;
	description = unfinished_describe(change);
	finding = diagnosis_add(diagnosis, FINDING_CHANGE_PAUSED, NULL, "%s", description);
	finding_set_cause(finding,
	                  "the last stage cuts off clients that have the old settings; update them, and then continue");
	remedy_resume(diagnosis, UNFINISHED_DEPLOY, finding);
}

const struct diagnosis_check client_mode_checks[] = { { .cluster = check_modes }, { .cluster = check_pause }, { 0 } };
