/** Aggregates streams and regrouped tables by key, without windows. */
import type { Processor, Step } from "../engine/step.js"
import { rowTime, rowValue } from "../stores/logged-store.js"
import { type Adder, type Aggregation, added } from "./functions.js"
import { withoutKey } from "./missing-keys.js"
import type { TableWriter } from "./table-writer.js"

export function aggregateStreams(step: Step, writer: TableWriter, aggregation: Aggregation): Processor[] {
  const { store } = writer
  return aggregation.adders.map((add) => (record) => {
    const { key, value, timestamp } = record
    if (key === null) return withoutKey(step, record)
    if (value === null) return step.drop("null value")
    const id = store.idOf(key)
    const row = store.read(id)
    const aggregate = added(aggregation, add, row === undefined ? null : store.values.decode(rowValue(row)), value, key)
    writer.update(record, key, id, row, aggregate, row === undefined ? timestamp : Math.max(timestamp, rowTime(row)))
  })
}

/** The value of a record between `groupBy` of a table and its aggregation. At least one of both is not null. */
export interface GroupChange {
  readonly added: unknown
  readonly removed: unknown
}

export function aggregateTable(writer: TableWriter, aggregation: Aggregation, subtract: Adder): Processor {
  const { store } = writer
  return (record) => {
    const { key, timestamp } = record
    const change = record.value as GroupChange
    const id = store.idOf(key)
    const row = store.read(id)
    let aggregate = row === undefined ? null : store.values.decode(rowValue(row))
    if (change.removed !== null && aggregate !== null) aggregate = subtract(aggregate, change.removed, key)
    if (change.added !== null) aggregate = added(aggregation, aggregation.adders[0]!, aggregate, change.added, key)
    writer.update(record, key, id, row, aggregate, row === undefined ? timestamp : Math.max(timestamp, rowTime(row)))
  }
}
