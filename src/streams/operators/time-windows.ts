/** Aggregates streams in tumbling, hopping and unlimited windows. */
import { endOfTime } from "../codecs.js"
import type { Message, Processor, Step } from "../engine/step.js"
import { rowTime, rowValue } from "../stores/logged-store.js"
import type { Windows } from "../stores/window-store.js"
import { type Adder, type Aggregation, added } from "./functions.js"
import type { TableWriter } from "./table-writer.js"
import { ignoresEmptyFrom, type WindowClosing, windowedProcessors } from "./window-time.js"

export function aggregateTimeWindows(
  step: Step,
  writer: TableWriter<Windows>,
  { sizeMs, advanceMs }: { readonly sizeMs: number; readonly advanceMs: number },
  closing: WindowClosing,
  aggregation: Aggregation,
): Processor[] {
  const { store } = writer
  step.task.repeatingStores.add(closing.storeName)
  const ignoringFrom = ignoresEmptyFrom(step, store, closing)
  const firstStartOf = (timestamp: number): number =>
    sizeMs === endOfTime ? 0 : Math.floor(Math.max(0, timestamp - sizeMs + advanceMs) / advanceMs) * advanceMs
  const takesEmpty = ({ timestamp }: Message): boolean => firstStartOf(timestamp) < ignoringFrom
  const aggregateRecord = (record: Message, add: Adder, closeTime: number): void => {
    const { key, value, timestamp } = record
    const keyBytes = store.keys.encode(key)
    const lastStart = value === null ? Math.min(timestamp, ignoringFrom - 1) : timestamp
    let closed = 0
    for (let start = firstStartOf(timestamp); start <= lastStart; start += advanceMs) {
      const end = start + sizeMs
      if (end <= closeTime || start < store.keptFrom) {
        closed++
        continue
      }
      const id = store.idIn(keyBytes, start)
      const row = store.read(id)
      const aggregate = added(
        aggregation,
        add,
        row === undefined ? null : store.values.decode(rowValue(row)),
        value,
        key,
      )
      const time = row === undefined ? timestamp : Math.max(timestamp, rowTime(row))
      writer.update(record, { key, start, end }, id, row, aggregate, time)
    }
    if (closed > 0) step.late(closed)
  }
  return windowedProcessors(step, store, closing, aggregation, aggregateRecord, takesEmpty)
}
