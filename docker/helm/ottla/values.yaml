# The defaults give three nodes that are both broker and controller, with mutual TLS between them.
# Clients in the release's namespace connect in plaintext. See docs/kubernetes.md.

# Prefix of all object names. The default is the release's name, with "-ottla" added unless it contains "ottla".
fullnameOverride: ""
clusterDomain: cluster.local
# Labels for all objects.
commonLabels: {}

image:
  repository: ottla/ottla
  # The default is the chart's appVersion.
  tag: ""
  # sha256:…, used instead of the tag.
  digest: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# Pod N has node.id N.
brokers:
  # Lowering this decommissions the brokers first. Changing it restarts no pod.
  replicas: 3
  storage:
    # An upgrade alone cannot change these. To raise the size, see "Enlarge the volumes" in docs/kubernetes.md.
    size: 20Gi
    # The default is the cluster's default class.
    className: ""
  # The memory budget for requests is a quarter of the memory limit. The page cache gets what is left.
  resources:
    requests: {cpu: 500m, memory: 2Gi}
    limits: {memory: 2Gi}
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  # The default spreads the pods over nodes and zones as far as possible.
  topologySpreadConstraints: []
  priorityClassName: ""

controllers:
  # false: the first brokers are also the controllers. true: the controllers have their own StatefulSet, in which
  # pod N has node.id 1000 + N. Cannot be changed after the installation.
  dedicated: false
  # Can be changed after the installation only for dedicated controllers.
  replicas: 3
  # The remaining keys apply only to dedicated controllers.
  storage:
    size: 5Gi
    className: ""
  resources:
    requests: {cpu: 100m, memory: 512Mi}
    limits: {memory: 512Mi}
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  topologySpreadConstraints: []
  priorityClassName: ""

# Further Kafka configuration keys for all nodes, such as log.retention.hours: 72. A change restarts the pods one by one.
# A hook checks their values first. With three or more brokers, the chart sets default.replication.factor=3 and min.insync.replicas=2.
config: {}

listeners:
  # For clients inside the Kubernetes cluster, on port 9092.
  internal:
    # Serve the certificate in tls.secretName.
    tls: false
    # none, scram (SCRAM-SHA-512) or mtls.
    authentication: none
  # For clients outside, through one Service per broker and one for bootstrapping.
  external:
    enabled: false
    # LoadBalancer or NodePort.
    type: LoadBalancer
    tls: true
    authentication: scram
    # The port of the load balancers.
    port: 9094
    # The host that each broker advertises, such as kafka-{id}.example.com. The default is the address of the
    # broker's load balancer, or of its Kubernetes node.
    advertisedHost: ""
    # NodePort: the bootstrap Service gets this port, and broker N this port + 1 + N. With 0, Kubernetes chooses.
    firstNodePort: 0
    # NodePort: the first of these address types that the node has is advertised.
    nodeAddressTypes: [ExternalDNS, ExternalIP, InternalIP]
    # Annotations of the Services. {id} stands for the broker's id, or for "bootstrap".
    annotations: {}
    loadBalancerClass: ""
    loadBalancerSourceRanges: []
    externalTrafficPolicy: Cluster

# If the internal listener has no authentication, or tls.interNode is off, a NetworkPolicy closes the unsecured ports to other namespaces.
networkPolicy:
  # The default is true for a new release. An upgrade keeps what the release had.
  enabled: null
  # Further clients, in the syntax of a NetworkPolicy:
  #   - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}
  from: []

# Secrets have tls.crt, tls.key and ca.crt, as cert-manager writes them. A renewal needs no restart.
tls:
  # The certificate of the listeners that have tls: true. Client certificates are checked against its ca.crt.
  secretName: ""
  # Another certificate for the external listener.
  externalSecretName: ""
  # Mutual TLS for replication and the controllers. Switching it on or off needs a restart of all pods at once.
  interNode:
    enabled: true
    # By default, a hook creates the Secret NAME-inter-node once, with a CA of its own.
    secretName: ""
    # The certificate's subject, which is a super user. A client with this subject becomes User:client:SUBJECT.
    subject: CN=ottla-node

# SCRAM users, which a hook creates or updates after each install and upgrade:
#   - name: alice
#     secretName: alice-kafka
#     secretKey: password       # the default
users: []

authorization:
  # Deny whatever no ACL allows.
  enabled: false
  # Principals such as User:admin.
  superUsers: []

# Sets broker.rack from a label of the pod's Kubernetes node. Creates a ClusterRole that can get nodes.
rack:
  enabled: false
  nodeLabel: topology.kubernetes.io/zone

console:
  enabled: true
  # false: reachable only with kubectl port-forward. true: also on port 9645 of the Service and of each pod.
  remote: false
  # Further host names under which browsers open a remote console, such as that of an Ingress.
  hostNames: []
  readOnly: false
  # Addresses or CIDR ranges of reverse proxies.
  trustedProxies: []

# The schema registry, on port 8081, with the TLS and authentication of the internal listener. With scram but no TLS it stays on
# loopback. To let it take passwords in clear, set ottla.registry.listener: ":8081" in `config`.
registry:
  enabled: true

# The HTTP API for records and jobs, on port 8082, under the same rules; its key in `config` is ottla.rest.listener. It is off if the
# internal listener has mtls.
rest:
  enabled: true

tieredStorage:
  # Such as s3://BUCKET/PREFIX?region=eu-central-1. Empty disables tiered storage.
  url: ""
  # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. For a role, use serviceAccount.annotations instead.
  secretName: ""

# Both need the Prometheus Operator. The ServiceMonitor scrapes with the token that a hook creates once, in the Secret NAME-metrics.
metrics:
  serviceMonitor:
    enabled: false
    interval: 30s
    labels: {}
  prometheusRule:
    enabled: false
    labels: {}

shutdown:
  # How long a pod that is being deleted waits until it is safe to stop. After that it stops anyway.
  safeToStopSeconds: 120
  # Further time to hand over leadership and flush.
  graceSeconds: 60

podDisruptionBudget:
  enabled: true

scaleDown:
  # How long the hook waits for the decommission. Give helm a longer --timeout.
  timeoutSeconds: 3600
  # Replication rate for the moves, such as 50MB. The default is that of "ottla broker decommission".
  throttle: ""
  # Rejects any other scale-down, such as kubectl scale. Creates a cluster-wide ValidatingAdmissionPolicy on
  # Kubernetes 1.30 or later.
  admissionPolicy: true

# The Jobs that run before and after an install or upgrade. They use the brokers' nodeSelector and tolerations.
hooks:
  # For example, to keep a service mesh from adding a sidecar.
  podAnnotations: {}
  resources:
    requests: {cpu: 50m, memory: 64Mi}
    limits: {memory: 256Mi}

# The nodes' service account.
serviceAccount:
  annotations: {}

# On OpenShift, set runAsUser, runAsGroup and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

# For all nodes, in the syntax of a pod. A key in `config` can refer to a variable as ${env:NAME}.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
