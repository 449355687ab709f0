#include "consul/health/finding.h"

#include <assert.h>
#include <stdlib.h>

#include "util/str.h"

const struct finding_kind *finding_kind_of(enum finding_id id)
{
	assert(id != FINDING_NONE);
	return &finding_kinds[id - 1];
}

const struct finding_kind *finding_kind_find(const char *code_or_name)
{
	for (const struct finding_kind *kind = finding_kinds; kind->code; kind++)
		if (str_equal_nocase(kind->code, code_or_name) || str_equal_nocase(kind->name, code_or_name))
			return kind;
	return NULL;
}

const struct glossary_word *glossary_find(const char *name)
{
	for (const struct glossary_word *word = glossary; word->name; word++)
		if (str_equal_nocase(word->name, name) || (word->other && str_equal_nocase(word->other, name)))
			return word;
	return NULL;
}

const char *severity_name(enum severity severity)
{
	static const char *const names[] = { "info", "warning", "degraded", "critical" };

	return names[severity];
}

const char *evidence_source_name(enum evidence_source source)
{
	static const char *const names[] = { "log", "event", "change", "test", "state" };

	return names[source];
}

const struct finding *findings_root(const struct findings *findings, const struct finding *finding)
{
	for (size_t i = 0; finding->cause_id && i < findings->count; i++)
		if (findings->items[i].id == finding->cause_id)
			return findings_root(findings, &findings->items[i]);
	return finding;
}

bool finding_is(const struct finding *finding, enum finding_id id)
{
	return finding->kind->id == id;
}

enum severity finding_severity(const struct finding *finding)
{
	return finding->is_denial ? SEVERITY_WARNING : finding->kind->severity;
}

bool finding_is_gap(const struct finding *finding)
{
	return finding->is_denial || finding_is(finding, FINDING_RESULT_INCOMPLETE);
}

bool finding_has_class(const struct finding *finding, unsigned int classes)
{
	return finding->kind->classes & classes;
}

void finding_add_client(struct finding *finding, const char *namespace_name, const char *workload)
{
	strv_addf(&finding->clients, "%s/%s", namespace_name, workload);
}

bool finding_has_client(const struct finding *finding, const char *namespace_name, const char *workload)
{
	_cleanup_free_ char *name = xasprintf("%s/%s", namespace_name, workload);

	return strv_contains(&finding->clients, name);
}

bool finding_is_client_fault(const struct finding *finding)
{
	return finding_has_class(finding, CLASS_CLIENT_FAULT) && !finding->is_advisory;
}

size_t findings_count_client_faults(const struct findings *findings)
{
	size_t count = 0;

	ARRAY_FOR_EACH (finding, findings->items, findings->count)
		count += finding_is_client_fault(finding);
	return count;
}

void findings_release(struct findings *findings)
{
	ARRAY_FOR_EACH (finding, findings->items, findings->count) {
		for (size_t k = 0; k < finding->evidence_count; k++)
			free(finding->evidence[k].text);
		free(finding->evidence);
		strv_release(&finding->servers);
		strv_release(&finding->addresses);
		strv_release(&finding->clients);
		free(finding->server);
		free(finding->message);
		free(finding->cause);
		free(finding->command);
		free(finding->permanent);
		free(finding->permanent_command);
		strv_release(&finding->advice.servers);
		free(finding->fallback);
		free(finding->obstacle);
		free(finding->space_command);
		free(finding->discard_command);
	}
	free(findings->items);
	*findings = (struct findings){ 0 };
}
