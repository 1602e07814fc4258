# The image that deploy/docker/Dockerfile makes.
image:
  repository: ringraft
  tag: "" # the chart's version. Put a number such as "1.10" in quotes
  pullPolicy: IfNotPresent
  pullSecrets: []

# Number of nodes. If you lower it, a Job first drains and removes the last ones. 0 only stops the cluster.
nodes: 3
scaleDown:
  enabled: null # when Helm sees more pods than nodes. true runs the Job before each upgrade, and false never
  timeoutSeconds: 240 # the drain is then cancelled. Keep Helm's --timeout a minute longer
  deleteVolumes: true # of the removed nodes. A pod with such a volume cannot join again
# Number of nodes that form the new cluster. Others join it. Set it to 0 once the cluster has formed: then
# empty nodes can never form another one. Change it in no other way.
initialNodes: 3
# Replicas of each group, and groups. They count only when the cluster forms.
replicas: 3
groups: null # 1 if all nodes hold all data, otherwise 4. With maxBytes always 4
# How many replicas of each group hold its keys in memory, a majority at least. It counts only when the cluster forms.
memoryCopies: null # all
# The contents can be computed again: writes wait for no disk, and after a power cut of most nodes, the cluster serves again by itself,
# empty. It counts only when the cluster forms.
cache: false
# Store all strings compressed. A change applies to the cluster when the first pod restarts.
compress: false
# How long a master may be silent before it is replaced, such as 3s. Raise it if pods stall. A crashed one is replaced at once.
downAfter: null # 500ms, and up to 2.5s after repeated stalls
# The hash of a new cluster: redis or xxhash. Do not change it later.
slots: "" # redis; an existing cluster keeps its own

# One more pod that votes and is a Sentinel, but holds no keys in memory. Its volume is as large as a node's.
# With initialNodes: 2 and nodes: 2, it forms the new cluster with them. With any other initialNodes, it joins.
witness:
  enabled: false
  resources:
    requests: {cpu: 500m}
    limits: {memory: 256Mi}
  # It gets the nodes' environment without their memory, and then these variables.
  environment: {}
  # By default those of the nodes.
  nodeSelector: null
  tolerations: null
  affinity: null

certs:
  # The chart makes a CA in the Secret NAME-ca-key, and each pod issues its certificate when it starts.
  # Clients find ca.crt in the Secret NAME-ca-cert.
  generate: false
  # More DNS names in the certificates of generate and certManager, such as that of a load balancer.
  hosts: []
  # Your own Secret with the certificates: ca.crt, and POD.crt and POD.key for each pod. By default NAME-certs.
  # The notes of the chart show how to make it.
  secret: ""
  # cert-manager issues and renews them instead, and also the certificate of the first user.
  certManager:
    enabled: false
    # By default the chart creates a CA. Another issuer must sign for this cluster alone, and must fill in ca.crt.
    issuerRef: {} # {name: ringraft, kind: Issuer}
# Use no certificates. Nothing is then encrypted, and the nodes trust the network between them.
insecure: false
# Without a password or users in these values, choose: false lets everybody in. true asks for a certificate, or for a user from elsewhere.
protectedMode: null

# A Secret with the password of the default user, as with requirepass in Redis.
password:
  generate: null # the chart makes the Secret if it is missing, by default as NAME-password. true at an install without another login
  secret: ""
  key: password

# TLS on the ports for Redis and Sentinel clients.
redisTLS:
  enabled: null # on if there are certificates. false needs a password
  secret: "" # an existing Secret with tls.crt and tls.key, in place of the node's certificate
  minVersion: "" # "1.2" for old clients

# Users of the cluster. The first one must be an administrator.
# They log in with their certificates, or with a password from a Secret.
# An upgrade changes only the fields that are named here, and resets those that you have deleted here.
#   - {name: ops, may: admin}
#   - {name: shop, writes: "shop:", reads: "prices:", may: scan, password: {secret: shop, key: password}}
#   - {name: batch, reads: "shop:", maxConnections: 20, maxMemory: 64MiB, maxRate: 500, maxScriptMs: 100, off: true}
users: []
# Remove the users that were listed above, and no longer are.
pruneUsers: false
# Secret with ca.crt, tls.crt and tls.key of the first user, if there is no password. By default NAME-admin.
adminSecret: ""

# Each node answers as a Redis Sentinel on port 26379, and appears as one Redis. Clients in cluster mode need false, or redisCluster.
sentinel:
  enabled: null # true for a new install; an upgrade keeps what the release has
  name: mymaster # or a list, such as [sessions, jobs]

# Port 7000, which sends Redis Cluster clients to the leader of each key.
redisCluster:
  enabled: false
  # How many ports, from 7000 on. With more than 1, each replica of a group gets its own, and clients can read from followers.
  # A node needs one for each group that it holds. Choose 16 for a new cluster.
  ports: 1

storage:
  size: "" # five times the memory limit; an upgrade keeps what the release has. Set it for "helm template"
  className: "" # that of the cluster

# What "helm template" and Argo CD cannot see of a release. docs/reference/kubernetes.md has the steps.
helmTemplate:
  createSecrets: false # renders new Secrets for certs.generate and password.generate. Never store true: each run makes other ones
  selectorExcludesWitness: false # true if the selector of the installed StatefulSet has matchExpressions

# Continuous backups. They are off until the cluster gets a location. Removing it changes nothing: none turns them off.
archive:
  location: "" # s3://bucket/prefix, perhaps with ?endpoint=https://host&region=name
  keep: "" # 7d
  maxBytes: ""
  recipient: "" # a public age key, or a list of them, to which the archive is encrypted
  # An existing Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. All its keys become variables of the nodes.
  secret: ""
  # A new cluster restores the latest state of its predecessor before it serves.
  restore: false
  # An existing Secret with the private key in "key", for the recovery Job. With restore, the nodes get it too.
  identitySecret: ""

jobs:
  # Of the Jobs that apply the users and drain nodes.
  resources: {} # {requests: {cpu: 100m, memory: 128Mi}, limits: {cpu: 1, memory: 128Mi}}
  # More variables of all Jobs, such as RINGRAFT_USER and RINGRAFT_SECRET if the values name no administrator.
  environment: {}

# A Job for undo, history and snapshot restore, with memory of its own. Render it with "helm template", see docs/reference/kubernetes.md.
recovery:
  args: [] # [undo, "jobs:", --to, before-flush, --dry-run]
  resources: {} # those of a node

# The chart passes the memory limit, or else the request, as --memory. By default the request equals the limit.
resources:
  requests: {cpu: "1"}
  limits: {memory: 3Gi}
# The limits of a new cluster follow from that memory. If yours has a fixed max-bytes, give it here to be warned of too little memory.
maxBytes: ""

# A pod that is told to stop keeps running while a group would lose its majority without it, for this time less 30 s for the handover.
terminationGracePeriodSeconds: 86400

# The pause between two pods of a rolling restart. Keep it above the time for which DNS has a pod's old address, usually 30 s.
minReadySeconds: 35

# The DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local

zones:
  # Replicas of a group are in different zones. The zone of a node is this label of its pod. Kubernetes
  # copies it from the machine since version 1.35. Without the label there are no zones, and replicas only avoid
  # sharing a machine. RINGRAFT_ZONE in environment replaces the label.
  label: topology.kubernetes.io/zone

# Where leaders belong: Redis's replica-priority by the name of a pod or a zone. The default is 100. Sound nodes with the lowest
# number lead, and a node with 0 leads only while no other can.
#   replicaPriorities: {eu-west-1a: 10, ringraft-2: 0}
replicaPriorities: {}

# More flags of "ringraft server", and other variables:
#   RINGRAFT_MAXMEMORY_POLICY: volatile-lru
#   AWS_SECRET_ACCESS_KEY: {valueFrom: {secretKeyRef: {name: s3, key: secret}}}
environment: {}
envFrom: []

# The Service for clients.
service:
  type: "" # ClusterIP
  annotations: {}
  loadBalancerSourceRanges: []

# Only the nodes may then reach each other's peer port. Both lists are the "from" of a NetworkPolicy.
networkPolicy:
  enabled: false
  clients: [] # by default all pods of the namespace
  monitoring: [] # for metrics and the dashboard; the same default

serviceMonitor:
  enabled: false # needs the Prometheus operator
  labels: {}
  # More fields of the endpoint, for example basicAuth. A generated password is used by default.
  endpoint: {}

# The alerts of deploy/prometheus/alerts.yaml. They cover all releases that one Prometheus scrapes, so enable them once.
prometheusRule:
  enabled: false # needs the Prometheus operator
  labels: {}

# Of the nodes and the recovery Job, for a role that may use the archive's bucket.
serviceAccountName: ""
podLabels: {}

# Each entry gets maxSkew: 1, nodeTaintsPolicy: Honor and the pods' labelSelector, unless it has its own. By default:
#   - {topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule}
#   - {topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway}
topologySpreadConstraints: null
nodeSelector: {}
tolerations: []
podAnnotations: {}
affinity: {}
priorityClassName: ""
extraVolumes: []
extraVolumeMounts: []
