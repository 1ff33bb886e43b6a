{{- if .Values.voters.count }}
{{- $name := include "tidemark.name" . }}
{{- $peers := include "tidemark.peers" . }}
{{- $labels := include "tidemark.labels" (list . "voter") }}
{{- $voters := .Values.voters }}
{{- $cluster := list }}
{{- range until (int $voters.count) }}
  {{- $cluster = append $cluster (printf "%s-%d=%s-%d.%s:7412" $name . $name . $peers) }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
{{ include "tidemark.metadata" (list . "voter" "") }}
spec:
  {{- with $voters.survivor }}
  # The survivor runs alone, because each voter with old data would force a cluster of its own.
  replicas: 1
  ordinals: {start: {{ splitList ":" . | first | splitList "-" | last | atoi }}}
  {{- else }}
  replicas: {{ $voters.count }}
  {{- end }}
  serviceName: {{ $name }}-peers
  # No voter is ready without a quorum, so none may wait for another.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector: {matchLabels: {{ $labels }}}
  template:
    metadata:
      labels: {{ include "tidemark.podLabels" (list . "voter" $voters) }}
      annotations: {{ toJson $voters.podAnnotations }}
    spec:
      {{- include "tidemark.pod" (list . $voters) | nindent 6 }}
      affinity:
        podAntiAffinity:
          {{- if eq $voters.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {{ $labels }}}}
          {{- end }}
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
            - weight: 100
              podAffinityTerm: {topologyKey: {{ . }}, labelSelector: {matchLabels: {{ $labels }}}}
            {{- end }}
      {{- with .Values.backup.restore }}
      # If this fails, the node does not start, and so cannot bootstrap an empty cluster.
      initContainers:
        - name: restore
          {{- include "tidemark.container" (list $ $voters) | nindent 10 }}
          command: [tidemark-node, restore]
          args:
            - {{ eq . "latest" | ternary "/backups" (print "/backups/" .) | quote }}
            - --id=$(POD_NAME)
            - --data-dir=/data
            - --if-empty
            - --bootstrap-until={{ include "tidemark.bootstrapUntil" $ }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: backups, mountPath: /backups, readOnly: true}
      {{- end }}
      containers:
        - name: tidemark
          {{- include "tidemark.container" (list . $voters) | nindent 10 }}
          command: [tidemark-node, serve]
          args:
            - --id=$(POD_NAME)
            - --data-dir=/data
            - --cluster={{ join "," $cluster }}
            - --bootstrap-until={{ include "tidemark.bootstrapUntil" . }}
            {{- with $voters.survivor }}
            - --force-new-cluster={{ splitList ":" . | last }}
            {{- end }}
            - --advertise-client=$(POD_NAME).{{ $peers }}:7411
            - --peer-listen=0.0.0.0:7412
            {{- include "tidemark.listenArgs" . | nindent 12 }}
            {{- if not .Values.insecure }}
            - --peer-cert=/etc/tidemark/peer/tls.crt
            - --peer-key=/etc/tidemark/peer/tls.key
            - --peer-ca=/etc/tidemark/ca/peer-ca.pem
            - --peer-cert-name={{ include "tidemark.peerCertName" . }}
            {{- end }}
            {{- range $voters.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            {{- include "tidemark.serverEnv" . | nindent 12 }}
            {{- include "tidemark.adminEnv" . | nindent 12 }}
          ports:
            - {name: http, containerPort: 7410}
            - {name: client, containerPort: 7411}
            - {name: peer, containerPort: 7412}
          {{- include "tidemark.probes" (list . "/readyz?member=true") | nindent 10 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secrets, mountPath: /etc/tidemark, readOnly: true}
      volumes:
        {{- include "tidemark.secretsVolume" (list . "voter") | nindent 8 }}
        {{- if .Values.backup.restore }}
        - name: backups
          persistentVolumeClaim: {claimName: {{ quote .Values.backup.claim }}}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        # The API server refuses any change here. That guards these values even where the chart cannot look them up.
        annotations:
          {{- include "tidemark.fixedValues" . | nindent 10 }}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ $voters.storage }}}}
        {{- with $voters.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
{{- end }}
