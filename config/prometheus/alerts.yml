# Prometheus alert rules. The metrics are described in docs/operations/deployment.md.
groups:
  - name: signalbox
    rules:
      - alert: SignalboxDown
        expr: up{job="signalbox"} == 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: The daemon is not responding. Running applies continue without it.
      - alert: SignalboxQueueStands
        expr: signalbox_queue_age_seconds > 3600
        for: 10m
        labels: { severity: warn }
        annotations:
          summary: "A run of {{ $labels.workspace }} has been pending for an hour. `signalbox run list {{ $labels.workspace }}` shows why."
      - alert: SignalboxRunStalled
        expr: signalbox_run_stalled > 0
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.run }} of {{ $labels.workspace }} waits for {{ $labels.machine }}: {{ $labels.cause }}"
      - alert: SignalboxDiskNearlyFull
        expr: signalbox_free_bytes < 1073741824
        for: 5m
        labels: { severity: page }
        annotations:
          summary: The data directory has less than 1 GiB free. No runs start below min_free_space.
      - alert: SignalboxActorsRestart
        expr: increase(signalbox_actor_restarts_total[15m]) > 3
        labels: { severity: warn }
        annotations:
          summary: "{{ $labels.actor }} actors are failing repeatedly. Check the daemon's log."
      - alert: SignalboxAppliesFail
        expr: increase(signalbox_runs_ended_total{state="Apply Errored"}[1h]) > 3
        labels: { severity: warn }
        annotations:
          summary: More than three applies failed within an hour.
      - alert: SignalboxStoreSlow
        expr: histogram_quantile(0.99, rate(signalbox_store_write_seconds_bucket[10m])) > 0.5
        for: 10m
        labels: { severity: warn }
        annotations:
          summary: The p99 write latency is above 500 ms. Check whether the disk is slow or full.
      - alert: SignalboxNoLeader
        expr: max(signalbox_cluster_leader) == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: No daemon of the cluster is the leader. Check their logs.
      - alert: SignalboxFollowerCannotLead
        expr: signalbox_cluster_can_lead == 0
        for: 10m
        labels: { severity: warn }
        annotations:
          summary: "{{ $labels.instance }} would not take over from the leader. Its log says why."
