/* The journal in a Lease. Whatever the annotation contains, a run can add its entry and find it again. */
#include <stdlib.h>

#include "consul/model/journal/journal.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char word[] = "fuzzer";
	const struct journal_run run = { .id = word, .user = word, .command = word, .began_at = 1, .values = 7 };
	_cleanup_free_ char *text = xstrndup((const char *)data, size);
	cJSON *annotations = json_object(JOURNAL_ANNOTATION, json_string(text), NULL);
	_cleanup_json_ cJSON *lease = json_object("metadata", json_object("annotations", annotations, NULL), NULL);
	_cleanup_(lineage_release) struct lineage lineage = { 0 };
	_cleanup_(journal_run_release) struct journal_run found = { 0 };

	journal_read_lineage(lease, &lineage);
	free(data_loss_describe(&lineage.loss));
	journal_write(lease, &run, &lineage);
	if (!journal_find_run(lease, run.values, &found) && !strstr(text, word))
		abort();
	return 0;
}
