#include "consul/health/cure.h"

#include "util/mem.h"
#include "util/str.h"

const struct cure *cure_of(enum cure_id id)
{
	return id == CURE_NONE ? NULL : &cures[id - 1];
}

const struct cure *cure_find(const char *name)
{
	for (const struct cure *cure = cures; cure->name; cure++)
		if (cure->text && str_equal_nocase(cure->name, name))
			return cure;
	return NULL;
}

char *cure_command(const struct cure *cure)
{
	return xasprintf("kubectl consul explain %s", cure->name);
}

void finding_set_cure(struct finding *finding, enum cure_id id)
{
	finding->cure = cure_of(id);
}
