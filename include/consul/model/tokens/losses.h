/*
 * consul/model/tokens/losses.h - what a token can no longer do after a change of its links. Pure.
 *
 * A removed link is no loss if a wider option for the same prefix replaces it. An added link can be one, because Consul
 * applies the longest prefix.
 */
#ifndef CONSUL_MODEL_TOKENS_LOSSES_H
#define CONSUL_MODEL_TOKENS_LOSSES_H

#include "consul/model/tokens/links.h"
#include "consul/model/tokens/record.h"

/* Adds a printable phrase for each loss, such as "write access to shop/", unless ret_phrases has it already. */
void losses_of_links(const struct links *before, const struct links *after, struct strv *ret_phrases);

/* Works like losses_of_links. The record has the rules of the token's policies. */
void losses_of_edit(const struct token_record *record, const struct token_edit *edit, struct strv *ret_phrases);

#endif
