#include "consul/agent/dns.h"

#include "kube/stream/exchange.h"
#include "util/buf.h"

/*
 * Over TCP, each message is preceded by its length. The fourth byte of the message contains the RA flag and RCODE, and
 * the seventh and eighth count the answers (RFC 1035, 4.1 and 4.2.2).
 */
enum { LENGTH_BYTES = 2, HEADER_BYTES = 12, LABEL_MAX = 63, QUESTION_MAX = 255, FLAG_RA = 0x80, RCODE_MASK = 0xf };

/*
 * Appends a DNS query to `out`. It asks for SRV records, which exist whether the addresses are IPv4 or IPv6. Returns
 * false if `name` is not a DNS name.
 */
static bool add_question(const char *name, struct buf *out)
{
	static const unsigned char header[LENGTH_BYTES + HEADER_BYTES] = { 0, 0, 'k', 'c', 0, 0, 0, 1 };
	static const unsigned char end[] = { 0, 0, 33, 0, 1 };
	int status = buf_add(out, header, sizeof(header));

	while (status == 0 && *name) {
		size_t length = strcspn(name, ".");
		unsigned char byte = (unsigned char)length;

		if (length == 0 || length > LABEL_MAX)
			return false;
		status = buf_add(out, &byte, 1) < 0 ? -1 : buf_add(out, name, length);
		name += length + (name[length] == '.');
	}
	if (status < 0 || buf_add(out, end, sizeof(end)) < 0)
		return false;
	out->data[1] = (char)(out->len - LENGTH_BYTES);
	return true;
}

bool agent_dns_is_name(const char *name)
{
	_cleanup_buf_ struct buf question = BUF_INIT(QUESTION_MAX);

	return add_question(name, &question);
}

int agent_dns_ask(struct kube_client *client, const char *namespace_name, const char *pod, uint16_t port,
                  const char *name, int64_t deadline_ms, struct dns_answer *ret_answer, struct err *err)
{
	_cleanup_buf_ struct buf question = BUF_INIT(QUESTION_MAX);
	unsigned char answer[LENGTH_BYTES + HEADER_BYTES] = { 0 };

	if (!add_question(name, &question))
		return err_set(err, ERR_INVALID, "\"%s\" is not a DNS name", name);
	if (kube_exchange(client,
	                  &(struct kube_exchange){ namespace_name, pod, port, question.data, question.len, answer,
	                                           sizeof(answer) },
	                  deadline_ms, err) < 0)
		return -1;
	*ret_answer = (struct dns_answer){
		.code = answer[LENGTH_BYTES + 3] & RCODE_MASK,
		.is_empty = answer[LENGTH_BYTES + 6] == 0 && answer[LENGTH_BYTES + 7] == 0,
		.has_recursors = answer[LENGTH_BYTES + 3] & FLAG_RA,
	};
	return 0;
}
