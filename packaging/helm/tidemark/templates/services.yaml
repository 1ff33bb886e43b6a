{{- $suffixes := dict "replica" "-replicas" }}
{{- if .Values.voters.count }}
{{- $_ := set $suffixes "voter" "" }}
apiVersion: v1
kind: Service
{{ include "tidemark.metadata" (list . "voter" "-peers") }}
spec:
  clusterIP: None
  # Voters must find each other before they can become ready.
  publishNotReadyAddresses: true
  selector: {{ include "tidemark.labels" (list . "voter") }}
  {{- include "tidemark.portsForClients" . | nindent 2 }}
    - {name: peer, port: 7412}
{{- end }}
---
apiVersion: v1
kind: Service
{{ include "tidemark.metadata" (list . "server" "-all") }}
spec:
  clusterIP: None
  # Tidemark's clients check the health of each address themselves, and need this name to resolve even when no pod is
  # ready.
  publishNotReadyAddresses: true
  selector: {{ include "tidemark.serverLabels" . }}
  {{- include "tidemark.portsForClients" . | nindent 2 }}
{{- $readers := empty .Values.replicas.count | ternary "voter" "replica" }}
---
apiVersion: v1
kind: Service
{{ include "tidemark.metadata" (list . $readers "-stale") }}
spec:
  # Without a majority no pod is ready, but each can still serve the reads that allow stale_if_error.
  # This Service has no trafficDistribution: all pods count as ready here, so clients would be kept on a broken pod
  # in their own zone.
  publishNotReadyAddresses: true
  selector: {{ include "tidemark.labels" (list . $readers) }}
  {{- include "tidemark.portsForClients" . | nindent 2 }}
{{- range $component, $suffix := $suffixes }}
---
apiVersion: v1
kind: Service
{{ include "tidemark.metadata" (list $ $component $suffix) }}
spec:
  selector: {{ include "tidemark.labels" (list $ $component) }}
  {{- include "tidemark.portsForClients" $ | nindent 2 }}
  {{- with $.Values.trafficDistribution }}
  trafficDistribution: {{ . }}
  {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "tidemark.metadata" (list $ $component $suffix) }}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {{ include "tidemark.labels" (list $ $component) }}}
{{- end }}
