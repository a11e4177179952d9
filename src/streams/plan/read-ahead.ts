/** Decides whether a task can read a versioned table ahead of its streams without changing any other result. */
import { type GraphNode, internalName, parentsIn, sourcesOf } from "./graph.js"
import type { Plan, Subtopology } from "./plan.js"
import { closesByTime, topicsBefore } from "./time-flow.js"

/**
 * `topics` are those of the table, and all that meet them in an operator. They go ahead together, in the order of their
 * times. `obstacle` is a reason for the log.
 */
export type ReadAhead = { readonly topics: readonly string[] } | { readonly obstacle: string }

/** `isWritten`: the application writes this topic itself. `staying`: the topics whose records cannot run ahead. */
export function readAheadOf(
  { applicationId, subtopologies, meetings }: Plan,
  { nodes }: Subtopology,
  table: GraphNode,
  isWritten: (topic: string) => boolean,
  staying: ReadonlySet<string>,
): ReadAhead {
  const timed = nodes.find(({ readsStreamTime }) => readsStreamTime)
  if (timed !== undefined) return { obstacle: `the processor ${timed.name} would get the stream time of the table` }

  const lookups = meetings.filter(({ sides, isByTime }) => !isByTime && nodes.includes(sides[0]!))
  const links = [...nodes.map((node) => [node]), ...lookups.map(({ sides }) => sides)].map((met) =>
    topicsBefore(applicationId, met),
  )
  const topics = new Set(topicsBefore(applicationId, [table]))
  for (const topic of topics)
    for (const linked of links) if (linked.includes(topic)) for (const each of linked) topics.add(each)
  const held = topics.values().find((topic) => staying.has(topic) || isWritten(topic))
  if (held !== undefined) return { obstacle: `its records must stay in the order of times with those of ${held}` }

  // A source pauses while it is far ahead of the other sources of a window, so the table could wait for its stream.
  const all = subtopologies.flatMap((each) => each.nodes)
  const parentsOf = parentsIn(all)
  const shared = all.filter(closesByTime).find((node) => {
    const sources = sourcesOf([node], parentsOf).filter(({ isInternal }) => !isInternal)
    return new Set(sources.map((use) => topics.has(internalName(applicationId, use)))).size > 1
  })
  if (shared !== undefined) return { obstacle: `it shares the windows of ${shared.name} with another topic` }
  return { topics: [...topics] }
}
