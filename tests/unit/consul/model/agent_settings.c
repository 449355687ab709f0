/* What a pod's agent is: pod templates as people write them, and one line that says what they mean. */
#include <criterion/criterion.h>

#include "consul/model/settings/agent_settings.h"
#include "unit/parsed.h"
#include "util/buf.h"
#include "util/json.h"
#include "util/mem.h"

static const char *kind_name(enum agent_kind kind)
{
	static const char *const names[] = {
		[AGENT_UNKNOWN] = "unknown", [AGENT_NONE] = "none", [AGENT_CLIENT] = "client", [AGENT_SERVER] = "server"
	};

	return names[kind];
}

static char *as_line(const struct agent_settings *settings)
{
	struct buf line = BUF_TEXT;

	buf_addf(&line, "%s %s http=%d https=%d", kind_name(settings->kind),
	         settings->container ? settings->container->name : "?", (int)settings->http_port,
	         (int)settings->https_port);
	if (settings->prefers_https)
		buf_adds(&line, " prefers-https");
	if (settings->on_pod_address)
		buf_adds(&line, " pod-address");
	if (settings->wants_certificate)
		buf_addf(&line, " wants-certificate(%s %s %s)", settings->ca_file, settings->cert_file,
		         settings->key_file);
	if (settings->data_dir)
		buf_addf(&line, " data=%s", settings->data_dir);
	if (settings->in_memory)
		buf_adds(&line, " in-memory");
	if (settings->expect_place)
		buf_addf(&line, " expect=%d(%s)", (int)settings->expect, settings->expect_place);
	for (size_t i = 0; i < settings->missing.count; i++)
		buf_addf(&line, " missing=%s", settings->missing.items[i]);
	return buf_detach(&line);
}

/* spec: a pod's, in YAML's flow style. config_maps: a list, or NULL. */
static char *line_of(const char *spec, const char *config_maps)
{
	_cleanup_json_ cJSON *pod_spec = parsed_yaml(spec), *maps = config_maps ? parsed_yaml(config_maps) : NULL;
	_cleanup_json_ cJSON *json =
	    json_object("metadata",
	                json_object("name", json_string("p-0"), "namespace", json_string("n"), "uid", json_string("u"),
	                            "annotations",
	                            json_object("kubectl.kubernetes.io/default-container",
	                                        json_string(json_string_at(pod_spec, "default")), NULL),
	                            NULL),
	                "spec", cJSON_Duplicate(pod_spec, true), NULL);
	_cleanup_agent_settings_ struct agent_settings settings = AGENT_SETTINGS_INIT;
	_cleanup_err_ struct err err = ERR_INIT;
	struct kube_pod pod = KUBE_POD_INIT;
	char *line;

	cr_assert_eq(kube_pod_decode(json, &pod, &err), 0, "%s: %s", spec, err.message);
	agent_settings_of_pod(&pod, maps, &settings);
	line = as_line(&settings);
	kube_pod_release(&pod);
	return line;
}

struct row {
	const char *spec, *config_maps, *line;
};

static void expect_rows(const struct row *rows, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		_cleanup_free_ char *line = line_of(rows[i].spec, rows[i].config_maps);

		cr_expect_str_eq(line, rows[i].line, "%s\n gives %s\n   not %s", rows[i].spec, line, rows[i].line);
	}
}

/* One container of Consul's image, and what else it has. */
#define CONSUL(rest) "{containers: [{name: consul, image: 'docker.io/hashicorp/consul:1.8.7', " rest "}]}"

Test(agent_settings, flags_and_environment_show_the_kind_of_agent)
{
	static const struct row rows[] = {
		{ CONSUL("args: [agent, -server, -bootstrap-expect=1, -http-port=18500]"), NULL,
		  "server consul http=18500 https=0 data=/consul/data expect=1(-bootstrap-expect=1)" },
		{ CONSUL("args: [agent, -retry-join=x]"), NULL, "client consul http=8500 https=0 data=/consul/data" },
		{ CONSUL("args: [agent, -server=false]"), NULL, "client consul http=8500 https=0 data=/consul/data" },
		{ CONSUL("args: [agent], env: [{name: CONSUL_LOCAL_CONFIG, value: '{\"server\": true, "
		         "\"bootstrap_expect\": 3, \"ports\": {\"http\": -1, \"https\": 8501}, "
		         "\"leave_on_terminate\": true}'}]"),
		  NULL,
		  "server consul http=0 https=8501 data=/consul/data "
		  "expect=3(CONSUL_LOCAL_CONFIG)" },
		{ CONSUL("args: [agent, -server, --data-dir, /data, -bootstrap], env: [{name: CONSUL_HTTP_ADDR, "
		         "value: 'https://localhost:8501'}]"),
		  NULL, "server consul http=0 https=8501 prefers-https data=/data expect=1(-bootstrap)" },
		{ CONSUL("args: [agent, -server, -client=$(IP)], env: [{name: IP, valueFrom: {fieldRef: {fieldPath: "
		         "status.podIP}}}]"),
		  NULL, "server consul http=8500 https=0 pod-address data=/consul/data" },
		{ CONSUL("args: [agent, -server, \"-hcl=ports { http = 9500 }\", -http-port=1]"), NULL,
		  "server consul http=9500 https=0 data=/consul/data" },
		{ CONSUL("args: [agent, -server, -data-dir=$(DIR)/raft], env: [{name: BASE, value: /srv}, {name: DIR, "
		         "value: $(BASE)/consul}]"),
		  NULL, "server consul http=8500 https=0 data=/srv/consul/raft" },
		{ CONSUL("env: []"), NULL, "server consul http=8500 https=0 data=/consul/data in-memory" },
		{ CONSUL("args: [snapshot, agent, c.json]"), NULL, "none consul http=8500 https=0" },
		{ "{containers: [{name: web, image: nginx, args: [-g, x]}]}", NULL, "none web http=8500 https=0" },
	};

	expect_rows(rows, ARRAY_SIZE(rows));
}

#define MAPS                                                                                                           \
	"[{metadata: {name: registry}, data: {local: '{\"server\": true, \"data_dir\": \"/$(X)\"}', port: '9500'}}, "  \
	"{metadata: {name: more}, data: {LOCAL_CONFIG: '{\"server\": true}', HTTP_ADDR: 'localhost:7500'}}]"

Test(agent_settings, variables_may_come_from_config_maps)
{
	static const struct row rows[] = {
		{ CONSUL(
		      "args: [agent], env: [{name: CONSUL_LOCAL_CONFIG, valueFrom: {configMapKeyRef: {name: registry, "
		      "key: local}}}]"),
		  MAPS, "server consul http=8500 https=0 data=/consul/data" },
		{ CONSUL("args: [agent, -server, -http-port=$(PORT)], env: [{name: PORT, valueFrom: {configMapKeyRef: "
		         "{name: registry, key: port}}}]"),
		  MAPS, "server consul http=9500 https=0 data=/consul/data" },
		{ CONSUL("args: [agent], envFrom: [{prefix: CONSUL_, configMapRef: {name: more}}]"), MAPS,
		  "server consul http=7500 https=0 data=/consul/data" },
		{ CONSUL("args: [agent], envFrom: [{prefix: CONSUL_, configMapRef: {name: more}}], env: [{name: "
		         "CONSUL_LOCAL_CONFIG, value: '{}'}]"),
		  MAPS, "client consul http=7500 https=0 data=/consul/data" },
		{ CONSUL("args: [agent], envFrom: [{configMapRef: {name: other}}]"), MAPS,
		  "unknown consul http=8500 https=0 data=/consul/data missing=other" },
		{ CONSUL("args: [agent], env: [{name: CONSUL_LOCAL_CONFIG, valueFrom: {secretKeyRef: {name: s, key: "
		         "k}}}]"),
		  NULL, "unknown consul http=8500 https=0 data=/consul/data" },
	};

	expect_rows(rows, ARRAY_SIZE(rows));
}

Test(agent_settings, projected_volumes_have_several_config_maps)
{
	static const struct row rows[] = {
		{ "{containers: [{name: consul, image: x/consul, command: [consul, agent, -config-dir=/etc/consul], "
		  "volumeMounts: [{name: all, mountPath: /etc/consul}]}], volumes: [{name: all, projected: {sources: "
		  "[{configMap: {name: registry, items: [{key: local, path: a.json}]}}, {configMap: {name: more, "
		  "items: "
		  "[{key: LOCAL_CONFIG, path: b.json}]}}]}}]}",
		  MAPS, "server consul http=8500 https=0" },
		{ "{containers: [{name: consul, image: x/consul, command: [consul, agent, -config-dir=/etc/consul], "
		  "volumeMounts: [{name: all, mountPath: /etc/consul}]}], volumes: [{name: all, projected: {sources: "
		  "[{configMap: {name: registry, items: [{key: port, path: a.txt}]}}, {secret: {name: more}}]}}]}",
		  MAPS, "unknown consul http=8500 https=0" },
	};

	expect_rows(rows, ARRAY_SIZE(rows));
}

Test(agent_settings, verify_incoming_requires_a_client_certificate)
{
	static const struct row rows[] = {
		{ CONSUL("args: [agent, -server], env: [{name: CONSUL_LOCAL_CONFIG, value: '{\"ca_file\": \"/t/ca\", "
		         "\"cert_file\": \"/t/c\", \"key_file\": \"/t/k\", \"verify_incoming\": true, \"ports\": "
		         "{\"http\": -1, \"https\": 8501}}'}]"),
		  NULL, "server consul http=0 https=8501 wants-certificate(/t/ca /t/c /t/k) data=/consul/data" },
		{ CONSUL(
		      "args: [agent, -server, '-hcl=tls { defaults { verify_incoming = true, ca_file = \"/a\" } https "
		      "{ verify_incoming = false } }']"),
		  NULL, "server consul http=8500 https=0 data=/consul/data" },
	};

	expect_rows(rows, ARRAY_SIZE(rows));
}

/* As the official chart starts it. */
Test(agent_settings, scripts_are_read)
{
	static const struct row rows[] = {
		{ "{containers: [{name: consul, image: consul, command: [/bin/sh, -ec, \"N=x\\nexec "
		  "/usr/local/bin/docker-entrypoint.sh consul agent \\\\\\n -advertise=\\\"${IP}\\\" \\\\\\n "
		  "-hcl='ports { https = 8501 }' \\\\\\n -data-dir=/consul/data -server\\n\"], "
		  "env: [{name: CONSUL_HTTP_ADDR, value: 'https://localhost:8501'}]}]}",
		  NULL, "server consul http=8500 https=8501 prefers-https data=/consul/data" },
		{ CONSUL("command: [sh, -c, 'exec consul agent -server -bootstrap-expect=$(echo $p | wc -w)']"), NULL,
		  "server consul http=8500 https=0 expect=-1(-bootstrap-expect=$(echo $p | wc -w))" },
		{ CONSUL(
		      "command: [sh, -c, 'while sleep 9; do consul snapshot save -http-addr=x-server:8500 f; done']"),
		  NULL, "none consul http=8500 https=0" },
		{ CONSUL("command: [sh, -c, 'prepare; exec $0 $@', consul, agent, -server]"), NULL,
		  "server consul http=8500 https=0" },
		{ CONSUL("command: [sh, -c, 'with-secrets -- consul agent -server -data-dir=/d']"), NULL,
		  "server consul http=8500 https=0 data=/d" },
		{ CONSUL("command: [sh, -c, 'echo consul agent -server']"), NULL, "none consul http=8500 https=0" },
		{ CONSUL("command: [/scripts/start.sh]"), NULL, "unknown consul http=8500 https=0" },
	};

	expect_rows(rows, ARRAY_SIZE(rows));
}

Test(agent_settings, of_several_containers_the_one_with_the_server_counts)
{
	static const struct row rows[] = {
		{ "{containers: [{name: consul, image: consul, args: [agent, -server, -http-port=18500]}, {name: "
		  "client, "
		  "image: consul, args: [agent, -node=client]}]}",
		  NULL, "server consul http=18500 https=0 data=/consul/data" },
		{ "{containers: [{name: consul, image: consul, args: [agent]}, {name: main, image: consul, args: "
		  "[agent, "
		  "-server]}]}",
		  NULL, "server main http=8500 https=0 data=/consul/data" },
		{ "{containers: [{name: agent, image: consul, args: [agent], env: [{name: CONSUL_LOCAL_CONFIG, value: "
		  "'server = true'}]}, {name: snapshots, image: consul, command: [sh, -c, 'consul snapshot save "
		  "-http-addr=registry-server f']}]}",
		  NULL, "server agent http=8500 https=0 data=/consul/data" },
		{ "{containers: [{name: a, image: x}, {name: b, image: z}]}", NULL, "none ? http=8500 https=0" },
		{ "{default: b, containers: [{name: a, image: x}, {name: b, image: z}]}", NULL,
		  "none b http=8500 https=0" },
		{ "{containers: [{name: a, image: x}, {name: consul, image: z}]}", NULL,
		  "unknown consul http=8500 https=0" },
	};

	expect_rows(rows, ARRAY_SIZE(rows));
}

/* A ConfigMap at /consul/config, and one file of another beside it. */
#define MOUNTED                                                                                                        \
	"{volumes: [{name: c, configMap: {name: registry}}, {name: o, configMap: {name: other}}], containers: "        \
	"[{name: consul, image: consul, args: [agent], volumeMounts: [{name: c, mountPath: /consul/config/}, "         \
	"{name: o, mountPath: /consul/config/z.hcl, subPath: more.hcl}]}]}"

Test(agent_settings, mounted_configuration_is_read_in_consuls_order)
{
	static const char maps[] =
	    "[{metadata: {name: registry}, data: {b.json: '{\"ports\": {\"http\": 2}}', a.json: "
	    "'{\"server\": true, \"ports\": {\"http\": 1}}', note.txt: 'server = false'}}, "
	    "{metadata: {name: other}, data: {more.hcl: 'bootstrap_expect = 5', x.json: '{\"server\": "
	    "false}'}}]";
	static const struct row rows[] = {
		{ MOUNTED, NULL, "unknown consul http=8500 https=0 data=/consul/data missing=registry missing=other" },
		{ MOUNTED, maps, "server consul http=2 https=0 data=/consul/data expect=5(z.hcl in configmap/other)" },
		{ "{volumes: [{name: c, configMap: {name: registry, items: [{key: b.json, path: s.json}]}}], "
		  "containers: "
		  "[{name: consul, image: consul, args: [agent, -server, -config-file=/etc/c/s.json], volumeMounts: "
		  "[{name: c, mountPath: /etc/c}]}]}",
		  maps, "server consul http=2 https=0 data=/consul/data" },
		{ "{volumes: [{name: c, secret: {secretName: s}}], containers: [{name: consul, image: consul, args: "
		  "[agent], ports: [{name: http, containerPort: 9500}], volumeMounts: [{name: c, mountPath: "
		  "/consul/config}]}]}",
		  maps, "unknown consul http=9500 https=0 data=/consul/data" },
		{ "{containers: [{name: consul, image: corp/our-consul, args: [agent]}]}", NULL,
		  "unknown consul http=8500 https=0 data=/consul/data" },
	};

	expect_rows(rows, ARRAY_SIZE(rows));
}

Test(agent_settings, bitnamis_image_is_known_by_its_environment)
{
	static const struct row rows[] = {
		{ "{containers: [{name: c, image: 'docker.io/bitnami/consul:1.13', env: [{name: "
		  "CONSUL_BOOTSTRAP_EXPECT, "
		  "value: '3'}, {name: CONSUL_HTTP_PORT_NUMBER, value: '8600'}], volumeMounts: [{name: d, mountPath: "
		  "/bitnami/consul}]}]}",
		  NULL, "server c http=8600 https=0 data=/bitnami/consul expect=3(CONSUL_BOOTSTRAP_EXPECT)" },
		{ "{containers: [{name: c, image: corp/base, command: [/opt/bitnami/scripts/consul/entrypoint.sh], "
		  "args: "
		  "[/opt/bitnami/scripts/consul/run.sh], env: [{name: CONSUL_HTTP_PORT_NUMBER, value: '8600'}]}]}",
		  NULL, "server c http=8600 https=0 data=/bitnami/consul expect=1(CONSUL_BOOTSTRAP_EXPECT)" },
		{ "{containers: [{name: c, image: bitnami/consul, env: [{name: CONSUL_AGENT_MODE, value: client}]}]}",
		  NULL, "client c http=8500 https=0 data=/bitnami/consul expect=1(CONSUL_BOOTSTRAP_EXPECT)" },
	};

	expect_rows(rows, ARRAY_SIZE(rows));
}
