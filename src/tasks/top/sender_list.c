#include "tasks/top/sender_list.h"

#include <stdlib.h>
#include <string.h>

#include "util/mem.h"
#include "util/str.h"

static void merge_subject(struct sender *sender, const char *subject)
{
	int common = 0;

	if (!subject || !sender->subject || str_equal(sender->subject, subject))
		return;
	while (sender->subject[common] == subject[common])
		common++;
	replace_string(&sender->subject, xasprintf("%.*s*", common, subject));
}

void sender_list_count(struct sender_list *list, struct sampled_agent agent, const char *address, const char *endpoint,
                       const char *subject)
{
	ARRAY_FOR_EACH (sender, list->items, list->count)
		if (str_equal(sender->address, address) && str_equal(sender->agent, agent.name) &&
		    str_equal(sender->endpoint, endpoint)) {
			sender->requests++;
			merge_subject(sender, subject);
			return;
		}
	if (list->count == SENDERS_MAX) {
		list->has_more = true;
		return;
	}
	*ARRAY_PUSH(list->items, list->count) = (struct sender){ .address = xstrdup_null(address),
		                                                 .agent = xstrdup(agent.name),
		                                                 .is_direct = agent.is_server,
		                                                 .endpoint = xstrdup_null(endpoint),
		                                                 .subject = xstrdup_null(subject),
		                                                 .requests = 1 };
}

static int compare_senders(const void *a, const void *b)
{
	const struct sender *first = a, *second = b;

	if (first->requests != second->requests)
		return first->requests > second->requests ? -1 : 1;
	return strcmp(first->agent, second->agent);
}

static void release_sender(struct sender *sender)
{
	free(sender->address);
	free(sender->agent);
	free(sender->workload);
	free(sender->namespace_name);
	free(sender->endpoint);
	free(sender->subject);
}

static bool belong_together(const struct sender *a, const struct sender *b)
{
	return a->workload && str_equal(a->workload, b->workload) && str_equal(a->namespace_name, b->namespace_name) &&
	       str_equal(a->endpoint, b->endpoint);
}

void sender_list_rank(struct sender_list *list)
{
	struct sender *senders = list->items;
	size_t kept = 0;

	for (size_t i = 0; i < list->count; i++) {
		size_t same = 0;

		while (same < kept && !belong_together(&senders[same], &senders[i]))
			same++;
		if (same == kept) {
			senders[kept++] = senders[i];
			continue;
		}
		senders[same].requests += senders[i].requests;
		senders[same].merged++;
		merge_subject(&senders[same], senders[i].subject);
		release_sender(&senders[i]);
	}
	list->count = kept;
	if (kept > 0)
		qsort(senders, kept, sizeof(*senders), compare_senders);
}

void sender_list_release(struct sender_list *list)
{
	ARRAY_FOR_EACH (sender, list->items, list->count)
		release_sender(sender);
	free(list->items);
	*list = (struct sender_list){ 0 };
}
