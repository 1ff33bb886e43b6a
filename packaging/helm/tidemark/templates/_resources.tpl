{{/* Takes a quantity such as 1.5Gi. */}}
{{- define "tidemark.bytes" -}}
{{- $units := dict "" 1 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 -}}
{{ mulf (regexFind "^[0-9.]+" .) (get $units (regexFind "[A-Za-z]*$" .)) | int64 }}
{{- end }}

{{/* Takes a quantity such as 500m or 1.5. */}}
{{- define "tidemark.millicores" -}}
{{ mulf (toString . | trimSuffix "m") (toString . | hasSuffix "m" | ternary 1 1000) | int64 }}
{{- end }}

{{/* Takes the root, and .Values.voters or .Values.replicas. A request above the default limit raises that limit. */}}
{{- define "tidemark.memoryLimit" -}}
{{- $resources := (last .).resources | default dict -}}
{{- $limit := or (last .).memory (include "tidemark.memoryLimit" (list (first .) (first .).Values.voters)) -}}
{{- with ($resources.requests).memory -}}
  {{- if gt (include "tidemark.bytes" . | int64) (include "tidemark.bytes" $limit | int64) }}{{ $limit = . }}{{ end -}}
{{- end -}}
{{ ($resources.limits).memory | default $limit }}
{{- end }}

{{/* Takes the same. A limit below the default request lowers that request. */}}
{{- define "tidemark.resources" -}}
{{- $resources := (last .).resources | default dict -}}
{{- $memory := include "tidemark.memoryLimit" . -}}
{{- $cpu := (last .).cpu -}}
{{- with ($resources.limits).cpu -}}
  {{- if lt (include "tidemark.millicores" . | int64) (include "tidemark.millicores" $cpu | int64) }}{{ $cpu = . }}{{ end -}}
{{- end -}}
{{- $defaults := dict "requests" (dict "cpu" (toString $cpu) "memory" $memory) "limits" (dict "memory" $memory) -}}
{{ mergeOverwrite $defaults $resources | toJson }}
{{- end }}

{{/* Is not empty if the voters' memory guard admits more data than the replicas can hold. */}}
{{- define "tidemark.outgrowsReplicas" -}}
{{- $voters := include "tidemark.memoryLimit" (list . .Values.voters) -}}
{{- $replicas := include "tidemark.memoryLimit" (list . .Values.replicas) -}}
{{- with .Values -}}
{{- $limited := or (toJson .voters.extraArgs | contains "--memory-guard") (toJson .replicas.extraArgs | contains "--prefix") -}}
{{- if and .voters.count .replicas.count (not $limited) -}}
{{- if lt (include "tidemark.bytes" $replicas | int64) (include "tidemark.bytes" $voters | int64) -}}
The voters ({{ $voters }}) admit more data than fits into the replicas' memory ({{ $replicas }}).
Put --memory-guard={{ $replicas }}B into voters.extraArgs, or give the replicas the voters' memory:
  --set replicas.{{ if ((.replicas.resources).limits).memory }}resources.limits.memory={{ $voters }}{{ else }}memory={{ end }}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end }}
