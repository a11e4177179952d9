/** Finds the topics whose progress decides when the windows behind a repartition topic close. */
import { type GraphNode, internalName } from "./graph.js"
import type { Plan } from "./plan.js"

export interface TimeFlow {
  /** By repartition topic before a window: the topics from which its records are made. */
  readonly feeders: ReadonlyMap<string, readonly string[]>
  /** By source topic: all topics whose records reach the same windows, including itself. */
  readonly peers: ReadonlyMap<string, ReadonlySet<string>>
}

/** These nodes, and those of their sub-topologies that send to them directly or indirectly. */
export function withAncestors(nodes: readonly GraphNode[]): Set<GraphNode> {
  const found = new Set(nodes)
  for (const node of found) for (const parent of node.parents) found.add(parent)
  return found
}

export const topicsBefore = (applicationId: string, nodes: readonly GraphNode[]): string[] =>
  [...withAncestors(nodes)].flatMap((node) => node.source?.topics ?? []).map((use) => internalName(applicationId, use))

export const closesByTime = (node: GraphNode): boolean =>
  node.kind === "suppress" || (node.stores?.() ?? []).some((store) => store.expires === true)

/** `hasIdleTimeout`: time also advances without records, so a window must learn of any backlog before it. */
export function timeFlowOf(
  plan: Plan,
  partitionCount: (topic: string) => number | undefined,
  hasIdleTimeout = false,
): TimeFlow {
  const { applicationId } = plan
  const nodes = plan.subtopologies.flatMap((each) => each.nodes)
  const allFeeders = new Map<string, string[]>()
  for (const node of nodes) {
    if (node.sink?.topic?.isInternal !== true) continue
    const topic = internalName(applicationId, node.sink.topic)
    allFeeders.set(topic, [...(allFeeders.get(topic) ?? []), ...topicsBefore(applicationId, [node])])
  }
  /** All records come from one partition by one way, so they keep their order. */
  const isOrdered = (topic: string): boolean => {
    const before = allFeeders.get(topic) ?? []
    if (hasIdleTimeout) return before.length === 0
    return before.every((each) => before.length === 1 && partitionCount(each) === 1 && isOrdered(each))
  }

  const feeders = new Map<string, readonly string[]>()
  const peers = new Map<string, Set<string>>()
  for (const node of nodes.filter(closesByTime)) {
    const inputs = topicsBefore(applicationId, [node])
    if (inputs.length === 1 ? isOrdered(inputs[0]!) : !inputs.some((topic) => allFeeders.has(topic))) continue
    const reached = new Set(inputs)
    for (const topic of reached) for (const feeder of allFeeders.get(topic) ?? []) reached.add(feeder)
    for (const topic of reached) {
      if (allFeeders.has(topic)) feeders.set(topic, allFeeders.get(topic)!)
      else peers.set(topic, new Set([...(peers.get(topic) ?? []), ...reached]))
    }
  }
  return { feeders, peers }
}
