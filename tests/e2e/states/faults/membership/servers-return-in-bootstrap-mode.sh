# shellcheck shell=bash
# https://github.com/hashicorp/consul-helm/issues/521
# Adapted. Three servers with the data of one cluster start with bootstrap-expect 1. They work until one loses its volume.
# shellcheck disable=SC2154,SC2034

cause=CON416
says=(3 'CON416 .* run in bootstrap mode' 'next kubectl get statefulset consul .*-bootstrap-expect=3')

make_state() { reinstall_as_single && kube scale statefulset consul --replicas 3 && until_true 300 is_settled consul; }

cure() { follow_advice && until_true 400 has_former_cluster; }
