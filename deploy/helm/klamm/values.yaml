# The values of the klamm chart; see docs/guides/kubernetes.md. Those marked "fixed" cannot change after the first
# installation. Secrets must be in the release's namespace.

image:
  repository: klamm # from `make images`
  tag: "" # default: the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: [] # names of Secrets

clusterDomain: cluster.local
region: us-east-1 # fixed
accountId: "123456789012" # fixed

# Each zone has a StatefulSet of nodes. Three zones keep a quorum while one pod restarts. The names and their order are
# fixed. In production, give each zone a nodeSelector such as {topology.kubernetes.io/zone: us-east-1a}.
zones:
  - name: us-east-1a
  - name: us-east-1b
  - name: us-east-1c

admin:
  # A Secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. By default, the chart generates one. Set this
  # with tools such as Argo CD, which run `helm template` and would generate a new key every time.
  existingSecret: ""

# Created by an installation or upgrade if no cluster has this name. Change it through the API afterwards: these
# values have no effect on an existing cluster.
firstCluster:
  name: "" # default: no cluster
  instanceType: kafka.t3.small
  brokersPerZone: 1
  volumeGiB: 10
  clientBroker: TLS # or TLS_PLAINTEXT, PLAINTEXT

# Topics (CLUSTER/TOPIC) and clusters that evictions and upgrades may make unavailable.
acceptUnavailable: []

nodes:
  perZone: 1
  # The limits are the node's capacity. In production, request as much.
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {cpu: 2, memory: 8Gi}
  storage: # fixed, but you can expand the claims
    size: 20Gi
    className: "" # default: the cluster's default class
  # How long a deleted pod keeps serving while the clusters cannot spare it.
  safeStopSeconds: 600
  # Each pod has its own range of 16 ports for each broker or controller that it can run. Both values are fixed.
  firstPort: 30100
  maxProcesses: 8
  # Each pod has a Service, whose name its brokers advertise.
  service:
    type: ClusterIP # NodePort or LoadBalancer admit clients from outside Kubernetes
    # The name that all clients use instead, where {pod} stands for the pod's name. LoadBalancer requires it.
    # NodePort defaults to the IP address of the pod's machine.
    host: ""
    annotations: {} # {pod} is replaced here too
    loadBalancerSourceRanges: []
  nodeSelector: {}
  tolerations: []
  affinity: {} # default: prefer separate machines and zones
  priorityClassName: ""
  podAnnotations: {}

controlPlane:
  replicas: 1 # more than one needs etcd
  etcd:
    endpoints: [] # of your own etcd, such as https://etcd-0.etcd:2379
    tlsSecret: "" # a Secret with the keys ca.crt, tls.crt and tls.key
    prefix: /klamm
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 1Gi}
  storage: # fixed, but you can expand the claims
    size: 8Gi
    className: ""
  service: # the API and the web console, on port 8443
    type: ClusterIP
    annotations: {}
    loadBalancerSourceRanges: []
  names: [] # more DNS names or IP addresses for the API's certificate
  # More keys of klammd.yaml, such as {read_records: true}. The chart refuses those that it sets itself.
  settings: {}
  secrets: [] # names of Secrets to mount at /secrets/NAME, for settings that name a file
  serviceAccountAnnotations: {}
  # These also apply to the guard and to the chart's Jobs.
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""
  podAnnotations: {}

# For tiered storage and Express brokers. Other keys of object_store go into controlPlane.settings.
objectStore:
  endpoint: ""
  bucket: ""
  region: us-east-1
  credentialsSecret: "" # a Secret whose key `credentials` has the format of ~/.aws/credentials
  caSecret: "" # a Secret with the key ca.crt; default: the public CAs

prometheus:
  enabled: false # stores a metrics token in a Secret, and enables the exporters of the first cluster
  scrapeConfigs: false # also creates ScrapeConfig objects for the Prometheus Operator
  labels: {} # of those objects

# Where the platform assigns IDs, as OpenShift does, set the three IDs to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
