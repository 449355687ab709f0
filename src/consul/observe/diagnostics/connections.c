#include "consul/observe/diagnostics/connections.h"

#include <arpa/inet.h>

#include "consul/model/ports.h"

/* The kernel prints an address as 32-bit words, which are little-endian on amd64 and arm64. */
char *connections_address(const char *hex)
{
	static const char ipv4_in_ipv6[] = "0000000000000000FFFF0000";
	unsigned char bytes[16] = { 0 };
	char text[INET6_ADDRSTRLEN];
	size_t count;

	if (str_starts_with(hex, ipv4_in_ipv6))
		hex += strlen(ipv4_in_ipv6);
	count = strspn(hex, "0123456789ABCDEF") / 2;
	if (count != 4 && count != sizeof(bytes))
		return NULL;
	for (size_t i = 0; i < count; i++)
		bytes[i ^ 3] = (unsigned char)strtoul((char[]){ hex[2 * i], hex[2 * i + 1], '\0' }, NULL, 16);
	return xstrdup_null(inet_ntop(count == 4 ? AF_INET : AF_INET6, bytes, text, sizeof(text)));
}

struct pod_command connections_command(const struct server *server)
{
	return pod_script(
	    server,
	    "f='/proc/net/tcp /proc/net/tcp6'; { cat $f; sleep 1; echo later; cat $f; } 2>/dev/null | awk '\n"
	    "$1 == \"later\" { later = 1 } $4 != \"01\" { next } !later { open[$2 $3] = 1; next }\n"
	    "open[$2 $3] { sub(/.*:/, \"\", $2); print $2, $3 }'",
	    NULL);
}

void connections_add_clients(const char *output, int64_t port, struct strv *addresses)
{
	while (*output) {
		_cleanup_free_ char *line = str_next_line(&output);
		char *rest;
		const long local = strtol(line, &rest, 16);
		_cleanup_free_ char *address = *rest == ' ' ? connections_address(rest + 1) : NULL;

		if (address && (local == port || (local >= PORT_HTTP && local <= PORT_GRPC_TLS)))
			strv_add(addresses, address);
	}
}
