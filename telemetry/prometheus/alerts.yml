# Alert rules for Semel. Load this file with rule_files. The rules assume one database for each job.
# Each runbook_url leads to the steps for its alert. Replace the start of that address if you host the manual yourself.
groups:
  # Semel decides what requires action, so these alerts agree with the console and with "semel check".
  # They leave the advice to those two, which know the details of each issue.
  - name: semel
    interval: 30s
    rules:
      # The concerns of each database, with the subject also as the label consumer. Only a running consumer shows some
      # kinds. They stay while it is down, so that no alert resolves because its consumer has stopped.
      - record: job:semel_concerns:held
        expr: |
          label_replace(max by (job, kind, subject) (semel_concerns), "consumer", "$1", "subject", "(.*)")
          or (
            job:semel_concerns:held{kind=~"failing|lagging|outage|rejected|stalled|too_old|no_worker|blocked_keys|unscheduled|unwatched|disk_full|held|shared_breaker"}
            and on (job, consumer) semel_backlog_consumer_up == 0
          )

      - alert: SemelCommitsLost
        expr: max by (job, consumer) (job:semel_concerns:held{kind=~"lost_commits|resend"})
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#the-database-has-lost-commits
          summary: Database commits of {{ $labels.consumer }} were lost in a failover or restore, or its Kafka topic ID changed.
          action: >-
            Run "semel check", or open the console. Both say what to do.

      - alert: SemelRecordsDeleted
        expr: max by (job, consumer, topic) (semel_backlog_deleted_records) > 0
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#kafka-has-deleted-unread-records
          summary: Kafka has deleted up to {{ $value }} records of {{ $labels.topic }} before {{ $labels.consumer }} read them.
          action: >-
            Run "semel check", or open the console. Both say what to do.

      - alert: SemelConsumerStopped
        expr: max by (job, consumer) (job:semel_concerns:held{kind="stopped"})
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#a-consumer-does-not-run
          summary: Consumer {{ $labels.consumer }} is not running, and its backlog is unknown.
          action: >-
            Run "semel check", or open the console. Both say what to do.

      # The concern appears 3 minutes after the first failure. A "for" would delay the alert beyond 5 minutes.
      - alert: SemelMessagesFailing
        expr: max by (job, consumer) (job:semel_concerns:held{kind="failing"})
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#messages-wait-for-a-retry
          summary: Messages of {{ $labels.consumer }} keep failing.
          action: >-
            Run "semel check", or open the console. Both say what to do.

      # These concerns also take up to 3 minutes.
      - alert: SemelMessagesWithoutEffect
        expr: max by (job, consumer, kind) (job:semel_concerns:held{kind=~"untyped|no_effect|refused"})
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#messages-have-no-effect
          summary: Consumer {{ $labels.consumer }} is skipping, dropping or rejecting messages ({{ $labels.kind }}).
          action: >-
            Run "semel check", or open the console. Both say what to do.

      - alert: SemelOrderNotKept
        expr: max by (job, consumer) (job:semel_concerns:held{kind="unordered"})
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#the-order-is-not-kept
          summary: Consumer {{ $labels.consumer }} may process messages out of order.
          action: >-
            Run "semel check", or open the console. Both say what to do.

      - alert: SemelCommitsUnwatched
        expr: max by (job, consumer) (job:semel_concerns:held{kind="unwatched"})
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#a-role-lacks-a-privilege
          summary: Consumer {{ $labels.consumer }} cannot detect lost database commits.
          action: >-
            Run "semel check", or open the console. Both say what to do.

      - alert: SemelConsumerLagging
        expr: max by (job, consumer) (job:semel_concerns:held{kind="lagging"})
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#a-consumer-falls-behind
          summary: Consumer {{ $labels.consumer }} is lagging.
          action: >-
            Run "semel check", or open the console. Both say what to do.

      - alert: SemelConsumerWaits
        expr: max by (job, consumer, kind) (job:semel_concerns:held{kind=~"outage|rejected|stalled|too_old|disk_full|unscheduled|source_refused"})
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#a-consumer-waits
          summary: Consumer {{ $labels.consumer }} has messages waiting ({{ $labels.kind }}).
          action: >-
            Run "semel check", or open the console. Both say what to do.

      - alert: SemelAccountsWait
        expr: max by (job, consumer, kind) (job:semel_concerns:held{kind=~"held|shared_breaker"})
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#messages-wait-for-an-account
          summary: Consumer {{ $labels.consumer }} has messages waiting for a provider's rate limit or circuit breaker ({{ $labels.kind }}).
          action: >-
            Run "semel check", or open the console. Both say what to do.

      - alert: SemelPauseForgotten
        expr: max by (job, consumer) (job:semel_concerns:held{kind="paused"})
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#a-consumer-must-stop-for-a-while
          summary: An operator paused {{ $labels.consumer }} long ago.
          action: >-
            Run "semel check", or open the console. Both say what to do.

      - alert: SemelStoredMessagesWait
        expr: max by (job, consumer) (job:semel_concerns:held{kind="no_worker"})
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#a-consumer-falls-behind
          summary: Stored messages of {{ $labels.consumer }} are waiting for a worker.
          action: >-
            Run "semel check", or open the console. Both say what to do.

      # If no process reports the concerns of a consumer, the count of its own processes raises the alert.
      - alert: SemelKeysBlocked
        expr: |
          max by (job, consumer) (job:semel_concerns:held{kind="blocked_keys"})
          or (
            max by (job, consumer) (semel_consumer_blocked_keys) > 0
            unless on (consumer) (semel_backlog_dead_letters and on (job) semel_backlog_up{table="concerns"})
          )
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#a-key-is-blocked
          summary: Consumer {{ $labels.consumer }} has blocked keys, whose later messages are waiting.
          action: >-
            Run "semel check", or open the console. Both say what to do.

      - alert: SemelDeadLetters
        expr: max by (job, consumer) (job:semel_concerns:held{kind="dead_letters"})
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#there-are-dead-letters
          summary: Consumer {{ $labels.consumer }} has open dead letters.
          action: >-
            Run "semel check", or open the console. Both say what to do.

      - alert: SemelCallsUnknown
        expr: max by (job, consumer) (job:semel_concerns:held{kind="unknown_calls"})
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#a-call-has-an-unknown-outcome
          summary: Consumer {{ $labels.consumer }} has calls with an unknown outcome.
          action: >-
            Run "semel check", or open the console. Both say what to do.

      - alert: SemelEventsNotPublished
        expr: |
          label_replace(max by (job) (job:semel_concerns:held{kind=~"no_relay|no_broker|late_events|stopped_events|wrong_destination"}), "state", "pending", "", "")
          or label_replace(max by (job) (job:semel_concerns:held{kind="failing_events"}), "state", "waiting", "", "")
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#events-are-not-published
          summary: Outbox events in state {{ $labels.state }} are not being published.
          action: >-
            Run "semel check", or open the console. Both say what to do.

      - alert: SemelEventsQuarantined
        expr: max by (job) (job:semel_concerns:held{kind="quarantine"})
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#an-event-is-quarantined
          summary: Events are quarantined. By default, later events of their aggregates wait.
          action: >-
            Run "semel check", or open the console. Both say what to do.

      - alert: SemelVacuumBehind
        expr: max by (job, kind) (job:semel_concerns:held{kind=~"old_snapshot|wraparound"})
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#vacuum-is-behind
          summary: PostgreSQL vacuum is behind ({{ $labels.kind }}).
          action: >-
            Run "semel check", or open the console. Both say what to do.

      # A newer library may know more kinds than this file.
      - alert: SemelOtherConcern
        expr: |
          max by (job, kind, subject) (job:semel_concerns:held{
            kind!~"lost_commits|resend|stopped|failing|lagging|outage|rejected|stalled|too_old|paused|no_worker|blocked_keys",
            kind!~"deleted|dead_letters|unknown_calls|no_relay|no_broker|late_events|stopped_events|wrong_destination|failing_events|quarantine",
            kind!~"untyped|no_effect|refused|unordered|unscheduled|unwatched|disk_full|old_snapshot|wraparound|held|shared_breaker|source_refused"
          })
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#what-needs-a-person
          summary: Action required for {{ $labels.subject }} ({{ $labels.kind }}).
          action: >-
            Run "semel check", or open the console. Both say what to do.

      - alert: SemelBacklogUnreadable
        expr: max by (job, table) (semel_backlog_up) == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#a-role-lacks-a-privilege
          summary: Table {{ $labels.table }} cannot be read, so the alerts on its backlog cannot fire.
          action: >-
            Read the log line "backlog not read". Restore the database, or run the output of "semel migrate grants
            -operator".

      - alert: SemelBacklogMissing
        expr: absent(semel_backlog_up)
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#what-needs-a-person
          summary: No process is reporting backlogs, so the alerts on them cannot fire.
          action: >-
            Give the console -metrics-listen, or set Config.Backlog in one service. Check that it is running, and that Prometheus
            scrapes it.

  # These facts are known only to a process, also while the database is unavailable. Adapt the limits to your service.
  - name: semel-processes
    rules:
      - alert: SemelManyMessagesDie
        expr: sum by (job, consumer) (increase(semel_consumer_dead_letters_total[5m])) > 100
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#many-dead-letters-have-one-cause
          summary: Consumer {{ $labels.consumer }} wrote more than 100 dead letters in 5 minutes.
          action: >-
            Run "semel status", or open the console. Both say what to do.

      - alert: SemelConsumerPaused
        expr: max by (job, consumer, cause) (semel_consumer_paused{cause!="operator"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#a-consumer-waits
          summary: Consumer {{ $labels.consumer }} is paused ({{ $labels.cause }}).
          action: >-
            Read the log line "intake paused". If the database is available, "semel check" says what to do.

      - alert: SemelHandlerStuck
        expr: sum by (job, consumer) (semel_consumer_stuck) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#a-consumer-falls-behind
          summary: A handler of {{ $labels.consumer }} is ignoring its cancelled context.
          action: >-
            Find the log line "handler is stuck". Pass the context to the blocking call, and restart the process.

      - alert: SemelPurgeFailing
        expr: max by (job) (semel_relay_purge_failing) > 0
        for: 60m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#the-tables-grow
          summary: A relay cannot purge or archive, so the outbox is growing.
          action: >-
            Read the error in the log of the relay. Check its privileges with "semel doctor", and that the archive is
            writable.

      - alert: SemelBreakerOpen
        expr: sum by (job, breaker) (semel_breaker_state{state!="closed"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/semel-go/semel/blob/main/docs/operating/runbook.md#a-consumer-waits
          summary: Dependency {{ $labels.breaker }} is unavailable, and its messages are waiting.
          action: >-
            Check the dependency and its credentials. The messages resume when a half-open probe succeeds.
