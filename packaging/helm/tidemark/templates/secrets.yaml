{{- /* Generates what does not exist yet, and repeats the rest. checks.yaml refuses the cases where that is unsafe. */}}
{{- if not (or .Values.insecure .Values.secretPrefix) }}
{{- $name := include "tidemark.name" . }}
{{- $secrets := dict }}
{{- range list "peer" "client" "ca" "tokens" }}
  {{- $_ := set $secrets . ((lookup "v1" "Secret" $.Release.Namespace (print $name "-" .)).data | default dict) }}
{{- end }}

{{- if not $secrets.ca }}
  {{- /* Nothing renews these, so they last ten years. */}}
  {{- $hosts := print (include "tidemark.hosts" .) ",*." (include "tidemark.peers" .) ",localhost" | splitList "," }}
  {{- range $use, $names := dict "peer" (list (include "tidemark.peerCertName" .)) "client" $hosts }}
    {{- $ca := genCAWithKey (print $name " chart " $use " CA") 3650 (genPrivateKey "ecdsa") }}
    {{- $cert := genSignedCertWithKey $name nil (toJson $names | fromJsonArray) 3650 $ca (genPrivateKey "ecdsa") }}
    {{- $_ := set $secrets $use (dict "tls.crt" (b64enc $cert.Cert) "tls.key" (b64enc $cert.Key)) }}
    {{- $_ := set $secrets.ca (print $use "-ca.pem") (b64enc $ca.Cert) }}
  {{- end }}
{{- end }}

{{- $tokens := dict }}
{{- $file := "" }}
{{- range $id, $rights := merge (include "tidemark.ownTokens" . | fromYaml) (.Values.accessTokens | default dict) }}
  {{- if $rights }}
    {{- $key := print $id ".token" }}
    {{- $token := get $secrets.tokens $key | b64dec | trim | default (print $id "." (randBytes 32 | sha256sum)) }}
    {{- $_ := set $tokens $key (b64enc $token) }}
    {{- $file = print $file $id " " $rights " " (trimPrefix (print $id ".") $token | sha256sum) "\n" }}
  {{- end }}
{{- end }}
{{- $_ := set $secrets "tokens" (set $tokens "tokens" (b64enc $file)) }}

{{- range $suffix, $data := $secrets }}
---
apiVersion: v1
kind: Secret
{{ include "tidemark.metadata" (list $ "credentials" (print "-" $suffix)) }}
  annotations: {helm.sh/resource-policy: keep, tidemark/generated: "true"}
type: {{ hasKey $data "tls.key" | ternary "kubernetes.io/tls" "Opaque" }}
data: {{ toJson $data }}
{{- end }}
{{- end }}
