#include "consul/model/inventory/machines.h"

#include "consul/model/labels.h"
#include "util/clock.h"
#include "util/json.h"

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyz0123456789"
#define PEM_BEGIN    "-----BEGIN CERTIFICATE-----"

enum { NAME_LENGTH_MAX = 63, ISSUER_SHOWN_MAX = 200 };

static bool is_valid_name(const char *name)
{
	const size_t length = strlen(name);

	return length > 0 && length <= NAME_LENGTH_MAX && strspn(name, ALPHANUMERIC "-") == length && name[0] != '-' &&
	       name[length - 1] != '-';
}

int machine_check_name(const char *name, struct err *err)
{
	_cleanup_free_ char *shown = str_visible(name, NAME_LENGTH_MAX);

	if (str_equal(name, "consul"))
		return err_set(
		    err, ERR_USAGE,
		    "invalid machine name \"consul\": that name is reserved for the service of the Consul servers");
	if (is_valid_name(name))
		return 0;
	err_set(err, ERR_USAGE, "invalid machine name \"%s\"", shown);
	return err_hint(err, "use at most %d lowercase letters and digits, with hyphens between them, such as db-1",
	                NAME_LENGTH_MAX);
}

/* ---------------------------------------------------------------------------------------------- the record */

static cJSON *time_json(int64_t seconds)
{
	_cleanup_free_ char *text = clock_format_rfc3339(seconds);

	return json_string(text);
}

/* Decodes one machine. If a manual edit has made the value invalid, the machine is still returned with its name. */
static struct machine decode(const char *name, const char *text)
{
	_cleanup_json_ cJSON *json = json_parse_or_null(text, strlen(text));
	const char *issuer = json_string_at(json, "certificate.issuer");
	struct machine machine = {
		.name = xstrdup(name),
		.written_at = json_time_at(json, "writtenAt"),
		.has_token = json_bool_at(json, "token", false),
		.issuer = issuer ? str_visible(issuer, ISSUER_SHOWN_MAX) : NULL,
		.not_before = json_time_at(json, "certificate.notBefore"),
		.not_after = json_time_at(json, "certificate.notAfter"),
	};

	JSON_FOR_EACH (fingerprint, json_get(json, "trustedCAs"))
		if (cJSON_IsString(fingerprint))
			strv_add(&machine.trusted_cas, fingerprint->valuestring);
	return machine;
}

static int compare_machines(const void *a, const void *b)
{
	const struct machine *left = a, *right = b;

	return str_compare_natural(left->name, right->name);
}

void machines_decode(const cJSON *config_map, struct machines *machines)
{
	if (!manifest_is_ours(config_map))
		return;
	JSON_FOR_EACH (item, json_get(config_map, "data"))
		if (cJSON_IsString(item) && item->string && is_valid_name(item->string))
			*ARRAY_PUSH(machines->items, machines->count) = decode(item->string, item->valuestring);
	if (machines->count > 1)
		qsort(machines->items, machines->count, sizeof(*machines->items), compare_machines);
}

char *machine_encode(const struct machine *machine)
{
	cJSON *json = json_object("writtenAt", time_json(machine->written_at), "token", json_bool(machine->has_token),
	                          "trustedCAs", json_strings(&machine->trusted_cas), NULL);

	if (machine->issuer)
		json_set(json, "certificate",
		         json_object("issuer", json_string(machine->issuer), "notBefore",
		                     time_json(machine->not_before), "notAfter", time_json(machine->not_after), NULL));
	return json_text_take(json);
}

/* -------------------------------------------------------------------------------------------- certificates */

static int add_fingerprints(const char *bundle_pem, struct strv *fingerprints, struct err *err)
{
	for (const char *at = bundle_pem; (at = strstr(at, PEM_BEGIN)); at++) {
		char *fingerprint = NULL;

		if (certificate_fingerprint(at, &fingerprint, err) < 0)
			return -1;
		strv_take(fingerprints, fingerprint);
	}
	return 0;
}

int machine_set_certificates(struct machine *machine, const char *bundle_pem, const char *certificate_pem,
                             struct err *err)
{
	_cleanup_(certificate_release) struct certificate certificate = CERTIFICATE_INIT;

	if (add_fingerprints(bundle_pem, &machine->trusted_cas, err) < 0 ||
	    (certificate_pem && certificate_read(certificate_pem, &certificate, err) < 0))
		return -1;
	replace_string(&machine->issuer, TAKE(certificate.issuer));
	machine->not_before = certificate.not_before;
	machine->not_after = certificate.not_after;
	return 0;
}

bool machine_trusts(const struct machine *machine, const char *bundle_pem)
{
	_cleanup_strv_ struct strv wanted = STRV_INIT;
	_cleanup_err_ struct err unreadable = ERR_INIT;

	if (add_fingerprints(bundle_pem, &wanted, &unreadable) < 0)
		return false;
	ARRAY_FOR_EACH (fingerprint, wanted.items, wanted.count)
		if (!strv_contains(&machine->trusted_cas, *fingerprint))
			return false;
	return wanted.count > 0;
}

/* ------------------------------------------------------------------------------------------------- lookups */

const struct machine *machines_find(const struct machines *machines, const char *name)
{
	ARRAY_FOR_EACH (machine, machines->items, machines->count)
		if (str_equal(machine->name, name))
			return machine;
	return NULL;
}

void machines_add_names(const struct machines *machines, struct strv *names)
{
	ARRAY_FOR_EACH (machine, machines->items, machines->count)
		strv_add(names, machine->name);
}

const struct member *machine_member(const struct machine *machine, const struct agent_view *view)
{
	const struct member *member = agent_view_member_by_name(view, machine->name);

	return member && !member->is_server ? member : NULL;
}

char *machine_renew_command(const struct machine *machine, struct command_target target)
{
	return printed_text(target, "kubectl consul client machine %s --overwrite {set}", machine->name);
}

void machine_release(struct machine *machine)
{
	free(machine->name);
	strv_release(&machine->trusted_cas);
	free(machine->issuer);
	free(machine->connection_text);
	*machine = (struct machine){ 0 };
}

void machines_release(struct machines *machines)
{
	ARRAY_FOR_EACH (machine, machines->items, machines->count)
		machine_release(machine);
	free(machines->items);
	err_release(&machines->err);
	*machines = (struct machines){ 0 };
}
