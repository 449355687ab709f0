#include "consul/observe/tls/issuer.h"

#include "kube/rest/batch.h"
#include "kube/rest/resource.h"
#include "util/json.h"
#include "util/mem.h"

#define GROUP "cert-manager.io"

enum { SENTENCE_MAX = 600 };

void issuer_status_release(struct issuer_status *status)
{
	free(status->issuer);
	strv_release(&status->problems);
	gaps_release(&status->gaps);
	*status = (struct issuer_status){ 0 };
}

static void __attribute__((format(printf, 2, 3))) add_sentence(struct strv *list, const char *format, ...)
{
	_cleanup_free_ char *text = FORMAT_ARGUMENTS(format);
	_cleanup_free_ char *line = str_one_line(text, strlen(text));

	strv_take(list, str_visible(line, SENTENCE_MAX));
}

static void add_unreadable(struct issuer_status *status, const char *what, const struct err *failure)
{
	gaps_add(&status->gaps, GAP_CERTIFICATES, what, failure, "permission denied");
}

void issuer_list_gaps(const struct issuer_status *status, struct strv *texts)
{
	ARRAY_FOR_EACH (gap, status->gaps.items, status->gaps.count)
		add_sentence(texts, "%s (%s)", gap->subject, gap->err.message);
}

/* Returns the condition of this type if it has this status, or NULL. */
static const cJSON *find_condition(const cJSON *object, const char *type, const char *status)
{
	JSON_FOR_EACH (condition, json_at(object, "status.conditions"))
		if (str_equal(json_string_at(condition, "type"), type) &&
		    str_equal(json_string_at(condition, "status"), status))
			return condition;
	return NULL;
}

/* Returns the string at path, or "" if the field is missing. */
static const char *text_at(const cJSON *object, const char *path)
{
	const char *text = json_string_at(object, path);

	return text ? text : "";
}

static const char *message_of(const cJSON *condition)
{
	const char *message = text_at(condition, "message");

	return *message ? message : text_at(condition, "reason");
}

/* ----------------------------------------------------------------------------------------- the issuer */

/*
 * Requests the certificate's issuer. Returns NULL for an external issuer or an unknown kind, because the resource type
 * is not known.
 */
static const struct kube_call *request_issuer(struct kube_batch *batch, const char *namespace_name,
                                              const cJSON *certificate, struct issuer_status *status)
{
	const cJSON *reference = json_at(certificate, "spec.issuerRef");
	const char *name = text_at(reference, "name");
	const char *kind = json_string_at(reference, "kind"), *group = json_string_at(reference, "group");
	_cleanup_free_ char *issuer = xasprintf("%s \"%s\"", str_is_empty(kind) ? "Issuer" : kind, name);

	status->issuer = str_visible(issuer, SENTENCE_MAX);
	if (!str_is_empty(group) && !str_equal(group, GROUP)) {
		_cleanup_free_ char *reason = xasprintf("an external issuer of %s", group);

		gaps_skip(&status->gaps, GAP_CERTIFICATES, reason, "%s", issuer);
		return NULL;
	}
	if (str_is_empty(kind) || str_equal(kind, "Issuer"))
		return kube_batch_get(batch, kube_object_path(KUBE_ISSUERS, namespace_name, name));
	if (str_equal(kind, "ClusterIssuer"))
		return kube_batch_get(batch, kube_object_path(KUBE_CLUSTER_ISSUERS, NULL, name));
	add_sentence(&status->problems, "%s has an unknown kind: use Issuer or ClusterIssuer, or set its group",
	             issuer);
	return NULL;
}

static void take_issuer(const struct kube_call *call, struct issuer_status *status)
{
	const cJSON *not_ready = find_condition(call->json, "Ready", "False");

	if (call->err.kind == ERR_NOT_FOUND) {
		add_sentence(&status->problems, "%s does not exist", status->issuer);
		return;
	}
	if (err_is_set(&call->err)) {
		add_unreadable(status, status->issuer, &call->err);
		return;
	}
	status->is_self_signed = json_at(call->json, "spec.selfSigned") != NULL;
	status->is_ready = find_condition(call->json, "Ready", "True") != NULL;
	if (not_ready)
		add_sentence(&status->problems, "%s is not ready: %s", status->issuer, message_of(not_ready));
	else if (!status->is_ready)
		add_sentence(&status->problems, "%s has no status yet (check that cert-manager is running)",
		             status->issuer);
}

int issuer_read(struct kube_client *client, const char *namespace_name, const cJSON *certificate, int64_t deadline_ms,
                struct issuer_status *ret_status, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, deadline_ms);
	const struct kube_call *issuer = request_issuer(&batch, namespace_name, certificate, ret_status);

	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	if (issuer)
		take_issuer(issuer, ret_status);
	return 0;
}

/* ---------------------------------------------------------------------------------------- the request */

static int64_t revision_of(const cJSON *request)
{
	const char *text = json_string_at(request, "metadata.annotations|" GROUP "/certificate-revision");
	int64_t revision = 0;

	return text && str_to_int64(text, &revision) == 0 ? revision : 0;
}

/*
 * Returns the certificate's newest CertificateRequest. The owner is compared because requests of a deleted Certificate
 * with the same name may still exist.
 */
static const cJSON *newest_request(const cJSON *list, const cJSON *certificate)
{
	const cJSON *newest = NULL;

	JSON_FOR_EACH (request, json_get(list, "items")) {
		const char *name = json_string_at(request, "metadata.annotations|" GROUP "/certificate-name");
		const char *owner = json_string_at(json_first(json_at(request, "metadata.ownerReferences")), "uid");

		if (!str_equal(name, json_string_at(certificate, "metadata.name")) ||
		    (owner && !str_equal(owner, json_string_at(certificate, "metadata.uid"))))
			continue;
		if (!newest || revision_of(request) > revision_of(newest))
			newest = request;
	}
	return newest;
}

static void take_request(const cJSON *request, struct issuer_status *status)
{
	const char *name = text_at(request, "metadata.name");
	const cJSON *denied = find_condition(request, "Denied", "True");
	const cJSON *invalid = find_condition(request, "InvalidRequest", "True");
	const cJSON *not_ready = find_condition(request, "Ready", "False");
	const bool has_failed = invalid || str_equal(json_string_at(not_ready, "reason"), "Failed");

	status->request_failed = denied || has_failed;
	if (denied)
		add_sentence(&status->problems, "CertificateRequest \"%s\" was denied: %s", name, message_of(denied));
	else if (has_failed)
		add_sentence(&status->problems, "CertificateRequest \"%s\" has failed: %s", name,
		             message_of(invalid ? invalid : not_ready));
	else if (not_ready)
		add_sentence(&status->problems, "CertificateRequest \"%s\" is pending: %s", name,
		             message_of(not_ready));
	else if (!find_condition(request, "Approved", "True"))
		add_sentence(&status->problems, "CertificateRequest \"%s\" has not been approved yet", name);
}

/*
 * Records the failure that the Certificate's status reports. Does nothing if a failed CertificateRequest was already
 * recorded, because the status repeats that request's reason. Also does nothing if the status shows no failure, because
 * the status then says only that the Secret does not exist yet.
 */
static void take_certificate(const cJSON *certificate, struct issuer_status *status)
{
	const cJSON *failed = find_condition(certificate, "Issuing", "False");

	if (!failed || status->request_failed)
		return;
	status->request_failed = true;
	add_sentence(&status->problems, "Certificate \"%s\" reports: %s", text_at(certificate, "metadata.name"),
	             message_of(failed));
}

int issuer_read_progress(struct kube_client *client, const char *namespace_name, const cJSON *certificate,
                         int64_t deadline_ms, struct issuer_status *ret_status, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, deadline_ms);
	const char *name = json_string_at(certificate, "metadata.name");
	const struct kube_call *issuer = request_issuer(&batch, namespace_name, certificate, ret_status);
	const struct kube_call *live =
	    kube_batch_get(&batch, kube_object_path(KUBE_CERTIFICATES, namespace_name, name));
	const struct kube_call *requests =
	    kube_batch_get(&batch, kube_list_path(KUBE_CERTIFICATE_REQUESTS, namespace_name, NULL));
	const cJSON *request;

	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	if (issuer)
		take_issuer(issuer, ret_status);
	if (err_is_set(&requests->err))
		add_unreadable(ret_status, "CertificateRequests", &requests->err);
	if (err_is_set(&live->err)) {
		add_unreadable(ret_status, "the Certificate", &live->err);
		return 0;
	}
	request = newest_request(requests->json, live->json);
	if (request)
		take_request(request, ret_status);
	take_certificate(live->json, ret_status);
	if (!json_at(live->json, "status.conditions") && ret_status->problems.count == 0)
		add_sentence(&ret_status->problems,
		             "Certificate \"%s\" has no status yet (check that cert-manager is running)", name);
	return 0;
}

/* ---------------------------------------------------------------------------------------- the renewal */

int issuer_read_schedule(struct kube_client *client, const char *namespace_name, int64_t deadline_ms,
                         struct early_expiry *expiry, struct err *err)
{
	_cleanup_json_ cJSON *certificate = NULL;
	_cleanup_free_ char *path = NULL;

	if (!expiry->certificate_name)
		return 0;
	path = kube_object_path(KUBE_CERTIFICATES, namespace_name, expiry->certificate_name);
	if (kube_get_optional(client, path, deadline_ms, &certificate, err) < 0)
		return -1;
	early_expiry_take_schedule(expiry, certificate);
	return 0;
}
