/**
 * Removes the samples whose labels have names that a caller may not see.
 *
 * The brokers list what the caller may see, so a scrape adds no refusals to the audit log. If a list is not available,
 * its names are hidden and the other samples are returned.
 */
import { Buffer } from "node:buffer"
import { ClientError } from "../../../client/errors.js"
import { labelText, type Series } from "../../../core/observe/exposition.js"
import { metrics } from "../../../core/observe/metrics.js"
import { describeCluster } from "../../../core/protocol/messages/describe-cluster.js"
import { listGroups } from "../../../core/protocol/messages/list-groups.js"
import { Operation, type OperationName } from "../../../core/security/acl.js"
import type { Lookup } from "../../../client/cluster/lookup.js"

/** Labels without names. */
const openLabels = new Set([
  ..."node api partition route status quantile metric reason result listener quota limit older_than_seconds".split(" "),
  ..."kind error budget type state role id file".split(" "),
])

const hidden = (error: unknown): undefined => {
  if (!(error instanceof ClientError)) throw error
}

/** A quotation mark inside a value is escaped, so a value cannot look like a label. */
const patternOf = (label: string): RegExp => new RegExp(`[{,]${label}="((?:[^"\\\\]|\\\\.)*)"`)
const patterns = { node: patternOf("node"), topic: patternOf("topic"), group: patternOf("group") }

export async function visibleSeries(all: readonly Series[], lookup: Lookup): Promise<Series[]> {
  const request = describeCluster.request.create({ includeClusterAuthorizedOperations: true })
  const [cluster, metadata] = await Promise.all([
    lookup.ask(describeCluster, request).catch(hidden),
    lookup.metadata(null).catch(hidden),
  ])
  lookup.cluster.learn(metadata?.brokers ?? [])
  const may = (operation: OperationName) =>
    ((cluster?.clusterAuthorizedOperations ?? 0) & (1 << Operation[operation])) !== 0
  const names = { topic: new Set(metadata?.topics.map(({ name }) => name)), group: await visibleGroups(all, lookup) }
  // A sample with an empty topic is about the whole node.
  if (may("describe")) names.topic.add("")
  const visible: Series[] = []
  for (const series of all) {
    const labels = metrics[series.name].labels.filter((label) => !openLabels.has(label))
    const listed = labels.filter((label) => label === "topic" || label === "group")
    // Other labels need the right of DescribeLogDirs or of DescribeClientQuotas.
    if (!labels.every((label) => label in names || may(label === "directory" ? "describe" : "describeConfigs")))
      continue
    const isVisible = (line: string) => listed.every((label) => names[label].has(patterns[label].exec(line)![1]!))
    const text: Uint8Array[] = []
    for (const piece of series.text) {
      text.push(Buffer.from(linesOf(piece).filter(isVisible).join("")))
      await new Promise<void>((resolve) => lookup.env.timers.soon(resolve))
    }
    visible.push({ name: series.name, text })
  }
  return visible
}

const linesOf = (piece: Uint8Array): string[] =>
  Buffer.from(piece)
    .toString()
    .match(/[^\n]*\n/g) ?? []

/** Asks only the brokers that have the samples, so that a failed broker does not delay the scrape. */
async function visibleGroups(all: readonly Series[], { cluster }: Lookup): Promise<Set<string>> {
  const nodeIds = all
    .filter(({ name, text }) => metrics[name].labels.includes("group") && text.length > 0)
    .map(({ text }) => Number(patterns.node.exec(linesOf(text[0]!)[0]!)![1]))
  const answers = await Promise.all(
    [...new Set(nodeIds)].map((nodeId) => cluster.ask(nodeId, listGroups, listGroups.request.create()).catch(hidden)),
  )
  return new Set(answers.flatMap((answer) => answer?.groups.map(({ groupId }) => labelText(groupId)) ?? []))
}
