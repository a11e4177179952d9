# Required. Build deploy/Dockerfile and push it to your registry: registry.example.com/ottla:0.7.0.
image: ""
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# Each pod is a node, and its number is its node id. To lower it, drain nodes and set forceRevision.
replicas: 3
# A broker uses about one core. Each further one adds 1000 to the id and 10 to the ports. Raise resources with it.
# To lower it, drain brokers and set forceRevision.
brokersPerPod: 1
# The first pods are also controllers. Their number cannot change later.
controllers: 3
# Settings with Kafka's names, such as log.retention.hours: 72.
# The chart decides ids and roles. These add to its own: super.users, config.providers, ottla.http.allowed.hosts,
# listeners, listener.security.protocol.map and advertised.listeners, in which $(POD_NAME) is the name of the pod.
# ottla.balancer.enable is true, unless the release was installed with a chart before 0.3.0.
settings: {}

security:
  # TLS, SCRAM and ACLs. With false, every pod of the Kubernetes cluster may do everything. It cannot change later.
  enabled: true
  # Your Secret with the key "password", for the user admin of a new cluster. Empty: the chart creates one.
  adminSecret: ""
  # Your Secret with "tls-combined.pem" (key and certificate) and "ca.crt". Empty: the chart creates one.
  tlsSecret: ""
  # The subject of that certificate.
  nodeSubject: CN=ottla-node
  certificateDays: 825
  # More host names for a certificate that the chart creates, such as "*.kafka.example.com".
  certificateHosts: []

storage:
  # An upgrade alone cannot change the size. docs/operate/kubernetes.md has the steps.
  size: 20Gi
  # It cannot change later.
  className: ""

racks:
  # This label of the pod's machine becomes broker.rack. Reading it needs a ClusterRole. Empty: no racks.
  nodeLabel: topology.kubernetes.io/zone

http:
  # Opens the HTTP API, the schema registry and the console on port 8082 of the Service.
  enabled: false

metrics:
  # Needs the Prometheus Operator. Without it, the pods have prometheus.io annotations.
  podMonitor: false
  podMonitorLabels: {}

# An upgrade is refused if it removes brokers or a retention setting, or while a pod is not ready, unless this is the
# number of the new revision. The refusal names it.
forceRevision: 0
# Before a pod stops, it waits at most this long until all replicas are in sync.
inSyncWaitSeconds: 300
clusterDomain: cluster.local
resources:
  requests: { cpu: 500m, memory: 2Gi }
  limits: { memory: 2Gi }
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
# Such as eks.amazonaws.com/role-arn, for the bucket of tiered storage.
serviceAccountAnnotations: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
env: []
volumes: []
volumeMounts: []
