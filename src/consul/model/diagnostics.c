#include "consul/model/diagnostics.h"

#include <stdlib.h>

#include "util/format.h"
#include "util/mem.h"

const char *log_error_name(enum log_error_kind log_error)
{
	static const char *const names[LOG_ERROR_KINDS] = { "none",  "full", "storage", "sealed",  "checksum",
		                                            "files", "tls",  "gossip",  "election" };

	return names[log_error];
}

const char *cert_use_name(enum cert_use use)
{
	static const char *const names[] = { "rpc", "https", "grpc", "mesh" };

	return names[use];
}

int64_t usage_percent(const struct usage *usage)
{
	double percent = 100 * (double)usage->used / (double)usage->size;

	if (percent >= 100)
		return 100;
	return (int64_t)percent + (percent > (double)(int64_t)percent);
}

/*
 * Adds a certificate, or merges its uses into an existing entry with the same fingerprint. Takes ownership of
 * certificate.
 */
static void add_once(struct certificates *certs, const struct cert_in_use *added, struct certificate *certificate,
                     const char *place)
{
	struct cert_in_use *item;

	for (item = certs->items; item && item < certs->items + certs->count; item++) {
		if (!str_equal(item->certificate.fingerprint, certificate->fingerprint))
			continue;
		item->uses |= added->uses;
		certificate_release(certificate);
		return;
	}
	item = ARRAY_PUSH(certs->items, certs->count);
	*item = *added;
	item->certificate = *certificate;
	item->place = xstrdup(place);
}

void certificates_add(struct certificates *certs, unsigned int uses, const char *leaf_pem, const char *leaf_place,
                      const char *authorities_pem, const char *authorities_place)
{
	_cleanup_err_ struct err unreadable = ERR_INIT;
	struct certificate_chain chain;

	if (certificate_chain(leaf_pem, authorities_pem, &chain, &unreadable) < 0) {
		if (!err_is_set(&certs->err))
			err_move(&certs->err, &unreadable);
		return;
	}
	for (size_t i = 0; i < chain.count; i++) {
		const struct cert_in_use added = { .is_leaf = leaf_pem && i == 0, .uses = uses };

		add_once(certs, &added, &chain.items[i], i < chain.own_count ? leaf_place : authorities_place);
	}
}

char *cert_in_use_name(const struct cert_in_use *cert)
{
	static const char *const names[] = { "RPC", "HTTPS", "gRPC", "the service mesh" };
	_cleanup_strv_ struct strv uses = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		if (cert->uses & 1u << i)
			strv_add(&uses, names[i]);
	list = list_names(&uses);
	return xasprintf("%s %s", cert->is_leaf ? "the servers' certificate for" : "the CA for", list);
}

void log_damage_release(struct log_damage *damage)
{
	free(TAKE(damage->words));
	err_release(&damage->unread);
	err_release(&damage->unrecorded);
}

void server_diagnostics_release(struct server_diagnostics *diagnostics)
{
	log_damage_release(&diagnostics->damage);
	pending_config_release(&diagnostics->pending);
	recent_log_release(&diagnostics->log);
	container_quote_release(&diagnostics->own);
	container_quote_release(&diagnostics->other);
	free(diagnostics->busiest_client);
	err_release(&diagnostics->usage_err);
	*diagnostics = (struct server_diagnostics){ 0 };
}

static void client_access_release(struct client_access *clients)
{
	ARRAY_FOR_EACH (service, clients->services, clients->service_count) {
		for (size_t k = 0; k < service->port_count; k++)
			free(service->ports[k].target_name);
		free(service->ports);
		free(service->name);
		free(service->selector);
	}
	free(clients->services);
	free(clients->dns_name);
	free(clients->dns_server);
	err_release(&clients->dns_err);
	ARRAY_FOR_EACH (service, clients->unhealthy, clients->unhealthy_count) {
		free(service->name);
		free(service->output);
	}
	free(clients->unhealthy);
	err_release(&clients->unhealthy_err);
}

static void token_holders_release(struct token_holders *holders)
{
	login_tokens_release(&holders->logins);
	ARRAY_FOR_EACH (secret, holders->lost_secrets, holders->lost_secret_count) {
		free(secret->place);
		free(secret->command);
	}
	free(holders->lost_secrets);
	cJSON_Delete(holders->record);
	cJSON_Delete(holders->recorded_tokens);
	err_release(&holders->err);
	cJSON_Delete(holders->anonymous);
	err_release(&holders->anonymous_err);
}

void diagnostics_release(struct diagnostics *diagnostics)
{
	cJSON_Delete(diagnostics->policies.items);
	cJSON_Delete(diagnostics->policies.foreign);
	cJSON_Delete(diagnostics->policies.servers);
	token_holders_release(&diagnostics->tokens);
	client_access_release(&diagnostics->clients);
	instance_counts_release(&diagnostics->instances);
	investigation_release(&diagnostics->investigation);
	once_differences_release(&diagnostics->applied_once);
	for (size_t i = 0; i < diagnostics->certs.count; i++) {
		certificate_release(&diagnostics->certs.items[i].certificate);
		free(diagnostics->certs.items[i].place);
	}
	free(diagnostics->certs.items);
	err_release(&diagnostics->certs.err);
	err_release(&diagnostics->certs.unusable);
	early_expiry_release(&diagnostics->certs.early_expiry);
	err_release(&diagnostics->certs.mesh_err);
	free(diagnostics->replication.words);
	err_release(&diagnostics->replication.err);
	*diagnostics = (struct diagnostics){ 0 };
}
