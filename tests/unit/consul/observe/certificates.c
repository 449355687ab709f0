/* consul/observe/tls/certificates.h: which Secret or ConfigMap has a file of the container. */
#include <criterion/criterion.h>

#include "consul/observe/tls/certificates.h"
#include "util/buf.h"
#include "util/json.h"

static const char pod_text[] =
    "{\"metadata\":{\"name\":\"p\",\"namespace\":\"n\",\"uid\":\"u\"},\"spec\":{\"containers\":[{\"name\":\"consul\","
    "\"volumeMounts\":["
    "{\"name\":\"plain\",\"mountPath\":\"/tls/\"},{\"name\":\"items\",\"mountPath\":\"/tls/ca\"},"
    "{\"name\":\"plain\",\"mountPath\":\"/etc/ca.pem\",\"subPath\":\"ca.crt\"},"
    "{\"name\":\"both\",\"mountPath\":\"/both\"},{\"name\":\"vault\",\"mountPath\":\"/vault\"}]}],\"volumes\":["
    "{\"name\":\"plain\",\"secret\":{\"secretName\":\"s\"}},"
    "{\"name\":\"items\",\"configMap\":{\"name\":\"m\",\"items\":[{\"key\":\"root\",\"path\":\"tls.crt\"}]}},"
    "{\"name\":\"both\",\"projected\":{\"sources\":[{\"secret\":{\"name\":\"a\"}},{\"configMap\":{\"name\":\"b\"}},"
    "{\"secret\":{\"name\":\"c\",\"items\":[{\"key\":\"k\",\"path\":\"other\"}]}}]}},"
    "{\"name\":\"vault\",\"emptyDir\":{}}]}}";

Test(tls_files, a_path_leads_to_the_keys_that_may_have_it)
{
	static const char *const cases[][2] = {
		{ "/tls/tls.crt", "secret/s:tls.crt " },
		{ "/tls/ca/tls.crt", "configmap/m:root " },
		{ "/tls/ca/root", "" },
		{ "/etc/ca.pem", "secret/s:ca.crt " },
		{ "/both/ca.crt", "secret/a:ca.crt configmap/b:ca.crt " },
		{ "/both", "" },
		{ "/vault/ca.crt", "" },
		{ "/image/ca.crt", "" },
	};
	_cleanup_(kube_pod_release) struct kube_pod pod = KUBE_POD_INIT;
	_cleanup_json_ cJSON *json = NULL;
	struct err err = ERR_INIT;

	cr_assert_eq(json_parse(pod_text, strlen(pod_text), &json, &err), 0, "%s", err.message);
	cr_assert_eq(kube_pod_decode(json, &pod, &err), 0, "%s", err.message);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct tls_source sources[TLS_SOURCES_MAX];
		size_t count = tls_files_sources(pod.containers, json_at(json, "spec.volumes"), cases[i][0], sources);
		_cleanup_buf_ struct buf found = BUF_TEXT;

		for (size_t k = 0; k < count; k++)
			buf_addf(&found, "%s/%s:%s ", sources[k].is_secret ? "secret" : "configmap", sources[k].name,
			         sources[k].key);
		cr_expect_str_eq(buf_text(&found), cases[i][1], "%s: %s", cases[i][0], buf_text(&found));
	}
}
