/** Joins the records of a stream with the rows of a table or of a global table. */
import { int32, int64, int64At } from "../binary.js"
import type { BinaryCodec } from "../codecs.js"
import { type Message, message, type Processor, type Step } from "../engine/step.js"
import type { StoreSpec } from "../plan/graph.js"
import { decodeHeld, encodeHeld, withSource } from "../stores/held-record.js"
import type { RawStore } from "../stores/key-value-store.js"
import type { Row } from "../stores/logged-store.js"
import type { VersionedValues } from "../stores/versioned-store.js"
import type { Joiner, Mapper } from "./functions.js"

/** Returns the current row of a table, or for a versioned table the row that was valid at `asOf`. */
export type Lookup = (key: unknown, asOf?: number) => Row | undefined

export interface TableJoin {
  readonly keyOf: Mapper
  readonly joiner: Joiner
  readonly isLeft: boolean
  /** The store from which the lookup takes versions. */
  readonly versions?: StoreSpec<VersionedValues> | undefined
  readonly grace?:
    | {
        readonly ms: number
        readonly store: StoreSpec<RawStore>
        readonly keys: BinaryCodec
        readonly values: BinaryCodec
      }
    | undefined
}

export function joinTable(
  step: Step,
  lookup: Lookup,
  { keyOf, joiner, isLeft, versions, grace }: TableJoin,
): Processor {
  const join = ({ key, value, timestamp, headers }: Message, tableKey: unknown): void => {
    const row = tableKey === null ? undefined : lookup(tableKey, timestamp)
    if (row !== undefined || isLeft)
      step.forward(message(key, joiner(value, row?.value ?? null, key), timestamp, headers))
    else if (versions !== undefined && step.task.store(versions).hasForgotten(tableKey, timestamp)) step.late()
  }
  const delayed = grace && delay(step, grace, (record) => join(record, record.key))
  return (record) => {
    delayed?.observe(record.timestamp)
    if (record.value === null) return step.drop("null value")
    const tableKey = keyOf(record.value, record.key)
    if (tableKey === null && !isLeft) return step.drop("null key")
    if (delayed === undefined || tableKey === null) join(record, tableKey)
    else delayed.hold(record)
  }
}

/** Holds each record until the stream time is `ms` after it. Keys in the store: byte 0, time, key, sequence number. */
function delay(step: Step, { ms, store: spec, keys, values }: NonNullable<TableJoin["grace"]>, release: Processor) {
  const { task } = step
  const store = task.store(spec)
  const time = task.savedTime("required", `${spec.name}#`)
  task.delays.push({ step, ms: () => ms })
  let sequence = 0
  const observe = (timestamp: number): void => {
    time.value = Math.max(time.value, timestamp)
  }
  const releaseDue = (): void => {
    for (const { key: id, value: held } of store.range()) {
      if (int64At(id, 1) > time.value - ms) return
      const { origin, value } = decodeHeld(held)
      const record = message(keys.decode(id.slice(9, -4)), values.decode(value!), origin.timestamp, origin.headers)
      store.store(store.idOf(id), null, time.value)
      step.resume(origin, () => release(record))
    }
  }
  const hold = (record: Message): void => {
    if (record.timestamp < time.value - ms) return void release(record)
    const held = encodeHeld(record, task.record, { prior: null, old: null, value: values.encode(record.value) }, 0)
    let id: string
    do {
      sequence = (sequence + 1) & 0x7fffffff
      id = store.idOf(`\0${int64(record.timestamp)}${keys.encode(record.key)}${int32(sequence)}`)
    } while (store.read(id) !== undefined)
    store.store(id, held, record.timestamp)
    if (task.hasDeadLetters) store.write(id, withSource(held, task.record), record.timestamp)
    releaseDue()
  }
  task.idleListeners.push({
    step,
    advance: (to) => {
      observe(to)
      releaseDue()
    },
  })
  return { observe, hold }
}
