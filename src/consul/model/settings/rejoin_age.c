#include "consul/model/settings/rejoin_age.h"

#include <stdlib.h>
#include <string.h>

#include "consul/model/parse.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define WAIVER "876000h" /* REJOIN_AGE_WAIVED_S */

enum { FIRST_MINOR = 15, FIRST_FIX = 3 };

bool rejoin_age_is_supported(const char *image)
{
	_cleanup_free_ char *version = parse_image_version(image);
	const char *dot;
	int64_t minor;

	if (!version)
		return false;
	minor = parse_version_minor(version);
	if (minor != FIRST_MINOR)
		return minor > FIRST_MINOR;
	/* A tag without a patch number stands for the newest patch release. */
	dot = version + strlen("1.15");
	return *dot != '.' || strtol(dot + 1, NULL, 10) >= FIRST_FIX;
}

bool rejoin_age_is_waived(const cJSON *config)
{
	return str_equal(json_string_at(config, REJOIN_AGE_SETTING), WAIVER);
}

void rejoin_age_set_waived(cJSON *config, bool is_waived)
{
	if (rejoin_age_is_waived(config))
		json_set(config, REJOIN_AGE_SETTING, NULL);
	if (is_waived && !json_get(config, REJOIN_AGE_SETTING))
		json_set(config, REJOIN_AGE_SETTING, json_string(WAIVER));
}
