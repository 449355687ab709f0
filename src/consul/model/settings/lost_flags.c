#include "consul/model/settings/lost_flags.h"

#include "util/format.h"

/* Real flag names are shorter than this limit. A longer word is not treated as a flag, and is not printed. */
#define NAME_MAX_BYTES ((size_t)30)

/*
 * These lists contain the flags without a value and the flags with a value. A flag that is in neither list may or may
 * not take a value, so the word after it is not checked.
 */
static const char *const switches[] = { "-server",
	                                "-dev",
	                                "-bootstrap",
	                                "-ui",
	                                "-rejoin",
	                                "-syslog",
	                                "-log-json",
	                                "-disable-host-node-id",
	                                "-disable-keyring-file",
	                                "-enable-script-checks",
	                                "-enable-local-script-checks",
	                                NULL };
static const char *const with_value[] = {
	"-advertise", "-bind",       "-bootstrap-expect", "-client",  "-config-dir", "-config-file",
	"-data-dir",  "-datacenter", "-domain",           "-encrypt", "-hcl",        "-join",
	"-log-level", "-node",       "-retry-join",       NULL
};

char *flag_name(const char *word)
{
	const char *name = word + (str_starts_with(word, "--") ? 2 : 1);
	size_t length;

	if (*word != '-')
		return NULL;
	length = strspn(name, "abcdefghijklmnopqrstuvwxyz-");
	if (length == 0 || length > NAME_MAX_BYTES || *name == '-' || (name[length] && !strchr("= ", name[length])))
		return NULL;
	return xasprintf("-%.*s", (int)length, name);
}

/* Adds the sentence "FLAGS do not reach Consul: REASON" if words contains any flags at index first or later. */
static void add_lost(const struct strv *words, size_t first, const char *reason, struct strv *sentences)
{
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	for (size_t i = first; i < words->count; i++) {
		_cleanup_free_ char *name = flag_name(words->items[i] + strspn(words->items[i], " "));

		if (name)
			strv_add_once(&names, name);
	}
	list = list_names(&names);
	if (names.count > 0)
		strv_addf(sentences, "%s %s not reach Consul: %s", list, names.count == 1 ? "does" : "do", reason);
}

/*
 * Reports the flags that Consul ignores because the word at `index` is not a flag. `previous` is the name of the last
 * flag before that word, or NULL.
 */
static void describe_operand(const struct strv *flags, size_t index, const char *previous, struct strv *sentences)
{
	_cleanup_free_ char *reason =
	    xasprintf("Consul stops parsing flags because an argument after %s %s", previous ? previous : "`agent`",
	              flags->items[index][0] == ' ' ? "begins with a space; check the backslashes in the script"
	                                            : "is not a flag");

	add_lost(flags, index, reason, sentences);
}

static bool follows_open_word(const struct strv *flags, size_t index)
{
	return index > 0 && flags->items[index - 1][0] != '-' && agent_command_is_open(flags->items[index - 1]);
}

/*
 * Parses the agent's arguments in the same way as Consul, and adds a sentence for each mistake that hides flags from
 * Consul. For example, if a flag lacks its value, Consul reads the next flag as that value.
 */
static void describe_arguments(const struct strv *flags, struct strv *sentences)
{
	_cleanup_free_ char *previous = NULL;

	for (size_t i = 0; i < flags->count; i++) {
		const char *word = flags->items[i], *next = i + 1 < flags->count ? flags->items[i + 1] : "";
		_cleanup_free_ char *next_name = flag_name(next);

		/* A word with an unexpanded variable may disappear at run time, or turn into a flag that takes a value.
		 */
		if (*word != '-' && (agent_command_is_open(word) || follows_open_word(flags, i)))
			continue;
		if (*word != '-') {
			describe_operand(flags, i, previous, sentences);
			return;
		}
		replace_string(&previous, flag_name(word));
		if (previous && word[strcspn(word, "= ")] == ' ' && !agent_command_is_open(word)) {
			strv_addf(sentences,
			          "%s and the text after it are passed as a single argument; write the flag and its "
			          "value as -flag=value",
			          previous);
			continue;
		}
		if (strchr(word, '=') || (previous && str_is_one_of(previous, switches)))
			continue;
		if (previous && next_name && str_is_one_of(previous, with_value))
			strv_addf(sentences,
			          "Consul does not see the flag %s: it is read as the value of the preceding flag %s, "
			          "which was given no value",
			          next_name, previous);
		else if (next_name)
			continue;
		i++;
	}
}

void lost_flags_describe(const struct agent_command *command, struct strv *sentences)
{
	add_lost(&command->after_script, 0,
	         "`sh -c` does not pass the arguments after its script to the script's commands", sentences);
	add_lost(&command->after_command, 0,
	         "in the container's script, the `consul agent` command ends on an earlier line; add a backslash to "
	         "the end of that line",
	         sentences);
	if (!command->is_computed)
		describe_arguments(&command->flags, sentences);
}
