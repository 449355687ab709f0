/* What the preflight could not check of the pods' start: see preflight_scene.h. */
#include <criterion/criterion.h>

#include "preflight_scene.h"
#include "util/mem.h"

#define MANUAL_CLASS "{'metadata':{'name':'local'},'provisioner':'kubernetes.io/no-provisioner'}"
#define ZONES_APART                                                                                                    \
	"{'spec':{'affinity':{'podAntiAffinity':{'requiredDuringSchedulingIgnoredDuringExecution':["                   \
	"{'topologyKey':'zone','labelSelector':{}}]}}}}"

Test(preflight_start, what_was_not_read_is_neither_fine_nor_a_problem)
{
	static const struct {
		const char *label;
		struct preflight_case how;
		struct preflight_expected expected;
	} rows[] = {
		{ "a manual class, and its volumes are unreadable",
		  { .storage_class = "local", .classes = MANUAL_CLASS, .volumes = "403" },
		  { "storage class", PREFLIGHT_UNKNOWN, "no permission to check whether enough exist", NULL, NULL } },
		{ "volumes fail for another reason",
		  { .storage_class = "", .volumes = "404" },
		  { "storage class", PREFLIGHT_UNKNOWN, "cannot read PersistentVolumes", NULL, NULL } },
		{ "the class may be behind the cut",
		  { .storage_class = "fast", .cut = true },
		  { "storage class", PREFLIGHT_UNKNOWN, "too many StorageClasses", NULL, NULL } },
		{ "free volumes may be behind the cut",
		  { .storage_class = "", .cut = true },
		  { "storage class", PREFLIGHT_UNKNOWN, "too many PersistentVolumes", NULL, NULL } },
		{ "a zone may be behind the cut",
		  { .template = ZONES_APART, .cut = true },
		  { "nodes", PREFLIGHT_UNKNOWN, "too many nodes", NULL, NULL } },
		{ "the built-in pods were not tested",
		  { .trial = "403" },
		  { "pod security", PREFLIGHT_FINE,
		    "\"restricted\" Pod Security level; the pods could not be tested with a dry run on the API server",
		    NULL, NULL } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		scene_expect(rows[i].label, &rows[i].how, &rows[i].expected);
}

Test(preflight_start, the_result_names_what_was_not_checked)
{
	static const struct preflight_case how = { .classes = "403", .nodes = "403", .trial = "403" };
	_cleanup_strv_ struct strv lines = STRV_INIT;
	struct preflight_scene scene;

	scene_run(&scene, &how);
	start_blockers_unchecked(&scene.found.start, NULL, &lines);
	cr_assert_eq(lines.count, 1);
	cr_expect_str_eq(lines.items[0], "could not fully check whether new pods can start: no permission to list "
	                                 "storageclasses, create pods and list nodes");
	scene_end(&scene);
}
