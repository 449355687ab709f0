# For the pod template of a service in the mesh of @name@, with the image of consul-dataplane.
# Add DP_PROXY_SERVICE_ID and DP_SERVICE_NODE_NAME: the service's proxy, as registered in Consul.
