/**
 * Joins two streams that end. Both sides keep all their records, so the order of the records does not matter.
 *
 * A record without a partner has its result only at the end, because a partner can be the last record.
 */
import { endOfTime } from "../codecs.js"
import { message, type Processor, type Step } from "../engine/step.js"
import { rowValue } from "../stores/logged-store.js"
import { type JoinSide, joinStreams, type StreamJoin } from "./stream-stream-join.js"

/** Returns the processors of the left side, of the right side, and of the one record that marks the end. */
export function joinFiniteStreams(step: Step, join: StreamJoin): Processor[] {
  const { task } = step
  const { left, right, joiner } = join
  const inner = { ...join, left: { ...left, isKept: false }, right: { ...right, isKept: false }, held: undefined }
  const pairs = joinStreams(step, inner)
  const alone = (side: JoinSide, value: unknown, key: unknown): unknown =>
    side === left ? joiner(value, null, key) : joiner(null, value, key)

  const processors = [left, right].map(
    (side, index): Processor =>
      (record) => {
        const { key, value, timestamp, headers } = record
        if (key !== null || value === null || !side.isKept) pairs[index]!(record)
        else step.forward(message(key, alone(side, value, key), timestamp, headers))
      },
  )
  const sendUnmatched: Processor = ({ headers }) => {
    for (const side of [left, right].filter(({ isKept }) => isKept)) {
      const otherSide = side === left ? right : left
      const [own, other] = [task.store(side.store), task.store(otherSide.store)]
      for (const { id, time, row } of own.between(0, endOfTime)) {
        const [partner] = other.ofKey(own.keyIn(id), time - otherSide.aheadMs, time + side.aheadMs)
        if (partner !== undefined) continue
        const { key } = own.keyOf(id)
        step.resume(task.record, () =>
          step.forward(message(key, alone(side, own.values.decode(rowValue(row)), key), time, headers)),
        )
      }
    }
  }
  return [...processors, sendUnmatched]
}
