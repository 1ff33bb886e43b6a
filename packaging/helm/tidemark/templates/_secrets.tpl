{{/* The Secrets and keys that each component gets. */}}
{{- define "tidemark.secretKeys" -}}
{{- if .Values.voters.count }}
voter:
  peer: [tls.crt, tls.key]
  client: [tls.crt, tls.key]
  ca: [peer-ca.pem, client-ca.pem]
  tokens: [tokens, admin.token]
backup: {ca: [client-ca.pem], tokens: [admin.token]}
{{- end }}
replica: {client: [tls.crt, tls.key], ca: [client-ca.pem], tokens: [tokens, replica.token]}
{{- if (.Values.podMonitor).enabled }}
monitor: {ca: [client-ca.pem], tokens: [monitor.token]}
{{- end }}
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
      {{- range $secret, $keys := get (include "tidemark.secretKeys" (first .) | fromYaml) (last .) }}
      - secret:
          name: {{ include "tidemark.secretPrefix" (first $) }}-{{ $secret }}
          items:
            {{- range $keys }}
            - {key: {{ . }}, path: {{ $secret }}/{{ . }}}
            {{- end }}
      {{- end }}
  {{- end }}
{{- end }}

{{- define "tidemark.createSecrets" -}}
{{- $prefix := include "tidemark.secretPrefix" . -}}
{{- $create := print "kubectl -n " .Release.Namespace " create secret" }}
  tidemark-node certs certs 'voter={{ include "tidemark.hosts" . }},*.{{ include "tidemark.peers" . }}'
  {{- range $id, $rights := include "tidemark.ownTokens" . | fromYaml }}
  (umask 077; tidemark-node token tokens {{ $id }} {{ $rights }} >{{ $id }}.token)
  {{- end }}
  {{ $create }} tls {{ $prefix }}-peer --cert=certs/voter.pem --key=certs/voter.key
  {{ $create }} tls {{ $prefix }}-client --cert=certs/voter-client.pem --key=certs/voter-client.key
  {{ $create }} generic {{ $prefix }}-ca --from-file=certs/peer-ca.pem,certs/client-ca.pem
  {{ $create }} generic {{ $prefix }}-tokens --from-file=tokens,admin.token,replica.token,monitor.token
{{- end }}

{{/* For a release without voters. It needs the CA and the access tokens of the cluster that it follows. */}}
{{- define "tidemark.createReplicaSecrets" -}}
{{- $prefix := include "tidemark.secretPrefix" . -}}
{{- $create := print "kubectl -n " .Release.Namespace " create secret" -}}
Run these lines in the folder that has the certificates and access tokens of the cluster in replicas.from:
  tidemark-node certs certs 'replicas={{ include "tidemark.hosts" . }}'
  {{ $create }} tls {{ $prefix }}-client --cert=certs/replicas-client.pem --key=certs/replicas-client.key
  {{ $create }} generic {{ $prefix }}-ca --from-file=certs/client-ca.pem
  {{ $create }} generic {{ $prefix }}-tokens --from-file=tokens,replica.token{{ if (.Values.podMonitor).enabled }},monitor.token{{ end }}
{{- end }}

{{- define "tidemark.secretPrefix" -}}
{{ .Values.secretPrefix | default (include "tidemark.name" .) }}
{{- end }}

{{/* Helm cannot put a URI into a certificate, so a generated one has a host name. */}}
{{- define "tidemark.peerCertName" -}}
{{ if .Values.secretPrefix }}{{ .Values.peerCertName | default "tidemark:node/voter" }}{{ else }}tidemark-voter{{ end }}
{{- end }}

{{/* The rights of the chart's own access tokens. Any right allows /metrics, so Prometheus gets an unused prefix. */}}
{{- define "tidemark.ownTokens" -}}
{admin: admin, replica: write, monitor: "read:tidemark-monitor/"}
{{- end }}

{{/* Is not empty if generating Secrets could replace the keys that pods and applications use. */}}
{{- define "tidemark.whyNotGenerate" -}}
{{- $name := include "tidemark.name" . -}}
{{- $missing := list -}}
{{- $foreign := list -}}
{{- range list "peer" "client" "ca" "tokens" -}}
  {{- $secret := lookup "v1" "Secret" $.Release.Namespace (print $name "-" .) -}}
  {{- if not $secret -}}
    {{- $missing = append $missing (print $name "-" .) -}}
  {{- else if not (dig "metadata" "annotations" "tidemark/generated" "" $secret) -}}
    {{- $foreign = append $foreign (print $name "-" .) -}}
  {{- end -}}
{{- end -}}
{{- if not .Values.voters.count -}}
A cluster elsewhere would not accept generated Secrets. {{ include "tidemark.createReplicaSecrets" . }}
Then name them:
  --set secretPrefix={{ $name }}
{{- else if not (include "tidemark.connected" .) -}}
The chart cannot see your cluster, as with `helm template` or Argo CD, so it would generate other keys each time.
If this is a dry run of `helm install` or `helm upgrade`, use --dry-run=server.
Otherwise create the four Secrets yourself, unless they exist:{{ include "tidemark.createSecrets" . }}
Then name them:
  --set secretPrefix={{ $name }}
{{- else if $foreign -}}
The chart has not generated {{ join ", " $foreign }}. To use your own Secrets:
  --set secretPrefix={{ $name }}
{{- else if and $missing .Release.IsUpgrade -}}
Secrets are missing: {{ join ", " $missing }}. New keys would lock out the running pods and applications.
If the release had secretPrefix or insecure, keep that value. If generated Secrets were deleted, bring them back:
  helm -n {{ .Release.Namespace }} rollback {{ .Release.Name }} {{ sub .Release.Revision 1 }}
{{- else if and $missing (lt (len $missing) 4) -}}
Secrets are missing: {{ join ", " $missing }}. To get new certificates and access tokens, delete the others:
  kubectl -n {{ .Release.Namespace }} delete secret --ignore-not-found {{ $name }}-{peer,client,ca,tokens}
{{- end -}}
{{- end }}
