/** Takes one sample from the source that the brokers support, and computes the lags from its offsets. */
import type { Cluster } from "../../client/cluster.js"
import type { BrokerList } from "./brokers.js"
import { readKafka } from "./kafka-source.js"
import { readOttla } from "./ottla-source.js"
import { lagKey, type Lags, type PartitionEnd, type Sample, type SourceReport } from "./sample.js"

/** Errors: ClientError. */
export async function takeSample(cluster: Cluster, list: BrokerList): Promise<Sample> {
  const report = await (list.describesLoad ? readOttla : readKafka)(cluster, list)
  return {
    ...report,
    source: list.describesLoad ? "ottla" : "kafka",
    mayDescribeCluster: list.mayDescribeCluster,
    brokers: new Map([...report.brokers].map(([id, each]) => [id, each?.sample])),
    lags: lagsOf(report),
    items: itemsOf(report),
  }
}

function itemsOf({ brokers }: SourceReport): number {
  let items = 0
  for (const report of brokers.values()) {
    for (const partitions of report?.ends.values() ?? []) items += 1 + partitions.length
    for (const { topics } of report?.groups ?? []) for (const { partitions } of topics) items += 1 + partitions.length
  }
  return items
}

function lagsOf({ brokers, topics: existing }: SourceReport): Lags {
  const ends = new Map<string, { readonly end: PartitionEnd; readonly leader: number }[]>()
  for (const [leader, report] of brokers)
    for (const [topic, partitions] of report?.ends ?? []) {
      if (!ends.has(topic)) ends.set(topic, [])
      for (const end of partitions) ends.get(topic)![end.index] = { end, leader }
    }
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
      let sum = 0
      for (const { index, committedOffset } of partitions) {
        const { end, leader = -1 } = ends.get(name)?.[index] ?? {}
        const lag = end ? Math.max(0, end.highWatermark - Math.max(committedOffset, end.startOffset)) : Number.NaN
        if (end) ofBrokers.set(leader, ofBrokers.get(leader)! + lag)
        sum += lag
      }
      ofReaders.set(lagKey(name, group), sum)
      total += sum
    }
  return { ofReaders, ofBrokers, total, hasAllGroups }
}
