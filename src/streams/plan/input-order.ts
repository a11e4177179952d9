/** Finds the topics of a task whose records wait for each other, and the topics from which their records are made. */
import { inputTopicsOf } from "../../core/assignment/streams-topology.js"
import { type GraphNode, internalName } from "./graph.js"
import type { Plan, Subtopology } from "./plan.js"
import { topicsBefore } from "./time-flow.js"

/** A record of `topic` waits for the records of `other` that existed before it, wherever they are on their way. */
export interface Wait {
  readonly topic: string
  readonly other: string
  /** For all of them. Otherwise only until one has arrived, whose time then decides the order. */
  readonly isForAll: boolean
}

export interface TaskOrder {
  readonly waits: readonly Wait[]
  /** Stores keep old versions until the earlier records of these topics are processed. It includes each `other`. */
  readonly awaited: readonly string[]
}

export interface InputOrder {
  /** By topic that the application writes: the topics from which its records are made. */
  readonly feeders: ReadonlyMap<string, readonly string[]>
  /** Without the sub-topologies that wait for nothing. */
  readonly tasks: ReadonlyMap<Subtopology, TaskOrder>
}

function feedersOf({ applicationId, subtopologies }: Plan): Map<string, string[]> {
  const feeders = new Map<string, string[]>()
  for (const node of subtopologies.flatMap(({ nodes }) => nodes)) {
    if (node.sink?.topic === undefined) continue
    const topic = internalName(applicationId, node.sink.topic)
    feeders.set(topic, [...new Set([...(feeders.get(topic) ?? []), ...topicsBefore(applicationId, [node])])])
  }
  return feeders
}

export function inputOrderOf(plan: Plan): InputOrder {
  const { applicationId, subtopologies, meetings } = plan
  const feeders = feedersOf(plan)
  const readers = new Map(subtopologies.flatMap((each) => inputTopicsOf(each).map((topic) => [topic, each])))
  const tasks = new Map<Subtopology, TaskOrder>()
  const before = (node: GraphNode): string[] => topicsBefore(applicationId, [node])

  /** The records of `topic` arrive only if the tasks of `waiting` continue, so these would wait for themselves. */
  const dependsOn = (topic: string, waiting: Subtopology): boolean => {
    const needed = new Set(feeders.get(topic))
    for (const each of needed) {
      const reader = readers.get(each)!
      if (reader === waiting) return true
      const others = tasks.get(reader)?.waits.map(({ other }) => other) ?? []
      for (const next of [each, ...others]) for (const feeder of feeders.get(next) ?? []) needed.add(feeder)
    }
    return false
  }

  for (const subtopology of subtopologies) {
    const waits: Wait[] = []
    const awaited = new Set<string>()
    for (const { sides, isSecondFirst = false } of meetings) {
      if (!subtopology.nodes.includes(sides[0]!)) continue
      const [first, second = []] = sides.map(before) as [string[], string[]?]
      const inputs = [...first, ...second]
      // The fetcher knows how far each side is behind, unless records are on their way to it.
      if (!isSecondFirst && !inputs.some((topic) => feeders.has(topic))) continue
      for (const topic of inputs) awaited.add(topic)
      const add = (topic: string, other: string): void => {
        if (topic === other || !(isSecondFirst || feeders.has(other)) || dependsOn(other, subtopology)) return
        waits.push({ topic, other, isForAll: isSecondFirst })
      }
      for (const one of first)
        for (const other of second) {
          add(one, other)
          if (!isSecondFirst) add(other, one)
        }
    }
    if (awaited.size > 0) tasks.set(subtopology, { waits, awaited: [...awaited] })
  }
  return { feeders, tasks }
}
