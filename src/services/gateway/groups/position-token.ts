/**
 * Writes and reads the `position` of a consumer: its id, and how far its caller has received records.
 *
 * It has only the partitions that differ from the committed offsets, so it is short while the caller commits.
 */
import type { Uuid } from "../../../core/base/ids.js"
import { badField } from "../../../core/http/problem.js"
import { readToken, type Scope, writeToken } from "../tokens.js"

export interface Progress {
  /** Of the next record. */
  readonly offset: number
  /**
   * Above `offset`: the commit that a seek has gone back from. Below it: the start of a gap that ends at `offset`.
   * -1: neither.
   */
  readonly other: number
}

/** By topic id and partition. A topic that was created again has another id. */
export type Position = ReadonlyMap<Uuid, ReadonlyMap<number, Progress>>

const scopeOf = (consumerId: string): Scope => ["position 1", consumerId]

/** Undefined: the text is missing or empty. */
export const consumerIdIn = (position: string | undefined): string | undefined =>
  position?.split(".", 1)[0] || undefined

export function positionText(consumerId: string, position: Position): string {
  const token = writeToken(scopeOf(consumerId), (writer) => {
    for (const [topicId, partitions] of position) {
      writer.uuid(topicId)
      writer.varint(partitions.size)
      for (const [partition, { offset, other }] of partitions) {
        writer.varint(partition)
        writer.varlong(offset)
        writer.varlong(other)
      }
    }
  })
  return `${consumerId}.${token}`
}

/** An empty text is the position of a new consumer. Errors: Problem 400. */
export function parsePosition(consumerId: string, text: string): Position {
  if (text === "") return new Map()
  const found = readToken(scopeOf(consumerId), text.slice(consumerId.length + 1), (reader) => {
    const position = new Map<Uuid, Map<number, Progress>>()
    while (reader.remaining > 0) {
      const partitions = new Map<number, Progress>()
      position.set(reader.uuid(), partitions)
      for (let left = reader.varint(); left > 0; left--)
        partitions.set(reader.varint(), { offset: reader.varlong(), other: reader.varlong() })
    }
    return position
  })
  if (found !== undefined) return found
  throw badField("position", "it is not a position of this consumer", "send that of the last response unchanged")
}
