#include "consul/plan/upgrade.h"

#include <stdlib.h>
#include <string.h>

#include "consul/plan/upgrade_path.h"
#include "consul/model/image_reference.h"
#include "consul/model/claim_age.h"
#include "consul/model/settings/data_volume.h"
#include "util/format.h"
#include "util/mem.h"

/* This struct describes the versions that the servers are running. */
struct running {
	struct upgrade_version oldest;
	struct upgrade_version newest;
	size_t count; /* The number of servers that report a version. */
	bool any;     /* At least one server is running, even if it reports no version. */
	/*
	 * The image of a server whose reported version does not match the image's tag, ignoring the patch number. NULL
	 * if there is no such server. The string is borrowed.
	 */
	const char *other_tag;
	char *other_version; /* The version that the server with the image other_tag reports. */
	bool edition_untold; /* A server runs Enterprise, but its image name does not show that. */
	bool has_new_image;  /* A server that reports its version already runs the new image. */
	bool has_mesh;
	const struct proxies *proxies;    /* NULL if the proxies were not read. */
	const struct agent_view *members; /* The view of a server whose member list is known, or NULL. */
};

void upgrade_release(struct upgrade *upgrade)
{
	free(upgrade->image);
	free(upgrade->refusal);
	free(upgrade->warning);
	free(upgrade->from);
	strv_release(&upgrade->before);
	strv_release(&upgrade->notes);
	strv_release(&upgrade->images);
	strv_release(&upgrade->versions);
	*upgrade = (struct upgrade)UPGRADE_INIT;
}

/* ---------------------------------------------------------------------------------------- what runs */

static bool is_same_repository(const char *a, const char *b)
{
	size_t length = image_reference_repository_length(a);

	return length == image_reference_repository_length(b) && strncmp(a, b, length) == 0;
}

/*
 * Compares the server's image tag with the version that the server reports. Only images from the repository of the new
 * image are compared, because other repositories may use different numbering.
 */
static void compare_with_tag(const struct server *server, const struct upgrade_version *version, const char *new_image,
                             struct running *running)
{
	const char *image = server->container ? server->container->image : NULL;
	struct upgrade_version told;
	bool tells;

	if (!image || !is_same_repository(image, new_image))
		return;
	tells = upgrade_image_version(image, &told);
	running->edition_untold |= version->enterprise && !(tells && told.enterprise);
	if (!tells || running->other_tag || upgrade_version_same_line(&told, version))
		return;
	running->other_tag = image;
	running->other_version = upgrade_version_text(version);
}

static void add_version(const struct upgrade_version *version, struct running *running)
{
	if (running->count == 0 || upgrade_version_compare(version, &running->oldest) < 0)
		running->oldest = *version;
	if (running->count == 0 || upgrade_version_compare(version, &running->newest) > 0)
		running->newest = *version;
	running->count++;
}

/*
 * Returns whether the server exits because a newer Consul wrote its data. It may report its version briefly after each
 * start. Counting that version would prevent the return to the newer image, which repairs the server.
 */
static bool is_older_than_data(const struct server *server)
{
	return server->startup_error == STARTUP_NEWER;
}

/*
 * Collects the versions of the servers. If a live server does not respond, its version comes from the other servers'
 * member lists.
 */
static void read_versions(const struct assessment *assessment, const char *new_image, struct running *running)
{
	ARRAY_FOR_EACH (status, assessment->servers, assessment->server_count) {
		const struct server *server = status->server;
		struct upgrade_version version;

		if (is_older_than_data(server))
			continue;
		running->any |= server->container && server->container->running;
		running->has_mesh |= server->view.self.has_mesh;
		if (server->view.members_known)
			running->members = &server->view;
		if (!server->has_pod || (!server->view.self_known && status->member != MEMBER_ALIVE) ||
		    !upgrade_version_read(status->version, &version))
			continue;
		add_version(&version, running);
		running->has_new_image |= server->container && str_equal(server->container->image, new_image);
		/*
		 * Compare the version with the image tag only if the server itself reported that version. A version
		 * from a member list might still describe the server's previous pod.
		 */
		if (server->view.self_known)
			compare_with_tag(server, &version, new_image, running);
	}
}

/*
 * Includes the stopped servers in running->oldest. A stopped server counts only if its last known version is older than
 * running->oldest, and its image tag has the same major and minor version. A stopped server with a newer version is
 * ignored, because that version may be the reason why the server fails. Counting it would prevent the rollback that
 * repairs the server.
 */
static void add_stopped_versions(const struct assessment *assessment, struct running *running)
{
	ARRAY_FOR_EACH (status, assessment->servers, running->count > 0 ? assessment->server_count : 0) {
		const struct kube_container *container = status->server->container;
		struct upgrade_version version, tag;

		if (container && container->image && upgrade_version_read(status->version, &version) &&
		    upgrade_image_version(container->image, &tag) && upgrade_version_same_line(&tag, &version) &&
		    upgrade_version_compare(&version, &running->oldest) < 0)
			add_version(&version, running);
	}
}

/* ------------------------------------------------------------------------------ what has run before */

static void add_if_later(const struct upgrade_version *version, const struct upgrade_version *target,
                         struct running *running)
{
	if (upgrade_version_compare(version, target) > 0 && !upgrade_version_same_line(version, target))
		add_version(version, running);
}

static void add_image_if_later(const struct kube_container *container, const struct upgrade_version *target,
                               struct running *running)
{
	struct upgrade_version version;

	if (container && container->image && upgrade_image_version(container->image, &version))
		add_if_later(&version, target, running);
}

/* Returns false if every PVC is newer than the journal's last observation, which was then about other data. */
static bool has_journaled_data(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (claim, state->claims, state->claim_count)
		if (claim->created_at <= state->lineage.at)
			return true;
	return state->lineage.at > 0 && state->claim_count == 0;
}

/*
 * Kubernetes makes a revision the current one when all of its pods are ready. The first revision is current from the
 * start, so the journal must also show that the cluster has had a leader.
 */
static bool has_completed_rollout(const struct cluster_state *state)
{
	const struct kube_statefulset *set = &state->set;

	return has_journaled_data(state) && set->observed_generation >= set->generation && set->current_revision &&
	       str_equal(set->current_revision, set->update_revision);
}

/*
 * If no server reports its version, adds the versions later than `target` that are known to have served the data. A
 * container that only crashes is no such evidence, because its image may be what the user wants to roll back.
 */
static void add_former_versions(const struct cluster_state *state, const struct upgrade_version *target,
                                struct running *running)
{
	struct upgrade_version version;

	if (has_journaled_data(state) && upgrade_version_read(state->lineage.version, &version))
		add_if_later(&version, target, running);
	if (has_completed_rollout(state))
		add_image_if_later(state->agent.container, target, running);
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->pod.was_ready && server->container && server->container->has_readiness_probe)
			add_image_if_later(server->container, target, running);
}

/* Refuses what would be a downgrade if the servers have run their current image, which only the journal can show. */
static void refuse_without_journal(const struct cluster_state *state, const struct upgrade_version *target,
                                   struct upgrade *upgrade)
{
	_cleanup_free_ char *lease = journal_lease_name(state->set.name), *to = upgrade_version_text(target);
	struct running possible = { 0 };

	add_image_if_later(state->agent.container, target, &possible);
	if (!gaps_have(&state->gaps, GAP_KEY_LEASE) || possible.count == 0)
		return;
	upgrade->refusal = xasprintf("cannot determine whether a version later than Consul %s has written the data: no "
	                             "server reports its version, and the request for lease/%s has failed",
	                             to, lease);
	upgrade->advice = "check that you can get that Lease, and run the command again";
}

/* -------------------------------------------------------------------------------------------- saying */

static void refuse(enum upgrade_verdict verdict, const struct running *running, const struct upgrade_version *target,
                   struct upgrade *upgrade)
{
	_cleanup_free_ char *oldest = upgrade_version_text(&running->oldest);
	_cleanup_free_ char *newest = upgrade_version_text(&running->newest), *to = upgrade_version_text(target);

	switch (verdict) {
	case UPGRADE_ALLOWED:
		break;
	case UPGRADE_TOO_FAR:
		upgrade->refusal = xasprintf("Consul %s cannot be upgraded to %s in one step", oldest, to);
		if (running->count > 1)
			upgrade->risk = "if a newer server becomes the leader too early, the older ones may crash, and "
			                "writes may stop until they are replaced";
		break;
	case UPGRADE_TOO_OLD:
		upgrade->refusal = xasprintf("no supported upgrade from Consul %s to %s is known", oldest, to);
		upgrade->advice = "to upgrade from a version before 1.8, follow Consul's documentation";
		break;
	case UPGRADE_BACK:
		upgrade->refusal = xasprintf("Consul %s cannot be downgraded to %s", newest, to);
		upgrade->advice = "servers may fail to start with data from a newer Consul version; the supported way "
		                  "to downgrade is to restore a snapshot from before the upgrade into a new cluster";
		break;
	case UPGRADE_TO_COMMUNITY:
		upgrade->refusal =
		    xasprintf("Consul Enterprise %s cannot be replaced by Community Edition %s", newest, to);
		upgrade->advice =
		    "Community Edition servers do not start with data that is specific to Consul Enterprise";
		break;
	}
}

static char *untold_warning(const char *image, const struct running *running)
{
	_cleanup_free_ char *allowed = NULL;

	if (running->count == 0)
		return xasprintf(
		    "no server reports its version, so it is unknown whether an upgrade to \"%s\" is supported", image);
	allowed = upgrade_followers(&running->oldest, &running->newest);
	if (running->other_tag)
		return xasprintf("the current image \"%s\" runs Consul %s, which does not match its tag, so the new "
		                 "tag may also be wrong. Check that \"%s\" contains Consul %s",
		                 running->other_tag, running->other_version, image, allowed);
	return xasprintf("\"%s\" has no version in its tag. Check that it contains Consul %s", image, allowed);
}

static char *warning_of(const struct upgrade_version *from, const struct upgrade_version *target)
{
	const char *why = upgrade_warning(from, target);
	_cleanup_free_ char *before = upgrade_version_text(from), *after = upgrade_version_text(target);

	return why ? xasprintf("Consul %s to %s: %s", before, after, why) : NULL;
}

static void add_steps(const struct upgrade_path *path, const char *image, struct upgrade *upgrade)
{
	for (size_t i = 0; i < path->count; i++) {
		bool is_last = i + 1 == path->count;

		strv_take(&upgrade->versions, upgrade_version_text(&path->steps[i]));
		strv_take(&upgrade->images, is_last ? xstrdup(image) : upgrade_image_at(image, &path->steps[i]));
	}
}

/* -------------------------------------------------------------------------------------- applications */

static bool has_proxies(const struct running *running)
{
	return running->proxies && running->proxies->names.count > 0;
}

/* Returns whether an upgrade between these two versions reaches or passes the release major.minor. */
static bool reaches(const struct upgrade_version *from, const struct upgrade_version *to, int64_t major, int64_t minor)
{
	const struct upgrade_version first = { major, minor, 0, false };

	return upgrade_version_compare(from, &first) < 0 && upgrade_version_compare(to, &first) >= 0;
}

/*
 * Adds the notes for specific versions. The sources are Consul's pages "Upgrade Consul to v2.0.x" and "Upgrade Consul
 * to v2.1.x".
 */
static void note_versions(const struct running *running, const struct upgrade_version *next,
                          const struct upgrade_version *target, struct upgrade *upgrade)
{
	if (target->enterprise && reaches(&running->newest, target, 2, 0))
		strv_add(reaches(&running->newest, next, 2, 0) ? &upgrade->before : &upgrade->notes,
		         "Consul Enterprise 2.0 does not start with a license from HashiCorp: first switch to a "
		         "license from IBM, on 1.21.7 or later (your license was not checked)");
	if (running->has_mesh && reaches(&running->oldest, target, 2, 1))
		strv_add(&upgrade->notes,
		         "the effects of the upgrade to Consul 2.1 include: (1) sidecars close their long-lived "
		         "connections one time; (2) gateways that have TLS.Enabled but no certificate switch to HTTPS; "
		         "(3) API gateways can return 503 for services that have a service router, until you enable "
		         "the feature gate api-gateway-upstream-routing");
}

static void note_proxies(const struct running *running, const struct upgrade_version *next, struct upgrade *upgrade)
{
	_cleanup_free_ char *names = NULL, *from = upgrade_version_text(&running->oldest),
	                    *to = upgrade_version_text(next);

	if (!running->proxies || upgrade_version_same_line(&running->oldest, next))
		return;
	names = list_names(&running->proxies->names);
	if (has_proxies(running))
		strv_addf(&upgrade->before,
		          "before you upgrade, make sure that the mesh proxies (%s) run the Envoy or dataplane version "
		          "for the servers' current version, Consul %s. The plugin did not check the proxies' "
		          "versions. Consul %s may reject older proxies, and the upgrade cannot be undone",
		          names, from, to);
	else if (err_is_set(&running->proxies->err))
		strv_addf(&upgrade->notes,
		          "could not check whether the service mesh has proxies (if it does, upgrade only one minor "
		          "version at a time): %s",
		          running->proxies->err.message);
}

/*
 * Adds a note if client agents run an older release line than target. It is normal for them to be one upgrade step
 * behind, because they are upgraded after the servers. The note also says if they are further behind.
 */
static void note_agents(const struct running *running, const struct upgrade_version *target, struct upgrade *upgrade)
{
	_cleanup_strv_ struct strv versions = STRV_INIT;
	_cleanup_free_ char *list = NULL, *to = upgrade_version_text(target);
	bool is_too_far = false;

	for (size_t i = 0; running->members && i < running->members->member_count; i++) {
		const struct member *member = &running->members->members[i];
		struct upgrade_version version;
		struct upgrade_path path;

		if (member->is_server || member->status != MEMBER_ALIVE ||
		    !upgrade_version_read(member->version, &version) ||
		    !reaches(&version, target, target->major, target->minor))
			continue;
		upgrade_path_find(&version, &version, target, false, &path);
		is_too_far |= path.verdict == UPGRADE_TOO_FAR || path.verdict == UPGRADE_TOO_OLD;
		strv_add_once(&versions, member->version);
	}
	list = list_names(&versions);
	if (is_too_far)
		strv_addf(&upgrade->notes,
		          "client agents run Consul %s, and at least one agent cannot be upgraded to %s in one step: "
		          "upgrade the agents each time the servers reach the next version",
		          list, to);
	else if (versions.count > 0)
		strv_addf(&upgrade->notes, "client agents run Consul %s: upgrade them after the servers", list);
}

/*
 * Adds the service mesh's proxies as the reason to an existing refusal. Call this if the upgrade would be allowed
 * without the proxies.
 */
static void refuse_for_proxies(struct upgrade *upgrade)
{
	replace_string(&upgrade->refusal, xasprintf("%s while the service mesh has proxies", upgrade->refusal));
	upgrade->risk = "the servers may reject the proxies, which then get no new endpoints or certificates";
}

/* -------------------------------------------------------------------------------------------- judging */

static void judge(const struct running *running, const char *image, struct upgrade *upgrade)
{
	struct upgrade_version target;
	struct upgrade_path path, shortest;

	if (running->count == 0 || running->other_tag || !upgrade_image_version(image, &target)) {
		/*
		 * The versions cannot be compared. Warn only if a server is running, because otherwise nothing is
		 * upgraded.
		 */
		if (running->any)
			upgrade->warning = untold_warning(image, running);
		if (has_proxies(running))
			strv_add(&upgrade->notes,
			         "the service mesh has proxies, which limit upgrades to one minor version at a time");
		return;
	}
	target.enterprise |= running->edition_untold;
	upgrade_path_find(&running->oldest, &running->newest, &target, false, &shortest);
	upgrade_path_find(&running->oldest, &running->newest, &target, has_proxies(running), &path);
	add_steps(&path, image, upgrade);
	refuse(path.verdict, running, &target, upgrade);
	upgrade->warning = warning_of(&running->oldest, &target);
	if (path.verdict != shortest.verdict)
		refuse_for_proxies(upgrade);
	if (path.count == 0)
		return;
	note_versions(running, &path.steps[0], &target, upgrade);
	note_proxies(running, &path.steps[0], upgrade);
	note_agents(running, &target, upgrade);
}

void upgrade_judge(const struct cluster_state *state, const char *image, struct upgrade *ret_upgrade)
{
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
	struct running running = { .proxies = &state->proxies };
	struct upgrade_version target;

	assess(state, &assessment);
	read_versions(&assessment, image, &running);
	add_stopped_versions(&assessment, &running);
	if (running.count == 0 && upgrade_image_version(image, &target)) {
		add_former_versions(state, &target, &running);
		if (running.count == 0)
			refuse_without_journal(state, &target, ret_upgrade);
	}
	ret_upgrade->image = xstrdup(image);
	if (running.count > 0) {
		ret_upgrade->from = upgrade_version_text(&running.oldest);
		ret_upgrade->mixed = !upgrade_version_same_line(&running.oldest, &running.newest);
	}
	judge(&running, image, ret_upgrade);
	free(running.other_version);
}

void upgrade_judge_data(const char *former_image, const char *image, struct upgrade *ret_upgrade)
{
	struct running running = { .any = true };
	struct upgrade_version version;

	ret_upgrade->image = xstrdup(image);
	ret_upgrade->of_data = true;
	if (upgrade_image_version(former_image, &version)) {
		add_version(&version, &running);
		ret_upgrade->from = upgrade_version_text(&version);
	}
	judge(&running, image, ret_upgrade);
}

static bool has_ever_started(const struct kube_container *container)
{
	return container->running || container->restarts > 0 || container->was_terminated ||
	       container->terminated_reason;
}

/* Returns true if the server reports an empty log, or if the first pod of its volume has not started yet. */
static bool is_known_to_be_empty(const struct cluster_state *state, const struct server *server)
{
	const struct kube_claim *claim = data_volume_claim(state, server);

	if (server->view.self_known)
		return server->view.self.last_log_index == 0 && agent_view_is_empty(&server->view);
	if (state->lineage.at > 0 || gaps_have(&state->gaps, GAP_KEY_LEASE) || !state->claims_known)
		return false;
	if (!server->has_pod)
		return !claim;
	if (!server->container || has_ever_started(server->container))
		return false;
	return !claim || !claim_age_is_newer(server->pod.created_at, claim->created_at);
}

static bool may_have_data(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (!is_known_to_be_empty(state, server))
			return true;
	return state->server_count == 0;
}

bool upgrade_is_irreversible(const struct cluster_state *state, const char *data_image, const char *image)
{
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
	struct running running = { 0 };
	struct upgrade_version target;

	if (state && !may_have_data(state))
		return false;
	if (state) {
		assess(state, &assessment);
		read_versions(&assessment, image, &running);
		free(running.other_version);
	}
	if (running.count == 0)
		return !upgrade_images_share_line(data_image, image);
	if (running.other_tag || !upgrade_image_version(image, &target))
		return !running.has_new_image;
	return !upgrade_version_same_line(&running.newest, &target);
}

char *upgrade_way(const struct upgrade *upgrade)
{
	const struct strv *versions = &upgrade->versions;
	_cleanup_free_ char *list = NULL;
	struct strv later;

	if (versions->count < 2)
		return versions->count == 0 ? NULL : xasprintf("Consul %s to %s", upgrade->from, versions->items[0]);
	later = (struct strv){ .items = versions->items + 1, .count = versions->count - 1 };
	list = strv_join(&later, ", ", " and ");
	return xasprintf("Consul %s to %s, then to %s", upgrade->from, versions->items[0], list);
}

void upgrade_risks(const struct upgrade *upgrade, struct promises *ret)
{
	promises_add_lines(ret, RISK_UNCHECKED, "prerequisite", &upgrade->before, 0);
}

void upgrade_warnings(const struct upgrade *upgrade, struct strv *warnings)
{
	if (upgrade->warning)
		strv_add(warnings, upgrade->warning);
	strv_add_all(warnings, &upgrade->before);
	strv_add_all(warnings, &upgrade->notes);
}
