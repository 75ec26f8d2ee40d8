# Alert rules for Prometheus: rule_files in prometheus.yml. `promtool check rules alerts.yml` looks them over.
groups:
  - name: roundel
    rules:
      - alert: RoundelRequestsFail
        expr: |
          sum(rate(roundel_requests_total{status=~"5.."}[2m])) / sum(rate(roundel_requests_total[2m])) > 0.05
            and sum(rate(roundel_requests_total[2m])) > 0.1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests fail"
          description: "`roundel status` says why, and what to do."

      - alert: RoundelBackendDown
        expr: roundel_backend_up == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Backend {{ $labels.pool }}/{{ $labels.backend }} is down"
          description: "Its requests go to the others of the pool. `roundel health` shows what the health checks found."

      - alert: RoundelPoolDown
        expr: sum by (pool) (roundel_backend_up) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "No backend of pool {{ $labels.pool }} is up"
          description: "Start one of them: requests come back to it by themselves."

      - alert: RoundelShardWithoutPrimary
        expr: max by (shard) (roundel_shard_primary) == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Shard {{ $labels.shard }} takes no writes"
          description: "`roundel status` says which members are missing. If storage was lost: docs/disaster-recovery.md."

      - alert: RoundelCacheBypassed
        expr: increase(roundel_cache_bypassed_total[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "Requests bypass the cache"
          description: "A shard is unavailable or the memory budget is full, so the origins get more load. `roundel status` says which."

      - alert: RoundelLoadShed
        expr: increase(roundel_load_shed_total[5m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "Requests get 503 from load shedding"
          description: "A shard is overloaded. `roundel status` names it."

      - alert: RoundelProcessCrashed
        expr: increase(roundel_process_crashes_total[5m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "A process crashed"
          description: "It is restarted automatically. `roundel events` shows the reason."

      - alert: RoundelProcessHung
        expr: increase(roundel_process_hangs_total[5m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "A process hung and was killed"
          description: "It is restarted automatically. `roundel events` shows the reason."

      - alert: RoundelDiskFull
        expr: roundel_disk_full == 1
        labels: { severity: critical }
        annotations:
          summary: "A disk is full"
          description: "`roundel status` names it. Free some space; no restart is needed."

      - alert: RoundelReloadFailed
        expr: increase(roundel_reload_failures_total[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "The configuration file was not reloaded"
          description: "The previous configuration stays in use. `roundel events` shows the reason."

      - alert: RoundelBackupFailing
        expr: roundel_backup_failing == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Scheduled backups fail"
          description: "`roundel status` says why."

      - alert: RoundelBackupOverdue
        expr: roundel_backup_overdue == 1
        labels: { severity: critical }
        annotations:
          summary: "A backup is overdue"
          description: "`roundel status` says why, and names the newest backup."

      - alert: RoundelCountersMissing
        expr: roundel_telemetry_up == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The counters are unavailable"
          description: "Rules that use counters cannot fire. `roundel status` says why."

      - alert: RoundelNotMeasured
        expr: absent(roundel_build_info)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The edge gives no metrics"
          description: "It is down, or its token was changed: see the target's error in Prometheus."
