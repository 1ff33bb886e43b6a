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
{{- $readers := empty .Values.replicas.count | ternary "voter" "replica" }}
---
apiVersion: v1
kind: Service
{{ include "tidemark.metadata" (list . $readers "-stale") }}
spec:
  # Without a majority no pod is ready, but each can still serve the reads that allow stale_if_error.
  publishNotReadyAddresses: true
  selector: {{ include "tidemark.labels" (list . $readers) }}
  ports:
    - {name: http, port: 7410, appProtocol: {{ empty .Values.insecure | ternary "https" "http" }}}
    - {name: client, port: 7411}
{{- range $component, $suffix := dict "voter" "" "replica" "-replicas" }}
---
apiVersion: v1
kind: Service
{{ include "tidemark.metadata" (list $ $component $suffix) }}
spec:
  selector: {{ include "tidemark.labels" (list $ $component) }}
  ports:
    - {name: http, port: 7410, appProtocol: {{ empty $.Values.insecure | ternary "https" "http" }}}
    - {name: client, port: 7411}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "tidemark.metadata" (list $ $component $suffix) }}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {{ include "tidemark.labels" (list $ $component) }}}
{{- end }}
