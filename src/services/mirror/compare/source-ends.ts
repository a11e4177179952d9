/** Reads the ends of the source's topics, and whether producers can still move them. */
import type { Admin } from "../../../client/admin/admin.js"
import type { SourceEnds } from "../../../client/admin/mirror-gate.js"
import { mirrorMetadata } from "../../../client/admin/mirror-requests.js"
import { Routing, type TopicPartition } from "../../../client/cluster/routing.js"
import { byTopic } from "../../../core/base/group-by.js"
import { ClientError } from "../../../client/errors.js"
import { requestError } from "./findings.js"
import { readRanges } from "./topics.js"

const callMsMax = 10_000

type MirrorFacts = Awaited<ReturnType<typeof mirrorMetadata>>["topics"]

/** The topics that are or were mirrored or read-only. Empty if the cluster is not Ottla, or does not show them. */
export async function mirrorFactsOf({ cluster, mirrors }: Admin): Promise<MirrorFacts> {
  if (!(await mirrors.isSupported())) return []
  const routing = new Routing(cluster.env, cluster, callMsMax)
  try {
    return (await mirrorMetadata(routing, routing.begin(), { mirrors: null, topics: null })).topics
  } catch (error) {
    if (requestError(error).code !== "CLUSTER_AUTHORIZATION_FAILED") throw error
    return []
  }
}

/** The offsets of a topic are in the order of `partitions`. Errors: ClientError. */
export async function readSourceEnds(
  source: Admin,
  partitions: readonly TopicPartition[],
): Promise<(SourceEnds & { offsets: number[] })[]> {
  const facts = await mirrorFactsOf(source)
  const fenced = new Set(
    facts.filter(({ isReadOnly, chain }) => isReadOnly && chain.length === 0).map(({ name }) => name),
  )
  const ranges = (await readRanges(source, partitions)).map((range) => {
    if (range instanceof ClientError) throw range
    return range
  })
  return [...byTopic(ranges)].map(([name, own]) => ({
    name,
    offsets: own.map(({ end }) => end),
    hasOpenTransaction: own.some(({ stable, end }) => stable < end),
    isFenced: fenced.has(name),
  }))
}
