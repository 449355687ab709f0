/* cmd/common/address_format.h - the option --address-format, which selects the format of CONSUL_HTTP_ADDR. */
#ifndef CMD_COMMON_ADDRESS_FORMAT_H
#define CMD_COMMON_ADDRESS_FORMAT_H

#include "util/option.h"

/*
 * This enum lists the formats of CONSUL_HTTP_ADDR. The default is a URL, because scripts that pass the variable to an
 * HTTP client need one. python-consul accepts only HOST:PORT, and takes the scheme from CONSUL_HTTP_SSL. Consul's Go
 * library accepts both formats.
 */
enum address_format { ADDRESS_FORMAT_UNSET, ADDRESS_FORMAT_URL, ADDRESS_FORMAT_HOST_PORT };

#define ADDRESS_FORMAT_OPTION(type_, member_, help_)                                                                   \
	OPTION(type_, member_, OPTION_CHOICE, "address-format", .first_choice = ADDRESS_FORMAT_URL,                    \
	       .choices = (const char *const[]){ "url", "host-port", NULL }, .help = (help_))

/* Returns the part of a URL after its scheme. Borrows from url. */
static inline const char *address_without_scheme(const char *url)
{
	const char *separator = strstr(url, "://");

	return separator ? separator + strlen("://") : url;
}

#endif
