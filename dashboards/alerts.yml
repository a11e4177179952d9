# Alert rules of Ottla for Prometheus. Give each cluster its own scrape job.
# The nodes apply the same limits as `ottla cluster health`, so the rules have none of their own.
# A node may be away for less than five minutes, so a rolling restart causes no alert.
groups:
  - name: ottla
    rules:
      - alert: OttlaNodeDown
        expr: (up == 0 and on (job) last_over_time(ottla_active_controller[1440m])) or ottla_process_starting == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not respond, or does not finish its start."
          remedy: "Read the log of the node, and start it again."

      - alert: OttlaNodeAbsent
        expr: max by (job, role, id) (ottla_node_absent) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The {{ $labels.role }} {{ $labels.id }} is fenced, lags or is silent."
          remedy: "Start the node, or check its network to the controllers. If it is gone for good, remove it from the cluster."

      - alert: OttlaSlowBroker
        expr: max by (job, id) (max_over_time(ottla_slow_broker_wait_seconds[2m])) > 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "Broker {{ $labels.id }} is slow: commits have waited {{ $value }} s for it."
          remedy: "Check its disk, network and processor. `ottla cluster health` has the details."

      - alert: OttlaMirrorRunnerDown
        expr: up == 0 and on (job, instance) last_over_time(ottla_condition{mirror!=""}[1440m])
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}, which runs a translated mirror, does not respond."
          remedy: "Start `ottla mirror run` again."

      - alert: OttlaNoController
        expr: sum by (job) (ottla_active_controller) != 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The cluster has {{ $value }} active controllers, so failed leaders are not replaced."
          remedy: "Make sure that more than half of the controllers run and reach each other."

      - alert: OttlaOfflinePartitions
        expr: max by (job) (ottla_offline_partitions) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions have no leader."
          remedy: "Start the brokers that `ottla cluster health` names."

      - alert: OttlaUnderMinIsr
        expr: sum by (job) (ottla_under_min_isr_partitions) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions refuse records with acks=all."
          remedy: "Start or repair the brokers that `ottla cluster brokers` shows as out of sync."

      - alert: OttlaUnderReplicated
        # A long rolling restart has such partitions all the time. So the rule waits after the first restart of a node.
        expr: sum by (job) (ottla_under_replicated_partitions) > 0 unless on (job) resets(ottla_process_cpu_seconds_total[5m]) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions have replicas that are not in sync."
          remedy: "Check the disk and the network of the brokers that `ottla cluster brokers` shows as out of sync."

      - alert: OttlaUncleanElection
        expr: max by (job) (increase(ottla_unclean_elections_total[5m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "A replica that may lack records has become a leader."
          remedy: "Send the missing records again. If you did not intend this election, check `unclean.leader.election.enable`, which is off by default."

      - alert: OttlaResourceNearItsEnd
        expr: ottla_condition >= 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reports the condition {{ $labels.kind }}."
          remedy: "Follow the remedy that `ottla cluster health` prints with its warning."

      - alert: OttlaResourceEnded
        expr: ottla_condition == 2
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.node }} refuses or delays work: {{ $labels.kind }}."
          remedy: "Follow the remedy that `ottla cluster health` prints."

      - alert: OttlaRecordsInDanger
        expr: ottla_group_condition >= 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The group {{ $labels.group }} is about to lose records: {{ $labels.kind }}."
          remedy: "Start the group's consumers, or repair its dead-letter topic. `ottla cluster health` names the partition and the cause."

      - alert: OttlaDamagedRecords
        expr: ottla_topic_damaged_offset >= 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.node }} cannot repair {{ $labels.topic }}-{{ $labels.partition }} at offset {{ $value | printf \"%.0f\" }} in {{ $labels.file }}."
          remedy: "Start the other replicas of the partition. If none has an intact copy, follow the remedy that `ottla cluster health` prints."

      - alert: OttlaProducersRefused
        expr: sum by (job, node, error) (rate(ottla_request_errors_total{api="Produce", error!="NOT_LEADER_OR_FOLLOWER"}[2m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.node }} refuses producers with {{ $labels.error }}."
          remedy: "Find the topic in `ottla_topic_failed_produce_requests_total`, and correct its settings or its producer."

      # The part after `or` finds the first letters of a new topic, whose counter was never scraped at 0.
      - alert: OttlaDeadLetters
        expr: sum by (job, topic) (increase(ottla_topic_dead_letters_total[60m]) > 0 or (ottla_topic_dead_letters_total > 0 unless last_over_time(ottla_topic_dead_letters_total[1440m] offset 60m)))
        labels: { severity: warning }
        annotations:
          summary: "Handlers have failed: {{ $labels.topic }} has got dead letters in the last hour."
          remedy: "Read the reasons with `ottla queue peek GROUP` or in the console. Remove the cause, and send the dead letters back or drop them. The alert ends an hour after the last one."
