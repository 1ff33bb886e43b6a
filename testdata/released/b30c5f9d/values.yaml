# Every value of the chart is set, and most differ from their defaults.
global: {team: shop}
enabled: true
bootstrapUntil: "2020-01-01T00:00:00Z"
secretPrefix: own-secrets
checkSecrets: false
insecure: false
image: {repository: own.example/tidemark, tag: own-tag, pullPolicy: Always, pullSecrets: [own-pull]}
podSecurityContext: {runAsUser: 1001, runAsGroup: 1002, fsGroup: 1003}
voters:
  count: 5
  storage: 21Gi
  storageClass: own-class
  antiAffinity: preferred
  cpu: 701m
  memory: 3Gi
  extraArgs: [--log-format=json]
  podAnnotations: {note: own-voter-note}
  nodeSelector: {pool: own-voter-pool}
  tolerations: [{key: own-voter-taint, operator: Exists}]
replicas:
  count: 4
  autoscaling: {enabled: true, max: 13, cpuPercent: 61}
  cpu: 301m
  memory: 2Gi
  extraArgs: [--log-level=warning]
  podAnnotations: {note: own-replica-note}
  nodeSelector: {pool: own-replica-pool}
  tolerations: [{key: own-replica-taint, operator: Exists}]
backup: {claim: own-claim, schedule: "5 4 * * *", keep: 37, restore: own.backup}
