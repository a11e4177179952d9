/** Declares what a story needs from each way to read, and what it gives to the program that reads. */
import type { Env } from "../../../src/core/env/env.js"
import type { Broker } from "../../../src/programs/testing/broker.js"
import type { Held, Span, Traits } from "./model.js"
import type { EventName, From, Repertoire } from "./story.js"

/** The value of each record is `{"id":N}`. */
export const topic = "t"
export const group = "g"

export const idOf = (value: unknown): number => JSON.parse(String(value)).id

/** One process on a machine of its own. */
export interface Program {
  readonly name: string
  readonly env: Env
  readonly bootstrap: string
  readonly from: From
  /** Outlasts the process, as a file or a web page does. */
  readonly stored: { position?: string | undefined; isDeclared?: boolean }
  /** Works on a record for a moment. It counts when the promise resolves. */
  handle(id: number): Promise<void>
  /** The record counts at once. */
  take(id: number): void
  /** The reader has said that records are missing, and the program starts at the end again. */
  startsAgain(reason: string): void
  /** The story fails if this work does. */
  watch(work: Promise<unknown>): void
}

export interface Running {
  /** As at a deployment. */
  stop(): Promise<unknown>
  /** Returns whether the process has this partition. */
  pause?(partition: number): boolean
  resume?(): void
}

/** It follows the topic. */
export interface LiveReader extends Repertoire, Traits {
  /** The topic to which it writes each record, in place of calling the program. */
  readonly output?: string
  /** Resolves when the reader reports that it has started. */
  start(program: Program): Promise<Running>
}

export interface Result {
  readonly ids: readonly number[]
  readonly held?: Held
}

/** It reads all so far. */
export interface FiniteReader extends Repertoire {
  /** The key of each record is its id, as in a table. Otherwise all have the same key. */
  readonly isKeyed?: boolean
  /** Prepares, and returns the function that reads. `ids`: those of all records so far. */
  open(program: Program, broker: Broker): Promise<(span: Span, ids: readonly number[]) => Promise<Result>>
}

export type Reader = LiveReader | FiniteReader

const ofWriters = ["send", "import", "open", "commit", "abort", "restart"] as const
const ofTopic = [...ofWriters, "old", "grow", "trim", "redrive"] as const
const ofOneProcess = [...ofTopic, "recreate", "wipe", "start", "pass", "wait"] as const

/** The events that each kind of reader meets. */
export const eventsOf = {
  /** It has no position that outlasts its process. */
  oneProcess: ofOneProcess,
  withPosition: [...ofOneProcess, "stop", "kill"],
  group: [...ofOneProcess, "stop", "interrupt", "kill", "join", "seek"],
  finite: [...ofTopic, "recreate", "wipe", "read"],
  table: [...ofWriters, "read"],
} as const satisfies Record<string, readonly EventName[]>

export const bothStarts: readonly From[] = ["earliest", "latest"]

export const without = (events: readonly EventName[], ...left: EventName[]): EventName[] =>
  events.filter((event) => !left.includes(event))
