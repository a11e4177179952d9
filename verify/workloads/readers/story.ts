/**
 * Defines the stories in which a reader meets events: draws one from a seed, and writes and reads it as one line.
 *
 * Each step is valid in any state, and does nothing where it has no meaning. So any part of a story is a story too.
 */
import type { SeededRandom } from "../../../src/core/sim/random.js"

interface Event {
  /** How often it is drawn. The most frequent ones can be in each story. */
  readonly weight: number
  /** It has a number below this one. */
  readonly below?: number
}

/**
 * A number that names a partition counts modulo the partitions of the topic. One that names a time is the time of the
 * old record with this id, whether that exists or not.
 */
const events = {
  /** Stores a record in this partition, with the present time. */
  send: { weight: 10, below: 4 },
  /** The same with a time of yesterday. These times rise with the ids. */
  old: { weight: 5, below: 4 },
  /** Commits two transactions with one old record each, as an import does. */
  import: { weight: 5, below: 4 },
  /** Adds a record to the open transaction, or begins one with it. */
  open: { weight: 3, below: 4 },
  commit: { weight: 2 },
  abort: { weight: 2 },
  grow: { weight: 2 },
  /** Deletes the records before this time, through the console. */
  trim: { weight: 2, below: 8 },
  recreate: { weight: 1 },
  /** The broker is killed, and starts again. */
  restart: { weight: 1 },
  /** The broker starts with an empty disk, and the topic is created again. */
  wipe: { weight: 1 },
  /** Another group fails on the newest record, and sends its dead letter back. */
  redrive: { weight: 2 },
  /** Starts a process of the reader, and waits until the reader reports its start. */
  start: { weight: 8 },
  /** Starts a second process. */
  join: { weight: 2 },
  stop: { weight: 4 },
  /** Stores a record in this partition, and stops the newest process while it works on a record. */
  interrupt: { weight: 2, below: 4 },
  kill: { weight: 3 },
  /** Stops the reader, and moves its group to this time, through the console. 0 is the earliest record. */
  seek: { weight: 3, below: 8 },
  /** The oldest process pauses this partition until the story ends. */
  pause: { weight: 1, below: 4 },
  /** Lets 10 to the power of this number of milliseconds pass. */
  pass: { weight: 5, below: 4 },
  /** Waits until the reader has all that it can get. */
  wait: { weight: 4 },
  /** Reads all so far. An open transaction commits 10 to the power of this number of seconds later. */
  read: { weight: 8, below: 3 },
  /** The same, for the records from this time on. */
  since: { weight: 4, below: 8 },
  /** The same, for the records before this time. */
  before: { weight: 4, below: 8 },
} as const satisfies Record<string, Event>

export type EventName = keyof typeof events

export interface Step {
  readonly event: EventName
  readonly number: number
}

export type From = "earliest" | "latest"

export interface Story {
  readonly reader: string
  readonly from: From
  readonly partitions: number
  readonly steps: readonly Step[]
}

/** The stories that a reader can take part in. */
export interface Repertoire {
  readonly events: readonly EventName[]
  readonly starts: readonly From[]
  readonly partitionsMax?: number
}

const stepsMax = 24

const limitOf = (event: EventName): number => (events[event] as Event).below ?? 0

export function drawStory(reader: string, repertoire: Repertoire, random: SeededRandom): Story {
  // With only some of the events in each story, the rare ones meet each other.
  const chosen = repertoire.events.filter((event) => events[event].weight >= 8 || random.chance(0.6))
  const weighted = chosen.flatMap((event) => Array<EventName>(events[event].weight).fill(event))
  const drawStep = (): Step => {
    const event = random.pick(weighted)
    return { event, number: random.int(Math.max(1, limitOf(event))) }
  }
  return {
    reader,
    from: random.pick(repertoire.starts),
    partitions: random.between(1, repertoire.partitionsMax ?? 2),
    steps: Array.from({ length: random.between(stepsMax / 2, stepsMax) }, drawStep),
  }
}

export function textOf({ reader, from, partitions, steps }: Story): string {
  const words = steps.map(({ event, number }) => (limitOf(event) > 0 ? `${event} ${number}` : event))
  return `${reader}, ${from}, ${partitions}: ${words.join(", ")}`
}

export function storyOf(text: string): Story {
  const [, reader, from, partitions, list] = /^(.+), (earliest|latest), (\d+): ?(.*)$/.exec(text) ?? []
  if (list === undefined) throw new Error(`"${text}" is not a story such as "run, latest, 2: start, send 1"`)
  const steps = (list === "" ? [] : list.split(", ")).map((words): Step => {
    const [event, number = 0] = words.split(" ")
    if (!Object.hasOwn(events, event!)) throw new Error(`there is no event "${event}"; use ${Object.keys(events)}`)
    return { event: event as EventName, number: Number(number) }
  })
  return { reader: reader!, from: from as From, partitions: Number(partitions), steps }
}

/** Returns the stories with one step less, one number less, or fewer partitions. */
function* simplerThan(story: Story): Generator<Story> {
  const { steps, partitions } = story
  for (let at = steps.length - 1; at >= 0; at--) yield { ...story, steps: steps.toSpliced(at, 1) }
  if (partitions > 1) yield { ...story, partitions: partitions - 1 }
  for (const [at, step] of steps.entries())
    if (step.number > 0) yield { ...story, steps: steps.with(at, { ...step, number: 0 }) }
}

/** Returns a story that still fails, and of which no simpler one does. */
export async function shrink(story: Story, fails: (story: Story) => Promise<boolean>): Promise<Story> {
  for (const simpler of simplerThan(story)) if (await fails(simpler)) return shrink(simpler, fails)
  return story
}
