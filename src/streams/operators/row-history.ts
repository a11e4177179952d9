/**
 * Puts the records of a table into the order of its topic, and finds the row that a key had at a time.
 *
 * That order is by offset within a partition, and by time between partitions. At a time, a key has the last of its
 * records that are not later. So a record replaces the later versions from its own partition.
 */
import type { Binary } from "../binary.js"
import type { Processor, Step } from "../engine/step.js"
import type { History, Version } from "../stores/history-store.js"
import { type LoggedStore, rowTime, rowValue } from "../stores/logged-store.js"
import type { Lookup } from "./stream-table-join.js"
import type { TableWriter } from "./table-writer.js"

export interface HistoryOptions {
  /** A join needs the rows of earlier times. Otherwise only deletions are kept. */
  readonly keepsRows: boolean
  /** The partition of the source topic that a value is from. Undefined: not known. */
  partitionOf(value: unknown): number | undefined
  /** The value stands for a deletion, and only says its partition. */
  isDeletion(value: unknown): boolean
}

export function writeRows(step: Step, writer: TableWriter, history: History, options: HistoryOptions): Processor {
  const { keepsRows, partitionOf, isDeletion } = options
  const { store } = writer
  return (record) => {
    if (record.key === null) return step.drop("null key")
    const { timestamp: start } = record
    const id = store.idOf(record.key)
    const key = store.keyIn(id)
    const partition = partitionOf(record.value) ?? -1
    const value = isDeletion(record.value) ? null : record.value
    const encoded = writer.encode(id, value, start)
    const row = store.read(id)
    const present = row === undefined ? undefined : { start: rowTime(row), end: start, value: rowValue(row), partition }
    const keep = (version: Version): void => {
      if (keepsRows || version.value === null) history.put(key, version)
    }
    const isReplaced = (version: Version): boolean => {
      const from = version.value === null ? version.partition : partitionOf(store.values.decode(version.value))
      return version.start === start || partition < 0 || from === -1 || from === partition
    }

    let next: Version | undefined
    if (present !== undefined && present.start < start) keep(present)
    else if (present === undefined ? history.bytes > 0 : present.start > start) {
      for (const version of history.from(key, start)) {
        if (isReplaced(version)) history.delete(key, version)
        else next = version
        if (next !== undefined) break
      }
      if (next === undefined && present !== undefined && !isReplaced(present)) next = present
      const before = history.before(key, start)
      // A row ends at the next deletion, also if that has been removed.
      if (before !== undefined && (before.value === null || before.end > start)) keep({ ...before, end: start })
    }
    if (next !== undefined || encoded === null) keep({ start, end: next?.start ?? start, value: encoded, partition })
    if (next === undefined) writer.update(record, record.key, id, row, value, start, encoded)
  }
}

/** A time before the first version gets that version. The join decides whether the record meets it. */
export function rowsByTime(store: LoggedStore, history: History): Lookup {
  const rowOf = (value: Binary | null, timestamp: number): ReturnType<Lookup> =>
    value === null ? undefined : { value: store.values.decode(value), timestamp }
  return (key, time) => {
    const id = store.idOf(key)
    const row = store.read(id)
    const present = (): ReturnType<Lookup> => (row === undefined ? undefined : rowOf(rowValue(row), rowTime(row)))
    if (time === undefined || (row !== undefined && rowTime(row) <= time)) return present()
    const earlier = history.before(store.keyIn(id), time + 1)
    if (earlier !== undefined) return time < earlier.end ? rowOf(earlier.value, earlier.start) : undefined
    const [first] = history.from(store.keyIn(id), time)
    return first === undefined ? present() : rowOf(first.value, first.start)
  }
}
