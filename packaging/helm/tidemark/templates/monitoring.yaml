{{- $name := include "tidemark.name" . }}
{{- $labels := include "tidemark.labels" (list . "monitoring") | fromJson }}
{{- if (.Values.podMonitor).enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ merge dict (.Values.podMonitor.labels | default dict) $labels | toJson }}
spec:
  selector:
    matchLabels: {{ omit $labels "app.kubernetes.io/component" | toJson }}
    matchExpressions:
      - {key: app.kubernetes.io/component, operator: In, values: [voter, replica]}
  podMetricsEndpoints:
    - port: http
      interval: 30s
      {{- if not .Values.insecure }}
      scheme: https
      tlsConfig:
        serverName: {{ $name }}
        ca: {secret: {name: {{ include "tidemark.secretPrefix" . }}-ca, key: client-ca.pem}}
      authorization:
        credentials: {name: {{ include "tidemark.secretPrefix" . }}-tokens, key: monitor.token}
      {{- end }}
      relabelings:
        # The alerts expect one job for each cluster, with a name that begins with "tidemark".
        - {action: replace, targetLabel: job, replacement: tidemark/{{ .Release.Namespace }}/{{ $name }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
{{- if (.Values.prometheusRule).enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ merge dict (.Values.prometheusRule.labels | default dict) $labels | toJson }}
spec:
  {{- .Files.Get "alerts.yml" | nindent 2 }}
{{- end }}
