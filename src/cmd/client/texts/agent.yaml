# This manifest runs a Consul client agent on each node. Pods connect to the
# agent on their own node at http://@name@-agent:8500.
