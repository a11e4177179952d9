/**
 * Finds the tables whose updates must not be merged, because an operator of a stream would notice.
 *
 * Other tables have the same last rows with fewer updates, so their caches can hold updates back until a commit.
 */
import { type Graph, type GraphNode, type StoreSpec, parentsIn, withUpstream } from "./graph.js"

const writesDirectly = ({ sink }: GraphNode): boolean => sink?.topic?.isInternal === false && !sink.hasPartitioner

/** A stream finds the newest row in a store, but that row depends on the updates that its table has received. */
function beforeLookups(nodes: readonly GraphNode[]): GraphNode[] {
  const owners = new Map<StoreSpec, GraphNode>()
  return nodes.flatMap((node) =>
    (node.stores?.() ?? []).flatMap((store) => {
      const owner = owners.getOrInsert(store, node)
      return owner === node || node.joinsTables ? [] : owner.parents
    }),
  )
}

/** Each set has the tables among other nodes. */
export interface ObservedTables {
  /** A stream looks up the rows of a later table. */
  readonly always: ReadonlySet<GraphNode>
  /** Without the option `cacheBytes`. */
  readonly byDefault: ReadonlySet<GraphNode>
}

export function observedTables({ nodes, mergedStreams }: Graph): ObservedTables {
  const parentsOf = parentsIn(nodes)
  const streams = nodes
    .flatMap((node) => (writesDirectly(node) ? [] : node.parents))
    .filter((node) => node.kind === "toStream" && !mergedStreams.has(node))
  const sending = withUpstream(streams, (node) => (node.isFinal ? [] : parentsOf(node)))
  const always = withUpstream(beforeLookups(nodes), parentsOf)
  return { always, byDefault: sending.union(always) }
}
