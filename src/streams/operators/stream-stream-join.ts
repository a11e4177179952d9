/**
 * Joins two streams within a window of time.
 *
 * Each side stores its records. In a left or outer join, a record without a partner is also held in a third store,
 * until it gets one or its window closes. The keys there are time, side, key.
 */
import { type Binary, BinaryReader, int32, int64, int64At, sized } from "../binary.js"
import { OperatorClock } from "../engine/operator-clock.js"
import { type Message, message, type Processor, type Step } from "../engine/step.js"
import type { StoreSpec } from "../plan/graph.js"
import type { RawStore } from "../stores/key-value-store.js"
import { noHeaders, rowValue } from "../stores/logged-store.js"
import type { Windows } from "../stores/window-store.js"
import type { Joiner } from "./functions.js"

export interface JoinSide {
  readonly store: StoreSpec<Windows>
  /** A partner is at most this much later. */
  readonly aheadMs: number
  /** A record without a partner has a result. */
  readonly isKept: boolean
}

export interface StreamJoin {
  readonly left: JoinSide
  readonly right: JoinSide
  readonly graceMs: number
  readonly held: StoreSpec<RawStore> | undefined
  readonly joiner: Joiner
}

const sideByte = (isLeft: boolean): Binary => (isLeft ? "\x01" : "\0")

/** Java's list: byte 1, the count, and each value with its length. Each value starts with its side. */
const appended = (list: Binary | undefined, item: Binary): Binary =>
  `\x01${int32(list === undefined ? 1 : new BinaryReader(list.slice(1)).int32() + 1)}${list?.slice(5) ?? ""}${sized(item)}`

function itemsOf(list: Binary): Binary[] {
  const reader = new BinaryReader(list.slice(1))
  const items: Binary[] = []
  for (let count = reader.int32(); count > 0; count--) items.push(reader.sized() ?? "")
  return items
}

export function joinStreams(step: Step, { left, right, graceMs, held: heldSpec, joiner }: StreamJoin): Processor[] {
  const { task, counts } = step
  const held = heldSpec && task.store(heldSpec)
  const time = new OperatorClock(step, `${left.store.name}#`, () => sendUnmatched(noHeaders))
  const join = (isLeft: boolean, own: unknown, other: unknown, key: unknown): unknown =>
    isLeft ? joiner(own, other, key) : joiner(other, own, key)
  const kept = [left, right].filter((side) => side.isKept).map((side) => side.aheadMs + graceMs)
  const [waitMsMin, waitMsMax] = [Math.min(...kept), Math.max(...kept)]
  /** The stream time at the last search. A record that is held afterwards is not due at that time. */
  let searchedAt = -1

  /** Sends the due records with `from` <= time < `to`. */
  const sendBetween = (from: number, to: number, headers: Message["headers"]): void => {
    if (to <= Math.max(0, from)) return
    for (const { key: id, value: list } of held!.range({ from: int64(Math.max(0, from)), to: int64(to) })) {
      const timestamp = int64At(id, 0)
      const isLeft = id[8] === sideByte(true)
      const side = isLeft ? left : right
      if (timestamp + side.aheadMs + graceMs >= time.value) continue
      const { keys, values } = task.store(side.store)
      const key = keys.decode(id.slice(9))
      for (const item of itemsOf(list))
        step.resume(task.record, () =>
          step.forward(message(key, join(isLeft, values.decode(item.slice(1)), null, key), timestamp, headers)),
        )
      held!.store(held!.idOf(id), null, time.value)
    }
  }
  const sendUnmatched = (headers: Message["headers"]): void => {
    if (held === undefined || time.value === searchedAt) return
    sendBetween(0, time.value - waitMsMax, headers)
    // Only the side with the shorter wait is due here. Records of the other side are passed once, not at each search.
    sendBetween(Math.max(time.value - waitMsMax, searchedAt - waitMsMin), time.value - waitMsMin, headers)
    searchedAt = time.value
  }
  if (held !== undefined) task.delays.push({ step, ms: () => waitMsMax })

  return [left, right].map((side) => {
    const isLeft = side === left
    const otherSide = isLeft ? right : left
    const [own, other] = [task.store(side.store), task.store(otherSide.store)]
    return ({ key, value, timestamp, headers }) => {
      time.observe(timestamp)
      if (value === null) return step.drop("null value")
      if (key === null)
        return side.isKept
          ? step.forward(message(key, join(isLeft, value, null, key), timestamp, headers))
          : step.drop("null key")
      const keyBytes = own.keys.encode(key)
      const valueBytes = own.values.encode(value)
      own.append(keyBytes, valueBytes, timestamp, headers)
      if (timestamp >= time.value) sendUnmatched(headers)
      else counts.latenessMsMax = Math.max(counts.latenessMsMax, time.value - timestamp)

      let isMatched = false
      const from = Math.max(timestamp - otherSide.aheadMs, other.keptFrom)
      for (const partner of other.ofKey(keyBytes, from, timestamp + side.aheadMs)) {
        isMatched = true
        const id = otherSide.isKept ? held!.idOf(int64(partner.time) + sideByte(!isLeft) + keyBytes) : undefined
        if (id !== undefined && held!.read(id) !== undefined) held!.store(id, null, timestamp)
        const joined = join(isLeft, value, other.values.decode(rowValue(partner.row)), key)
        step.forward(message(key, joined, Math.max(timestamp, partner.time), headers))
      }
      if (isMatched) return
      if (!side.isKept) {
        // Later partners cannot find the record, or the earlier ones have expired.
        if (timestamp < own.keptFrom || timestamp + side.aheadMs < other.keptFrom) step.late()
        return
      }
      if (timestamp + side.aheadMs + graceMs < time.value)
        return step.forward(message(key, join(isLeft, value, null, key), timestamp, headers))
      const id = int64(timestamp) + sideByte(isLeft) + keyBytes
      held!.store(held!.idOf(id), appended(held!.get(id), sideByte(isLeft) + valueBytes), timestamp)
    }
  })
}
