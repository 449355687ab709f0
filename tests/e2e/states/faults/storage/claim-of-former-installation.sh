# shellcheck shell=bash
# https://github.com/hashicorp/consul-helm/issues/521
# Adapted. A new installation with one server gets a PVC of a former one with three servers. The user keeps the data.
# shellcheck disable=SC2154,SC2034

cause=CON401
says=(2 'belong to an earlier installation' 'responding, but .*: consul-0'
	'next kubectl get statefulset consul .*-bootstrap-expect=3.* kubectl scale statefulset/consul --replicas=3')

make_state() { reinstall_as_single; }

cure() { follow_advice && until_true 400 has_former_cluster; }
