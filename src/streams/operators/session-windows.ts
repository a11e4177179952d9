/** Aggregates streams in sessions: a record joins all sessions of its key that are at most the gap away. */
import type { Message, Processor, Step } from "../engine/step.js"
import { rowValue } from "../stores/logged-store.js"
import type { Sessions } from "../stores/window-store.js"
import { type Adder, type Aggregation, added } from "./functions.js"
import type { TableWriter } from "./table-writer.js"
import { ignoresEmptyFrom, type WindowClosing, windowedProcessors } from "./window-time.js"

export function aggregateSessions(
  step: Step,
  writer: TableWriter<Sessions>,
  gapMs: number,
  closing: WindowClosing,
  aggregation: Aggregation,
): Processor[] {
  const { store } = writer
  const ignoringFrom = ignoresEmptyFrom(step, store, closing)
  const takesEmpty = ({ key, timestamp }: Message): boolean => {
    if (ignoringFrom === 0) return false
    const [next] = store.ofKey(
      store.keys.encode(key),
      Math.max(timestamp - gapMs, store.keptFrom),
      Number.POSITIVE_INFINITY,
    )
    return next !== undefined && store.keyOf(next.id, key).start < Math.min(ignoringFrom, timestamp + gapMs + 1)
  }
  const aggregateRecord = (record: Message, add: Adder, closeTime: number): void => {
    const { key, value, timestamp } = record
    const keyBytes = store.keys.encode(key)
    const from = Math.max(timestamp - gapMs, store.keptFrom)
    const near = []
    for (const entry of store.ofKey(keyBytes, from, Number.POSITIVE_INFINITY)) {
      const window = store.keyOf(entry.id, key)
      // The sessions of a key do not overlap, so all later ones start later.
      if (window.start > timestamp + gapMs) break
      near.push({ ...entry, window })
    }
    const start = Math.min(timestamp, ...near.map(({ window }) => window.start))
    const end = Math.max(timestamp, ...near.map(({ window }) => window.end))
    if (end < closeTime || end < store.keptFrom) return void step.late()

    let aggregate: unknown = aggregation.initial?.() ?? null
    for (const { row } of near) {
      const other = store.values.decode(rowValue(row))
      aggregate =
        aggregate === null && aggregation.initial === undefined ? other : aggregation.merge!(aggregate, other, key)
    }
    // This is before the first write, so a function that throws changes nothing.
    aggregate = added(aggregation, add, aggregate, value, key)
    const merged = store.idIn(keyBytes, start, end)
    const encoded = writer.encode(merged, aggregate, end)
    const isInstant = start === end
    if (!isInstant) for (const { id, row, window } of near) writer.update(record, window, id, row, null, window.end)
    writer.update(record, { key, start, end }, merged, isInstant ? near[0]?.row : undefined, aggregate, end, encoded)
  }
  return windowedProcessors(step, store, closing, aggregation, aggregateRecord, takesEmpty)
}
