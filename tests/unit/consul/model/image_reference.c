/* Names of images, good ones and the slips people make. */
#include <criterion/criterion.h>

#include "consul/model/image_reference.h"
#include "util/mem.h"
#include "util/str.h"

#define HEX32 "0123456789abcdef0123456789abcdef"
#define HEX64 HEX32 HEX32

static const char *const good[] = {
	"consul",
	"consul:1.8.7",
	"hashicorp/consul:1.21",
	"docker.io/hashicorp/consul:1.21.0-ent",
	"localhost/consul:1",
	"localhost:5000/consul:1",
	"registry:5000/a/b/c:v_1",
	"registry.example.com:443/hashicorp/consul@sha256:" HEX64,
	"hashicorp/consul:1.21@sha256:" HEX64,
	"hashicorp/consul@sha512+b64:" HEX32,
	"[2001:db8::1]:5000/consul:1",
	"[::1]/consul",
	"a--b/c__d/e_f.g:1",
	"Registry.Example/consul:1",
	"consul:_x",
};

static const char *const bad[] = {
	"",
	NULL,
	"hashi corp/consul",
	" consul",
	"consul:1.21\n",
	"Consul",
	"HashiCorp/consul",
	"example.com/Consul:1",
	"consul:",
	"consul:1:2",
	"consul:.1",
	"consul:-1",
	"consul:1+2",
	"consul@",
	"consul@sha256",
	"consul@sha256:",
	"consul@sha256:" HEX32,
	"consul@sha256:" HEX64 "x",
	"consul@1sha:" HEX64,
	"consul@sha-:" HEX64,
	":1.21",
	"example.com/:1",
	"hashicorp//consul",
	"/consul",
	"hashicorp/consul/",
	"-consul",
	"consul_",
	"con___sul",
	"con..sul",
	"con$ul",
	"example.com:port/consul",
	"example.com:/consul",
	"example.com:123456/consul",
	"-example.com/consul",
	"example-.com/consul",
	"example..com/consul",
	"https://example.com/consul",
	HEX64,
};

Test(image_reference, good_and_bad)
{
	_cleanup_err_ struct err err = ERR_INIT;

	for (size_t i = 0; i < ARRAY_SIZE(good); i++)
		cr_expect_eq(image_reference_check(good[i], &err), 0, "%s", good[i]);
	for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
		cr_expect_eq(image_reference_check(bad[i], &err), -1, "%s", bad[i] ? bad[i] : "(none)");
		cr_expect_eq(err.kind, ERR_INVALID);
		err_release(&err);
	}
}

Test(image_reference, lengths)
{
	char path[300], tag[200];
	struct err err = ERR_INIT;

	memset(path, 'a', sizeof(path));
	path[255] = '\0';
	cr_assert_eq(image_reference_check(path, &err), 0, "%s", err.message);
	path[255] = 'a';
	path[256] = '\0';
	cr_assert_eq(image_reference_check(path, &err), -1);
	err_release(&err);
	memset(tag, '1', sizeof(tag));
	memcpy(tag, "a:", 2);
	tag[2 + 128] = '\0';
	cr_assert_eq(image_reference_check(tag, &err), 0, "%s", err.message);
	tag[2 + 128] = '1';
	tag[2 + 129] = '\0';
	cr_assert_eq(image_reference_check(tag, &err), -1);
	err_release(&err);
}

Test(image_reference, which_version_runs)
{
	_cleanup_free_ char *tag = image_reference_tag("registry:5000/consul:1.21.3@sha256:" HEX64);
	_cleanup_free_ char *none = image_reference_tag("registry:5000/consul");

	cr_assert_str_eq(tag, "1.21.3");
	cr_assert_null(none);
	cr_assert(image_reference_floats("registry:5000/consul"));
	cr_assert(image_reference_floats("consul:latest"));
	cr_assert_not(image_reference_floats("consul:latest-1"));
	cr_assert_not(image_reference_floats("consul:1.21"));
	cr_assert_not(image_reference_floats("consul:latest@sha256:" HEX64));
}
