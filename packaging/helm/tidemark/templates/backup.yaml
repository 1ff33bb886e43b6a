{{- if .Values.backup.claim -}}
apiVersion: batch/v1
kind: CronJob
{{ include "tidemark.metadata" (list . "backup" "-backup") }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      # A Job that hangs would block all later ones.
      activeDeadlineSeconds: 3000
      # The backup is good, but the volume has foreign ones. alerts.yml recognizes this kind of failure.
      podFailurePolicy:
        rules:
          - {action: FailJob, onExitCodes: {operator: In, values: [5]}}
      template:
        metadata:
          labels: {{ include "tidemark.podLabels" (list . "backup" .Values.voters) }}
        spec:
          {{- include "tidemark.pod" (list . .Values.voters) | nindent 10 }}
          restartPolicy: Never
          containers:
            # Checking a backup loads its data, so this needs the memory of a voter.
            - name: backup
              {{- include "tidemark.container" (list . .Values.voters) | nindent 14 }}
              command: [tidemark, backup]
              args: [/backups, --keep, {{ int .Values.backup.keep | quote }}, --fail-on-foreign]
              env:
                {{- include "tidemark.adminEnv" . | nindent 16 }}
              volumeMounts:
                - {name: backups, mountPath: /backups}
                - {name: secrets, mountPath: /etc/tidemark, readOnly: true}
          volumes:
            {{- include "tidemark.secretsVolume" (list . "backup") | nindent 12 }}
            - name: backups
              persistentVolumeClaim: {claimName: {{ quote .Values.backup.claim }}}
{{- end }}
