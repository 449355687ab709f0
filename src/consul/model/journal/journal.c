#include "consul/model/journal/journal.h"

#include "consul/model/journal/stored.h"

/* These are the limits for an ID and for a line of text, in bytes. */
enum { ID_MAX = 48, TEXT_MAX = 240 };

static const char *const origins[] = {
	[ORIGIN_UNKNOWN] = "unknown", [ORIGIN_OWN] = "own", [ORIGIN_FOREIGN] = "foreign"
};

static const struct json_field run_fields[] = {
	JSON_FIELD(struct journal_run, id, JSON_STRING, "id", true),
	JSON_FIELD(struct journal_run, user, JSON_STRING, "user", true),
	JSON_FIELD(struct journal_run, command, JSON_STRING, "command", true),
	JSON_FIELD(struct journal_run, result, JSON_STRING, "result", false),
	JSON_FIELD(struct journal_run, began_at, JSON_INT, "began", true),
	JSON_FIELD(struct journal_run, ended_at, JSON_INT, "ended", false),
	JSON_FIELD(struct journal_run, values, JSON_INT, "values", false),
	JSON_FIELD(struct journal_run, term, JSON_INT, "term", false),
	JSON_FIELD(struct journal_run, restore.snapshot, JSON_STRING, "restore.snapshot", false),
	JSON_FIELD(struct journal_run, restore.copy, JSON_STRING, "restore.copy", false),
	JSON_FIELD(struct journal_run, restore.index, JSON_INT, "restore.index", false),
	JSON_FIELD(struct journal_run, restore.source, JSON_STRING, "restore.source", false),
	JSON_FIELD(struct journal_run, restore.undo, JSON_STRING, "restore.undo", false),
	JSON_FIELD(struct journal_run, restore.earlier_undo, JSON_STRING, "restore.earlierUndo", false),
	JSON_FIELD(struct journal_run, restore.restores_acls, JSON_BOOL, "restore.acls", false),
	JSON_FIELD(struct journal_run, restore.earlier_restores_acls, JSON_BOOL, "restore.earlierACLs", false),
	JSON_FIELD(struct journal_run, restore.has_acl_option, JSON_BOOL, "restore.aclOption", false),
	JSON_FIELD(struct journal_run, restore.replaces_mesh_ca, JSON_BOOL, "restore.meshCA", false),
	JSON_FIELD(struct journal_run, restore.needs_acl_job, JSON_BOOL, "restore.aclJob", false),
	JSON_FIELD(struct journal_run, restore.is_uploaded, JSON_BOOL, "restore.uploaded", false),
	JSON_FIELD(struct journal_run, restore.is_finished, JSON_BOOL, "restore.finished", false),
	JSON_FIELD(struct journal_run, accepts_data, JSON_BOOL, "accepts", false),
	{ 0 },
};

void journal_run_release(struct journal_run *run)
{
	json_release(run_fields, run);
	strv_release(&run->voters);
	*run = (struct journal_run){ 0 };
}

char *journal_lease_name(const char *set_name)
{
	return xasprintf("%s-kubectl-consul", set_name);
}

/* ------------------------------------------------------------------------------------------- reading */

/* Returns the journal as an object that has an array "runs", even if the Lease has no valid journal. */
static cJSON *parse(const cJSON *lease)
{
	const char *text = json_string_at(lease, "metadata.annotations|" JOURNAL_ANNOTATION);
	_cleanup_json_ cJSON *parsed = text ? json_parse_or_null(text, strlen(text)) : NULL;
	cJSON *journal = cJSON_IsObject(parsed) ? TAKE(parsed) : cJSON_CreateObject();

	if (!cJSON_IsArray(json_get(journal, "runs")))
		json_set(journal, "runs", cJSON_CreateArray());
	return journal;
}

static char *copy_text(const cJSON *json, size_t max_bytes)
{
	return cJSON_IsString(json) ? str_visible(json->valuestring, max_bytes) : NULL;
}

static int64_t number_at(const cJSON *json, const char *path)
{
	const int64_t number = json_int_at(json, path, 0);

	return number > 0 ? number : 0;
}

static void decode_voters(const cJSON *list, struct strv *ret)
{
	JSON_FOR_EACH (voter, list)
		if (cJSON_IsString(voter) && *voter->valuestring && ret->count < LINEAGE_ITEMS_MAX)
			strv_take(ret, copy_text(voter, ID_MAX));
}

static void decode_volume(const cJSON *json, struct lineage *lineage)
{
	struct lineage_volume *volume;

	if (!json_string_at(json, "uid") || lineage->volume_count == LINEAGE_ITEMS_MAX)
		return;
	volume = ARRAY_PUSH(lineage->volumes, lineage->volume_count);
	volume->uid = copy_text(json_get(json, "uid"), ID_MAX);
	volume->node_id = copy_text(json_get(json, "node"), ID_MAX);
	for (size_t i = 0; i < ARRAY_SIZE(origins); i++)
		if (str_equal(json_string_at(json, "origin"), origins[i]))
			volume->origin = (enum volume_origin)i;
}

static void decode_lineage(const cJSON *data, struct lineage *ret)
{
	lineage_release(ret);
	ret->at = number_at(data, "at");
	if (ret->at == 0)
		return;
	decode_voters(json_get(data, "voters"), &ret->voters);
	/* The Raft position proves nothing without the voters that had reached it. */
	if (ret->voters.count > 0) {
		ret->index = number_at(data, "index");
		ret->term = number_at(data, "term");
	}
	ret->size = number_at(data, "size");
	ret->generation = number_at(data, "generation");
	ret->version = copy_text(json_get(data, "version"), ID_MAX);
	JSON_FOR_EACH (volume, json_get(data, "volumes"))
		decode_volume(volume, ret);
	if (!json_string_at(data, "loss.evidence"))
		return;
	ret->loss = (struct data_loss){ .evidence = copy_text(json_at(data, "loss.evidence"), TEXT_MAX),
		                        .is_proven = json_bool_at(data, "loss.proven", false),
		                        .is_partial = json_bool_at(data, "loss.partial", false),
		                        .after = number_at(data, "loss.after"),
		                        .before = number_at(data, "loss.before"),
		                        .has_new_claims = json_bool_at(data, "loss.newClaims", false),
		                        .index = number_at(data, "loss.index") };
	decode_voters(json_at(data, "loss.voters"), &ret->loss.voters);
}

/* Earlier releases recorded only the command line. A line that was cut may have lost its --key or --key-prefix. */
static bool is_untyped_restore(const struct journal_run *run)
{
	return !run->restore.snapshot && str_equal(run->result, "done") && !str_ends_with(run->command, "...") &&
	       str_starts_with(run->command, "snapshot restore ") && !strstr(run->command, " --key");
}

/* A printed command must have the exact operand, so an operand that cannot be printed as it is counts as unknown. */
static bool is_printable(const char *operand)
{
	_cleanup_free_ char *shown = operand ? str_visible(operand, TEXT_MAX) : NULL;

	return operand && str_equal(shown, operand);
}

static void drop_unprintable(struct journal_restore *restore)
{
	char **const operands[] = { &restore->source, &restore->undo, &restore->earlier_undo };

	for (size_t i = 0; i < ARRAY_SIZE(operands); i++)
		if (!is_printable(*operands[i]))
			replace_string(operands[i], NULL);
}

void journal_read_lineage(const cJSON *lease, struct lineage *ret)
{
	_cleanup_json_ cJSON *journal = parse(lease);

	decode_lineage(json_get(journal, "data"), ret);
}

void journal_read_runs(const cJSON *lease, struct journal_runs *ret)
{
	_cleanup_json_ cJSON *journal = parse(lease);

	JSON_FOR_EACH (entry, json_get(journal, "runs")) {
		_cleanup_err_ struct err damaged = ERR_INIT;
		struct journal_run run = { 0 };

		if (json_decode(entry, run_fields, &run, &damaged) < 0 || (uint64_t)run.began_at > UINT32_MAX ||
		    (uint64_t)run.ended_at > UINT32_MAX) {
			journal_run_release(&run);
			continue;
		}
		replace_string(&run.user, copy_text(json_get(entry, "user"), TEXT_MAX));
		replace_string(&run.command, copy_text(json_get(entry, "command"), TEXT_MAX));
		replace_string(&run.result, copy_text(json_get(entry, "result"), ID_MAX));
		decode_voters(json_get(entry, "voters"), &run.voters);
		drop_unprintable(&run.restore);
		if (is_untyped_restore(&run)) {
			run.restore.index = number_at(entry, "index");
			run.restore.is_finished = true;
		}
		*ARRAY_PUSH(ret->items, ret->count) = run;
	}
}

void journal_runs_release(struct journal_runs *runs)
{
	ARRAY_FOR_EACH (run, runs->items, runs->count)
		journal_run_release(run);
	free(runs->items);
	*runs = (struct journal_runs){ 0 };
}

const struct journal_run *journal_last_restore(const struct journal_runs *runs)
{
	const struct journal_run *last = NULL;

	ARRAY_FOR_EACH (run, runs->items, runs->count)
		if (run->restore.snapshot || run->restore.is_finished)
			last = run;
	return last;
}

const struct journal_run *journal_unfinished_restore(const struct journal_runs *runs, const struct lineage *lineage)
{
	const struct journal_run *last = journal_last_restore(runs);

	if (!last || last->restore.is_finished)
		return NULL;
	for (const struct journal_run *later = last + 1; later < runs->items + runs->count; later++)
		if (later->accepts_data)
			return NULL;
	if (last->restore.is_uploaded && lineage->index < last->restore.index)
		return NULL;
	if (last->voters.count > 0 && lineage->voters.count > 0 &&
	    !stored_shares_server(&last->voters, &lineage->voters))
		return NULL;
	return last;
}

void journal_restore_copy(struct journal_restore *to, const struct journal_restore *from)
{
	struct journal_run former = { .restore = *to };

	*to = *from;
	to->snapshot = xstrdup_null(from->snapshot);
	to->copy = xstrdup_null(from->copy);
	to->source = xstrdup_null(from->source);
	to->undo = xstrdup_null(from->undo);
	to->earlier_undo = xstrdup_null(from->earlier_undo);
	journal_run_release(&former);
}

cJSON *journal_read_past(const cJSON *lease)
{
	_cleanup_json_ cJSON *journal = parse(lease);

	return cJSON_DetachItemFromObjectCaseSensitive(journal, "past");
}

char *journal_read_surplus(const cJSON *lease)
{
	_cleanup_json_ cJSON *journal = parse(lease);
	const char *listing = json_string_at(journal, "surplusCopies");

	return xstrdup(listing ? listing : "");
}

int64_t journal_last_outage(const cJSON *lease)
{
	_cleanup_json_ cJSON *past = journal_read_past(lease);
	int64_t at = 0;

	JSON_FOR_EACH (incident, json_get(past, "incidents"))
		if (str_equal(json_string_at(incident, "kind"), "no-leader"))
			at = number_at(incident, "to") / 1000;
	return at;
}

bool journal_find_run(const cJSON *lease, int64_t values, struct journal_run *ret)
{
	_cleanup_json_ cJSON *journal = parse(lease);
	_cleanup_err_ struct err damaged = ERR_INIT;
	const cJSON *newest = NULL;

	JSON_FOR_EACH (entry, json_get(journal, "runs"))
		if (number_at(entry, "values") != 0)
			newest = entry;
	return newest && number_at(newest, "values") == values && json_decode(newest, run_fields, ret, &damaged) == 0;
}

/* ------------------------------------------------------------------------------------------- writing */

static cJSON *optional_int(int64_t number)
{
	return number != 0 ? json_int(number) : NULL;
}

static cJSON *optional_flag(bool value)
{
	return value ? json_bool(true) : NULL;
}

static cJSON *optional_operand(const char *operand)
{
	return is_printable(operand) ? json_string(operand) : NULL;
}

static cJSON *bounded_string(const char *text, size_t max_bytes)
{
	_cleanup_free_ char *shown = text ? str_visible(text, max_bytes) : NULL;

	return json_string(shown);
}

static cJSON *encode_voters(const struct strv *voters)
{
	cJSON *list = cJSON_CreateArray();

	ARRAY_FOR_EACH (voter, voters->items, voters->count)
		cJSON_AddItemToArray(list, bounded_string(*voter, ID_MAX));
	return list;
}

/* clang-format off */
static cJSON *encode_loss(const struct data_loss *loss)
{
	if (!loss->evidence || loss->is_provisional)
		return NULL;
	return json_object("evidence", json_string(loss->evidence),
			   "proven", json_bool(loss->is_proven),
			   "partial", optional_flag(loss->is_partial),
			   "after", json_int(loss->after),
			   "before", json_int(loss->before),
			   "newClaims", json_bool(loss->has_new_claims),
			   "voters", encode_voters(&loss->voters),
			   "index", optional_int(loss->index),
			   NULL);
}

static cJSON *encode_lineage(const struct lineage *lineage)
{
	cJSON *volumes = cJSON_CreateArray();

	ARRAY_FOR_EACH (volume, lineage->volumes, lineage->volume_count)
		cJSON_AddItemToArray(volumes, json_object("uid", bounded_string(volume->uid, ID_MAX),
							  "node", bounded_string(volume->node_id, ID_MAX),
							  "origin", json_string(origins[volume->origin]),
							  NULL));
	return json_object("at", json_int(lineage->at),
			   "voters", encode_voters(&lineage->voters),
			   "index", json_int(lineage->index),
			   "term", json_int(lineage->term),
			   "size", json_int(lineage->size),
			   "generation", json_int(lineage->generation),
			   "version", bounded_string(lineage->version, ID_MAX),
			   "volumes", volumes,
			   "loss", encode_loss(&lineage->loss),
			   NULL);
}

static cJSON *encode_restore(const struct journal_restore *restore)
{
	if (!restore->snapshot)
		return NULL;
	return json_object("snapshot", json_string(restore->snapshot),
			   "copy", json_string(restore->copy),
			   "index", json_int(restore->index),
			   "source", restore->is_finished ? NULL : optional_operand(restore->source),
			   "undo", restore->is_finished ? NULL : optional_operand(restore->undo),
			   "earlierUndo", restore->is_finished ? NULL : optional_operand(restore->earlier_undo),
			   "acls", optional_flag(restore->restores_acls),
			   "earlierACLs", optional_flag(restore->earlier_restores_acls),
			   "aclOption", optional_flag(restore->has_acl_option),
			   "meshCA", optional_flag(restore->replaces_mesh_ca),
			   "aclJob", optional_flag(restore->needs_acl_job),
			   "uploaded", optional_flag(restore->is_uploaded),
			   "finished", json_bool(restore->is_finished),
			   NULL);
}

static cJSON *encode_run(const struct journal_run *run)
{
	return json_object("id", json_string(run->id),
			   "user", bounded_string(run->user, TEXT_MAX),
			   "command", bounded_string(run->command, TEXT_MAX),
			   "began", json_int(run->began_at),
			   "ended", optional_int(run->ended_at),
			   "result", json_string(run->result),
			   "values", optional_int(run->values),
			   "restore", encode_restore(&run->restore),
			   "accepts", optional_flag(run->accepts_data),
			   NULL);
}
/* clang-format on */

/* Adds the data that the run has left. The first group of a node ID is enough to recognize it. */
static void add_outcome(cJSON *entry, const struct lineage *lineage)
{
	cJSON *voters = cJSON_CreateArray();

	ARRAY_FOR_EACH (voter, lineage->voters.items, lineage->voters.count)
		cJSON_AddItemToArray(voters, json_stringf("%.8s", *voter));
	json_set(entry, "voters", voters);
	json_set(entry, "index", json_int(lineage->index));
	json_set(entry, "term", json_int(lineage->term));
}

static void put_entry(cJSON *runs, cJSON *entry)
{
	cJSON *present;

	cJSON_ArrayForEach (present, runs)
		if (str_equal(json_string_at(present, "id"), json_string_at(entry, "id"))) {
			cJSON_ReplaceItemViaPointer(runs, present, entry);
			return;
		}
	cJSON_AddItemToArray(runs, entry);
}

static char *bounded_text(cJSON *journal)
{
	cJSON *runs = json_member(journal, "runs");
	_cleanup_free_ char *whole = json_text(journal);

	for (size_t size = strlen(whole); size > JOURNAL_BYTES_MAX && runs->child->next;) {
		_cleanup_free_ char *dropped = json_text_take(cJSON_DetachItemFromArray(runs, 0));

		size -= strlen(dropped) + 1;
	}
	return json_text(journal);
}

static void annotate(cJSON *lease, const char *text)
{
	cJSON *metadata = json_member(lease, "metadata");

	if (!cJSON_IsObject(json_get(metadata, "annotations")))
		json_set(metadata, "annotations", cJSON_CreateObject());
	json_set(json_member(metadata, "annotations"), JOURNAL_ANNOTATION, json_string(text));
}

/* Takes ownership of `value`. */
static void write_member(cJSON *lease, const char *name, cJSON *value)
{
	_cleanup_json_ cJSON *journal = parse(lease);
	_cleanup_free_ char *text = NULL;

	json_set(journal, name, value);
	text = json_text(journal);
	annotate(lease, text);
}

void journal_write_past(cJSON *lease, const cJSON *past)
{
	write_member(lease, "past", cJSON_Duplicate(past, true));
}

void journal_write_surplus(cJSON *lease, const char *listing)
{
	write_member(lease, "surplusCopies", *listing ? json_string(listing) : NULL);
}

void journal_write(cJSON *lease, const struct journal_run *run, const struct lineage *lineage)
{
	_cleanup_json_ cJSON *journal = parse(lease);
	_cleanup_free_ char *text = NULL;
	cJSON *entry = encode_run(run);
	const bool is_holder = !run->result;

	if (lineage)
		add_outcome(entry, lineage);
	put_entry(json_member(journal, "runs"), entry);
	if (lineage && (is_holder || !entry->next))
		json_set(journal, "data", encode_lineage(lineage));
	text = bounded_text(journal);
	annotate(lease, text);
}
