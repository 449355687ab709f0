/* See renew_scene.h. */
#include "renew_scene.h"

#include <criterion/criterion.h>

#include "consul/model/labels.h"
#include "consul/model/tls/certificate.h"
#include "unit/consul/sample.h"
#include "util/base64.h"
#include "util/mem.h"
#include "consul/security/ca.h"

struct key_pair fake_authority, fake_other;

/* The private key of each server certificate, by the certificate. */
static cJSON *keys;

void fake_make_authorities(void)
{
	_cleanup_err_ struct err err = ERR_INIT;

	keys = cJSON_CreateObject();
	cr_assert_eq(
	    certificate_make_authority("consul.demo CA", FAKE_NOW - 100 * FAKE_DAY_S, 3650, &fake_authority, &err), 0);
	cr_assert_eq(certificate_make_authority("other CA", FAKE_NOW - 100 * FAKE_DAY_S, 3650, &fake_other, &err), 0);
}

void fake_release_authorities(void)
{
	key_pair_release(&fake_authority);
	key_pair_release(&fake_other);
	cJSON_Delete(TAKE(keys));
}

/* ------------------------------------------------------------------------------------------ the world */

void fake_load(struct fake *fake, size_t server)
{
	replace_string(&fake->loaded[server].bundle, xstrdup(fake->secrets.bundle));
	replace_string(&fake->loaded[server].certificate, xstrdup(fake->secrets.certificate));
	fake->loaded[server].writes = fake->writes;
}

char *fake_describe(const struct fake *fake)
{
	return xasprintf("%zu writes, %lld ms ago; loaded %zu %zu %zu; %s", fake->writes,
	                 (long long)(fake->now_ms - fake->written_ms), fake->loaded[0].writes, fake->loaded[1].writes,
	                 fake->loaded[2].writes, fake->mark ? "recorded" : "not recorded");
}

/* The clock stands still here, so the same two texts are verified once. */
static bool is_new(const char *certificate, const char *bundle)
{
	static struct strv seen = STRV_INIT;
	_cleanup_free_ char *both = xasprintf("%s%s", certificate, bundle);

	if (strv_contains(&seen, both))
		return false;
	strv_add(&seen, both);
	return true;
}

void fake_expect_trust(const struct fake *fake)
{
	for (size_t i = 0; i < FAKE_SERVERS; i++) {
		for (size_t j = 0; j < FAKE_SERVERS; j++) {
			const char *certificate = fake->loaded[i].certificate, *bundle = fake->loaded[j].bundle;
			_cleanup_err_ struct err err = ERR_INIT;

			if (is_new(certificate, bundle))
				cr_assert_eq(certificate_verify(certificate, bundle, FAKE_NOW, &err), 0,
				             "killed at %zu: consul-%zu does not trust consul-%zu: %s", fake->kill_at,
				             j, i, err.message);
		}
	}
}

/* True when the run ends here; *ret_effect: whether this call has its effect. */
static bool is_killed(struct fake *fake, bool *ret_effect, struct err *err)
{
	bool killed = fake->calls++ == fake->kill_at;

	*ret_effect = !killed || fake->kill_after;
	if (killed)
		err_set(err, ERR_INTERRUPTED, "killed");
	return killed;
}

static int fake_observe(void *context, unsigned wants, struct cluster_state *ret_state, struct err *err)
{
	struct fake *fake = context;
	_cleanup_json_ cJSON *set = json_object(
	    "metadata",
	    json_object("annotations", json_object(MANIFEST_ANNOTATION_ROTATES_CERTS, json_string(fake->mark), NULL),
	                NULL),
	    NULL);
	bool effect;

	(void)wants;
	sample_init(ret_state, FAKE_SERVERS);
	replace_string(&ret_state->namespace_name, xstrdup("demo"));
	replace_string(&ret_state->set.managed_by, xstrdup(MANIFEST_MANAGED_BY));
	ret_state->unfinished = unfinished_changes_of(set);
	ret_state->certificate_days = fake->certificate_days;
	ret_state->schedule.uses_ca_config_map = fake->jobs_use_config_map;
	if (fake->agents_use_config_map)
		*ARRAY_PUSH(ret_state->inventory.workloads, ret_state->inventory.count) = (struct inventory_workload){
			.namespace_name = xstrdup("demo"),
			.name = xstrdup("daemonset/consul-agent"),
			.is_ours = true,
			.credentials.ca = { .kind = CREDENTIAL_OBJECT,
			                    .source = { .kind = "configmap", .name = xstrdup("consul-ca") } },
		};
	return is_killed(fake, &effect, err) ? -1 : 0;
}

static void put(cJSON *data, const char *key, const char *text)
{
	_cleanup_free_ char *encoded = text ? base64_encode(text, strlen(text)) : NULL;

	json_set(data, key, json_string(encoded));
}

static cJSON *secret_of(const struct renew_state *secrets, const char *name)
{
	cJSON *metadata = manifest_metadata_of("demo", name, ""), *data = cJSON_CreateObject();

	if (str_equal(name, "consul-ca")) {
		put(data, "tls.crt", secrets->authority.certificate);
		put(data, "tls.key", secrets->authority.key);
		put(data, "next.crt", secrets->next.certificate);
		put(data, "next.key", secrets->next.key);
	} else {
		put(data, "ca.crt", secrets->bundle);
		put(data, "tls.crt", secrets->certificate);
		put(data, "tls.key",
		    err_is_set(&secrets->unusable) ? fake_other.key
		                                   : cJSON_GetStringValue(json_get(keys, secrets->certificate)));
		if (secrets->renewer)
			json_set(metadata, "managedFields",
			         json_array(json_object("manager", json_string(secrets->renewer), "fieldsV1",
			                                cJSON_Parse("{\"f:data\":{\"f:tls.crt\":{}}}"), NULL)));
	}
	return json_object("metadata", metadata, "data", data, NULL);
}

static int fake_read(void *context, const char *name, cJSON **ret_secret, struct err *err)
{
	struct fake *fake = context;
	bool effect;

	if (is_killed(fake, &effect, err))
		return -1;
	*ret_secret = secret_of(&fake->secrets, name);
	return 0;
}

/* Changes need the Lease. */
static void note_effect(struct fake *fake)
{
	fake->effects += fake->lost_at && fake->keeps >= fake->lost_at;
}

static void take_change(struct fake *fake, bool is_ca, const struct secret_change *change)
{
	struct renew_state *secrets = &fake->secrets;
	char *text = xstrdup_null(change->text);

	if (str_equal(change->key, "next.crt")) {
		replace_string(&secrets->next.certificate, text);
	} else if (str_equal(change->key, "next.key")) {
		replace_string(&secrets->next.key, text);
	} else if (str_equal(change->key, "ca.crt")) {
		replace_string(&secrets->bundle, text);
	} else if (str_equal(change->key, "tls.crt")) {
		replace_string(is_ca ? &secrets->authority.certificate : &secrets->certificate, text);
	} else if (is_ca) {
		replace_string(&secrets->authority.key, text);
	} else {
		json_set(keys, secrets->certificate, json_string(text));
		free(text);
		err_release(&secrets->unusable);
		fake->written_ms = fake->now_ms;
	}
}

static int fake_write(void *context, cJSON **secret, const struct secret_change *changes, size_t count, struct err *err)
{
	struct fake *fake = context;
	bool effect, killed = is_killed(fake, &effect, err);

	if (fake->conflict)
		return err_set(err, ERR_CONFLICT, "secret/consul-tls: it changed");
	if (!effect)
		return -1;
	note_effect(fake);
	ARRAY_FOR_EACH (change, changes, count)
		take_change(fake, str_equal(json_string_at(*secret, "metadata.name"), "consul-ca"), change);
	if (++fake->writes == fake->kill_at_write)
		return err_set(err, ERR_INTERRUPTED, "killed");
	return killed ? -1 : 0;
}

static int fake_present(void *context, const struct server *server, char **ret_pem, struct err *err)
{
	struct fake *fake = context;
	bool effect;

	if (is_killed(fake, &effect, err))
		return -1;
	*ret_pem = fake->no_https ? NULL : xstrdup(fake->loaded[server->ordinal].certificate);
	return 0;
}

static int fake_reload(void *context, const struct server *target, struct err *err)
{
	const size_t server = (size_t)target->ordinal;
	struct fake *fake = context;
	bool effect, killed = is_killed(fake, &effect, err);

	if (fake->reload_error)
		return err_set(err, fake->reload_error, "no reload");
	fake->reloads++;
	note_effect(fake);
	if (effect && fake->stuck != server + 1 && fake->now_ms >= fake->written_ms + fake->lag_ms) {
		fake_load(fake, server);
		fake_expect_trust(fake);
	}
	return killed ? -1 : 0;
}

static int fake_annotate(void *context, enum kube_resource resource, const char *name, const char *annotation,
                         const char *value, struct err *err)
{
	struct fake *fake = context;
	bool effect, killed = is_killed(fake, &effect, err);

	(void)name;
	(void)annotation;
	note_effect(fake);
	if (resource == KUBE_PODS)
		cr_assert_eq(strlen(value), 64);
	else if (effect)
		replace_string(&fake->mark, xstrdup_null(value));
	return killed ? -1 : 0;
}

/* This world has no clients. */
static int skip_config_map(void *context, const struct cluster_state *state, const char *bundle, bool *ret_is_skipped,
                           struct err *err)
{
	(void)context;
	(void)state;
	(void)bundle;
	(void)err;
	*ret_is_skipped = true;
	return 0;
}

static int skip_clients(void *context, const struct cluster_state *state, const char *bundle, struct err *err)
{
	return skip_config_map(context, state, bundle, &(bool){ false }, err);
}

static int count_agents(void *context, const struct cluster_state *state,
                        const struct client_credentials_request *request, const char *bundle, struct err *err)
{
	struct fake *fake = context;

	cr_expect_eq(request->days, fake->certificate_days);
	fake->agent_renewals += request->replaces && request->authority && request->authority->key;
	return skip_clients(context, state, bundle, err);
}

static int64_t fake_now_ms(void *context)
{
	return ((const struct fake *)context)->now_ms;
}

static int64_t fake_now_s(void *context)
{
	(void)context;
	return FAKE_NOW;
}

static int fake_sleep(void *context, int64_t milliseconds, struct err *err)
{
	struct fake *fake = context;
	bool effect;

	fake->now_ms += milliseconds;
	return is_killed(fake, &effect, err) ? -1 : 0;
}

static int fake_keep(void *context, struct err *err)
{
	struct fake *fake = context;

	if (fake->keeps && fake->now_ms - fake->kept_ms > fake->gap_ms)
		fake->gap_ms = fake->now_ms - fake->kept_ms;
	fake->kept_ms = fake->now_ms;
	fake->keeps++;
	if (fake->lost_at && fake->keeps >= fake->lost_at)
		return err_set(err, ERR_CONFLICT, "another user has the lease");
	return 0;
}

static void fake_tell(void *context, const char *line)
{
	strv_add(&((struct fake *)context)->lines, line);
}

/* A certificate by that authority; new string. */
char *fake_issue(const struct key_pair *by, int64_t days)
{
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_strv_ struct strv names = STRV_INIT;
	struct certificate_request request = { .common_name = "server.dc1.consul", .names = &names, .days = days };
	struct key_pair pair = KEY_PAIR_INIT;

	strv_add(&names, request.common_name);
	cr_assert_eq(certificate_issue(by, &request, FAKE_NOW - 10 * FAKE_DAY_S, &pair, &err), 0, "%s", err.message);
	json_set(keys, pair.certificate, json_string(pair.key));
	free_secret(pair.key);
	return pair.certificate;
}

void fake_start(struct fake *fake, int64_t days)
{
	*fake = (struct fake){ .kill_at = FAKE_NEVER, .lag_ms = 4000 };
	fake->secrets.bundle = xstrdup(fake_authority.certificate);
	fake->secrets.certificate = fake_issue(&fake_authority, days);
	fake->secrets.authority.certificate = xstrdup(fake_authority.certificate);
	fake->secrets.authority.key = xstrdup(fake_authority.key);
	for (size_t i = 0; i < FAKE_SERVERS; i++)
		fake_load(fake, i);
	fake->written_ms = -1000000;
}

void fake_stop(struct fake *fake)
{
	renew_state_release(&fake->secrets);
	free(fake->mark);
	for (size_t i = 0; i < FAKE_SERVERS; i++) {
		free(fake->loaded[i].bundle);
		free(fake->loaded[i].certificate);
	}
	strv_release(&fake->lines);
}

int fake_run(struct fake *fake, const struct renew_request *request, struct err *err)
{
	const struct rotation_ops ops = {
		.context = fake,
		.progress = { .notify = fake_tell, .context = fake, .lease = { fake_keep, fake } },
		.clock = { fake, fake_now_ms, fake_sleep },
		.deadline_ms = fake->now_ms + 300000,
		.now_s = fake_now_s,
		.observe = fake_observe,
		.read_secret = fake_read,
		.patch_secret = fake_write,
		.annotate = fake_annotate,
		.read_certificate = fake_present,
		.reload = fake_reload,
		.publish_config_map = skip_config_map,
		.publish_to_clients = skip_clients,
		.update_agents = count_agents,
	};
	const struct rotation_request rotation = {
		.certificates = true,
		.authority = request->new_authority,
		.own_ca = request->authority,
		.key_in_use = request->key_in_use,
		.cluster_domain = request->cluster_domain,
		.overwrites = request->overwrites,
		.pause = request->pauses ? TRISTATE_YES : TRISTATE_UNSET,
		.is_renewal = request->added != NULL,
		.added = request->added,
		.dropped = request->dropped,
	};
	_cleanup_(rotation_round_release) struct rotation_round round = { 0 };

	strv_release(&fake->lines);
	fake->calls = 0;
	fake->keeps = 0;
	return rotation_prepare(&ops, &rotation, &round, err) < 0 ? -1 : rotation_execute(&ops, &round, err);
}
