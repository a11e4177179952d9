/** Lists the stores and repartition topics of a plan with their codecs. */
import { type GraphNode, internalName, parentsIn, sourcesOf } from "../plan/graph.js"
import type { Plan, StorePlan } from "../plan/plan.js"
import type { StoredPart } from "./stored-codec.js"

export interface Place {
  /** "local": a global table, or a store without a changelog. */
  readonly kind: "changelog" | "repartition" | "local"
  /** For a local store, only a name. */
  readonly topic: string
  /** Such as "the store totals". */
  readonly title: string
  /** Of a store: its kind, or its windows. */
  readonly shape?: string
  /** The operator that writes it. */
  readonly node: GraphNode
  readonly parts: readonly StoredPart[]
  /** Its keys have decided in which partitions stores have their entries. */
  readonly placesState: boolean
}

export function placesOf(plan: Plan): Place[] {
  const { applicationId } = plan
  const parentsOf = parentsIn(plan.subtopologies.flatMap(({ nodes }) => nodes))
  const withSources = (node: GraphNode, parts: readonly StoredPart[] = []): StoredPart[] =>
    parts.map((each) => ({ sources: sourcesOf([node], parentsOf), ...each }))
  const ofStore = ({ name, changelog, spec }: StorePlan, node: GraphNode): Place => ({
    kind: changelog === undefined ? "local" : "changelog",
    topic: changelog ?? `${applicationId}-${name}-local`,
    title: `the store ${name}`,
    shape: spec.shape ?? spec.kind,
    node,
    parts: withSources(node, spec.parts),
    placesState: false,
  })
  const places = plan.globalTables.map(({ store, source }) => ofStore(store, source))
  for (const { nodes, stores } of plan.subtopologies) {
    for (const store of stores) places.push(ofStore(store, nodes.find((node) => node.stores?.().includes(store.spec))!))
    for (const node of nodes) {
      const use = node.source?.topics[0]
      if (use?.parts === undefined) continue
      const topic = internalName(applicationId, use)
      const title = `the repartition topic ${topic}`
      const parts = withSources(node, use.parts)
      places.push({ kind: "repartition", topic, title, node, parts, placesState: stores.length > 0 })
    }
  }
  return places
}
