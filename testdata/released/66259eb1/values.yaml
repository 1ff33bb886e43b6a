# Every value of the chart is set, and most differ from their defaults.
global: {team: shop}
enabled: true
bootstrapUntil: "2020-01-01T00:00:00Z"
accessTokens: {}
secretPrefix: own-secrets
peerCertName: own-peer-name
checkSecrets: false
insecure: false
maxConnectionAge: 47s
maxConnections: 4321
trafficDistribution: PreferClose
image: {repository: own.example/tidemark, tag: own-tag, pullPolicy: Always, pullSecrets: [own-pull]}
openShift: false
podSecurityContext: {runAsUser: 1001, runAsGroup: 1002, fsGroup: 1003}
voters:
  count: 5
  storage: 21Gi
  storageClass: own-class
  antiAffinity: preferred
  cpu: 701m
  memory: 3Gi
  resources: {limits: {cpu: 1701m}}
  extraArgs: [--log-format=json]
  podLabels: {team: own-voter-label}
  podAnnotations: {note: own-voter-note}
  priorityClassName: own-voter-priority
  nodeSelector: {pool: own-voter-pool}
  tolerations: [{key: own-voter-taint, operator: Exists}]
  survivor: ""
replicas:
  count: 4
  from: []
  autoscaling: {enabled: true, max: 13, cpuPercent: 61}
  cpu: 301m
  memory: 2Gi
  resources: {limits: {cpu: 1301m}}
  extraArgs: [--log-level=warning]
  podLabels: {team: own-replica-label}
  podAnnotations: {note: own-replica-note}
  priorityClassName: own-replica-priority
  nodeSelector: {pool: own-replica-pool}
  tolerations: [{key: own-replica-taint, operator: Exists}]
backup: {claim: own-claim, schedule: "5 4 * * *", keep: 37, restore: own.backup}
podMonitor: {enabled: true, labels: {release: own-monitor-label}}
prometheusRule: {enabled: true, labels: {release: own-rule-label}}
