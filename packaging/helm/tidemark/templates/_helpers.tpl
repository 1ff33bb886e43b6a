{{/*
No value changes the name, because another name means other volumes. A CronJob's name may have 52 characters, which
leaves 45. The hash keeps long names apart. The alerts find the CronJob by the word "tidemark".
*/}}
{{- define "tidemark.name" -}}
{{- $name := contains "tidemark" .Release.Name | ternary .Release.Name (print .Release.Name "-tidemark") -}}
{{- if gt (len $name) 45 }}{{ trunc 27 $name }}-{{ sha256sum $name | trunc 8 }}-tidemark{{ else }}{{ $name }}{{ end -}}
{{- end }}

{{/* The headless Service. The pods' DNS search path supplies the cluster's domain. */}}
{{- define "tidemark.peers" -}}
{{ include "tidemark.name" . }}-peers.{{ .Release.Namespace }}.svc
{{- end }}

{{/* The names by which clients call the Services. */}}
{{- define "tidemark.hosts" -}}
{{- $name := include "tidemark.name" . -}}
{{- range list $name (print $name "-replicas") (print $name "-stale") (print $name "-all") -}}
{{- $host := print . "." $.Release.Namespace -}}
{{ . }},{{ $host }},{{ $host }}.svc,{{ $host }}.svc.cluster.local,
{{- end -}}
{{ include "tidemark.peers" . }}
{{- end }}

{{- define "tidemark.portsForClients" -}}
ports:
  - {name: http, port: 7410, appProtocol: {{ empty .Values.insecure | ternary "https" "http" }}}
  - {name: client, port: 7411}
{{- end }}

{{/* Takes the root and a component. These are also the selectors, which cannot change. */}}
{{- define "tidemark.labels" -}}
{{ dict "app.kubernetes.io/name" "tidemark" "app.kubernetes.io/instance" (first .).Release.Name
        "app.kubernetes.io/component" (last .) | toJson }}
{{- end }}

{{/* Labels that select the voter and replica pods, but not the backup pods. */}}
{{- define "tidemark.serverLabels" -}}
{{ dict "app.kubernetes.io/name" "tidemark" "app.kubernetes.io/instance" .Release.Name "tidemark/server" "true" | toJson }}
{{- end }}

{{/* Takes the root, a component, and .Values.voters or .Values.replicas. */}}
{{- define "tidemark.podLabels" -}}
{{- $labels := include "tidemark.labels" (initial .) | fromJson }}
{{- if ne (index . 1) "backup" }}
  {{- $labels = merge $labels (include "tidemark.serverLabels" (first .) | fromJson) }}
{{- end -}}
{{ merge $labels ((last .).podLabels | default dict) | toJson }}
{{- end }}

{{/* Takes the root, a component, and the suffix of the name. */}}
{{- define "tidemark.metadata" -}}
metadata:
  name: {{ include "tidemark.name" (first .) }}{{ last . }}
  namespace: {{ (first .).Release.Namespace | quote }}
  labels: {{ include "tidemark.labels" (initial .) }}
{{- end }}

{{/* Takes the root, and .Values.voters or .Values.replicas. */}}
{{- define "tidemark.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- $context := (first .).Values.podSecurityContext }}
{{- if (first .).Values.openShift }}
  {{- $context = omit $context "runAsUser" "runAsGroup" "fsGroup" }}
{{- end }}
securityContext: {{ toJson $context }}
{{- range $key, $value := pick (last .) "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- with (first .).Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Takes the same. */}}
{{- define "tidemark.container" -}}
{{- $image := (first .).Values.image -}}
image: {{ print $image.repository ":" ($image.tag | default (first .).Chart.AppVersion) | quote }}
imagePullPolicy: {{ $image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
resources: {{ include "tidemark.resources" . }}
{{- end }}

{{/* Takes the root and the path for readiness. */}}
{{- define "tidemark.probes" -}}
{{- $scheme := empty (first .).Values.insecure | ternary "HTTPS" "HTTP" -}}
startupProbe:
  httpGet: {path: /livez, port: http, scheme: {{ $scheme }}}
  periodSeconds: 2
  timeoutSeconds: 5
  failureThreshold: 300
livenessProbe:
  httpGet: {path: /livez, port: http, scheme: {{ $scheme }}}
  timeoutSeconds: 5
  failureThreshold: 6
readinessProbe:
  httpGet: {path: {{ last . | quote }}, port: http, scheme: {{ $scheme }}}
  periodSeconds: 2
  timeoutSeconds: 5
# Services keep sending new connections to a stopping pod for a moment.
lifecycle: {preStop: {sleep: {seconds: 5}}}
{{- end }}

{{- define "tidemark.listenArgs" -}}
- --client-listen=0.0.0.0:7411
- --http-listen=0.0.0.0:7410
{{- if .Values.insecure }}
- --insecure-network
- --http-hosts={{ include "tidemark.hosts" . }}
{{- else }}
- --client-cert=/etc/tidemark/client/tls.crt
- --client-key=/etc/tidemark/client/tls.key
- --tokens=/etc/tidemark/tokens/tokens
{{- end }}
{{- end }}

{{/*
The age is a variable, so that extraArgs can override it, and an older image still starts. It needs a default here too,
because --reuse-values ignores new values.
*/}}
{{- define "tidemark.serverEnv" -}}
- {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
- {name: TIDEMARK_HTTP_MAX_CONNECTION_AGE_MS, value: {{ .Values.maxConnectionAge | default "30s" | quote }}}
{{- with .Values.maxConnections }}
- {name: TIDEMARK_MAX_CONNECTIONS, value: {{ int . | quote }}}
{{- end }}
{{- end }}

{{/* Lets the program `tidemark` reach the voters without any flag. */}}
{{- define "tidemark.adminEnv" -}}
- {name: TIDEMARK_CONNECT, value: {{ include "tidemark.peers" . }}}
{{- if not .Values.insecure }}
- {name: TIDEMARK_CA, value: /etc/tidemark/ca/client-ca.pem}
- {name: TIDEMARK_TOKEN_FILE, value: /etc/tidemark/tokens/admin.token}
{{- end }}
{{- end }}

{{/*
Is empty under `helm template`, where `lookup` finds nothing. Every namespace has this ConfigMap, but ours may not exist
yet.
*/}}
{{- define "tidemark.connected" -}}
{{ if or (lookup "v1" "ConfigMap" .Release.Namespace "kube-root-ca.crt") (lookup "v1" "Namespace" "" "default") }}true{{ end }}
{{- end }}

{{- define "tidemark.bootstrapUntil" -}}
{{ .Values.bootstrapUntil | default "" | replace " " "T" }}
{{- end }}

{{- define "tidemark.fixedValues" -}}
tidemark/bootstrapUntil: {{ include "tidemark.bootstrapUntil" . | quote }}
tidemark/voters.count: {{ quote .Values.voters.count }}
tidemark/voters.storage: {{ quote .Values.voters.storage }}
tidemark/voters.storageClass: {{ quote .Values.voters.storageClass }}
{{- end }}
