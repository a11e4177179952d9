/** Splits the graph of a topology into sub-topologies, and names their topics. */
import type { InternalTopic } from "../../core/assignment/streams-topology.js"
import { TopologyError } from "../errors.js"
import { type Graph, type GraphNode, internalName, type StoreSpec, sourcesOf, type TopicUse } from "./graph.js"
import { observedTables } from "./observed-tables.js"
import type { Plan, StorePlan, Subtopology } from "./plan.js"

const topicName = /^[a-zA-Z0-9._-]{1,249}$/

const repartitionConfigs = { "cleanup.policy": "delete", "retention.ms": "-1", "segment.bytes": "52428800" }

function internalTopic(name: string, partitions: number, configs: Readonly<Record<string, string>>): InternalTopic {
  if (!topicName.test(name))
    throw new TopologyError(
      `${JSON.stringify(name)} cannot be the name of a topic. The application id and the names of stores and operators ` +
        'may contain letters, digits, ".", "_" and "-", and together 249 characters',
    )
  return { name, partitions, replicationFactor: 0, configs: { "message.timestamp.type": "CreateTime", ...configs } }
}

/** Returns the sets of items that are linked directly or indirectly, in the order of their first items. */
function connected<T>(links: readonly (readonly T[])[]): T[][] {
  const parents = new Map<T, T>()
  const rootOf = (item: T): T => {
    let root = item
    while (parents.get(root) !== root) root = parents.get(root)!
    parents.set(item, root)
    return root
  }
  for (const items of links)
    for (const item of items) {
      if (!parents.has(item)) parents.set(item, item)
      parents.set(rootOf(item), rootOf(items[0]!))
    }
  const sets = new Map<T, T[]>()
  for (const item of parents.keys()) {
    const root = rootOf(item)
    if (!sets.has(root)) sets.set(root, [])
    sets.get(root)!.push(item)
  }
  return [...sets.values()]
}

function refuseDuplicates(what: string, names: readonly string[], remedy: string): void {
  const seen = new Set<string>()
  for (const name of names) {
    if (seen.has(name)) throw new TopologyError(`two ${what} have the name ${name}. ${remedy}`)
    seen.add(name)
  }
}

/** Errors: TopologyError. */
export function compile(graph: Graph, applicationId: string): Plan {
  const full = (topic: TopicUse): string => internalName(applicationId, topic)
  const globals = new Set(graph.globalTables.map(({ store }) => store))
  const storesOf = (node: GraphNode): StoreSpec[] => (node.stores?.() ?? []).filter((store) => !globals.has(store))
  const storePlan = (spec: StoreSpec): StorePlan => ({
    name: spec.name,
    spec,
    changelog: spec.logged === false || globals.has(spec) ? undefined : `${applicationId}-${spec.name}-changelog`,
    storage: spec.storage,
    restorer: (bytes) => spec.restorer(bytes),
  })

  if (graph.nodes.length + globals.size === 0)
    throw new TopologyError("the topology is empty. Start with stream(), table() or globalTable()")
  const allStores = [...new Set(graph.nodes.flatMap(storesOf)), ...globals]
  // Also a store without a changelog needs such a name: it is the name of its file.
  for (const { name } of allStores) internalTopic(`${applicationId}-${name}-changelog`, 0, {})
  refuseDuplicates(
    "stores",
    allStores.map(({ name }) => name),
    "Give their operators different names with the option `name` or `store`",
  )
  refuseDuplicates(
    "topics that are read",
    sourcesOf(graph.nodes).map(full),
    "Read a topic once and use the result twice. For an internal topic, give its operator a name with the option `name`",
  )

  const copartitionGroups = connected(graph.copartitioned.map((nodes) => sourcesOf(nodes).map(full)))
  const parts = connected<GraphNode | StoreSpec>(graph.nodes.map((node) => [node, ...node.parents, ...storesOf(node)]))
  const subtopologies = parts.map((part, index): Subtopology => {
    const members = new Set(part)
    const nodes = graph.nodes.filter((node) => members.has(node))
    const stores = [...new Set(nodes.flatMap(storesOf))].map(storePlan)
    const sources = nodes.flatMap((node) => node.source?.topics ?? [])
    const sinks = nodes.flatMap((node) => node.sink?.topic ?? [])
    const read = new Set(sources.map(full))
    return {
      id: String(index),
      nodes,
      stores,
      sourceTopics: sources.filter((topic) => !topic.isInternal).map(full),
      repartitionSourceTopics: sources
        .filter((topic) => topic.isInternal)
        .map((topic) => internalTopic(full(topic), topic.partitions ?? 0, repartitionConfigs)),
      sinkTopics: [...new Set(sinks.filter((topic) => !topic.isInternal).map(full))],
      repartitionSinkTopics: [...new Set(sinks.filter((topic) => topic.isInternal).map(full))],
      changelogTopics: stores.flatMap(({ changelog, spec }) =>
        changelog === undefined ? [] : [internalTopic(changelog, 0, spec.topicConfigs)],
      ),
      copartitionGroups: copartitionGroups.filter((group) => group.length > 1 && read.has(group[0]!)),
    }
  })
  const globalTables = graph.globalTables.map(({ source, store }) => ({
    topic: source.source!.topics[0]!.name,
    source,
    store: storePlan(store),
  }))
  const starts = new Map([...Array.from(graph.tableTopics, (topic) => [topic, "earliest"] as const), ...graph.starts])
  const { meetings, writers, atStop } = graph
  const deadLetterTopics = [...graph.deadLetterTopics]
  const observed = observedTables(graph)
  return { applicationId, subtopologies, globalTables, starts, observed, meetings, writers, atStop, deadLetterTopics }
}
