/**
 * Declares every metric: its name, type, labels and description.
 *
 * docs/reference/metrics.md is generated from this list, and a test compares the dashboard with it.
 */
export type MetricKind = "counter" | "gauge" | "histogram" | "summary"

export interface Metric {
  readonly kind: MetricKind
  readonly labels: readonly string[]
  readonly help: string
}

export const metric = (kind: MetricKind, labels: readonly string[], help: string): Metric => ({ kind, labels, help })

export const metrics = {
  ottla_requests_total: metric("counter", ["node", "api"], "Answered requests of Kafka's protocol."),
  ottla_request_duration_seconds: metric(
    "histogram",
    ["node", "api"],
    "Time from a complete request to its response, including the time that a Fetch request waits for records.",
  ),
  ottla_request_errors_total: metric(
    "counter",
    ["node", "api", "error"],
    "Error codes in responses, one for each partition, topic or group that has failed. Also unsupported versions, and refused records with acks=0.",
  ),
  ottla_request_bytes_total: metric("counter", ["node", "api"], "Bytes of requests."),
  ottla_response_bytes_total: metric("counter", ["node", "api"], "Bytes of responses."),
  ottla_connections: metric("gauge", ["node"], "Open connections of Kafka's protocol."),
  ottla_internal_errors_total: metric(
    "counter",
    ["node"],
    "Connections of Kafka's protocol that were closed because of a defect in Ottla. The log has the error.",
  ),
  ottla_logins_total: metric(
    "counter",
    ["node", "result"],
    "Logins with SASL or a certificate: `accepted` or `refused`. Failed TLS handshakes count as refused.",
  ),
  ottla_refused_operations_total: metric("counter", ["node"], "Operations that the ACLs have refused."),
  ottla_certificate_expiry_timestamp_seconds: metric(
    "gauge",
    ["node", "listener"],
    "Time at which the certificate of a listener expires, in seconds since 1970.",
  ),
  ottla_connections_refused_total: metric(
    "counter",
    ["node", "limit"],
    "New connections that were closed because of a limit.",
  ),
  ottla_budget_used: metric("gauge", ["node", "budget"], "Use of a budget: connections, bytes or entries."),
  ottla_budget_limit: metric("gauge", ["node", "budget"], "Size of a budget. Missing if it has no limit."),
  ottla_budget_refused_total: metric(
    "counter",
    ["node", "budget"],
    "Connections, requests and batches that a budget has refused.",
  ),
  ottla_quota_throttles_total: metric("counter", ["node", "quota"], "Requests and connections that exceeded a quota."),
  ottla_quota_throttle_seconds_total: metric(
    "counter",
    ["node", "quota"],
    "Time that clients had to wait because of quotas.",
  ),
  ottla_quota_client_throttle_seconds: metric(
    "gauge",
    ["node", "quota", "user", "client_id", "ip"],
    "Last wait of the clients that were throttled in the last ten seconds.",
  ),
  ottla_topic_bytes_in_total: metric(
    "counter",
    ["node", "topic"],
    "Bytes of record batches that this broker appended as the leader.",
  ),
  ottla_topic_records_in_total: metric(
    "counter",
    ["node", "topic"],
    "Records that this broker appended as the leader.",
  ),
  ottla_topic_dead_letters_total: metric(
    "counter",
    ["node", "topic"],
    "Records that this broker appended as the leader of a dead-letter topic: one whose name ends in `.dead-letters`, that a queue or a consumer has named, or with `errors.deadletterqueue.group.enable`.",
  ),
  ottla_topic_failed_produce_requests_total: metric(
    "counter",
    ["node", "topic"],
    "Produce requests that have failed, one for each partition. Those that went to a former leader do not count.",
  ),
  ottla_topic_rejected_bytes_total: metric(
    "counter",
    ["node", "topic"],
    "Bytes of record batches in failed produce requests.",
  ),
  ottla_topic_bytes_out_total: metric("counter", ["node", "topic"], "Bytes of record batches sent to consumers."),
  ottla_mirror_lag_records: metric(
    "gauge",
    ["node", "mirror", "topic", "partition"],
    "Offsets of the source that are not committed here, as of its last response.",
  ),
  ottla_mirror_lag_seconds: metric(
    "gauge",
    ["node", "mirror", "topic", "partition"],
    "Time since a mirrored partition last had all records of its source.",
  ),
  ottla_mirror_bytes_total: metric("counter", ["node", "mirror"], "Bytes of record batches copied from the source."),
  ottla_mirror_errors_total: metric(
    "counter",
    ["node", "mirror"],
    "Failed attempts to copy, align or stop a partition.",
  ),
  ottla_mirror_partitions: metric(
    "gauge",
    ["node", "mirror", "state"],
    "Mirrored partitions that this broker leads and that are not stopped.",
  ),
  ottla_partitions: metric("gauge", ["node"], "Replicas on this broker."),
  ottla_leader_partitions: metric("gauge", ["node"], "Partitions that this broker leads."),
  ottla_under_replicated_partitions: metric(
    "gauge",
    ["node"],
    "Partitions led by this broker that have a replica out of sync.",
  ),
  ottla_under_min_isr_partitions: metric(
    "gauge",
    ["node"],
    "Partitions led by this broker that have fewer in-sync replicas than min.insync.replicas.",
  ),
  ottla_at_min_isr_partitions: metric(
    "gauge",
    ["node"],
    "Partitions led by this broker that have exactly min.insync.replicas in-sync replicas.",
  ),
  ottla_isr_shrinks_total: metric(
    "counter",
    ["node"],
    "Changes that removed in-sync replicas of a partition that this broker leads.",
  ),
  ottla_isr_expands_total: metric(
    "counter",
    ["node"],
    "Changes that added in-sync replicas to a partition that this broker leads.",
  ),
  ottla_unclean_elections_total: metric(
    "counter",
    ["node"],
    "Elections in the cluster of a leader that may lack records. Every broker reports them, so use `max`.",
  ),
  ottla_offline_partitions: metric(
    "gauge",
    ["node"],
    "Partitions of the cluster without a leader. Every broker reports them, so use `max`.",
  ),
  ottla_log_size_bytes: metric("gauge", ["node", "topic", "partition"], "Size of a partition's files on this broker."),
  ottla_log_start_offset: metric("gauge", ["node", "topic", "partition"], "First offset that can be read."),
  ottla_log_end_offset: metric("gauge", ["node", "topic", "partition"], "Offset of the next record."),
  ottla_log_directory_online: metric(
    "gauge",
    ["node", "directory"],
    "1 if the log directory works, 0 if it has failed.",
  ),
  ottla_log_directory_free_bytes: metric(
    "gauge",
    ["node", "directory"],
    "Free space of the disk, without the reserve.",
  ),
  ottla_log_directory_size_bytes: metric("gauge", ["node", "directory"], "Size of the disk."),
  ottla_log_directory_reserve_bytes: metric("gauge", ["node", "directory"], "Space that the reserve holds now."),
  ottla_log_directory_full: metric("gauge", ["node", "directory"], "1 while records of users are refused."),
  ottla_topic_damaged_offset: metric(
    "gauge",
    ["node", "topic", "partition", "file"],
    "First damaged offset in a file, until it is repaired or deleted. For at most ten files. Without damage it is -1.",
  ),
  ottla_log_repairs_total: metric("counter", ["node"], "Damaged places that were repaired from other replicas."),
  ottla_log_checked_bytes_total: metric("counter", ["node"], "Bytes that the background check has read."),
  ottla_log_check_age_seconds: metric(
    "gauge",
    ["node"],
    "Time since the last complete background check of the stored records began, or -1 if there was none.",
  ),
  ottla_sync_duration_seconds: metric("histogram", ["node", "directory"], "Time of a sync of a log directory."),
  ottla_remote_log_size_bytes: metric(
    "gauge",
    ["node", "topic"],
    "Bytes in the object store of the partitions that this broker leads.",
  ),
  ottla_remote_log_segments: metric(
    "gauge",
    ["node", "topic"],
    "Segments in the object store of the partitions that this broker leads.",
  ),
  ottla_remote_copy_lag_bytes: metric(
    "gauge",
    ["node", "topic"],
    "Bytes of full segments that are not copied to the object store yet.",
  ),
  ottla_remote_copy_lag_segments: metric(
    "gauge",
    ["node", "topic"],
    "Full segments that are not copied to the object store yet.",
  ),
  ottla_remote_copy_bytes_total: metric("counter", ["node"], "Bytes of records that were copied to the object store."),
  ottla_remote_copy_segments_total: metric("counter", ["node"], "Segments that were copied to the object store."),
  ottla_remote_fetch_bytes_total: metric("counter", ["node"], "Bytes of remote records that were read for consumers."),
  ottla_remote_download_bytes_total: metric("counter", ["node"], "Bytes that were downloaded from the object store."),
  ottla_remote_download_requests_total: metric("counter", ["node"], "Downloads from the object store."),
  ottla_remote_cache_reads_total: metric(
    "counter",
    ["node", "result"],
    "Reads of remote records: `hit` or `miss` in the cache.",
  ),
  ottla_remote_cache_bytes: metric("gauge", ["node"], "Size of the cache of remote records."),
  ottla_remote_deleted_objects_total: metric("counter", ["node"], "Objects that this broker has deleted."),
  ottla_remote_delete_lag_bytes: metric(
    "gauge",
    ["node"],
    "Bytes of expired segments that are still in the object store.",
  ),
  ottla_remote_unsaved_age_seconds: metric(
    "gauge",
    ["node"],
    "Age of the oldest record of this leader that is not in the object store. With backups: of all topics, since the last backup. Otherwise: of tiered topics, by its timestamp.",
  ),
  ottla_remote_unreadable_segments: metric(
    "gauge",
    ["node"],
    "Segments whose objects were missing or damaged when this broker last used them.",
  ),
  ottla_remote_errors_total: metric(
    "counter",
    ["node", "operation"],
    "Failures of tiered storage: `copy`, `read`, `verify`, `delete` or `metadata`.",
  ),
  ottla_cleaner_dirty_bytes: metric(
    "gauge",
    ["node"],
    "Bytes of compacted topics that wait for compaction, without the newest segments.",
  ),
  ottla_cleaner_read_bytes_total: metric("counter", ["node"], "Bytes that compaction has read."),
  ottla_cleaner_removed_bytes_total: metric("counter", ["node"], "Bytes that compaction has removed."),
  ottla_cleaner_uncleanable_partitions: metric(
    "gauge",
    ["node"],
    "Partitions that cannot be compacted and grow. The log has the reason.",
  ),
  ottla_cleaner_last_run_timestamp_seconds: metric(
    "gauge",
    ["node"],
    "Time when the broker last checked which partitions to compact, in seconds since 1970.",
  ),
  ottla_transactions_open: metric(
    "gauge",
    ["node", "older_than_seconds"],
    "Open transactions of this coordinator that are older than the label says.",
  ),
  ottla_transactions_ended_total: metric(
    "counter",
    ["node", "reason"],
    "Ended transactions: `commit`, `abort`, or aborted because of a `timeout` or because the producer was `replaced`.",
  ),
  ottla_active_controller: metric("gauge", ["node"], "1 on the active controller, 0 on other nodes."),
  ottla_raft_epoch: metric("gauge", ["node"], "Leader epoch of the metadata quorum."),
  ottla_raft_high_watermark: metric("gauge", ["node"], "High watermark of the metadata log on this node."),
  ottla_metadata_applied_offset: metric("gauge", ["node"], "Offset up to which this broker has applied the metadata."),
  ottla_broker_fenced: metric("gauge", ["node"], "1 if the controller has fenced this broker."),
  ottla_node_absent: metric(
    "gauge",
    ["node", "role", "id"],
    "1 for a `broker` that is fenced, and for a `voter` that lags or is silent. Only the active controller reports it.",
  ),
  ottla_slow_broker_wait_seconds: metric(
    "gauge",
    ["node", "id"],
    "How long commits have waited, or would have waited, for the machine of a broker that is on probation for that, and otherwise 0. Only the active controller reports it.",
  ),
  ottla_group_state: metric("gauge", ["node", "group", "type", "state"], "1 for the current state of a group."),
  ottla_group_members: metric("gauge", ["node", "group"], "Members of a group."),
  ottla_group_committed_offset: metric(
    "gauge",
    ["node", "group", "topic", "partition"],
    "Committed offset of a group, or start offset of a share group.",
  ),
  ottla_group_lag_records: metric(
    "gauge",
    ["node", "group", "topic", "partition"],
    "Offsets that a group has not committed, or a share group not finished. Delayed jobs do not count. Only the group's coordinator reports its lag, so the sum over all nodes equals `ottla group lag`, unless a node has more than 10,000 such series.",
  ),
  ottla_group_lag_seconds: metric(
    "gauge",
    ["node", "group", "topic", "partition"],
    "Age of the first record that a group has not committed yet. Transaction markers and aborted records do not count. For a share group, the time since its oldest ready or running job is due. A node measures about 2,000 ages, the largest lags of each group first.",
  ),
  ottla_group_lag_sum_records: metric(
    "gauge",
    ["node", "group"],
    "Lag of a group in all partitions, also those whose series are dropped. Use it for alerts, together with the unknown partitions. A partition without a commit counts from its first record.",
  ),
  ottla_group_lag_max_records: metric("gauge", ["node", "group"], "Largest lag of a group in one partition."),
  ottla_group_lag_max_seconds: metric("gauge", ["node", "group"], "Largest measured lag of a group in time."),
  ottla_group_lag_unknown_partitions: metric(
    "gauge",
    ["node", "group"],
    "Partitions that are missing in the lag of a group, because they have no leader, or it has not responded within 2 seconds.",
  ),
  ottla_share_sessions: metric("gauge", ["node"], "Members of share groups that fetch from this broker."),
  ottla_share_locked_records: metric(
    "gauge",
    ["node", "group", "topic"],
    "Records in flight: members of a share group have acquired them and not acknowledged them yet.",
  ),
  ottla_share_delayed_records: metric(
    "gauge",
    ["node", "group", "topic"],
    "Records that a share group has reached and that wait for their `ottla-not-before` time.",
  ),
  ottla_share_budget_bytes: metric(
    "gauge",
    ["node", "group"],
    "Memory for the keys, priorities and outcomes of a queue, as a part of the budget `jobs`.",
  ),
  ottla_share_jobs_beyond_budget: metric(
    "gauge",
    ["node", "group"],
    "Jobs of a queue whose keys and priorities are only in the log. They are read again before they start.",
  ),
  ottla_share_deliveries_total: metric(
    "counter",
    ["node", "group", "topic"],
    "Deliveries of records to a share group.",
  ),
  ottla_share_redeliveries_total: metric(
    "counter",
    ["node", "group", "topic"],
    "Retries: deliveries after the first one of a record.",
  ),
  ottla_share_outcomes_total: metric(
    "counter",
    ["node", "group", "topic", "outcome"],
    "Records that were `accepted`, `released` or `rejected`, whose lock has `expired`, or that have `exhausted` the delivery limit. Rejected and exhausted records are set aside.",
  ),
  ottla_http_requests_total: metric(
    "counter",
    ["route", "status"],
    "Answered HTTP requests, by route and status class.",
  ),
  ottla_http_request_duration_seconds: metric(
    "histogram",
    ["route"],
    "Time from an HTTP request to its response, including the time that a poll waits for records.",
  ),
  ottla_http_internal_errors_total: metric(
    "counter",
    [],
    "HTTP connections that were closed because of a defect in Ottla. The log has the error.",
  ),
  ottla_http_requests_in_flight: metric("gauge", [], "HTTP requests in progress."),
  ottla_http_body_bytes: metric("gauge", [], "Size of the bodies of HTTP requests in progress."),
  ottla_http_callers: metric("gauge", [], "HTTP callers with their own connections to a cluster with security."),
  ottla_http_streams: metric("gauge", [], "Open event streams, and requests that wait for a job."),
  ottla_http_group_consumers: metric("gauge", [], "Consumers of groups that HTTP clients use."),
  ottla_http_queue_members: metric("gauge", [], "Members of share groups that HTTP workers use."),
  ottla_http_queue_records: metric("gauge", [], "Records that are locked for HTTP workers or wait after a release."),
  ottla_condition: metric(
    "gauge",
    ["node", "kind"],
    "State of a resource: 0 good, 1 a warning, 2 the node refuses or delays work. The runner of a translated mirror reports the kind `mirror`, with the label `mirror` instead of `node`. `ottla cluster health` has the details.",
  ),
  ottla_group_condition: metric(
    "gauge",
    ["node", "group", "kind"],
    "1 for a group that the condition `unread-records` or `dead-letters` names. A node names at most ten for each.",
  ),
  ottla_heap_used_bytes: metric("gauge", ["node"], "Old generation of the heap of the node's thread, with garbage."),
  ottla_heap_limit_bytes: metric("gauge", ["node"], "Size of the heap at which the process ends."),
  ottla_memory_used_bytes: metric(
    "gauge",
    ["node"],
    "Resident memory of the process. On Linux without pages of files.",
  ),
  ottla_memory_limit_bytes: metric(
    "gauge",
    ["node"],
    "Memory limit of the container, or else the memory of the machine.",
  ),
  ottla_file_descriptors_used: metric("gauge", ["node"], "Open files and sockets of the process."),
  ottla_file_descriptors_limit: metric("gauge", ["node"], "Limit of open files and sockets of the process."),
  ottla_event_loop_late_seconds_total: metric(
    "counter",
    ["node"],
    "Sum of the delays of 100 ms or more in the event loop of the node's thread.",
  ),
  ottla_event_loop_delay_seconds: metric("summary", ["quantile"], "Delay of the event loop since the last scrape."),
  ottla_process_cpu_seconds_total: metric("counter", [], "Processor time that the process has used."),
  ottla_process_resident_memory_bytes: metric("gauge", [], "Resident memory of the process."),
  ottla_process_starting: metric("gauge", [], "1 until the server is ready. The metrics of its node follow then."),
  ottla_series_dropped: metric("gauge", ["metric"], "Series that are missing because a metric has too many."),
} as const satisfies Readonly<Record<string, Metric>>

export type MetricName = keyof typeof metrics
