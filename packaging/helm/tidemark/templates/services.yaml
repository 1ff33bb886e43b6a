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
  ports:
    - {name: client, port: 7411}
    - {name: peer, port: 7412}
{{- end }}
{{- $readers := empty .Values.replicas.count | ternary "voter" "replica" }}
---
apiVersion: v1
kind: Service
{{ include "tidemark.metadata" (list . $readers "-stale") }}
spec:
  # Without a majority no pod is ready, but each can still serve the reads that allow stale_if_error.
  publishNotReadyAddresses: true
  selector: {{ include "tidemark.labels" (list . $readers) }}
  {{- include "tidemark.serviceForClients" . | nindent 2 }}
{{- range $component, $suffix := $suffixes }}
---
apiVersion: v1
kind: Service
{{ include "tidemark.metadata" (list $ $component $suffix) }}
spec:
  selector: {{ include "tidemark.labels" (list $ $component) }}
  {{- include "tidemark.serviceForClients" $ | nindent 2 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "tidemark.metadata" (list $ $component $suffix) }}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {{ include "tidemark.labels" (list $ $component) }}}
{{- end }}
