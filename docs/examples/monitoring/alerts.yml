# Alert rules for Prometheus: rule_files in prometheus.yml. `promtool check rules alerts.yml` validates them.
groups:
  - name: roundel
    rules:
      # Every problem of which a webhook would hear. Its severity is a label of the metric.
      - alert: RoundelProblem
        expr: roundel_problem
        # The restart of a backend is over by then.
        for: 30s
        annotations:
          summary: "{{ $labels.type }}: {{ $labels.subject }}"
          description: "`roundel status` says what is wrong, and what to do."

      # The rest is what Roundel cannot report by itself, or notices only when a request needs it.
      - alert: RoundelShardWithoutPrimary
        expr: max by (shard) (roundel_shard_primary) == 0
        for: 2m
        labels: { severity: error }
        annotations:
          summary: "Shard {{ $labels.shard }} accepts no writes"
          description: "`roundel status` says which replicas are missing. If storage was lost: docs/backup.md#disaster-recovery."

      - alert: RoundelShardJobBlocked
        expr: roundel_shard_job_blocked == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "A resize, restore or shard reset is blocked"
          description: "`roundel status` says what it is waiting for."

      - alert: RoundelAlertsDropped
        expr: increase(roundel_alerts_dropped_total[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "Webhook alerts were not delivered"
          description: "`roundel alerts test` shows each receiver's response."

      - alert: RoundelCountersMissing
        expr: roundel_telemetry_up == 0
        for: 1m
        labels: { severity: error }
        annotations:
          summary: "The counters are unavailable"
          description: "Most problems cannot be reported. `roundel status` says why."

      - alert: RoundelNotMeasured
        expr: absent(roundel_build_info)
        for: 2m
        labels: { severity: error }
        annotations:
          summary: "Roundel's metrics are missing"
          description: "It is down, or the token is wrong: see the target's error in Prometheus."
