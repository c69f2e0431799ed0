# Rules for Prometheus. Scrape nodes as the job `minidlt`, or as pods with the labels of the Helm chart.
# Pages are in /usr/share/doc/minidlt.
# `critical`: act now. `warning`: act within a working day.
groups:
  - name: minidlt-node
    rules:
      # A pod changes its address, and a lost one is no target at all. So a pod is named by its release, and
      # is down if it was a target within the last week and does not answer.
      - alert: MinidltNodeDown
        expr: >-
          up{job="minidlt", app_kubernetes_io_name=""} == 0
          or label_replace(
            max by (namespace, app_kubernetes_io_instance) (
              last_over_time(up{app_kubernetes_io_name="minidlt", app_kubernetes_io_component="node"}[7d])
            )
            unless on (namespace, app_kubernetes_io_instance)
              up{app_kubernetes_io_name="minidlt", app_kubernetes_io_component="node"} == 1,
            "instance", "$1", "app_kubernetes_io_instance", "(.*)"
          )
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: Read the end of its log with `journalctl -u 'minidlt@*'` or `kubectl logs`, correct what it says, and start the node.

      - alert: MinidltPeerMissing
        expr: minidlt_peers - minidlt_peers_connected > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not connected with {{ $value }} of the other nodes"
          description: "`minidlt status` names them, each with its last error. Look at the network, and ask their operators."

      - alert: MinidltClocksDiffer
        expr: increase(minidlt_connections_refused_total{reason="time-window"}[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses a node whose clock is more than 30 s from its own"
          description: Its log names that node. Set both clocks by NTP.

      - alert: MinidltMailFailing
        expr: >-
          sum without (reason) (increase(minidlt_mail_failed_total[2h])) > 0
          and (minidlt_mail_server_failing == 1 or increase(minidlt_mail_sent_total[2h]) == 0)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Users of {{ $labels.instance }} get no mail about their inboxes"
          description: The node's log has the SMTP server's answer. After correcting `sign_in.mail`, restart the node.

      - alert: MinidltCertificateEnds
        expr: >-
          (minidlt_certificate_expires_seconds{certificate!~"peer|sign_in"} - time()) / 86400 < 30
          unless (minidlt_certificate_expires_seconds{certificate="own"} and ignoring(certificate) minidlt_renewal_automatic == 1)
        labels: {severity: warning}
        annotations:
          summary: 'The certificate `{{ $labels.certificate }}` of {{ $labels.instance }} has {{ printf "%.0f" $value }} days left'
          description: Nobody can connect after its end. Renew it as node/docs/operate/certificates.md says.

      - alert: MinidltRenewalFails
        expr: minidlt_renewal_failing == 1
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} cannot renew its certificate'
          description: Its log says why `tls.renew_command` gave no usable certificate.

      - alert: MinidltNetworkCertificateEnds
        expr: (minidlt_next_expiry_seconds - time()) / 86400 and minidlt_certificates_expiring > 0
        labels: {severity: warning}
        annotations:
          summary: 'A node or CA that {{ $labels.instance }} knows has {{ printf "%.0f" $value }} days left'
          description: Run `minidlt status` to see which, and tell its organisation.

      # Later than for the others: public certificates are short-lived, and usually renewed within their last 30 days.
      - alert: MinidltSignInCertificateEnds
        expr: (minidlt_certificate_expires_seconds{certificate="sign_in"} - time()) / 86400 < 7
        labels: {severity: warning}
        annotations:
          summary: 'The sign-in certificate of {{ $labels.instance }} has {{ printf "%.0f" $value }} days left'
          description: Nobody can sign in after its end. Replace the files that `sign_in.certificate` and `sign_in.key` name.

      - alert: MinidltPrivateRecordsLacking
        expr: minidlt_private_lacking > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has lacked private records for an hour, now {{ $value }}"
          description: Run `minidlt private missing` to see who should have them, and `minidlt status` to see whether its disk has room.

      - alert: MinidltPrivateSingleCopy
        expr: minidlt_private_copies == 1 unless on() minidlt_archive_private == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has the only safe copy of its organisation's private records"
          description: Run the archive service with `--private`, as node/docs/operate/archive.md says, or add a second node.

      - alert: MinidltPanic
        expr: increase(minidlt_panics_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "A fault of the program ended a request or a connection at {{ $labels.instance }}"
          description: The node goes on. Its log says where the fault is; please report that line.

  - name: minidlt-consensus
    rules:
      - alert: MinidltNoBlocks
        expr: minidlt_mempool_transactions > 0 and changes(minidlt_height[2m]) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Transactions wait at {{ $labels.instance }}, and no block comes"
          description: >-
            `minidlt status` names the validators that are missing. Have them started. If they are lost for good, see
            node/docs/operate/recovery.md.

      - alert: MinidltNodeBehind
        expr: minidlt_blocks_behind > 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} blocks behind the others"
          description: If the number falls, wait. Otherwise read its log, and look at the load of its disk and network.

      - alert: MinidltValidatorDoesNotVote
        expr: minidlt_validator == 1 and minidlt_voting == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is a validator, and does not vote"
          description: Its `/readyz` gives the reason. Look it up in node/docs/operate/monitoring.md.

      - alert: MinidltMempoolFull
        expr: increase(minidlt_submissions_refused_total{reason=~"mempool-full|user-share-full"}[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses transactions because too many wait ({{ $labels.reason }})"
          description: See whether blocks are committed. If they are, have the users submit more slowly.

      - alert: MinidltTransactionsExpired
        expr: increase(minidlt_transactions_dumped_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Transactions that {{ $labels.instance }} had accepted expired before they were committed"
          description: See whether blocks are committed. Then their authors must submit them again.

      - alert: MinidltFork
        expr: minidlt_forks > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has seen two certified blocks of one height, and has stopped voting"
          description: Show `fork.json` in its data directory to all members, and see node/docs/operate/recovery.md#a-fork.

      # Without `increase`, so that the alert does not end by itself.
      - alert: MinidltConflictingVotes
        expr: minidlt_messages_refused_total{reason="equivocation"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has seen a validator sign conflicting votes"
          description: >-
            `minidlt status` names it. Have it stopped, and see node/docs/operate/recovery.md#conflicting-votes. This alert
            lasts until the node that saw it is restarted.

  - name: minidlt-books
    rules:
      - alert: MinidltKeeperUnreachable
        expr: minidlt_keepers_unreachable > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot reach the keeper of a private book"
          description: >-
            Moves in its books wait, and the rest of the ledger continues. `minidlt status` names the keeper. Check the network,
            and ask the keeper to start a node.

      - alert: MinidltDecisionsLate
        expr: minidlt_decision_wait_seconds > 60 unless minidlt_keepers_unreachable > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A transaction at {{ $labels.instance }} has waited {{ humanizeDuration $value }} for a keeper's decision"
          description: >-
            `minidlt status` shows the books. If blocks are committed, ask the keeper to check `minidlt status` and the log of
            its nodes. The transaction stays pending until it is decided or expires, so do not submit it again.

      - alert: MinidltQuotaNearlyFull
        expr: minidlt_private_quota_percent >= 80
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "One organisation's private records take {{ $value }}% of its quota at {{ $labels.instance }}"
          description: At 100%, the node refuses its new records. Raise `limits.private.organisation_bytes`, or purge records.

      - alert: MinidltBookDiffers
        expr: minidlt_book_differences > 0
        labels: {severity: critical}
        annotations:
          summary: "A private book at {{ $labels.instance }} differs from its keeper's"
          description: >-
            `minidlt status` names the book, and `minidlt book check` the first wrong decision. Stop relying on its balances,
            purge none of its records, and show the result to the keeper and the other parties.

  - name: minidlt-disk
    rules:
      # At the pace of the last day, whoever writes to the disk. Ten years stand for a disk that does not fill.
      - record: minidlt:disk_full:days
        expr: clamp_max(minidlt_disk_free_bytes / clamp_min(-deriv(minidlt_disk_free_bytes[1d]) * 86400, 1), 3650)

      - alert: MinidltDiskFills
        expr: minidlt:disk_full:days < 14
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'The disk of {{ $labels.instance }} will be full in {{ printf "%.1f" $value }} days'
          description: Enlarge it, or move backups out of the data directory. The dashboard shows whether it is the node's data that grows.

      - alert: MinidltDiskShort
        expr: minidlt_disk_free_bytes and minidlt_disk_short == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Only {{ humanize1024 $value }}B of the disk of {{ $labels.instance }} are free"
          description: >-
            Enlarge it, or move backups out of the data directory; remove nothing else there. Below 1 GiB the node takes no
            private records, and with a full disk it stops.

  - name: minidlt-archive
    rules:
      - alert: MinidltArchiveOld
        expr: time() - minidlt_archive_last_success_timestamp_seconds > 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The archive of {{ $labels.instance }} was not brought up to date for more than an hour"
          description: It lacks the blocks since then. Read why with `journalctl -u 'minidlt-archive@*'`. A new archive may still be catching up.

      - alert: MinidltArchiveMissing
        expr: absent(minidlt_archive_last_success_timestamp_seconds)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: No archive of the ledger is kept up
          description: Start the service minidlt-archive as node/docs/operate/archive.md says, and have Prometheus scrape it.

      - alert: MinidltArchiveIncomplete
        expr: minidlt_archive_private_gaps > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The archive of {{ $labels.instance }} lacks {{ $value }} private records or attachments"
          description: A lost disk could lose them. Read why with `journalctl -u 'minidlt-archive@*'`.

      - alert: MinidltArchiveCheckFailed
        expr: minidlt_archive_check_failed == 1
        labels: {severity: critical}
        annotations:
          summary: "The archive of {{ $labels.instance }} cannot be restored in full"
          description: It is damaged or out of date. Read why with `journalctl -u 'minidlt-archive-check@*'`.

      - alert: MinidltArchiveUnverified
        expr: time() - minidlt_archive_check_timestamp_seconds > 86400
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "The archive of {{ $labels.instance }} was not restored for a trial in two days"
          description: Run `minidlt check-archive` each day, as node/docs/operate/archive.md says.

  - name: minidlt-deliver
    rules:
      - alert: MinidltWebhooksLate
        expr: minidlt_deliver_lag_seconds > 900 or up{job="minidlt-deliver"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Webhooks of {{ $labels.instance }} do not reach {{ or $labels.receiver "anybody" }}'
          description: Their events wait on the ledger. Read why with `journalctl -u 'minidlt-deliver@*'`. A new receiver may still be catching up.

  - name: minidlt-mirror
    rules:
      - alert: MinidltMirrorOld
        expr: time() - minidlt_mirror_last_success_timestamp_seconds > 900 or up{job="minidlt-mirror"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The mirror of {{ $labels.instance }} is not up to date"
          description: >-
            Its database lacks new records, and may still have purged ones. Read why with `journalctl -u 'minidlt-mirror@*'`. A
            new mirror may still be catching up.
