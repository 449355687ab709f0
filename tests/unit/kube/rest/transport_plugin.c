/* Credential plugins and those who wait for them: include/kube/rest/transport.h. */
#include "kube/rest/transport.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <criterion/criterion.h>

#include "support/patience.h"
#include "kube/config/exec_credential.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/str.h"

#define ANSWER                                                                                                         \
	"echo '{\"apiVersion\":\"client.authentication.k8s.io/v1\",\"kind\":\"ExecCredential\",\"status\":"            \
	"{\"token\":\"t\"}}'"

struct waiter {
	struct kube_transport_wait wait;
	bool is_told;
};

static char server[] = "https://h", api_version[] = "client.authentication.k8s.io/v1", command[] = "sh";
static struct exec_plugin plugin = { .api_version = api_version, .command = command, .interactive = EXEC_NEVER };
static struct kube_config config = { .server = server, .exec = &plugin };
static struct kube_transport *transport;
static struct loop *loop;
static struct err err;

static void set_up(void)
{
	strv_add(&plugin.arguments, "-c");
	strv_add(&plugin.arguments, ANSWER);
	loop = loop_new();
	cr_assert_eq(kube_transport_new(loop, &config, NULL, &transport, &err), 0, "%s", err.message);
}

static void tear_down(void)
{
	kube_transport_free(transport);
	loop_free(loop);
	strv_release(&plugin.arguments);
}

TestSuite(transport_plugin, .init = set_up, .fini = tear_down, .timeout = 300);

static void on_ready(void *context, const struct err *reason)
{
	struct waiter *waiter = context;

	cr_assert_not(waiter->is_told);
	cr_assert_null(reason, "%s", reason->message);
	waiter->is_told = true;
}

static bool is_told(void *context)
{
	return ((const struct waiter *)context)->is_told;
}

static void start_waiting(struct waiter *waiter)
{
	*waiter = (struct waiter){ .wait = { .ready = on_ready, .context = waiter } };
	kube_transport_wait(transport, &waiter->wait);
}

Test(transport_plugin, one_run_for_all_waiting_calls)
{
	struct waiter first, second;

	start_waiting(&first);
	start_waiting(&second);
	cr_assert_eq(loop_run(loop, is_told, &first, clock_monotonic_ms() + PATIENCE_LONG_MS, &err), 0, "%s",
	             err.message);
	cr_expect(second.is_told);
	cr_expect(kube_transport_is_ready(transport));
	cr_expect_eq(kube_transport_generation(transport), 1);
}

/* The deadline may be over before the plugin has begun. */
Test(transport_plugin, the_wait_counts_from_its_start)
{
	static const char words[] = "getting credentials: exec: executable sh did not finish within ";
	int64_t begun_ms = clock_monotonic_ms();
	struct waiter waiter;

	start_waiting(&waiter);
	cr_expect_eq(kube_transport_wait_error(transport, &err), -1);
	cr_assert(str_starts_with(err.message, words), "%s", err.message);
	cr_expect_leq(strtod(err.message + strlen(words), NULL) * 1000, clock_monotonic_ms() - begun_ms + 100, "%s",
	              err.message);
	err_release(&err);
	kube_transport_unwait(transport, &waiter.wait);
}

/* The plugin adds a byte to "runs", and answers when "go" exists. */
Test(transport_plugin, a_login_goes_on_when_a_request_gives_up)
{
	char directory[] = "/tmp/login-XXXXXX";
	_cleanup_free_ char *runs = NULL, *go = NULL;
	struct stat status = { 0 };

	cr_assert_not_null(mkdtemp(directory));
	runs = xasprintf("%s/runs", directory);
	go = xasprintf("%s/go", directory);
	replace_string(&plugin.arguments.items[1],
	               xasprintf("echo >>%s; until [ -e %s ]; do sleep 0.01; done; " ANSWER, runs, go));
	while (stat(runs, &status) < 0) {
		cr_assert_eq(kube_transport_log_in(transport, clock_monotonic_ms() + 50, &err), -1);
		cr_assert_eq(err.kind, ERR_TIMEOUT);
		err_release(&err);
	}
	cr_assert_eq(mkdir(go, 0700), 0);
	cr_assert_eq(kube_transport_log_in(transport, clock_monotonic_ms() + PATIENCE_LONG_MS, &err), 0, "%s",
	             err.message);
	cr_assert_eq(stat(runs, &status), 0);
	cr_expect_eq(status.st_size, 1);
	cr_expect(unlink(runs) == 0 && rmdir(go) == 0 && rmdir(directory) == 0);
}
