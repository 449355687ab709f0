#!/bin/sh
# app.sh NAME PARTS: an application. It registers its service only once, holds a lock, and watches a key by a blocking query.
# PARTS may have "mesh", for Consul's built-in proxy, and "reads", for ten reads of the catalog a second without a second try.
name=$1 ip=$(hostname -i) sidecar=''
cd /tmp || exit
mkdir www && echo "$name" >www/index.html && httpd -p 8080 -h www
case $2 in *mesh*)
	sidecar="connect { sidecar_service { port = 21000, check { tcp = \"$ip:21000\", interval = \"5s\" } } }"
	while :; do
		consul connect proxy -service "$name" -service-addr 127.0.0.1:8080 -listen "$ip:21000" -upstream "$name:9191"
		sleep 5
	done >proxy.log 2>&1 &
esac
echo "service { name = \"$name\", id = \"$(hostname)\", address = \"$ip\", port = 8080
	check { http = \"http://$ip:8080\", interval = \"2s\", deregister_critical_service_after = \"1m\" }
	$sidecar }" >service.hcl
until consul services register service.hcl; do sleep 2; done

consul watch -type key -key "$name/tick" 'cat >watched' >watch.log 2>&1 &
case $2 in *reads*)
	# The TLS of this wget cannot verify a certificate.
	while sleep 0.1; do
		echo "read $(timeout 10 wget --no-check-certificate -qO- --header "X-Consul-Token: $CONSUL_HTTP_TOKEN" \
			"$CONSUL_HTTP_ADDR/v1/catalog/services" 2>&1 | tr -d ' \n')"
	done &
esac
while :; do
	consul lock -name "$name" "$name/leader" 'touch held; exec sleep 99999' >lock.log 2>&1
	! rm held 2>/dev/null || echo "lock lost: $(tr '\n' ' ' <lock.log)"
	sleep 2
done
