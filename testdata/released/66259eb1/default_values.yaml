# docs/containers.md explains how to install, upgrade and restore.

# Required. Voters without data may bootstrap a new cluster until this time, such as "2030-01-31T12:00:00Z". Choose a
# time shortly after the installation, and keep it in all upgrades.
bootstrapUntil: ""

# The rights of your applications, such as {shop: "write:shop/,read:flags/"}. The chart generates an access token for
# each name. To revoke a token, remove its name or set its rights to "".
accessTokens: {}

# By default, the chart generates certificates and access tokens. With a prefix, the pods mount your own Secrets
# PREFIX-peer, PREFIX-client, PREFIX-ca and PREFIX-tokens instead. `helm template` and Argo CD need this.
secretPrefix: ""
# The URI or host name in your certificate PREFIX-peer. One that the chart has generated has tidemark-voter.
peerCertName: tidemark:node/voter
# Set this to false if your Secrets appear only after the installation, for example from a parent chart.
checkSecrets: true
# Turns off TLS and access tokens, and needs no Secrets. Whoever can reach the pods may then do everything.
insecure: false

# A Service balances only new connections. So HTTP clients are asked to reconnect after at most this time, and added
# pods get their share of the requests. 0s turns this off.
maxConnectionAge: 30s

# A fixed limit on each pod's client connections. With 0, the limit is 10000, or less with TLS while memory is short.
maxConnections: 0

# If set, the voters' and replicas' Services prefer pods near the client, and the replicas are spread over the zones.
# The values are PreferClose (Kubernetes 1.31), and PreferSameZone or PreferSameNode (1.35).
trafficDistribution: ""

image:
  repository: localhost/tidemark
  tag: ""  # by default the chart's appVersion, so that a newer chart then needs a newer image
  pullPolicy: IfNotPresent
  pullSecrets: []  # names of Secrets

# Leaves out the three ids below, because OpenShift assigns them itself.
openShift: false
podSecurityContext:
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  runAsNonRoot: true
  seccompProfile: {type: RuntimeDefault}

voters:
  count: 3  # an odd number, which only the recipe in the manual can change later; 0 with replicas.from
  storage: 8Gi
  storageClass: ""
  antiAffinity: required  # "preferred" lets voters share a machine, which suits only a trial
  cpu: 500m  # the CPU request
  memory: 1Gi  # request and limit, at least 256Mi; allow 1.5 times the data, plus 160 MiB (docs/limits.md)
  resources: {}  # overrides cpu and memory, or adds to them, as in {limits: {cpu: 2}}
  extraArgs: []  # for `tidemark-node serve`, such as ["--log-format=json", "--prefer-leader=tidemark-0,tidemark-1"]
  podLabels: {}
  podAnnotations: {}
  priorityClassName: ""
  nodeSelector: {}
  tolerations: []
  # POD:CLUSTER_ID, only while you follow "Recover from one surviving volume" in the manual.
  survivor: ""

# Read replicas, which have no vote and no volume.
replicas:
  count: 2
  # With voters.count=0: the nodes or replicas of a cluster elsewhere, as HOST or HOST:PORT, in the order of preference.
  from: []
  autoscaling:
    enabled: false  # scales between count and max
    max: 8
    cpuPercent: 70
  cpu: 250m
  memory: ""  # by default the voters' limit, because a replica holds all data that the voters admit
  resources: {}
  extraArgs: []  # for `tidemark-node replica`
  podLabels: {}
  podAnnotations: {}
  priorityClassName: ""
  nodeSelector: {}
  tolerations: []

# A backup's pod has the resources, podLabels, priorityClassName, nodeSelector and tolerations of the voters.
backup:
  # The name of a PersistentVolumeClaim of yours. Setting it turns scheduled backups on.
  claim: ""
  schedule: "17 * * * *"
  keep: 48
  # "latest", or the name of a file on the claim. The voters then bootstrap a cluster only from that backup.
  restore: ""

# These two need the Prometheus Operator. Give them the labels that your Prometheus selects.
podMonitor:
  enabled: false
  labels: {}
prometheusRule:
  enabled: false
  labels: {}
