#!/bin/sh
# Runs in an application's pod. It writes one key in a loop, and gives a TTL check a new output every second.
cd /tmp || exit
echo 'service { name = "web", id = "queue", check { id = "queue-depth", ttl = "10m" } }' >queue.hcl
until consul services register queue.hcl; do sleep 2; done
until consul kv put web/counter 0; do sleep 2; done

# The image has no HTTP client that can send PUT, except for the slow consul command.
put() { # PATH
	address=${CONSUL_HTTP_ADDR#*://}
	printf 'PUT %s HTTP/1.0\r\nX-Consul-Token: %s\r\nContent-Length: 12\r\n\r\nsecret-value' "$1" "$CONSUL_HTTP_TOKEN" |
		nc "${address%:*}" "${address##*:}"
}

while :; do
	put "/v1/agent/check/pass/queue-depth?note=secret-output-$(date +%s)"
	for _ in 1 2 3 4 5 6 7 8 9 10; do
		put /v1/kv/web/counter
		sleep 0.1
	done
done
