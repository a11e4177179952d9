/** Declares the metrics of a stream application for Prometheus, and formats them. */
import { expositionOf, Samples } from "../../core/observe/exposition.js"
import { metric } from "../../core/observe/metrics.js"
import type { StreamsMetrics } from "./metrics.js"

/** Each series also has the label `application`. */
export const streamsMetrics = {
  ottla_streams_state: metric("gauge", ["state"], "1 for the present state of the process."),
  ottla_streams_received_total: metric("counter", ["operator"], "Records that an operator has received."),
  ottla_streams_sent_total: metric("counter", ["operator"], "Records that an operator has sent."),
  ottla_streams_dropped_total: metric("counter", ["operator", "reason"], "Records that an operator has dropped."),
  ottla_streams_lag_seconds: metric("gauge", ["operator"], "Age of the last record that an operator has received."),
  ottla_streams_lateness_max_seconds: metric("gauge", ["operator"], "Largest lateness of a record in windows."),
  ottla_streams_task: metric("gauge", ["task", "thread", "state"], "1 for each task of the process."),
  ottla_streams_lag_records: metric("gauge", ["task", "topic"], "Records that a task has not processed."),
  ottla_streams_stream_time_seconds: metric("gauge", ["task"], "Stream time of a task, since 1970."),
  ottla_streams_restored_records: metric("gauge", ["task"], "Offsets that the last restore of a task has read."),
  ottla_streams_restore_lag_records: metric("gauge", ["task"], "Offsets that the stores of a task lack."),
  ottla_streams_state_bytes: metric("gauge", ["kind"], "Size of the stores: memory, disk or uncommitted."),
  ottla_streams_commits_total: metric("counter", ["result"], "Commits: succeeded or failed."),
  ottla_streams_commit_seconds_total: metric("counter", [], "Time that the successful commits have taken."),
} as const

export function prometheusText(all: StreamsMetrics): string {
  const samples = new Samples<keyof typeof streamsMetrics>({ application: all.applicationId })
  const add = (name: keyof typeof streamsMetrics, value: number | undefined, labels = {}, divisor = 1) => {
    if (value !== undefined) samples.add(name, value / divisor, labels)
  }
  add("ottla_streams_state", 1, { state: all.state })
  for (const [operator, each] of Object.entries(all.operators)) {
    add("ottla_streams_received_total", each.received, { operator })
    add("ottla_streams_sent_total", each.sent, { operator })
    for (const [reason, count] of Object.entries(each.dropped))
      add("ottla_streams_dropped_total", count, { operator, reason })
    add("ottla_streams_lag_seconds", each.lagMs, { operator }, 1000)
    add("ottla_streams_lateness_max_seconds", each.latenessMsMax, { operator }, 1000)
  }
  const seen = new Set<string>()
  for (const { task, thread, state, lag, streamTime, restore } of all.tasks) {
    add("ottla_streams_task", 1, { task, thread, state })
    // Two threads can report a task that is moving between them, and Prometheus refuses two equal series.
    if (seen.has(task)) continue
    seen.add(task)
    for (const [topic, count] of Object.entries(lag)) add("ottla_streams_lag_records", count, { task, topic })
    add("ottla_streams_stream_time_seconds", streamTime, { task }, 1000)
    add("ottla_streams_restored_records", restore.restored, { task })
    add("ottla_streams_restore_lag_records", restore.lag, { task })
  }
  add("ottla_streams_restore_lag_records", all.globalLag, { task: "global" })
  for (const kind of ["memory", "disk", "uncommitted"] as const)
    add("ottla_streams_state_bytes", all.stores[`${kind}Bytes`], { kind })
  for (const result of ["succeeded", "failed"] as const)
    add("ottla_streams_commits_total", all.commits[result], { result })
  add("ottla_streams_commit_seconds_total", all.commits.totalMs, {}, 1000)
  return expositionOf(streamsMetrics, samples.finish()).toString()
}
