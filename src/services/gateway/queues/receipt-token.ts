/** Writes and reads a receipt that has all that any gateway needs to finish its job. */
import { isValidTopicName, type Uuid } from "../../../core/base/ids.js"
import { readToken, type Scope, writeToken } from "../tokens.js"

export interface Receipt {
  readonly group: string
  /** The place of the lock. After a redrive, it is in a retry topic. */
  readonly topic: string
  readonly topicId: Uuid
  readonly partition: number
  readonly offset: number
  /** The broker's count, which names the lock. */
  readonly deliveryCount: number
  readonly attempt: number
  readonly isLastAttempt: boolean
  /** Wall-clock time, without extensions. */
  readonly lockedUntil: number
  readonly deadLetterTopic: string
}

/** With two names of topics of the greatest length. */
export const receiptLengthMax = 1_000

const scopeOf = (identity: string, group: string): Scope => ["receipt 1", identity, group]

export const receiptText = (identity: string, receipt: Receipt): string =>
  writeToken(scopeOf(identity, receipt.group), (writer) => {
    writer.uuid(receipt.topicId)
    writer.varint(receipt.partition)
    writer.varlong(receipt.offset)
    writer.int16(receipt.deliveryCount)
    writer.int16(receipt.attempt)
    writer.bool(receipt.isLastAttempt)
    writer.varlong(receipt.lockedUntil)
    writer.uvarint(receipt.topic.length)
    writer.utf8(receipt.topic + receipt.deadLetterTopic)
  })

/** Undefined: it is no such receipt of this caller and group. */
export function parseReceipt(identity: string, group: string, text: string): Receipt | undefined {
  const receipt = readToken<Receipt>(scopeOf(identity, group), text, (reader) => ({
    group,
    topicId: reader.uuid(),
    partition: reader.varint(),
    offset: reader.varlong(),
    deliveryCount: reader.int16(),
    attempt: reader.int16(),
    isLastAttempt: reader.bool(),
    lockedUntil: reader.varlong(),
    topic: reader.utf8(reader.uvarint()),
    deadLetterTopic: reader.utf8(reader.remaining),
  }))
  return receipt && isValidTopicName(receipt.topic) && isValidTopicName(receipt.deadLetterTopic) ? receipt : undefined
}
