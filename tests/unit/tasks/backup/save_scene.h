/* What the tests of snapshot_download share: a scripted API server, a real snapshot, and an empty directory. */
#ifndef TEST_SAVE_SCENE_H
#define TEST_SAVE_SCENE_H

#include <dirent.h>

#include "tasks/backup/snapshot/save.h"
#include "unit/consul/fixture.h"
#include "unit/files.h"
#include "unit/kube/connected.h"
#include "util/file.h"
#include "util/str.h"

static struct connected world;
static char *archive;
static size_t archive_length;
static char directory[] = "/tmp/unit-backup-XXXXXX";
static char *path; /* backup.tgz in the directory */
static struct snapshot_info info;

static struct kube_container container = { .name = (char[]){ "consul" } };
static struct server consul_0 = {
	.name = (char[]){ "consul-0" },
	.has_pod = true,
	.pod = { .name = (char[]){ "consul-0" }, .namespace_name = (char[]){ "ns" } },
	.container = &container,
	.view = AGENT_VIEW_INIT,
};

static inline void set_up(void)
{
	archive = fixture_read("1.8.7/snapshot.tgz", &archive_length);
	cr_assert(mkdtemp(directory));
	path = file_join(directory, "backup.tgz");
	connected_start(&world, &(struct apiserver_options){ 0 });
}

static inline void tear_down(void)
{
	connected_stop(&world);
	remove_tree(directory);
	free(path);
	free(archive);
}

/* Downloads a snapshot from consul-0. An error is in world.err. */
static inline int fetch_within(const struct snapshot_target *target, enum agent_via via, int64_t milliseconds)
{
	err_release(&world.err);
	return snapshot_download(world.client, &consul_0, &(struct access){ .via = via }, target, soon_ms(milliseconds),
	                         &info, &world.err);
}

static inline size_t count_files(void)
{
	DIR *entries = opendir(directory);
	size_t count = 0;

	cr_assert_not_null(entries);
	while (readdir(entries))
		count++;
	closedir(entries);
	return count - 2; /* . and .. */
}

#endif
