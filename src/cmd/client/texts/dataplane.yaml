# Add these settings to a pod template that runs consul-dataplane for a service
# in the mesh of @name@. Also set DP_PROXY_SERVICE_ID and DP_SERVICE_NODE_NAME
# to the ID and the node of the service's proxy, as registered in Consul.
