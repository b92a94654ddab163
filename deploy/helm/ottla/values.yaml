# docs/operating/kubernetes.md explains the chart.

image:
  # Required: where you have pushed the image of the Dockerfile, such as registry.example.com/ottla.
  repository: ''
  # Default: the appVersion of the chart.
  tag: ''
  pullPolicy: IfNotPresent
  # Names of secrets.
  pullSecrets: []

# Nodes. Each is a broker, and its id is the number of its pod.
replicas: 3
# The first so many nodes are also controllers: 1, 3 or 5. It cannot change after the installation.
controllers: 3
# Refuses an upgrade or a rollback that changes `controllers` or the name, or that removes a node
# with partitions. A Job checks what helm cannot see.
checkChanges: true

# Name of the StatefulSet, and the start of all other names. Default: RELEASE-ottla.
fullnameOverride: ''
clusterDomain: cluster.local
# Use '::' if pods have only IPv6 addresses.
listenAddress: 0.0.0.0
ports:
  client: 9092
  controller: 9093
  internal: 9094
  metrics: 9308

tls:
  # A secret with tls.crt, tls.key and ca.crt turns TLS on, for clients and between nodes.
  secretName: ''
  # An entry of that secret with the key and the certificate together, such as tls-combined.pem of
  # cert-manager. It is read again when it is renewed; tls.crt and tls.key only at a start.
  combinedKey: ''

sasl:
  # A secret turns on SASL, for clients and between nodes.
  # Its entries:
  #   users          NAME:PASSWORD,NAME:PASSWORD
  #   node-password  with which the nodes log in to each other; without comma, " and \
  secretName: ''
  # The nodes accept the passwords in all these entries, and log in with the first.
  nodePasswords: [node-password]
  # Offered to clients.
  mechanisms: [SCRAM-SHA-512, SCRAM-SHA-256, PLAIN]
  # With ACLs, only these users may do what no ACL allows.
  acls: true
  superUsers: [admin]

# A listener for clients outside Kubernetes, with a Service for each node. It has the TLS settings,
# users and ACLs of the listener for clients.
external:
  enabled: false
  # LoadBalancer or NodePort
  type: LoadBalancer
  # Required: the name by which clients reach a node, such as kafka-{id}.example.com.
  host: ''
  port: 9095
  # With NodePort, a node has this port plus its id on every machine.
  firstNodePort: 30090
  # Of each Service. {id} stands for the node here too.
  annotations: {}
  # Further fields of each Service, such as loadBalancerSourceRanges.
  serviceSpec: {}
  # Allows the listener without `tls` or without `sasl`.
  allowInsecure: false

# They share the TLS settings, users and ACLs of the listener for clients.
services:
  registry:
    enabled: false
    port: 8081
  console:
    enabled: false
    port: 8080
  http:
    enabled: false
    port: 8082
  # Needs the image of `docker build --target sql`, and memory for the queries.
  sql:
    enabled: false
    port: 8084
  # Each connector is a process. Allow its hosts and secrets with ottla.connect.allowed.* in `config`.
  connect:
    enabled: false
    port: 8083
  # Without `sasl`, these three need ottla.gateways.allow.anonymous: true in `config`.
  kinesis:
    enabled: false
    port: 4567
  pubsub:
    enabled: false
    port: 8085
  mqtt:
    enabled: false
    port: 1883

# Further keys of the broker, such as log.retention.hours: 72. They go into a ConfigMap, so set
# passwords through extraEnv.
config: {}
# trace, debug, info, warn or error
logLevel: info
extraEnv: []
# Volumes of the pod, and where the node mounts them.
extraVolumes: []
extraVolumeMounts: []

serviceAccount:
  create: false
  # Default: the name of the StatefulSet with `create`, and otherwise the namespace's default.
  name: ''
  # With `create`; such as eks.amazonaws.com/role-arn, for the role that may use a bucket.
  annotations: {}

# Makes the zone of a pod's machine its broker.rack, and spreads the pods over the zones. It needs a
# serviceAccount, which gets a ClusterRole to read the machine's labels.
racks:
  enabled: false
  machineLabel: topology.kubernetes.io/zone

storage:
  # For each node. Kubernetes lets a StatefulSet change neither of the two.
  size: 20Gi
  # Default: that of the cluster.
  className: ''

# One core does the work of a node. What it does not use of its memory serves as page cache.
# A node sizes its budgets by the limit: docs/operating/deploying.md says what each size holds.
# Without services, request and limit can be as low as 256Mi.
resources:
  requests:
    cpu: 500m
    memory: 512Mi
  limits:
    memory: 2Gi

# required: each node on another machine; preferred: as far as there are machines; none.
podAntiAffinity: preferred
nodeAffinity: {}
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
priorityClassName: ''
podLabels: {}
podAnnotations: {}

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

# For handing over leadership, completing the bucket (ottla.remote.stop.timeout.ms, 20 s by
# default), and writing everything to disk.
terminationGracePeriodSeconds: 120
# With services, a node goes on for this long, until no new HTTP connections are sent to it.
shutdownDelaySeconds: 5

podDisruptionBudget:
  enabled: true

# These two need the Prometheus Operator. The labels are those by which your Prometheus selects.
serviceMonitor:
  enabled: false
  interval: 30s
  # Further fields of its endpoint. With ottla.metrics.listener: scheme, tlsConfig and basicAuth.
  endpoint: {}
  labels: {}
prometheusRule:
  enabled: false
  # A group whose oldest unread record is older raises an alert.
  lagSeconds: 300
  labels: {}
