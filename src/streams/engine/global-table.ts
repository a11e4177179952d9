/** Applies the records of a topic to the store of a global table. */
import type { ConsumerRecord } from "../../client/record.js"
import type { ErrorPolicy } from "../errors.js"
import type { GlobalTablePlan } from "../plan/plan.js"
import type { ByteStore } from "../state/byte-store.js"
import { accessWithoutTask, type LoggedStore } from "../stores/logged-store.js"
import type { OperatorCounts } from "./counts.js"
import { decide } from "./failures.js"
import { RecordDecoder, Refused } from "./record-decoder.js"
import type { Message } from "./step.js"

export class GlobalTableWriter {
  readonly #decoder: RecordDecoder
  readonly #store: LoggedStore

  constructor(
    private readonly plan: GlobalTablePlan,
    bytes: ByteStore,
    private readonly options: { readonly onError: ErrorPolicy; readonly counts: OperatorCounts },
  ) {
    this.#decoder = new RecordDecoder(plan.topic, plan.source.source!.topics[0]!, undefined)
    this.#store = plan.store.spec.open(accessWithoutTask(bytes)) as LoggedStore
  }

  /** Each process reads the topic, so "deadLetter" only skips the record. Errors: StreamsError. */
  apply(record: ConsumerRecord): void | Promise<void> {
    const decoded = this.#decoder.decode(record)
    return decoded instanceof Promise
      ? decoded.then((ready) => this.#write(record, ready))
      : this.#write(record, decoded)
  }

  #write(record: ConsumerRecord, decoded: Message | Refused): void {
    const { counts, onError } = this.options
    const store = this.#store
    counts.received++
    counts.lastTimestamp = record.timestamp
    try {
      if (decoded instanceof Refused) throw decoded.error
      if (decoded.key === null && decoded.value === null) return void counts.drop("null value")
      if (decoded.key === null) throw new Error("it has no key. Produce the rows of a global table with keys")
      const value = decoded.value === null ? null : store.values.encode(decoded.value)
      store.write(store.idOf(decoded.key), value, Math.max(0, record.timestamp))
    } catch (error) {
      const failure = { kind: "decode", operator: this.plan.source.name, record, error } as const
      decide(onError, failure)
      counts.drop("skipped after an error", failure)
    }
  }
}
