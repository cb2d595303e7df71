# Prometheus rules for each way in which a hub stops. Every organisation loads the whole file. A rule fires only
# where its service is scraped, so each organisation hears of what it must do.
# The scrape jobs' names must begin with "mythos".
groups:
  - name: mythos-any-party
    rules:
      - alert: MythosServiceDown
        expr: up{job=~"mythos.*"} == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} does not answer at {{ $labels.instance }}. `mythos status` says what depends on it."
      - alert: MythosDiskNearlyFull
        expr: mythos_disk_free_bytes < 2^30
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The data directory's disk has {{ $value | humanize1024 }}B left. A full disk stops the log and the hub."
      - alert: MythosBackupMissing
        expr: mythos_backup_failed == 1 or mythos_backup_age_seconds > 2 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The last backup of the data directory failed, or is overdue. `mythos status` says which."
      - alert: MythosFileExpires
        expr: >-
          mythos_file_left_seconds{kind="certificate"} < 30 * 86400
          or mythos_file_left_seconds{kind="makers-file"} < 7 * 86400
          or mythos_file_left_seconds{kind="ocsp-response"} < 6 * 3600
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.file }} expires in {{ $value | humanizeDuration }}. `mythos status` says how to replace it."

  - name: mythos-log
    rules:
      - alert: MythosLogStopped
        expr: mythos_log_stopped == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The log publishes no entries, so no hub can start. `mythos log status` says why."
      - alert: MythosLogNotWitnessed
        expr: >-
          mythos_log_entries{state="acknowledged"} offset 5m
          > ignoring (state) mythos_log_entries{state="witnessed"}
        labels: {severity: critical}
        annotations:
          summary: "Entries of five minutes ago are not witnessed, so no hub can start and no receipt is proven."
      - alert: MythosWitnessFailing
        expr: mythos_log_witness_failing == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The witness {{ $labels.witness }} does not cosign. Tell its organisation."
      - alert: MythosLogReplicaFailing
        expr: mythos_log_replica_failing == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The log's replica cannot be written, so a restore would lose revocations."

  - name: mythos-approver
    rules:
      # The log has an unchanged checkpoint cosigned again every 15 minutes.
      - alert: MythosWitnessNotAsked
        expr: mythos_witness_cosigned_age_seconds > 45 * 60
        labels: {severity: warning}
        annotations:
          summary: "This witness has cosigned nothing for {{ $value | humanizeDuration }}. The log cannot reach it, or it refuses."
      - alert: MythosRenewalsWillStop
        expr: mythos_release_renewing_left_seconds and mythos_release_checkpoint_age_seconds > 45 * 60
        labels: {severity: critical}
        annotations:
          summary: "This release service gets no new checkpoint, and renews leases for only {{ $value | humanizeDuration }} more."
      - alert: MythosShareMissing
        expr: mythos_release_share_missing == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The share of the grant {{ $labels.grant }} is missing, so {{ $labels.hub }} cannot start. The owner must deposit it."
      - alert: MythosGrantNeedsRenewal
        expr: mythos_release_grant_left_seconds < 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The grant {{ $labels.grant }} ends in {{ $value | humanizeDuration }}. The owner requests the next, and the approvers approve it."
      - alert: MythosStartsNearlySpent
        expr: mythos_release_opens_left_ratio <= 0.1
        labels: {severity: warning}
        annotations:
          summary: "The grant {{ $labels.grant }} allows few more starts of the engine. The owner must renew it."

  - name: mythos-hub
    rules:
      - alert: MythosHubNotServing
        expr: mythos_serving == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The hub serves no model. `mythos status` says why."
      # A busy hub has a receipt witnessed within a minute, and mythos connect pauses after three.
      - alert: MythosReceiptsNotWitnessed
        expr: mythos_oldest_unwitnessed_receipt_seconds > 90
        labels: {severity: critical}
        annotations:
          summary: "A receipt has waited {{ $value | humanizeDuration }} for the log, so tenants that verify are paused. The hub's output says why."
      - alert: MythosReceiptsOutOfReach
        expr: increase(mythos_http_requests_total{route="/v1/receipts/{name}",status="503"}[10m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Tenants ask for receipts that a replica keeps which does not answer. Start that replica."
      - alert: MythosLeaseNotRenewed
        expr: mythos_lease_left_seconds and mythos_approvers_not_renewing > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "An approver does not renew the lease, which ends in {{ $value | humanizeDuration }}. `mythos status` names it."
      - alert: MythosGrantEnds
        expr: mythos_grant_left_seconds < 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The hub's grant ends in {{ $value | humanizeDuration }}. Ask the owner for the next."
      - alert: MythosEgressRunningOut
        expr: predict_linear(mythos_egress_left_bytes[1h], 3600) <= 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "At this rate the grant's daily limit on traffic is reached within an hour, and the hub then refuses requests."
