# shellcheck shell=bash
# https://github.com/hashicorp/consul-helm/issues/732
# ACLs deny by default, and the anonymous token may read nothing. Consul's DNS answers NXDOMAIN for every service.
# shellcheck disable=SC2154,SC2034

cause=CON602
says=(0 'CON602' 'NXDOMAIN' 'next kubectl consul client dns')

options=(--deep)

make_state() { deploy_ours --acls; }
cure() { follow_advice; }
