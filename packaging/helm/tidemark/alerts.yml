# Alert rules for Prometheus. docs/monitor.md has a section for each. They expect one job for each cluster.
# Prometheus must scrape the nodes at least every minute, which is its default.
groups:
  - name: tidemark
    rules:
      - alert: TidemarkNodeDown
        expr: up{job=~"tidemark.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus"
          manual: docs/monitor.md#tidemarknodedown

      # One sample may fall into an ordinary election, and Prometheus uses it until the next scrape. So this needs two.
      - alert: TidemarkNoLeader
        expr: >-
          tidemark_has_leader == 0
          and count_over_time(tidemark_has_leader[150s]) - sum_over_time(tidemark_has_leader[150s]) >= 2
          unless tidemark_removed == 1
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} knows no leader"
          manual: docs/monitor.md#tidemarknoleader

      # A node without data reports an empty id. After a recovery, a read replica has the old id until it has reloaded,
      # and a node that has just stopped counts until its next scrape.
      - alert: TidemarkTwoClusters
        expr: >-
          count by (job) (count by (job, cluster_id) (
            tidemark_info{cluster_id!=""} unless on (job, instance) tidemark_replica_has_copy
          )) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The nodes of {{ $labels.job }} belong to {{ $value }} different clusters"
          manual: docs/monitor.md#tidemarktwoclusters

      # increase() extrapolates, and so reports five elections as a little more than five.
      - alert: TidemarkFrequentElections
        expr: round(sum by (job) (increase(tidemark_elections_won_total[15m]))) > 5
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.job }} has had {{ printf "%.0f" $value }} elections in 15 minutes'
          manual: docs/monitor.md#tidemarkfrequentelections

      # A busy follower is always some entries behind. This one lacks what was committed 90 seconds ago. The offset
      # must be longer than the scrape interval, or both sides could come from the same scrape.
      - alert: TidemarkFollowerLags
        expr: tidemark_peer_match_index < on (job, instance) group_left () tidemark_commit_index offset 90s
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.peer }} is a minute or more behind its leader {{ $labels.instance }}"
          manual: docs/monitor.md#tidemarkfollowerlags

      - alert: TidemarkDiskFull
        expr: tidemark_disk_full == 1
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full"
          manual: docs/monitor.md#tidemarkdiskfull

      - alert: TidemarkDiskAlmostFull
        expr: >-
          tidemark_disk_free_bytes < 0.1 * tidemark_disk_size_bytes
          or tidemark_disk_free_bytes < 2 * tidemark_state_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ humanize1024 $value }}B of disk left"
          manual: docs/monitor.md#tidemarkdiskalmostfull

      - alert: TidemarkDataAlmostFull
        expr: tidemark_data_bytes / (tidemark_max_data_bytes > 0) > 0.9
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The data at {{ $labels.instance }} has {{ humanizePercentage $value }} of the cluster's limit"
          manual: docs/monitor.md#tidemarkdataalmostfull

      - alert: TidemarkMemoryAlmostFull
        expr: tidemark_data_bytes / (tidemark_data_capacity_bytes > 0) > 0.9
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The data at {{ $labels.instance }} has {{ humanizePercentage $value }} of what its memory holds"
          manual: docs/monitor.md#tidemarkmemoryalmostfull

      - alert: TidemarkSlowDisk
        expr: >-
          histogram_quantile(0.99, rate(tidemark_sync_seconds_bucket[5m])) > 0.5
          or tidemark_sync_pending_seconds > 5
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} takes {{ humanizeDuration $value }} for a sync"
          manual: docs/monitor.md#tidemarkslowdisk

      - alert: TidemarkStateDiverged
        expr: tidemark_diverged == 1
        labels: {severity: critical}
        annotations:
          summary: "The state of {{ $labels.instance }} may differ from that of the others, so it serves nothing"
          manual: docs/monitor.md#tidemarkstatediverged

      - alert: TidemarkRequestsFail
        expr: >-
          sum by (job, instance) (rate(tidemark_requests_total{type!="probe", outcome=~"unavailable|indefinite"}[5m]))
          / sum by (job, instance) (rate(tidemark_requests_total{type!="probe"}[5m])) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot serve {{ humanizePercentage $value }} of its requests"
          manual: docs/monitor.md#tidemarkrequestsfail

      - alert: TidemarkConnectionsNearLimit
        expr: tidemark_connections / tidemark_max_connections > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ humanizePercentage $value }} of the connections that it accepts"
          manual: docs/monitor.md#tidemarkconnectionsnearlimit

      - alert: TidemarkCertificateExpires
        expr: tidemark_certificate_expiring_seconds < 21 * 86400
        labels: {severity: warning}
        annotations:
          summary: 'A certificate for the {{ $labels.port }} of {{ $labels.instance }} has {{ humanizeDuration $value }} left'
          manual: docs/monitor.md#tidemarkcertificateexpires

      # A certificate and its key do not match for a moment while they are being replaced.
      - alert: TidemarkReloadFailed
        expr: tidemark_reload_failed == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a faulty file of certificates or access tokens"
          manual: docs/monitor.md#tidemarkreloadfailed

      # A replica has no age while it has no copy, or has never been fresh.
      - alert: TidemarkReplicaIsStale
        expr: tidemark_replica_has_copy unless tidemark_replica_age_seconds < 30
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The read replica {{ $labels.instance }} has no fresh copy"
          manual: docs/monitor.md#tidemarkreplicaisstale

      - alert: TidemarkReplicaReloads
        expr: round(increase(tidemark_replica_loads_total[1h])) > 3
        labels: {severity: warning}
        annotations:
          summary: 'The read replica {{ $labels.instance }} has loaded its keys {{ printf "%.0f" $value }} times in an hour'
          manual: docs/monitor.md#tidemarkreplicareloads

      # The systemd timer reports through node_exporter's textfile collector, and the chart's CronJob through
      # kube-state-metrics. A CronJob that has never succeeded counts from its creation.
      - alert: TidemarkBackupIsOld
        expr: >-
          time() - (
            tidemark_backup_last_success_timestamp_seconds
            or kube_cronjob_status_last_successful_time{cronjob=~".*tidemark.*-backup"}
            or kube_cronjob_created{cronjob=~".*tidemark.*-backup"}
          ) > 26 * 3600
        labels: {severity: warning}
        annotations:
          summary: "No backup of {{ or $labels.cronjob $labels.instance }} has succeeded for {{ humanizeDuration $value }}"
          manual: docs/monitor.md#tidemarkbackupisold

      # Foreign backups fail the chart's Job by its podFailurePolicy, a reason that kube-state-metrics leaves empty.
      # A failed Job stays listed, so it counts only until a later one succeeds.
      - alert: TidemarkForeignBackups
        expr: >-
          tidemark_backup_files{state!="good"} > 0
          or max by (namespace, cronjob) (label_replace(
            kube_job_created{job_name=~".*tidemark.*-backup-[0-9]+"}
            and on (namespace, job_name) kube_job_failed{condition="true"} == 1
            and on (namespace, job_name) kube_job_status_failed{reason=~"|PodFailurePolicy"} > 0,
            "cronjob", "$1", "job_name", "(.*)-[0-9]+"
          )) > max by (namespace, cronjob) (kube_cronjob_status_last_successful_time or kube_cronjob_created)
        labels: {severity: warning}
        annotations:
          summary: "{{ or $labels.cronjob $labels.instance }} has backups that are damaged or from another history"
          manual: docs/monitor.md#tidemarkforeignbackups
