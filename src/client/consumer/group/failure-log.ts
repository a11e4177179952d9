/**
 * Logs the failures of records with their place, causes and stack, at a limited rate.
 *
 * The limits apply to each text of a line separately. A failure beyond them has the level `debug`, and the next warning
 * has the number of such failures in `omitted`.
 */
import type { Env } from "../../../core/env/env.js"
import type { ConsumerRecord } from "../../record.js"
import { causesOf, stackOf, textOf } from "./failure-text.js"

export type Place = Pick<ConsumerRecord, "topic" | "partition" | "offset">

const periodMs = 1_000
const warningsPerPeriodMax = 10
/** Messages often contain an id. Without this limit, one `throw` would use up the warnings of a period. */
const warningsPerSourceMax = 3

interface Warning {
  readonly atMs: number
  /** The name of the error and the first frame of its stack. */
  readonly source: string
  /** The partition, the message and the causes. */
  readonly content: string
}

export class FailureLog {
  readonly #lines = new Map<string, { readonly recent: readonly Warning[]; readonly omitted: number }>()

  constructor(
    private readonly env: Pick<Env, "clock" | "log">,
    private readonly groupId: string,
  ) {}

  /** `line` is a constant text. */
  warn(line: string, { topic, partition, offset }: Place, thrown: unknown, fields: object): void {
    const [error, cause, stack] = [textOf(thrown), causesOf(thrown), stackOf(thrown)]
    const warning: Warning = {
      atMs: this.env.clock.monotonicMs(),
      source: stack === undefined ? "" : `${error.split(":", 1)} ${/^ +at .*/m.exec(stack)}`,
      content: `${topic} ${partition} ${error} ${cause}`,
    }
    const { recent: earlier = [], omitted = 0 } = this.#lines.get(line) ?? {}
    const recent = earlier.filter(({ atMs }) => warning.atMs - atMs < periodMs)
    const isWarning = hasRoom(recent, warning)
    this.#lines.set(line, isWarning ? { recent: [...recent, warning], omitted: 0 } : { recent, omitted: omitted + 1 })
    this.env.log.log(isWarning ? "warn" : "debug", line, {
      groupId: this.groupId,
      topic,
      partition,
      offset: Number(offset),
      ...fields,
      ...(isWarning && omitted > 0 && { omitted }),
      error,
      ...(cause !== undefined && { cause }),
      ...(stack !== undefined && { stack }),
    })
  }
}

function hasRoom(recent: readonly Warning[], { source, content }: Warning): boolean {
  const similar = recent.filter((each) => each.source === source)
  if (similar.some((each) => each.content === content)) return false
  return similar.length < warningsPerSourceMax && recent.length < warningsPerPeriodMax
}
