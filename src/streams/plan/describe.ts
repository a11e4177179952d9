/** Describes a topology as text, in the layout of Kafka Streams, and as a Mermaid diagram. */
import { type GraphNode, internalName } from "./graph.js"
import type { Plan } from "./plan.js"

export interface TopologyDescription {
  readonly text: string
  readonly mermaid: string
  /** Returns the description as text. */
  toString(): string
}

const storeNames = (node: GraphNode): string[] => [...new Set(node.stores?.().map(({ name }) => name))]

const sourceTopics = ({ applicationId }: Plan, node: GraphNode): string[] =>
  node.source?.topics.map((topic) => internalName(applicationId, topic)) ?? []

const sinkTopic = ({ applicationId }: Plan, node: GraphNode): string | undefined =>
  node.sink?.topic && internalName(applicationId, node.sink.topic)

function textOf(plan: Plan): string {
  const lines = ["Topologies:"]
  const names = (nodes: readonly GraphNode[]): string => [...new Set(nodes)].map(({ name }) => name).join(", ")
  for (const { id, nodes } of plan.subtopologies) {
    lines.push(`  Sub-topology: ${id}`)
    for (const node of nodes) {
      const children = nodes.filter((child) => child.parents.includes(node))
      if (node.source) lines.push(`    Source: ${node.name} (topics: [${sourceTopics(plan, node).join(", ")}])`)
      else if (node.sink) lines.push(`    Sink: ${node.name} (topic: ${sinkTopic(plan, node) ?? "chosen per record"})`)
      else lines.push(`    Processor: ${node.name} (stores: [${storeNames(node).join(", ")}])`)
      if (!node.sink) lines.push(`      --> ${names(children) || "none"}`)
      if (!node.source) lines.push(`      <-- ${names(node.parents)}`)
    }
  }
  for (const { topic, store } of plan.globalTables) lines.push(`  Global table: ${store.name} (topic: ${topic})`)
  return `${lines.join("\n")}\n`
}

/** Mermaid would read other characters as syntax or as HTML. */
const label = (text: string): string => `"${text.replace(/[^\w .-]/gu, (each) => `#${each.codePointAt(0)};`)}"`

function mermaidOf(plan: Plan): string {
  const shapes: string[] = []
  const edges: string[] = []
  const ids = new Map<string, string>()
  const idOf = (key: string, shape: string): string => {
    if (!ids.has(key)) {
      ids.set(key, `n${ids.size}`)
      shapes.push(`  ${ids.get(key)}${shape}`)
    }
    return ids.get(key)!
  }
  const topic = (name: string): string => idOf(`topic ${name}`, `[[${label(name)}]]`)
  const store = (name: string): string => idOf(`store ${name}`, `[(${label(name)})]`)
  const operator = ({ name }: GraphNode): string => idOf(`operator ${name}`, `(${label(name)})`)
  for (const { id, nodes, stores } of plan.subtopologies) {
    shapes.push(`  subgraph s${id}["Sub-topology ${id}"]`)
    for (const node of nodes) operator(node)
    for (const { name } of stores) store(name)
    shapes.push("  end")
  }
  for (const table of plan.globalTables) edges.push(`  ${topic(table.topic)} --> ${store(table.store.name)}`)
  for (const node of plan.subtopologies.flatMap(({ nodes }) => nodes)) {
    const inputs = [...sourceTopics(plan, node).map(topic), ...new Set(node.parents.map(operator))]
    for (const input of inputs) edges.push(`  ${input} --> ${operator(node)}`)
    for (const name of storeNames(node)) edges.push(`  ${operator(node)} -.- ${store(name)}`)
    const sink = sinkTopic(plan, node)
    if (sink !== undefined) edges.push(`  ${operator(node)} --> ${topic(sink)}`)
  }
  return `${["flowchart TD", ...shapes, ...edges].join("\n")}\n`
}

export function describe(plan: Plan): TopologyDescription {
  const text = textOf(plan)
  return { text, mermaid: mermaidOf(plan), toString: () => text }
}
