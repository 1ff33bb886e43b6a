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
{{- range list $name (print $name "-replicas") (print $name "-stale") -}}
{{- $host := print . "." $.Release.Namespace -}}
{{ . }},{{ $host }},{{ $host }}.svc,{{ $host }}.svc.cluster.local,
{{- end -}}
{{ include "tidemark.peers" . }}
{{- end }}

{{/* Takes the root and a component. These are also the selectors, which cannot change. */}}
{{- define "tidemark.labels" -}}
{{ dict "app.kubernetes.io/name" "tidemark" "app.kubernetes.io/instance" (first .).Release.Name
        "app.kubernetes.io/component" (last .) | toJson }}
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
securityContext: {{ toJson (first .).Values.podSecurityContext }}
{{- range $key, $value := pick (last .) "nodeSelector" "tolerations" }}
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
{{- $memory := (last .).memory | default (first .).Values.voters.memory -}}
image: {{ print $image.repository ":" ($image.tag | default (first .).Chart.AppVersion) | quote }}
imagePullPolicy: {{ $image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
resources:
  requests: {cpu: {{ quote (last .).cpu }}, memory: {{ $memory }}}
  limits: {memory: {{ $memory }}}
{{- end }}

{{/* Takes a quantity such as 1.5Gi. */}}
{{- define "tidemark.bytes" -}}
{{- $units := dict "" 1 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 -}}
{{ mulf (regexFind "^[0-9.]+" .) (get $units (regexFind "[A-Za-z]*$" .)) | int64 }}
{{- end }}

{{/* Is not empty if the voters' memory guard admits more data than the replicas can hold. */}}
{{- define "tidemark.outgrowsReplicas" -}}
{{- with .Values -}}
{{- $limited := or (toJson .voters.extraArgs | contains "--memory-guard") (toJson .replicas.extraArgs | contains "--prefix") -}}
{{- if and .replicas.count .replicas.memory (not $limited) -}}
{{- if lt (include "tidemark.bytes" .replicas.memory | int64) (include "tidemark.bytes" .voters.memory | int64) -}}
The voters ({{ .voters.memory }}) admit more data than fits into replicas.memory ({{ .replicas.memory }}).
Put --memory-guard={{ .replicas.memory }}B into voters.extraArgs, or give the replicas the voters' memory:
  --set replicas.memory=
{{- end -}}
{{- end -}}
{{- end -}}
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
{{- end }}

{{/* Lets the program `tidemark` reach the voters without any flag. */}}
{{- define "tidemark.adminEnv" -}}
- {name: TIDEMARK_CONNECT, value: {{ include "tidemark.peers" . }}}
{{- if not .Values.insecure }}
- {name: TIDEMARK_CA, value: /etc/tidemark/ca/client-ca.pem}
- {name: TIDEMARK_TOKEN_FILE, value: /etc/tidemark/tokens/admin.token}
{{- end }}
{{- end }}

{{/* The Secrets and keys that each component gets. */}}
{{- define "tidemark.secretKeys" -}}
voter:
  peer: [tls.crt, tls.key]
  client: [tls.crt, tls.key]
  ca: [peer-ca.pem, client-ca.pem]
  tokens: [tokens, admin.token]
replica: {client: [tls.crt, tls.key], ca: [client-ca.pem], tokens: [tokens, replica.token]}
backup: {ca: [client-ca.pem], tokens: [admin.token]}
{{- end }}

{{/* Takes the root and a component. Mount it whole, because a subPath never gets a renewed Secret. */}}
{{- define "tidemark.secretsVolume" -}}
{{- $values := (first .).Values -}}
- name: secrets
  {{- if $values.insecure }}
  emptyDir: {}
  {{- else }}
  projected:
    sources:
      {{- range $secret, $keys := get (include "tidemark.secretKeys" . | fromYaml) (last .) }}
      - secret:
          name: {{ $values.secretPrefix }}-{{ $secret }}
          items:
            {{- range $keys }}
            - {key: {{ . }}, path: {{ $secret }}/{{ . }}}
            {{- end }}
      {{- end }}
  {{- end }}
{{- end }}

{{- define "tidemark.createSecrets" -}}
{{- $prefix := .Values.secretPrefix | default (include "tidemark.name" .) -}}
{{- $create := print "kubectl -n " .Release.Namespace " create secret" }}
  tidemark-node certs certs 'voter={{ include "tidemark.hosts" . }},*.{{ include "tidemark.peers" . }}'
  (umask 077; tidemark-node token tokens admin admin >admin.token)
  (umask 077; tidemark-node token tokens replica write >replica.token)
  {{ $create }} tls {{ $prefix }}-peer --cert=certs/voter.pem --key=certs/voter.key
  {{ $create }} tls {{ $prefix }}-client --cert=certs/voter-client.pem --key=certs/voter-client.key
  {{ $create }} generic {{ $prefix }}-ca --from-file=certs/peer-ca.pem,certs/client-ca.pem
  {{ $create }} generic {{ $prefix }}-tokens --from-file=tokens,admin.token,replica.token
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
