server:
  disruptionBudget: {enabled: true, maxUnavailable: 1} # a single server always gets 0
  storage: 1Gi       # of each claim
  image: ""          # Consul and busybox are enough
  replicas: 3        # also bootstrap_expect, and so a part of the pods' checksum
  updatePartition: 0 # above 0, only pods from this ordinal on get a new template
  logLevel: info     # a setting to change
  resources: {}
  exposeGossipAndRPCPorts: false # the servers advertise their nodes' addresses
client:
  enabled: false     # client agents; they require TLS, a gossip key and a token
token: ""            # turns ACLs on; kept in the Secret RELEASE-consul-bootstrap-acl-token
dns:
  enabled: false     # the Service RELEASE-consul-dns
connectInject:
  enabled: false     # a stand-in that only sleeps
  replicas: 1
  disruptionBudget: {minAvailable: 0} # 0 leaves the budget to the chart
telemetry: false     # as server.extraConfig would
ui:
  enabled: true      # Consul 1.8 does not know the setting
global:
  domain: consul
  tls:
    enabled: false   # HTTPS only; each upgrade makes a new certificate for the servers
    enableAutoEncrypt: false # the servers issue the agents' certificates
    caCert: {secretName: "", secretKey: tls.crt}
    caKey: {secretName: "", secretKey: tls.key}
    serverAdditionalDNSSANs: []
    serverAdditionalIPSANs: []
  gossipEncryption:
    autoGenerate: false
    secretName: ""
    secretKey: key
