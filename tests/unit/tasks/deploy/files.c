/* Objects from files: reading, sorting, planning. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "support/patience.h"
#include "keeping_server.h"
#include "unit/files.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

#define LONG_MS PATIENCE_LONG_MS

static char *add_file(const char *directory, const char *name, const char *text)
{
	char *path = xasprintf("%s/%s", directory, name);

	write_file(path, text);
	return path;
}

static int read_text(const char *text, struct apply_list *list, struct err *err)
{
	char directory[] = "/tmp/deploy-test-XXXXXX";
	_cleanup_free_ char *path = NULL;
	_cleanup_strv_ struct strv paths = STRV_INIT;
	int status;

	cr_assert_not_null(mkdtemp(directory));
	path = add_file(directory, "a.yaml", text);
	strv_add(&paths, path);
	status = deploy_files_read(&paths, false, "ns", list, err);
	unlink(path);
	rmdir(directory);
	return status;
}

#define FILE_SET                                                                                                       \
	"kind: StatefulSet\napiVersion: apps/v1\nmetadata: {name: consul}\nspec:\n  replicas: 3\n  template:\n    "    \
	"spec:\n"                                                                                                      \
	"      containers:\n      - {name: consul, image: consul, ports: [{containerPort: 8500}]}\n"

TestSuite(deploy_files, .init = world_start, .fini = world_stop);

Test(deploy_files, documents_lists_and_json_become_objects)
{
	struct apply_list list = APPLY_LIST_INIT;
	struct err err = ERR_INIT;

	cr_assert_eq(read_text("---\n---\n{\"kind\":\"List\",\"apiVersion\":\"v1\",\"items\":[{\"kind\":\"Secret\","
	                       "\"apiVersion\":\"v1\","
	                       "\"metadata\":{\"name\":\"s\"}}]}\n---\n" FILE_SET,
	                       &list, &err),
	             0, "%s", err.message);
	cr_assert_eq(list.count, 2);
	cr_assert(str_ends_with(list.items[0].source, "a.yaml, document 1, item 1"));
	cr_assert(str_ends_with(list.items[1].source, "a.yaml, document 2"));
	apply_list_release(&list);
}

Test(deploy_files, what_is_wrong_is_told_with_its_place)
{
	static const struct {
		const char *text, *error;
	} rows[] = {
		{ "a: [1\n", "yaml: line" },
		{ "--- 3\n", "document 1: the document is not a Kubernetes object" },
		{ "kind: A\n", "document 1: apiVersion is missing" },
		{ FILE_SET "---\napiVersion: v1\n", "document 2: kind is missing" },
		{ "apiVersion: v1\nkind: 3\n", "kind is not a string" },
		{ "apiVersion: v1\nkind: Service\nmetadata: {generateName: x}\n", "metadata.name is missing" },
		{ "apiVersion: v1\nkind: Service\nmetadata: {name: x, namespace: other}\n",
		  "does not match the namespace \"ns\"" },
		{ "apiVersion: v1\nkind: Service\nmetadata: {name: x, namespace: [1]}\n", "namespace is not a string" },
		{ "", "no objects passed to apply" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct apply_list list = APPLY_LIST_INIT;
		struct err err = ERR_INIT;

		cr_expect_eq(read_text(rows[i].text, &list, &err), -1, "%s", rows[i].text);
		cr_expect(err.message && strstr(err.message, rows[i].error), "%s",
		          err.message ? err.message : "accepted");
		apply_list_release(&list);
		err_release(&err);
	}
}

Test(deploy_files, directories_give_their_manifests_in_order)
{
	char directory[] = "/tmp/deploy-test-XXXXXX";
	_cleanup_strv_ struct strv paths = STRV_INIT;
	struct apply_list list = APPLY_LIST_INIT;
	struct err err = ERR_INIT;
	char *files[3];

	cr_assert_not_null(mkdtemp(directory));
	files[0] = add_file(directory, "b.yml", "{kind: Service, apiVersion: v1, metadata: {name: b}}");
	files[1] =
	    add_file(directory, "a.json", "{\"kind\":\"Service\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"a\"}}");
	files[2] = add_file(directory, "README.md", "not a manifest");
	strv_add(&paths, directory);
	cr_expect_eq(deploy_files_read(&paths, false, "ns", &list, &err), 0, "%s", err.message);
	cr_expect_eq(list.count, 2);
	cr_expect_str_eq(json_string_at(list.items[0].json, "metadata.name"), "a");
	apply_list_release(&list);
	for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
		unlink(files[i]);
		free(files[i]);
	}
	cr_expect_eq(deploy_files_read(&paths, false, "ns", &list, &err), -1);
	cr_expect_not_null(strstr(err.message, "recognized file extensions"));
	err_release(&err);
	rmdir(directory);
}

static int locate(struct fixture *fixture, const char *text)
{
	_cleanup_(apply_list_release) struct apply_list objects = APPLY_LIST_INIT;

	deploy_files_release(&fixture->files);
	err_release(&fixture->err);
	fixture->objects = &fixture->files.objects.applied;
	cr_assert_eq(read_text(text, &objects, &fixture->err), 0, "%s", fixture->err.message);
	return deploy_files_locate(fixture->client, "ns", &objects, clock_monotonic_ms() + LONG_MS, &fixture->files,
	                           &fixture->err);
}

Test(deploy_files, objects_are_sorted_completed_and_their_consul_is_waited_for)
{
	const cJSON *port;

	cr_assert_eq(locate(&world,
	                    FILE_SET "---\n{kind: Thing, apiVersion: example.com/v1, metadata: {name: t}}\n---\n"
	                             "{kind: ConfigMap, apiVersion: v1, metadata: {name: c}}\n"),
	             0, "%s", world.err.message);
	cr_expect_str_eq(world.objects->items[0].path, "/api/v1/namespaces/ns/configmaps/c");
	cr_expect_str_eq(world.objects->items[1].path, "/apis/example.com/v1/things/t");
	cr_expect_str_eq(world.objects->items[1].resource, "thing.example.com/t");
	cr_expect_str_eq(world.objects->items[2].path, SET_PATH);
	cr_assert_eq(world.files.sets.count, 1);
	port = json_get(json_at(world.objects->items[2].json, "spec.template.spec.containers")->child, "ports")->child;
	cr_expect_str_eq(json_string_at(port, "protocol"), "TCP");
	cr_assert_eq(fixture_apply(&world, APPLY_FOR_REAL, false), 0, "%s", world.err.message);
	fixture_expect_all(&world, "created");
}

Test(deploy_files, unknown_kinds_are_told_with_their_place)
{
	cr_assert_eq(locate(&world, "{kind: Nothing, apiVersion: example.com/v1, metadata: {name: t}}"), -1);
	cr_expect_not_null(
	    strstr(world.err.message, "document 1: no matches for kind \"Nothing\" in version \"example.com/v1\""));
}

Test(deploy_files, other_replicas_than_the_live_ones_are_refused)
{
	cr_assert_eq(locate(&world, FILE_SET), 0);
	cr_assert_eq(fixture_apply(&world, APPLY_FOR_REAL, false), 0);
	store_scale_up(&world.store, SET_PATH);
	cr_assert_eq(locate(&world, FILE_SET), -1);
	cr_expect_eq(world.err.kind, ERR_REFUSED);
	cr_expect_not_null(strstr(world.err.message, "has 4 replicas, but the files specify 3"));
	cr_assert_eq(locate(&world, "kind: StatefulSet\napiVersion: apps/v1\nmetadata: {name: consul}\nspec: {}\n"), 0);
	cr_expect_eq(json_int_at(world.objects->items[0].json, "spec.replicas", 0), 4);
}

/* What `kubectl apply` made, with the defaults of the API server. */
Test(deploy_files, what_is_equal_but_for_defaults_is_sent_as_it_is_there)
{
	static const char claims[] = "  volumeClaimTemplates:\n  - metadata: {name: data, creationTimestamp: null}\n"
	                             "    spec: {resources: {requests: {storage: 1Gi}}}\n";
	static const char set[] =
	    "kind: StatefulSet\napiVersion: apps/v1\nmetadata: {name: consul}\nspec:\n  template:\n"
	    "    spec:\n      containers:\n      - name: other\n      - name: consul\n        image: consul\n"
	    "        env: [{name: IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}]\n";
	_cleanup_free_ char *text = xasprintf("%s%s", set, claims);
	cJSON *live, *containers;
	const cJSON *sent;

	cr_assert_eq(locate(&world, text), 0);
	cr_assert_eq(fixture_apply(&world, APPLY_FOR_REAL, false), 0, "%s", world.err.message);
	live = cJSON_GetObjectItemCaseSensitive(
	    cJSON_GetObjectItemCaseSensitive(fixture_kept(&world, SET_PATH), "spec"), "volumeClaimTemplates");
	json_set(live->child, "status", json_object("phase", json_string("Pending"), NULL));
	/* In another order, and with the default version. */
	containers = cJSON_GetObjectItemCaseSensitive(
	    cJSON_GetObjectItemCaseSensitive(
	        cJSON_GetObjectItemCaseSensitive(
	            cJSON_GetObjectItemCaseSensitive(fixture_kept(&world, SET_PATH), "spec"), "template"),
	        "spec"),
	    "containers");
	cJSON_AddItemToArray(containers, cJSON_DetachItemFromArray(containers, 0));
	sent = json_at(json_get(containers->child, "env")->child, "valueFrom.fieldRef");
	cJSON_AddStringToObject((cJSON *)(uintptr_t)sent, "apiVersion", "v1");
	cr_assert_eq(locate(&world, text), 0);
	cr_expect_str_eq(
	    json_string_at(json_at(world.objects->items[0].json, "spec.volumeClaimTemplates")->child, "status.phase"),
	    "Pending");
}

static void expect_names(const struct apply_list *list, const char *expected)
{
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *text = NULL;

	ARRAY_FOR_EACH (object, list->items, list->count)
		strv_add(&names, json_string_at(object->json, "metadata.name"));
	text = strv_join(&names, " ", " ");
	cr_expect_str_eq(text, expected);
}

Test(deploy_files, reads_paths_in_order_and_subdirectories_only_if_recursive)
{
	char directory[] = "/tmp/deploy-test-XXXXXX";
	_cleanup_strv_ struct strv paths = STRV_INIT;
	struct apply_list list = APPLY_LIST_INIT, flat = APPLY_LIST_INIT;
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_free_ char *inner = NULL, *a = NULL, *b = NULL, *both = NULL;

	cr_assert_not_null(mkdtemp(directory));
	inner = xasprintf("%s/inner", directory);
	cr_assert_eq(mkdir(inner, 0700), 0);
	a = add_file(directory, "a.yaml", "{kind: Service, apiVersion: v1, metadata: {name: a}}");
	b = add_file(inner, "b.yaml", "{kind: Service, apiVersion: v1, metadata: {name: b}}");
	both = xasprintf("%s,%s", b, a);
	strv_add(&paths, both);
	cr_expect_eq(deploy_files_read(&paths, false, "ns", &list, &err), 0, "%s", err.message);
	expect_names(&list, "b a");
	apply_list_release(&list);
	strv_release(&paths);
	strv_add(&paths, directory);
	cr_expect_eq(deploy_files_read(&paths, true, "ns", &list, &err), 0, "%s", err.message);
	expect_names(&list, "a b");
	cr_expect_eq(deploy_files_read(&paths, false, "ns", &flat, &err), 0, "%s", err.message);
	expect_names(&flat, "a");
	apply_list_release(&list);
	apply_list_release(&flat);
	unlink(a);
	unlink(b);
	rmdir(inner);
	rmdir(directory);
}

Test(deploy_files, names_are_escaped_in_paths)
{
	cr_assert_eq(locate(&world, "{kind: ConfigMap, apiVersion: v1, metadata: {name: \"../secrets/x?a\"}}"), 0);
	cr_expect_str_eq(world.objects->items[0].path, "/api/v1/namespaces/ns/configmaps/..%2Fsecrets%2Fx%3Fa");
}
