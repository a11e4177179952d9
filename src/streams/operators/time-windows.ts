/** Aggregates streams in tumbling, hopping and unlimited windows. */
import { endOfTime } from "../codecs.js"
import type { Processor, Step } from "../engine/step.js"
import { rowTime, rowValue } from "../stores/logged-store.js"
import type { Windows } from "../stores/window-store.js"
import { type Aggregation, added } from "./functions.js"
import type { TableWriter } from "./table-writer.js"
import { type WindowClosing, windowedProcessors } from "./window-time.js"

export function aggregateTimeWindows(
  step: Step,
  writer: TableWriter<Windows>,
  { sizeMs, advanceMs }: { readonly sizeMs: number; readonly advanceMs: number },
  closing: WindowClosing,
  aggregation: Aggregation,
): Processor[] {
  const { store } = writer
  step.task.repeatingStores.add(closing.storeName)
  return windowedProcessors(step, store, closing, aggregation, (record, add, closeTime) => {
    const { key, value, timestamp } = record
    const keyBytes = store.keys.encode(key)
    const first =
      sizeMs === endOfTime ? 0 : Math.floor(Math.max(0, timestamp - sizeMs + advanceMs) / advanceMs) * advanceMs
    let closed = 0
    for (let start = first; start <= timestamp; start += advanceMs) {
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
  })
}
