/* See include/consul/model/data_too_new.h. */
#include "consul/model/data_too_new.h"

#include "consul/model/encryption.h"
#include "consul/model/owner_advice.h"
#include "consul/model/parse.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

bool newer_is(enum remains_trouble trouble)
{
	return trouble == REMAINS_NEWER || trouble == REMAINS_ENTERPRISE;
}

char *newer_text(const struct server *server, enum remains_trouble trouble)
{
	const char *image = server->container ? server->container->image : NULL;
	_cleanup_free_ char *named = image ? xasprintf(" (%s)", image) : xstrdup("");

	if (trouble == REMAINS_ENTERPRISE)
		return xasprintf("this Consul%s cannot read its data, which is whole: Consul Enterprise wrote it",
		                 named);
	return xasprintf("this Consul%s is too old for its data, which is whole: a newer version wrote it", named);
}

/* The newest image of the other servers, if it is not the image of this one. NULL: there is none. */
static const char *newest_image(const struct snapshot *snapshot, const struct server *server)
{
	const char *newest = NULL;
	int64_t newest_minor = -1;

	for (size_t i = 0; i < snapshot->server_count; i++) {
		const struct server *other = &snapshot->servers[i];
		const char *version = other->view.self_known ? other->view.self.version : NULL;
		int64_t minor = version ? value_version_minor(version) : -1;

		if (!other->container || !other->container->image || minor <= newest_minor ||
		    str_equal(other->container->image, server->container->image))
			continue;
		newest = other->container->image;
		newest_minor = minor;
	}
	return newest;
}

char *newer_command(const struct snapshot *snapshot, const struct server *server)
{
	const char *image = newest_image(snapshot, server);
	_cleanup_free_ char *set = shell_word(snapshot->set.name);
	_cleanup_free_ char *word = image ? shell_word(image) : NULL;
	_cleanup_free_ char *container = shell_word(server->container->name);
	const char *kind = kube_workload_word(snapshot->set.workload);

	if (encryption_is_ours(&snapshot->set))
		return where_text(snapshot_where(snapshot), "kubectl consul upgrade --rollback {set}");
	if (snapshot->owner.kind != OWNER_NONE)
		return owner_way_back(snapshot, image);
	if (word)
		return where_text(snapshot_where(snapshot), "kubectl set image %s/%s %s=%s {namespace}", kind, set,
		                  container, word);
	return where_text(snapshot_where(snapshot), "kubectl rollout undo %s/%s {namespace}", kind, set);
}
