#include "kube/objects/version.h"

#include <stdlib.h>

#include "util/json.h"
#include "util/str.h"

int64_t kube_minor_version(const cJSON *version)
{
	const char *minor = json_string_at(version, "minor");

	if (!minor || !str_equal(json_string_at(version, "major"), "1"))
		return 0;
	return (int64_t)strtol(minor, NULL, 10);
}
