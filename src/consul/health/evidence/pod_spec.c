#include "consul/health/evidence/pod_spec.h"

#include <inttypes.h>

#include "consul/model/settings/lost_flags.h"
#include "entry_point.h"
#include "kube/objects/exits.h"
#include "util/buf.h"
#include "util/format.h"

#define PATHS_MAX    ((size_t)2)
#define PATH_ENDS    " \t\"'`:,;()[]\\"
#define NAME_LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"
#define LOCAL_CONFIG "CONSUL_LOCAL_CONFIG"

/* This struct holds the context of one lookup. It owns the `command` field, and borrows all other fields. */
struct search {
	const struct kube_pod *pod;
	const struct kube_container *container;
	const char *words;
	struct agent_command command;
	struct spec_lookup *lookup;
};

static bool says(const struct search *search, const char *text)
{
	return str_has_any_nocase(search->words, WORDS(text));
}

static bool says_denied(const struct search *search)
{
	return says(search, "permission denied") || says(search, "not permitted");
}

/* Records a fix, unless an earlier fix has been recorded. */
static void propose(const struct search *search, enum spec_fix fix)
{
	if (search->lookup->fix == SPEC_FIX_NONE)
		search->lookup->fix = fix;
}

/* ----------------------------------------------------------------------------------------------- paths */

/*
 * Finds the absolute paths in the error text `words`, and adds up to PATHS_MAX of them to `paths`. A path must start
 * the text, or follow a space, a quote or an opening bracket. This excludes the path of a URL, which follows a host or
 * "url=".
 */
static void find_paths(const char *words, struct strv *paths)
{
	for (const char *at = words; paths->count < PATHS_MAX && (at = strchr(at, '/')); at += strcspn(at, PATH_ENDS)) {
		size_t length = strcspn(at, PATH_ENDS);
		_cleanup_free_ char *path = NULL;

		if (at > words && !strchr(" \"'`([", at[-1]))
			continue;
		length -= at[length - 1] == '.';
		path = xstrndup(at, length);
		if (length > 1 && !str_starts_with(path, "/v1/"))
			strv_add_once(paths, path);
	}
}

static bool is_one_object(const struct kube_volume *volume)
{
	return volume->config_files_count == 1 && !str_equal(volume->config_files[0].kind, "pod");
}

/* Returns "configmap/settings", or a description of another kind of volume, as a new string. */
static char *volume_text(const struct kube_volume *volume)
{
	if (is_one_object(volume))
		return xasprintf("%s/%s", volume->config_files[0].kind, volume->config_files[0].name);
	if (volume->claim)
		return xasprintf("PVC %s", volume->claim);
	if (volume->host_path)
		return xasprintf("the node's directory %s", volume->host_path);
	return xasprintf("volume %s", volume->name);
}

static void describe_user(const struct search *search, const struct kube_volume *volume, struct buf *fact)
{
	const int64_t user = search->container->user ? search->container->user : search->pod->user;

	if (user == 0)
		return;
	buf_addf(fact, "; the container runs as user %" PRId64, user);
	if (volume && volume->host_path)
		buf_adds(fact, ", and fsGroup does not apply to a hostPath volume");
	else if (volume && search->pod->fs_group == 0)
		buf_adds(fact, ", and the pod has no fsGroup");
}

static void describe_items(const struct kube_mount *mount, const struct kube_volume *volume, struct buf *fact)
{
	_cleanup_free_ char *files = is_one_object(volume) ? list_names(&volume->config_files[0].paths) : NULL;

	if (mount->sub_path)
		buf_addf(fact, ", with the subPath %s", mount->sub_path);
	else if (!str_is_empty(files))
		buf_addf(fact, ", but the volume's \"items\" list includes only %s", files);
}

static void look_up_mount(const struct search *search, const struct kube_mount *mount, const struct kube_volume *volume)
{
	_cleanup_free_ char *source = volume_text(volume);
	_cleanup_buf_ struct buf fact = BUF_TEXT;

	buf_addf(&fact, "%s is mounted at %s", source, mount->path);
	if (says(search, "read-only") && (mount->read_only || volume->life == KUBE_VOLUME_READ_ONLY)) {
		buf_adds(&fact, mount->read_only ? " with readOnly: true" : ", and such a volume is always read-only");
		propose(search, SPEC_FIX_TEMPLATE);
	} else if (says_denied(search)) {
		describe_user(search, volume, &fact);
	} else if (says(search, "no such file") || says(search, "a directory")) {
		describe_items(mount, volume, &fact);
	} else if (is_one_object(volume) && !search->lookup->object) {
		search->lookup->object = xstrdup(source);
		propose(search, SPEC_FIX_OBJECT);
	}
	strv_add(&search->lookup->facts, buf_text(&fact));
}

/*
 * Handles an error that names a path outside all of the container's volumes. Adds "PATH is not on a volume" to the
 * facts, but only if the error reports a missing file, denied access, or a write to a read-only root file system.
 */
static void look_up_unmounted(const struct search *search, const char *path)
{
	_cleanup_strv_ struct strv mounted = STRV_INIT;
	_cleanup_buf_ struct buf fact = BUF_TEXT;
	_cleanup_free_ char *list = NULL;

	ARRAY_FOR_EACH (mount, search->container->mounts, search->container->mount_count)
		if (!str_starts_with(mount->path, "/var/run/secrets/"))
			strv_add(&mounted, mount->path);
	list = list_names(&mounted);
	buf_addf(&fact, "%s is not on a volume", path);
	if (says(search, "read-only") && search->container->has_read_only_root)
		buf_adds(&fact, ", and the container has readOnlyRootFilesystem");
	else if (says(search, "no such file") && mounted.count > 0)
		buf_addf(&fact, "; the container mounts only %s", list);
	else if (says_denied(search))
		describe_user(search, NULL, &fact);
	else if (!says(search, "no such file"))
		return;
	strv_add(&search->lookup->facts, buf_text(&fact));
	propose(search, SPEC_FIX_TEMPLATE);
}

static const struct kube_volume *volume_of(const struct search *search, const struct kube_mount *mount)
{
	return mount ? kube_volume_find(search->pod->volumes, search->pod->volume_count, mount->volume) : NULL;
}

static void look_up_paths(const struct search *search, const struct strv *paths)
{
	const struct kube_mount *last = NULL;

	for (size_t i = 0; i < paths->count; i++) {
		const struct kube_mount *mount = kube_container_mount(search->container, paths->items[i]);
		const struct kube_volume *volume = volume_of(search, mount);

		if (volume && mount != last)
			look_up_mount(search, mount, volume);
		else if (!mount && !str_ends_with(paths->items[i], "sh"))
			look_up_unmounted(search, paths->items[i]);
		last = mount;
	}
}

/* ------------------------------------------------------------------------------------- the entry point */

/*
 * If the official image's entry point failed before it started Consul, sets the cause and returns true. path may be
 * NULL.
 */
static bool blame_entry_point(const struct search *search, const char *path)
{
	const struct kube_mount *mount = path ? kube_container_mount(search->container, path) : NULL;
	const struct kube_volume *volume = volume_of(search, mount);
	_cleanup_free_ char *source = volume ? volume_text(volume) : xstrdup("the image");
	_cleanup_free_ char *step = NULL;

	if (path && str_ends_with(path, "/local.json") && says(search, "read-only") &&
	    agent_command_has_variable(&search->command, LOCAL_CONFIG)) {
		search->lookup->cause = xasprintf(
		    "the image's entry point writes " LOCAL_CONFIG " to %s, but %s is read-only there", path, source);
		propose(search, SPEC_FIX_TEMPLATE);
		return true;
	}
	if (!entry_point_manages_permissions(search->container, &search->command))
		return false;
	if (path && says(search, "chown:") && volume && says(search, "read-only"))
		step = xasprintf("change the owner of %s, because %s is mounted there read-only", path, source);
	else if (path && says(search, "chown:"))
		step = xasprintf("change the owner of %s, which is in %s", path, source);
	else if (says(search, "su-exec:") && says_denied(search))
		step = xstrdup("switch to the user consul, because the container does not have root privileges");
	else
		return false;
	entry_point_blame_permissions(step, search->lookup);
	return true;
}

/*
 * Explains errors that occur because the container's own command replaces the image's entry point. The entry point
 * would add the flags -data-dir and -config-dir, and would write the variable CONSUL_LOCAL_CONFIG to a configuration
 * file.
 */
static void look_up_skipped_entry_point(const struct search *search)
{
	const struct agent_command *command = &search->command;
	const struct kube_container *container = search->container;
	bool is_used_in_script = false;

	if (command->start != AGENT_START_KNOWN || command->entrypoint != AGENT_ENTRYPOINT_NONE ||
	    container->command.count == 0 || strstr(container->command.items[0], "entrypoint"))
		return;
	ARRAY_FOR_EACH (word, container->command.items, container->command.count)
		is_used_in_script |= strstr(*word, LOCAL_CONFIG) != NULL;
	ARRAY_FOR_EACH (word, container->args.items, container->args.count)
		is_used_in_script |= strstr(*word, LOCAL_CONFIG) != NULL;
	if (agent_command_has_variable(command, LOCAL_CONFIG) && !is_used_in_script)
		strv_add(&search->lookup->facts,
		         LOCAL_CONFIG " does not reach Consul: the container's command replaces "
		                      "the image's entry point, which reads that variable");
	else if (says(search, "data_dir cannot be empty") && search->lookup->fix == SPEC_FIX_NONE)
		strv_add(&search->lookup->facts,
		         "the container's command replaces the image's entry point, which normally adds -data-dir");
	else
		return;
	propose(search, SPEC_FIX_TEMPLATE);
}

/* --------------------------------------------------------------------------------- flags and variables */

/* Returns whether text contains the word, and not merely a longer name that begins or ends with it. */
static bool has_word(const char *text, const char *word)
{
	for (const char *at = text; (at = strstr(at, word)); at++) {
		const char after = at[strlen(word)];

		if ((at == text || !strchr(NAME_LETTERS, at[-1])) && (!after || !strchr(NAME_LETTERS "-", after)))
			return true;
	}
	return false;
}

/* Returns the name of the first flag of the agent that contains text, as a new string, or NULL. */
static char *flag_with(const struct search *search, const char *text)
{
	const struct strv *flags = &search->command.flags;

	for (size_t i = 0; i < flags->count; i++)
		if (has_word(flags->items[i], text))
			return flag_name(flags->items[flags->items[i][0] == '-' || i == 0 ? i : i - 1]);
	return NULL;
}

/*
 * Explains an error that is caused by an unexpanded environment variable in a flag. If Consul's error contains the
 * literal text "$(NAME)" or "$NAME", neither Kubernetes nor a shell has expanded that variable.
 */
static void look_up_variable(const struct search *search)
{
	const char *at = strchr(search->words, '$');
	const size_t bracket = at && (at[1] == '(' || at[1] == '{');
	const size_t length = at ? strspn(at + 1 + bracket, NAME_LETTERS) : 0;
	_cleanup_free_ char *name = NULL, *reference = NULL, *flag = NULL;

	if (length == 0 || (bracket && !at[2 + length]))
		return;
	name = xstrndup(at + 1 + bracket, length);
	reference = xstrndup(at, 1 + length + 2 * bracket);
	flag = flag_with(search, reference);
	if (!flag)
		return;
	if (at[1] != '(')
		strv_addf(&search->lookup->facts,
		          "no shell expands %s in %s, and Kubernetes expands only the form $(%s)", reference, flag,
		          name);
	else if (!agent_command_has_variable(&search->command, name))
		strv_addf(&search->lookup->facts, "%s contains %s, but the container's env does not define %s", flag,
		          reference, name);
	else
		return;
	propose(search, SPEC_FIX_TEMPLATE);
}

static void look_up_flags(const struct search *search)
{
	struct strv *facts = &search->lookup->facts;
	const size_t before = facts->count;

	lost_flags_describe(&search->command, facts);
	for (size_t i = 0; facts->count == before && i < search->command.flags.count; i++) {
		_cleanup_free_ char *name = flag_name(search->command.flags.items[i]);

		if (name && says(search, "flag") && has_word(search->words, name))
			strv_addf(facts, "Consul receives %s from the container's command or args", name);
	}
	if (facts->count > before)
		propose(search, SPEC_FIX_TEMPLATE);
}

/* ------------------------------------------------------------------------------------------ the lookup */

void spec_look_up(const struct kube_pod *pod, const struct kube_container *container, const char *words,
                  struct spec_lookup *ret_lookup)
{
	struct search search = { .pod = pod, .container = container, .words = words, .lookup = ret_lookup };
	_cleanup_strv_ struct strv paths = STRV_INIT;

	agent_command_read(container, NULL, &search.command);
	find_paths(words, &paths);
	if (!blame_entry_point(&search, paths.count > 0 ? paths.items[0] : NULL)) {
		look_up_paths(&search, &paths);
		look_up_variable(&search);
		if (search.command.start == AGENT_START_KNOWN || agent_command_is_official(container->image))
			look_up_flags(&search);
		look_up_skipped_entry_point(&search);
	}
	ARRAY_FOR_EACH (fact, ret_lookup->facts.items, ret_lookup->facts.count)
		replace_string(fact, str_visible(*fact, 0));
	if (ret_lookup->cause)
		replace_string(&ret_lookup->cause, str_visible(ret_lookup->cause, 0));
	agent_command_release(&search.command);
}

/* A shell exits with a code above 128 only after a signal. */
static bool has_failed_before_consul(const struct kube_container *container, const struct container_quote *quote)
{
	const struct kube_exit last = kube_exit_last(container);

	if (container->running && !quote->is_previous)
		return false;
	return last.kind == KUBE_EXIT_FAILED && last.code < 128 && !quote->has_consul;
}

void spec_look_up_quote(const struct kube_pod *pod, const struct kube_container *container,
                        const struct container_quote *quote, struct spec_lookup *ret_lookup)
{
	const char *words = quote->words ? quote->words : "";
	struct spec_lookup entry = { 0 };

	if (quote->words)
		spec_look_up(pod, container, words, ret_lookup);
	if (!has_failed_before_consul(container, quote) || !entry_point_find_obstacle(pod, container, &entry))
		return;
	/* A cause that the error's own words have shown is more specific, unless only the spec shows its fix. */
	if (ret_lookup->cause && entry.fix != SPEC_FIX_CONFIG_DIR) {
		spec_lookup_release(&entry);
		return;
	}
	entry.is_guess = !str_has_any_nocase(words, WORDS("not permitted", "permission denied", "read-only"));
	replace_string(&entry.cause, str_visible(entry.cause, 0));
	spec_lookup_release(ret_lookup);
	*ret_lookup = entry;
}

void spec_lookup_add_origin(struct spec_lookup *lookup, const struct container_quote *quote)
{
	if (!quote->origin)
		return;
	strv_take(&lookup->facts, str_visible(quote->origin, 0));
	if (lookup->fix != SPEC_FIX_NONE)
		return;
	lookup->fix = quote->origin_object ? SPEC_FIX_OBJECT : SPEC_FIX_TEMPLATE;
	replace_string(&lookup->object, xstrdup_null(quote->origin_object));
}

void spec_lookup_release(struct spec_lookup *lookup)
{
	strv_release(&lookup->facts);
	free(lookup->cause);
	free(lookup->object);
	*lookup = (struct spec_lookup){ 0 };
}

void finding_add_lookup(struct finding *finding, const struct spec_lookup *lookup)
{
	const enum cure_id cure =
	    lookup->fix == SPEC_FIX_PERMISSIONS ? CURE_ENTRY_POINT_NEEDS_ROOT : CURE_ENTRY_POINT_CANNOT_WRITE;

	if (lookup->cause && finding->cause && finding->basis == CAUSE_SEEN)
		finding_add_evidence(finding, EVIDENCE_STATE, "%s", lookup->cause);
	else if (lookup->cause)
		finding_put_cause(finding, lookup->is_guess ? CAUSE_GUESS : CAUSE_SEEN, cure, "%s", lookup->cause);
	for (size_t i = 0; i < lookup->facts.count; i++)
		finding_add_evidence(finding, EVIDENCE_STATE, "%s", lookup->facts.items[i]);
}
