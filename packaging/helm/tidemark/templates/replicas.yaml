{{- $labels := include "tidemark.labels" (list . "replica") }}
{{- $replicas := .Values.replicas -}}
apiVersion: apps/v1
kind: Deployment
{{ include "tidemark.metadata" (list . "replica" "-replicas") }}
spec:
  {{- if not $replicas.autoscaling.enabled }}
  replicas: {{ $replicas.count }}
  {{- else }}
  {{- with lookup "apps/v1" "Deployment" .Release.Namespace (print (include "tidemark.name" .) "-replicas") }}
  {{- /*
  An upgrade that drops this field resets it to one, unless Helm uses server-side apply and no longer owns the field.
  From then on it is left out, because a rollback would conflict with the autoscaler.
  */}}
  {{- $handedOver := false }}
  {{- range .metadata.managedFields }}
    {{- if and (eq .manager "helm") (eq .operation "Apply") }}
      {{- $handedOver = not (hasKey (dig "fieldsV1" "f:spec" dict .) "f:replicas") }}
    {{- end }}
  {{- end }}
  {{- if not $handedOver }}
  replicas: {{ .spec.replicas | default $replicas.count }}
  {{- end }}
  {{- end }}
  {{- end }}
  # Many clusters cache DNS answers for 30 s. A faster rollout could replace all addresses that a client knows.
  minReadySeconds: 30
  strategy: {rollingUpdate: {maxUnavailable: 0}}
  selector: {matchLabels: {{ $labels }}}
  template:
    metadata:
      labels: {{ include "tidemark.podLabels" (list . "replica" $replicas) }}
      annotations: {{ toJson $replicas.podAnnotations }}
    spec:
      {{- include "tidemark.pod" (list . $replicas) | nindent 6 }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {{ $labels }}}}
            {{- if .Values.trafficDistribution }}
            - weight: 100
              podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {{ $labels }}}}
            {{- end }}
      containers:
        - name: tidemark
          {{- include "tidemark.container" (list . $replicas) | nindent 10 }}
          command: [tidemark-node, replica]
          args:
            - --id=$(POD_NAME)
            - {{ print "--from=" (join "," $replicas.from | default (include "tidemark.peers" .)) | quote }}
            {{- include "tidemark.listenArgs" . | nindent 12 }}
            {{- if not .Values.insecure }}
            - --ca=/etc/tidemark/ca/client-ca.pem
            - --token-file=/etc/tidemark/tokens/replica.token
            {{- end }}
            {{- range $replicas.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            {{- include "tidemark.serverEnv" . | nindent 12 }}
          ports:
            - {name: http, containerPort: 7410}
            - {name: client, containerPort: 7411}
          {{- include "tidemark.probes" (list . "/readyz") | nindent 10 }}
          volumeMounts:
            - {name: secrets, mountPath: /etc/tidemark, readOnly: true}
      volumes:
        {{- include "tidemark.secretsVolume" (list . "replica") | nindent 8 }}
{{- if $replicas.autoscaling.enabled }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
{{ include "tidemark.metadata" (list . "replica" "-replicas") }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: {{ include "tidemark.name" . }}-replicas}
  minReplicas: {{ $replicas.count }}
  maxReplicas: {{ $replicas.autoscaling.max }}
  metrics:
    - type: Resource
      resource: {name: cpu, target: {type: Utilization, averageUtilization: {{ $replicas.autoscaling.cpuPercent }}}}
{{- end }}
