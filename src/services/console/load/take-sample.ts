/** Takes one sample from the source that the brokers support, and computes the lags from its offsets. */
import { type LogRange, partitionLag } from "../../../core/base/lag.js"
import type { Cluster } from "../../../client/cluster/cluster.js"
import type { BrokerList } from "./brokers.js"
import { readKafka } from "./kafka-source.js"
import { readOttla } from "./ottla-source.js"
import { lagKey, type Lags, type Sample, type SourceReport } from "./sample.js"

/** Errors: ClientError. */
export async function takeSample(cluster: Cluster, list: BrokerList): Promise<Sample> {
  const report = await (list.capabilities.isOttla ? readOttla : readKafka)(cluster, list)
  return {
    ...report,
    source: list.capabilities.isOttla ? "ottla" : "kafka",
    mayDescribeCluster: list.mayDescribeCluster,
    brokers: new Map([...report.brokers].map(([id, each]) => [id, each?.sample])),
    lags: lagsOf(report),
    jobs: jobsOf(report),
    items: itemsOf(report),
  }
}

/** A broker that does not respond can have jobs of any queue. */
function jobsOf({ brokers }: SourceReport): Sample["jobs"] {
  const reports = [...brokers.values()]
  const start = reports.includes(undefined) ? Number.NaN : 0
  const sums = new Map<string, number[]>()
  for (const { topic, groupId, ready, delayed, retrying, running } of reports.flatMap((report) => report?.jobs ?? [])) {
    const key = lagKey(topic, groupId)
    sums.set(
      key,
      [ready, delayed - retrying, retrying, running].map((count, column) => count + (sums.get(key)?.[column] ?? start)),
    )
  }
  return sums
}

function itemsOf({ brokers }: SourceReport): number {
  let items = 0
  for (const report of brokers.values()) {
    for (const partitions of report?.ends.values() ?? []) items += 1 + partitions.length
    for (const { topics } of report?.groups ?? []) for (const { partitions } of topics) items += 1 + partitions.length
  }
  return items
}

interface TopicLogs {
  readonly partitions: Map<number, LogRange & { readonly leader: number }>
  /** The lag of a group without commits. */
  records: number
  readers: number
}

/** Subtracts the committed records from those of the topic, so partitions without a commit cost nothing per group. */
function lagsOf({ brokers, topics: existing }: SourceReport): Lags {
  const logs = new Map<string, TopicLogs>()
  for (const [leader, report] of brokers)
    for (const [topic, partitions] of report?.ends ?? []) {
      if (!logs.has(topic)) logs.set(topic, { partitions: new Map(), records: 0, readers: 0 })
      for (const { index, startOffset: start, highWatermark: end } of partitions)
        logs.get(topic)!.partitions.set(index, { start, end, leader })
    }
  for (const topic of logs.values()) for (const log of topic.partitions.values()) topic.records += partitionLag(log)
  const reports = [...brokers.values()]
  const hasAllGroups = reports.every((report) => report?.hasAllGroups === true)
  const ofBrokers = new Map([...brokers.keys()].map((id) => [id, hasAllGroups ? 0 : Number.NaN]))
  const ofReaders = new Map<string, number>()
  // Two brokers can report a group while its coordinator changes.
  const groups = new Map(reports.flatMap((report) => report?.groups ?? []).map((each) => [each.groupId, each.topics]))
  let total = hasAllGroups ? 0 : Number.NaN
  for (const [group, topics] of groups)
    for (const { name, partitions } of topics) {
      if (existing?.has(name) === false) continue
      const topic = logs.get(name)
      if (topic !== undefined) topic.readers++
      let sum = topic?.records ?? Number.NaN
      for (const { index, committedOffset } of partitions) {
        const log = topic?.partitions.get(index)
        const done = log ? partitionLag(log) - partitionLag(log, committedOffset) : Number.NaN
        if (log) ofBrokers.set(log.leader, ofBrokers.get(log.leader)! - done)
        sum -= done
      }
      ofReaders.set(lagKey(name, group), sum)
      total += sum
    }
  for (const { partitions, readers } of logs.values())
    for (const log of readers > 0 ? partitions.values() : [])
      ofBrokers.set(log.leader, ofBrokers.get(log.leader)! + readers * partitionLag(log))
  return { ofReaders, ofBrokers, total, hasAllGroups }
}
