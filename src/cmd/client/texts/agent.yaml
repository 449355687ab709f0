# A Consul client agent on each node. Pods reach the one on their node at http://@name@-agent:8500.
