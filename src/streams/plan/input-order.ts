/** Finds the topics of a task whose records wait for each other, and the topics from which their records are made. */
import { inputTopicsOf } from "../../core/assignment/streams-topology.js"
import { type GraphNode, internalName } from "./graph.js"
import type { Plan, Subtopology } from "./plan.js"
import { readAheadOf } from "./read-ahead.js"
import { closesByTime, topicsBefore } from "./time-flow.js"

/** A record of `topic` waits for the records of `other` that existed before it, wherever they are on their way. */
export interface Wait {
  readonly topic: string
  readonly other: string
  /** For all of them. Otherwise only until one has arrived, whose time then decides the order. */
  readonly isForAll: boolean
  /** `other` has the rows that the records look up. Only then they wait for its open transactions. */
  readonly isTable: boolean
  /** Topics of the same task from which `other` is made, as in a foreign-key join. They continue during the wait. */
  readonly through: readonly string[]
}

export interface TaskOrder {
  readonly waits: readonly Wait[]
  /** Stores keep old versions until the earlier records of these topics are processed. It includes each `other`. */
  readonly awaited: readonly string[]
  /** The topics of each list are read ahead together, in the order of their times. */
  readonly together: readonly (readonly string[])[]
}

export interface InputOrder {
  /** By topic that the application writes: the topics from which its records are made. */
  readonly feeders: ReadonlyMap<string, readonly string[]>
  /** Without the sub-topologies that wait for nothing. */
  readonly tasks: ReadonlyMap<Subtopology, TaskOrder>
  /** For the log: one for each join that needs first rows, but cannot read its table ahead. */
  readonly warnings: readonly string[]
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

const notAheadText = (join: string, obstacle: string): string =>
  `the join ${join} cannot read its table ahead, because ${obstacle}. So in a backlog, a record that is older than ` +
  'the first row of its key can meet no row. If that is right, give the join the option { beforeFirstRow: "none" }'

/** Without `waitsForSources`, a record does not wait for a table that its task reads directly in the order of times. */
export function inputOrderOf(plan: Plan, waitsForSources: boolean): InputOrder {
  const { applicationId, subtopologies, meetings } = plan
  const feeders = feedersOf(plan)
  const readers = new Map(subtopologies.flatMap((each) => inputTopicsOf(each).map((topic) => [topic, each])))
  const tasks = new Map<Subtopology, TaskOrder>()
  const warnings: string[] = []
  const isWritten = (topic: string): boolean => feeders.has(topic)
  const before = (node: GraphNode): string[] => topicsBefore(applicationId, [node])

  /** The topics that must be processed before the records of `topic` arrive. */
  const neededFor = (topic: string): string[] => {
    const needed = new Set(feeders.get(topic))
    for (const each of needed) {
      const others = tasks.get(readers.get(each)!)?.waits.map(({ other }) => other) ?? []
      for (const next of [each, ...others]) for (const feeder of feeders.get(next) ?? []) needed.add(feeder)
    }
    return [...needed]
  }
  /** These cannot run ahead: their records wait for others, or would close the windows of another topic. */
  const staying = new Set([
    ...meetings
      .flatMap(({ sides, isLookup }) => (sides.length < 2 ? [] : isLookup ? sides[0]! : sides))
      .flatMap(before),
    ...subtopologies
      .flatMap(({ nodes }) => nodes.filter(closesByTime).map(before))
      .flatMap((topics) => (topics.length > 1 ? topics : [])),
  ])

  for (const subtopology of subtopologies) {
    const waits: Wait[] = []
    const awaited = new Set<string>()
    const together: (readonly string[])[] = []
    for (const meeting of meetings) {
      const { sides, isLookup = false, needsFirstRows } = meeting
      if (!subtopology.nodes.includes(sides[0]!)) continue
      const [first, second = []] = sides.map(before) as [string[], string[]?]
      const inputs = [...first, ...second]
      let { isSecondFirst = false } = meeting
      // A table that the application writes is always read ahead. One topic has the same order live and in a backlog.
      const isInTimeOrder = !isSecondFirst && !second.every(isWritten) && new Set(inputs).size > 1
      if (needsFirstRows !== undefined && waitsForSources && isInTimeOrder) {
        const ahead = readAheadOf(plan, subtopology, sides[1]!, isWritten, staying)
        isSecondFirst = "topics" in ahead
        if ("topics" in ahead) together.push(ahead.topics)
        else warnings.push(notAheadText(needsFirstRows, ahead.obstacle))
      }
      // The fetcher knows how far each side is behind, unless records are on their way to it. For a lookup that is not
      // enough: a fetch does not return for a row behind an open transaction, and another broker may answer later.
      const needsEnds = isLookup && waitsForSources
      if (!isSecondFirst && !needsEnds && !inputs.some(isWritten)) continue
      for (const topic of inputs) awaited.add(topic)
      const add = (topic: string, other: string, isTable: boolean): void => {
        const isAhead = isSecondFirst || feeders.has(other)
        if (topic === other || !(isAhead || (isTable && needsEnds))) return
        // Several tasks write the topic of a table that has feeders, so older rows can follow a later one.
        const isForAll = isTable && isAhead
        const through = neededFor(other).filter((each) => readers.get(each) === subtopology)
        // Otherwise the task would wait for itself.
        if (!through.some((each) => staying.has(each))) waits.push({ topic, other, isForAll, isTable, through })
      }
      for (const one of first)
        for (const other of second) {
          add(one, other, isLookup)
          if (!isSecondFirst) add(other, one, false)
        }
    }
    if (awaited.size > 0) tasks.set(subtopology, { waits, awaited: [...awaited], together })
  }
  return { feeders, tasks, warnings }
}
