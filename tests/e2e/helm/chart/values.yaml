server:
  disruptionBudget: {enabled: true, maxUnavailable: 1} # a single server always gets 0
  storage: 1Gi       # of each claim
  image: ""          # Consul and busybox are enough
  replicas: 3        # also bootstrap_expect, and so a part of the pods' checksum
  updatePartition: 0 # above 0, only pods from this ordinal on get a new template
  logLevel: info     # a setting to change
  resources: {}
  exposeGossipAndRPCPorts: false # the servers advertise their nodes' addresses
  ports: {serflan: {port: 8301}}
  bootstrapExpect: 0 # 0 means replicas
  storageClass: ""
  extraConfig: "{}"
  affinity: ""       # YAML in a string, like the next value
  annotations: ""
client:
  enabled: false     # client agents; they require TLS, a gossip key and a token
  exposeGossipPorts: false
  join: []
  dataDirectoryHostPath: ""
  affinity: ""       # YAML in a string, like the next two
  annotations: ""
  updateStrategy: ""
shiftGossipAndRPCPorts: false # moves 8300 to 8304 into the namespace's block of host ports
startMemory: ""      # such as 120M: a server needs this much to start, as if it had that much data
tlsInitCleanup: false # `helm uninstall` deletes the CA and the servers' certificate, as HashiCorp's chart always does
token: ""            # turns ACLs on; kept in the Secret RELEASE-consul-bootstrap-acl-token
aclJob:              # ACLs that a job bootstraps, and a controller that needs the job's token; an alternative to `token`
  image: ""          # a shell and curl; turns ACLs on
  enabled: true      # if false, nothing bootstraps the ACLs
  hook: ""           # the job's hook events; if empty, the job is an object of the release
  note: ""           # changes the job's pod template
dns:
  enabled: false     # the Service RELEASE-consul-dns
connectInject:
  enabled: false     # a stand-in that injects nothing
  replicas: 1
  disruptionBudget: {minAvailable: 0} # 0 leaves the budget to the chart
telemetry: false     # as server.extraConfig would
ui:
  enabled: true      # Consul 1.8 does not know the setting
global:
  image: ""          # of all pods but the servers; server.image if empty
  domain: consul
  acls:
    manageSystemACLs: false # with a token: the ACL hook creates an auth method, and the injector logs in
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
