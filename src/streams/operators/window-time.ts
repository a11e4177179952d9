/** The stream time of a windowed aggregation, and the final results of the windows that it closes. */
import { endOfTime } from "../codecs.js"
import { OperatorClock } from "../engine/operator-clock.js"
import { type Message, message, type Processor, type Step } from "../engine/step.js"
import { noHeaders, rowValue } from "../stores/logged-store.js"
import type { WindowedValues } from "../stores/window-store.js"
import type { Adder, Aggregation } from "./functions.js"
import { withoutKey } from "./missing-keys.js"

export interface WindowClosing {
  readonly storeName: string
  /** The close time is the stream time minus this. */
  readonly graceMs: number
  /** A window is closed if its time in the store is at least this much before the close time. */
  readonly closedAfterMs: number
  readonly isFinal: boolean
}

/**
 * Returns the start of the first window that ignores records without a value. It is 0 unless the store has windows of
 * Java or of Ottla 0.7, which have counted such records. Each of these keeps its rule until it closes.
 */
export function ignoresEmptyFrom({ task }: Step, store: WindowedValues, { storeName }: WindowClosing): number {
  const from = task.savedTime("optional", `${storeName}#empty`)
  if (from.value < 0) {
    const [stored] = store.between(0, task.streamTime)
    from.value = stored === undefined ? 0 : task.streamTime + 1
  }
  return from.value
}

/**
 * Returns a processor for each grouped stream. `aggregate` gets the records with a key, and the close time after each.
 * It gets one without a value only if `takesEmpty`.
 * Each stream has its own time, as in Java. For final results they share one, or a window could be sent twice.
 */
export function windowedProcessors(
  step: Step,
  store: WindowedValues,
  { storeName, graceMs, closedAfterMs, isFinal }: WindowClosing,
  { adders }: Aggregation,
  aggregate: (record: Message, add: Adder, closeTime: number) => void,
  takesEmpty: (record: Message) => boolean = () => false,
): Processor[] {
  const { task, counts } = step
  // Java saves the close time under the name of the store.
  const sentUntil = isFinal ? task.savedTime("kafkaStreams", storeName) : undefined
  const sendClosed = (closeTime: number, headers: Message["headers"]): void => {
    if (sentUntil === undefined || closeTime <= sentUntil.value) return
    const from = sentUntil.value < 0 ? 0 : sentUntil.value - closedAfterMs + 1
    sentUntil.value = closeTime
    for (const entry of store.between(from, closeTime - closedAfterMs)) {
      const value = store.values.decode(rowValue(entry.row))
      const key = store.keyOf(entry.id)
      store.watched(key, () => step.forward(message(key, value, store.timestampOf(entry), headers)), true)
    }
  }
  const clockOf = (index: number): OperatorClock => {
    const clock: OperatorClock = new OperatorClock(step, `${storeName}#${index}`, () =>
      sendClosed(clock.value - graceMs, noHeaders),
    )
    return clock
  }
  const shared = isFinal ? clockOf(0) : undefined
  if (isFinal && closedAfterMs < endOfTime) task.delays.push({ step, ms: () => closedAfterMs + graceMs })
  return adders.map((add, index) => {
    const time = shared ?? clockOf(index)
    if (sentUntil !== undefined && time.value >= 0) sentUntil.value = Math.max(sentUntil.value, time.value - graceMs)
    const advance = (to: number, headers: Message["headers"]): void => {
      time.observe(to)
      sendClosed(time.value - graceMs, headers)
    }
    return (record) => {
      if (record.key === null) return withoutKey(step, record)
      if (record.value === null && !takesEmpty(record)) return step.drop("null value")
      // Closed windows are sent first: the record cannot change them, but its write may remove them.
      if (record.timestamp > time.value) advance(record.timestamp, record.headers)
      else counts.latenessMsMax = Math.max(counts.latenessMsMax, time.value - record.timestamp)
      // After Java has run the application, the close time is known, but the stream time is not.
      aggregate(record, add, Math.max(time.value - graceMs, sentUntil?.value ?? -1))
    }
  })
}
