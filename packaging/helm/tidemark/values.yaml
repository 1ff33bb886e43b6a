# docs/containers.md explains how to install, upgrade and restore.

# Required. Voters without data may bootstrap a new cluster until this time, such as "2030-01-31T12:00:00Z". Choose a
# time shortly after the installation, and keep it in all upgrades.
bootstrapUntil: ""

# Required. The pods mount the Secrets PREFIX-peer, PREFIX-client, PREFIX-ca and PREFIX-tokens, which you create.
secretPrefix: ""
# Set this to false if the Secrets appear only after the installation, for example from a parent chart.
checkSecrets: true
# Turns off TLS and access tokens, and needs no Secrets. Whoever can reach the pods may then do everything.
insecure: false

# A Service balances only new connections. So HTTP clients are asked to reconnect after at most this time, and added
# pods get their share of the requests. 0s turns this off.
maxConnectionAge: 30s

image:
  repository: localhost/tidemark
  tag: ""  # by default, the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []  # names of Secrets

# On OpenShift, which assigns the ids itself, set the three ids to null.
podSecurityContext:
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  runAsNonRoot: true
  seccompProfile: {type: RuntimeDefault}

voters:
  count: 3  # an odd number, which only the recipe in the manual can change later
  storage: 8Gi
  storageClass: ""
  antiAffinity: required  # "preferred" lets voters share a machine, which suits only a trial
  cpu: 500m  # the request; there is no limit
  memory: 1Gi  # the request and the limit: three times the data, plus 160 MiB (docs/limits.md)
  extraArgs: []  # for `tidemark-node serve`, such as --log-format=json
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []
  # POD:CLUSTER_ID, only while you follow "Recover from one surviving volume" in the manual.
  survivor: ""

# Read replicas, which have no vote and no volume.
replicas:
  count: 2
  autoscaling:
    enabled: false  # scales between count and max
    max: 8
    cpuPercent: 70
  cpu: 250m
  memory: ""  # by default voters.memory, because a replica holds all data that the voters admit
  extraArgs: []  # for `tidemark-node replica`
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []

backup:
  # The name of a PersistentVolumeClaim of yours. Setting it turns scheduled backups on.
  claim: ""
  schedule: "17 * * * *"
  keep: 48
  # "latest", or the name of a file on the claim. The voters then bootstrap a cluster only from that backup.
  restore: ""
