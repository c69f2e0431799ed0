# For `promtool test rules`. Samples are a minute apart. Each case names all alerts that fire in it: the instance `bad` is
# just beyond a rule's bound, and the others are just within.
rule_files: [../../../node/package/monitoring/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="minidlt", instance="bad"}', values: 1x8 0 0}
      - {series: 'up{job="minidlt", instance="restarted"}', values: 1x9 0}
      - {series: 'up{job="other", instance="other"}', values: 0x10}
      - series: 'up{job="pods", namespace="a", app_kubernetes_io_name="minidlt", app_kubernetes_io_instance="lost", app_kubernetes_io_component="node", instance="a"}'
        values: 1x2 stale
      - series: 'up{job="pods", namespace="a", app_kubernetes_io_name="minidlt", app_kubernetes_io_instance="lost", app_kubernetes_io_component="archive", instance="b"}'
        values: 1x10
      - series: 'up{job="pods", namespace="a", app_kubernetes_io_name="minidlt", app_kubernetes_io_instance="silent", app_kubernetes_io_component="node", instance="c"}'
        values: 1x8 0 0
      - series: 'up{job="pods", namespace="a", app_kubernetes_io_name="minidlt", app_kubernetes_io_instance="moved", app_kubernetes_io_component="node", instance="d"}'
        values: 1x2 0 stale
      - series: 'up{job="pods", namespace="a", app_kubernetes_io_name="minidlt", app_kubernetes_io_instance="moved", app_kubernetes_io_component="node", instance="e"}'
        values: _x5 1x5

      - {series: 'minidlt_peers{instance="bad"}', values: 6x10}
      - {series: 'minidlt_peers_connected{instance="bad"}', values: 6x4 5x5}
      - {series: 'minidlt_peers{instance="good"}', values: 1x10}
      - {series: 'minidlt_peers_connected{instance="good"}', values: 1x10}

      - {series: 'minidlt_connections_refused_total{instance="bad", reason="time-window"}', values: 1+1x10}
      - {series: 'minidlt_connections_refused_total{instance="mended", reason="time-window"}', values: 1 2x9}
      - {series: 'minidlt_connections_refused_total{instance="good", reason="closed"}', values: 1+1x10}

      # 30 days after the tenth minute are 2,592,600 s.
      - {series: 'minidlt_certificate_expires_seconds{instance="bad", certificate="own"}', values: 2592599x10}
      - {series: 'minidlt_certificate_expires_seconds{instance="good", certificate="own"}', values: 2592601x10}
      - {series: 'minidlt_certificate_expires_seconds{instance="good", certificate="peer"}', values: 0x10}
      - {series: 'minidlt_certificate_expires_seconds{instance="bad", certificate="sign_in"}', values: 605399x10}
      - {series: 'minidlt_certificate_expires_seconds{instance="good", certificate="sign_in"}', values: 605401x10}
      - {series: 'minidlt_certificate_expires_seconds{instance="renewing", certificate="own"}', values: 700x10}
      - {series: 'minidlt_renewal_automatic{instance="renewing"}', values: 1x10}
      - {series: 'minidlt_renewal_failing{instance="renewing"}', values: 0x10}
      - {series: 'minidlt_renewal_failing{instance="bad"}', values: 1x10}
      - {series: 'minidlt_next_expiry_seconds{instance="bad"}', values: 700x10}
      - {series: 'minidlt_next_expiry_seconds{instance="good"}', values: 700x10}
      - {series: 'minidlt_certificates_expiring{instance="bad"}', values: 1x10}
      - {series: 'minidlt_certificates_expiring{instance="good"}', values: 0x10}

      - {series: 'minidlt_panics_total{instance="bad"}', values: 0 1x9}
      - {series: 'minidlt_panics_total{instance="good"}', values: 0x10}

      - {series: 'minidlt_mempool_transactions{instance="bad"}', values: 1x10}
      - {series: 'minidlt_height{instance="bad"}', values: 7x10}
      - {series: 'minidlt_mempool_transactions{instance="busy"}', values: 900x10}
      - {series: 'minidlt_height{instance="busy"}', values: 7+1x10}
      - {series: 'minidlt_mempool_transactions{instance="idle"}', values: 0x9 1}
      - {series: 'minidlt_height{instance="idle"}', values: 7x10}

      - {series: 'minidlt_blocks_behind{instance="bad"}', values: 3x10}
      - {series: 'minidlt_blocks_behind{instance="good"}', values: 2x10}

      - {series: 'minidlt_validator{instance="bad"}', values: 1x10}
      - {series: 'minidlt_voting{instance="bad"}', values: 1x4 0x5}
      - {series: 'minidlt_validator{instance="good"}', values: 1x10}
      - {series: 'minidlt_voting{instance="good"}', values: 1x10}
      - {series: 'minidlt_validator{instance="observer"}', values: 0x10}
      - {series: 'minidlt_voting{instance="observer"}', values: 0x10}

      - {series: 'minidlt_submissions_refused_total{instance="bad", reason="user-share-full"}', values: 1+1x10}
      - {series: 'minidlt_submissions_refused_total{instance="mended", reason="mempool-full"}', values: 1 2x9}
      - {series: 'minidlt_submissions_refused_total{instance="good", reason="gossip-mempool-full"}', values: 1+1x10}

      - {series: 'minidlt_transactions_dumped_total{instance="bad"}', values: 0x9 1}
      - {series: 'minidlt_transactions_dumped_total{instance="restarted"}', values: 5x4 0x5}

      - {series: 'minidlt_forks{instance="bad"}', values: 0x9 1}
      - {series: 'minidlt_forks{instance="good"}', values: 0x10}

      - {series: 'minidlt_messages_refused_total{instance="bad", reason="equivocation"}', values: _x10 1}
      - {series: 'minidlt_messages_refused_total{instance="good", reason="unasked-body"}', values: 1+1x10}

      - {series: 'minidlt_disk_short{instance="bad"}', values: 0x4 1x5}
      - {series: 'minidlt_disk_free_bytes{instance="bad"}', values: 1610612736x10}
      - {series: 'minidlt_disk_short{instance="compacting"}', values: 0x7 1x2}
      - {series: 'minidlt_disk_free_bytes{instance="compacting"}', values: 1610612736x10}

      - {series: 'minidlt_keepers_unreachable{instance="bad"}', values: 0x7 1x2}
      - {series: 'minidlt_decision_wait_seconds{instance="bad"}', values: 0x7 61x2}
      - {series: 'minidlt_keepers_unreachable{instance="restarted"}', values: 0x8 1 1}
      - {series: 'minidlt_keepers_unreachable{instance="late"}', values: 0x10}
      - {series: 'minidlt_decision_wait_seconds{instance="late"}', values: 0x8 61 61}
      - {series: 'minidlt_decision_wait_seconds{instance="good"}', values: 60x10}

      - {series: 'minidlt_book_differences{instance="bad"}', values: 0x9 1}
      - {series: 'minidlt_book_differences{instance="good"}', values: 0x10}
    promql_expr_test:
      - expr: &firing count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="MinidltNodeDown", instance="bad"}', value: 1}
          - {labels: '{alertname="MinidltNodeDown", instance="lost"}', value: 1}
          - {labels: '{alertname="MinidltNodeDown", instance="silent"}', value: 1}
          - {labels: '{alertname="MinidltPeerMissing", instance="bad"}', value: 1}
          - {labels: '{alertname="MinidltClocksDiffer", instance="bad"}', value: 1}
          - {labels: '{alertname="MinidltCertificateEnds", instance="bad"}', value: 1}
          - {labels: '{alertname="MinidltRenewalFails", instance="bad"}', value: 1}
          - {labels: '{alertname="MinidltNetworkCertificateEnds", instance="bad"}', value: 1}
          - {labels: '{alertname="MinidltSignInCertificateEnds", instance="bad"}', value: 1}
          - {labels: '{alertname="MinidltPanic", instance="bad"}', value: 1}
          - {labels: '{alertname="MinidltNoBlocks", instance="bad"}', value: 1}
          - {labels: '{alertname="MinidltNodeBehind", instance="bad"}', value: 1}
          - {labels: '{alertname="MinidltValidatorDoesNotVote", instance="bad"}', value: 1}
          - {labels: '{alertname="MinidltMempoolFull", instance="bad"}', value: 1}
          - {labels: '{alertname="MinidltTransactionsExpired", instance="bad"}', value: 1}
          - {labels: '{alertname="MinidltFork", instance="bad"}', value: 1}
          - {labels: '{alertname="MinidltConflictingVotes", instance="bad"}', value: 1}
          - {labels: '{alertname="MinidltDiskShort", instance="bad"}', value: 1}
          - {labels: '{alertname="MinidltKeeperUnreachable", instance="bad"}', value: 1}
          - {labels: '{alertname="MinidltDecisionsLate", instance="late"}', value: 1}
          - {labels: '{alertname="MinidltBookDiffers", instance="bad"}', value: 1}

  - interval: 1m
    input_series:
      - {series: 'minidlt_private_lacking{instance="bad"}', values: 1x70}
      - {series: 'minidlt_private_lacking{instance="fetching"}', values: 9x30 0 9x38}

      # 1,000 bytes a minute are 20,160,000 in 14 days.
      - {series: 'minidlt_disk_free_bytes{instance="bad"}', values: 20000000-1000x70}
      - {series: 'minidlt_disk_free_bytes{instance="slow"}', values: 21670000-1000x70}
      - {series: 'minidlt_disk_free_bytes{instance="idle"}', values: 20000000x70}
      - {series: 'minidlt_disk_free_bytes{instance="pruned"}', values: 20000000+1000x70}

      - {series: 'minidlt_archive_last_success_timestamp_seconds{instance="bad"}', values: 0x70}
      - {series: 'minidlt_archive_last_success_timestamp_seconds{instance="good"}', values: 600x70}
    promql_expr_test:
      - expr: *firing
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="MinidltPrivateRecordsLacking", instance="bad"}', value: 1}
          - {labels: '{alertname="MinidltDiskFills", instance="bad"}', value: 1}
          - {labels: '{alertname="MinidltArchiveOld", instance="bad"}', value: 1}
      - expr: round(minidlt:disk_full:days, 0.5)
        eval_time: 70m
        exp_samples:
          - {labels: '{instance="bad"}', value: 14}
          - {labels: '{instance="slow"}', value: 15}
          - {labels: '{instance="idle"}', value: 3650}
          - {labels: '{instance="pruned"}', value: 3650}

  # The follower ends after five minutes.
  - interval: 1m
    input_series:
      - {series: 'minidlt_archive_last_success_timestamp_seconds{instance="bad"}', values: 0+60x5 stale}
    promql_expr_test:
      - {expr: *firing, eval_time: 65m, exp_samples: []}
      - {expr: *firing, eval_time: 66m, exp_samples: [{labels: '{alertname="MinidltArchiveMissing"}', value: 1}]}

  - interval: 1m
    input_series:
      - {series: 'minidlt_deliver_lag_seconds{instance="bad", receiver="erp"}', values: 901x5}
      - {series: 'minidlt_deliver_lag_seconds{instance="good", receiver="erp"}', values: 900x5}
      - {series: 'up{job="minidlt-deliver", instance="down"}', values: 0x5}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="MinidltWebhooksLate", instance="bad"}', value: 1}
          - {labels: '{alertname="MinidltWebhooksLate", instance="down"}', value: 1}

  - interval: 1m
    input_series:
      - {series: 'minidlt_mirror_last_success_timestamp_seconds{instance="bad"}', values: 0x25}
      - {series: 'minidlt_mirror_last_success_timestamp_seconds{instance="good"}', values: 600x25}
      - {series: 'up{job="minidlt-mirror", instance="down"}', values: 0x25}
    promql_expr_test:
      - expr: *firing
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="MinidltMirrorOld", instance="bad"}', value: 1}
          - {labels: '{alertname="MinidltMirrorOld", instance="down"}', value: 1}

  - interval: 1m
    input_series:
      - {series: 'minidlt_private_copies{instance="bad"}', values: 1x80}
      - {series: 'minidlt_private_copies{instance="twin"}', values: 2x80}
      - {series: 'minidlt_private_copies{instance="public"}', values: 0x80}
      - {series: 'minidlt_archive_private{instance="archive"}', values: 0x70 1x9}
      - {series: 'minidlt_archive_last_success_timestamp_seconds{instance="archive"}', values: 0+60x80}
    promql_expr_test:
      - expr: *firing
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="MinidltPrivateSingleCopy", instance="bad"}', value: 1}
      - {expr: *firing, eval_time: 80m, exp_samples: []}

  - interval: 1m
    input_series:
      - {series: 'minidlt_mail_server_failing{instance="down"}', values: 1x20}
      - {series: 'minidlt_mail_failed_total{instance="down", reason="refused"}', values: 0 1x19}
      - {series: 'minidlt_mail_server_failing{instance="idle"}', values: 1x20}
      - {series: 'minidlt_mail_failed_total{instance="idle", reason="unreachable"}', values: 3x20}
      - {series: 'minidlt_mail_failed_total{instance="no-relay", reason="deferred"}', values: 0 1x19}
      - {series: 'minidlt_mail_sent_total{instance="no-relay"}', values: 0x20}
      - {series: 'minidlt_mail_failed_total{instance="typos", reason="rejected"}', values: 0 5x19}
      - {series: 'minidlt_mail_sent_total{instance="typos"}', values: 0+1x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="MinidltMailFailing", instance="down"}', value: 1}
          - {labels: '{alertname="MinidltMailFailing", instance="no-relay"}', value: 1}

  - interval: 5m
    input_series:
      - {series: 'minidlt_archive_last_success_timestamp_seconds{instance="good"}', values: 0+300x50}
      - {series: 'minidlt_archive_private_gaps{instance="gap"}', values: 1x50}
      - {series: 'minidlt_archive_private_gaps{instance="good"}', values: 0x50}
      - {series: 'minidlt_archive_check_failed{instance="damaged"}', values: 1x50}
      - {series: 'minidlt_archive_check_failed{instance="good"}', values: 0x50}
      - {series: 'minidlt_private_quota_percent{instance="full"}', values: 80x50}
      - {series: 'minidlt_private_quota_percent{instance="good"}', values: 79x50}
    promql_expr_test:
      - expr: *firing
        eval_time: 2h
        exp_samples:
          - {labels: '{alertname="MinidltArchiveCheckFailed", instance="damaged"}', value: 1}
          - {labels: '{alertname="MinidltArchiveIncomplete", instance="gap"}', value: 1}
          - {labels: '{alertname="MinidltQuotaNearlyFull", instance="full"}', value: 1}

  - interval: 5m
    input_series:
      - {series: 'minidlt_archive_last_success_timestamp_seconds{instance="good"}', values: 0+300x600}
      - {series: 'minidlt_archive_check_timestamp_seconds{instance="long-ago"}', values: 0x600}
      - {series: 'minidlt_archive_check_timestamp_seconds{instance="good"}', values: 0x300 90000x299}
    promql_expr_test:
      - expr: *firing
        eval_time: 49h
        exp_samples:
          - {labels: '{alertname="MinidltArchiveUnverified", instance="long-ago"}', value: 1}
