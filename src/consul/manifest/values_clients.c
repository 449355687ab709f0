/* This file defines the key "clients" of the values file. Each key stands for an option of `client`. */
#include "consul/manifest/values_fields.h"

#include "consul/model/tls/client_copy.h"
#include "consul/model/tokens/declaration.h"

/* clang-format off */
#define PERMISSIONS                                                                                                    \
	{ .name = "read", .kind = VALUES_TEXT, .is_list = true,                                                        \
	  .help = "Prefixes of the keys that the token can read, as with --read-prefix." },                            \
	{ .name = "write", .kind = VALUES_TEXT, .is_list = true,                                                       \
	  .help = "Prefixes of the keys that the token can read, write and delete, as with --write-prefix." },         \
	{ .name = "lock", .kind = VALUES_TEXT, .is_list = true,                                                        \
	  .help = "Like write, but also allow locks and control of all sessions, as with --key-prefix." },             \
	{ .name = "policies", .kind = VALUES_TEXT, .is_list = true,                                                    \
	  .help = "Existing ACL policies to attach to the token, as with --policy." }

static const struct values_field agents[] = {
	{ .name = "hostPort", .kind = VALUES_FLAG,
	  .help = "Also serve the HTTP API on port 8500 of each node, without TLS. Defaults to false." },
	{ .name = "keepRegistrations", .kind = VALUES_FLAG,
	  .help = "Store registered services in a hostPath volume. By default, new agents get the volume if the namespace "
	          "allows it, and existing agents keep their setting." },
	{ 0 },
};

static const char *const formats[] = { CLIENT_FORMAT_OPERATOR, CLIENT_FORMAT_SCRAPE, NULL };

static const struct values_field prometheus[] = {
	{ .name = "namespace", .kind = VALUES_TEXT,
	  .help = "Namespace of the Secret. Defaults to the servers' namespace." },
	{ .name = "format", .kind = VALUES_TEXT, .choices = formats,
	  .help = "How Prometheus is configured. The plugin uses this in the commands that it prints." },
	{ 0 },
};

static const char *const routes[] = { "auto", "agent", "servers", NULL };
static const char *const address_formats[] = { "url", "host-port", NULL };

static const struct values_field app[] = {
	{ .name = "name", .kind = VALUES_TEXT, .is_required = true,
	  .help = "The application's service name in Consul." },
	{ .name = "namespace", .kind = VALUES_TEXT,
	  .help = "Namespace of the application and its Secret. Defaults to the servers' namespace." },
	PERMISSIONS,
	{ .name = "readOnly", .kind = VALUES_FLAG,
	  .help = "Do not allow the token to register a service. It can read all services and nodes." },
	{ .name = "through", .kind = VALUES_TEXT, .choices = routes,
	  .help = "What the application connects to. By default, a new Secret points to the client agents if there are "
	          "any, and an existing Secret keeps its address." },
	{ .name = "addressFormat", .kind = VALUES_TEXT, .choices = address_formats,
	  .help = "Format of CONSUL_HTTP_ADDR. By default, a new Secret gets a URL, and an existing Secret keeps its "
	          "format." },
	{ 0 },
};

static const struct values_field token[] = {
	{ .name = "name", .kind = VALUES_TEXT, .is_required = true,
	  .help = "The name for `kubectl consul client token NAME`, which prints the token." },
	PERMISSIONS,
	{ .name = "readOnly", .kind = VALUES_FLAG,
	  .help = "Allow the token to read all services and nodes, and all keys unless read is set." },
	{ .name = "expires", .kind = VALUES_TEXT,
	  .help = "Lifetime of the token, such as 8h or 30d. deploy issues a new token once half of it has passed." },
	{ 0 },
};

static const struct values_field clients[] = {
	{ .name = "agents", .kind = VALUES_OBJECT, .is_switch = true, .fields = agents,
	  .help = "Run a client agent on each node, as with `kubectl consul client agent`." },
	{ .name = "dns", .kind = VALUES_FLAG,
	  .help = "Let requests without a token read all services and nodes, which DNS queries need." },
	{ .name = "prometheus", .kind = VALUES_OBJECT, .is_switch = true, .fields = prometheus,
	  .help = "Create the Secret with which Prometheus scrapes the servers. Implies metrics: true." },
	{ .name = "apps", .kind = VALUES_OBJECT, .is_list = true, .fields = app,
	  .help = "Applications, each of which gets a Secret, as with `kubectl consul client app NAME`." },
	{ .name = "tokens", .kind = VALUES_OBJECT, .is_list = true, .fields = token,
	  .help = "Tokens for people and pipelines, as with `kubectl consul client token NAME`." },
	{ 0 },
};

const struct values_field values_clients = {
	.name = DECLARATION_KEY, .kind = VALUES_OBJECT, .fields = clients,
	.help = "The clients of the cluster. Each gets exactly these permissions, and is revoked when it leaves the file.",
};
/* clang-format on */
