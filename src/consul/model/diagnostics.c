/* See include/consul/model/diagnostics.h. */
#include "consul/model/diagnostics.h"

#include <stdlib.h>

#include "util/format.h"
#include "util/mem.h"

const char *complaint_name(enum complaint complaint)
{
	static const char *const names[COMPLAINTS] = {
		"none", "full", "storage", "files", "tls", "gossip", "election"
	};

	return names[complaint];
}

const char *trust_use_name(enum trust_use use)
{
	static const char *const names[] = { "rpc", "https", "grpc", "mesh" };

	return names[use];
}

int64_t room_percent(const struct room *room)
{
	double percent = 100 * (double)room->used / (double)room->size;

	if (percent >= 100)
		return 100;
	return (int64_t)percent + (percent > (double)(int64_t)percent);
}

/* Takes the certificate. */
static void add_once(struct trust *trust, const struct trusted *added, struct certificate *certificate,
                     const char *place)
{
	struct trusted *item;

	for (item = trust->items; item && item < trust->items + trust->count; item++) {
		if (!str_equal(item->certificate.fingerprint, certificate->fingerprint))
			continue;
		item->uses |= added->uses;
		certificate_release(certificate);
		return;
	}
	trust->items = xreallocarray(trust->items, trust->count + 1, sizeof(*trust->items));
	item = &trust->items[trust->count++];
	*item = *added;
	item->certificate = *certificate;
	item->place = xstrdup(place);
}

void trust_add(struct trust *trust, unsigned int uses, const char *leaf_pem, const char *leaf_place,
               const char *authorities_pem, const char *authorities_place)
{
	_cleanup_err_ struct err unreadable = ERR_INIT;
	struct certificate_chain chain;

	if (certificate_chain(leaf_pem, authorities_pem, &chain, &unreadable) < 0) {
		if (!err_is_set(&trust->err))
			err_move(&trust->err, &unreadable);
		return;
	}
	for (size_t i = 0; i < chain.count; i++) {
		const struct trusted added = { .is_leaf = leaf_pem && i == 0, .uses = uses };

		add_once(trust, &added, &chain.items[i], i < chain.own_count ? leaf_place : authorities_place);
	}
}

char *trusted_name(const struct trusted *trusted)
{
	static const char *const names[] = { "RPC", "HTTPS", "gRPC", "the service mesh" };
	_cleanup_strv_ struct strv uses = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		if (trusted->uses & 1u << i)
			strv_add(&uses, names[i]);
	list = list_names(&uses);
	return xasprintf("%s %s", trusted->is_leaf ? "the servers' certificate for" : "the authority of", list);
}

void server_signals_release(struct server_signals *signals)
{
	for (size_t i = 0; i < COMPLAINTS; i++)
		free(signals->log.of[i].words);
	err_release(&signals->log.err);
	err_release(&signals->room_err);
	*signals = (struct server_signals){ 0 };
}

void signals_release(struct signals *signals)
{
	for (size_t i = 0; i < signals->trust.count; i++) {
		certificate_release(&signals->trust.items[i].certificate);
		free(signals->trust.items[i].place);
	}
	free(signals->trust.items);
	err_release(&signals->trust.err);
	err_release(&signals->trust.mesh_err);
	strv_release(&signals->federation.lost);
	err_release(&signals->federation.err);
	free(signals->federation.replication_words);
	err_release(&signals->federation.replication_err);
	*signals = (struct signals){ 0 };
}
