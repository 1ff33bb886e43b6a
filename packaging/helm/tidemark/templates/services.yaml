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
