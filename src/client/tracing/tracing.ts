/**
 * Has the hooks for OpenTelemetry: one before a record is encoded, one around a handler, and one around a poll.
 *
 * Callers call `look` first, so that a program without an SDK creates no objects. The members are internal, because
 * the published types must not need `@opentelemetry/api`.
 */
import type { Clock } from "../../core/env/env.js"
import { type ConsumerRecord, listOf } from "../record.js"
import { ClosedError } from "../errors.js"
import { anyTime, type AnyTimeRecord, type ProducerRecord } from "../producer-record.js"
import { Operation, type OperationStart } from "./operation.js"
import { activeContext, contextOf, headersOf, registered, rootContext, spanOf, withSpan } from "./registered.js"

/** The SDK's default limit. */
const linksMax = 128

export class Tracing {
  /** The result of the last `look`, for each record of a batch. Reading a missing global takes about 10 ns. */
  isOn = false

  constructor(
    private readonly clock: Clock,
    private readonly clientId: string,
  ) {}

  /** Returns whether an SDK is registered now. */
  look(): boolean {
    const api = registered()
    this.isOn = api !== undefined && (api.trace !== undefined || api.metrics !== undefined)
    return this.isOn
  }

  /**
   * Returns the record with the context of its new span. A record that has a context keeps it, unless it has only
   * inherited it from `input`.
   * @internal
   */
  send(record: AnyTimeRecord, input?: ConsumerRecord): { record: ProducerRecord; operation: Operation } {
    const given = listOf(record.headers ?? [])
    const active = activeContext()
    const found = spanOf(contextOf(given))
    const inherited = input && spanOf(contextOf(input.headers))
    const own = found?.spanContext().spanId === inherited?.spanContext().spanId ? undefined : found
    const operation = new Operation(this.clock, {
      name: "send",
      kind: own === undefined ? "producer" : "client",
      topic: record.topic,
      parent: spanOf(active) === undefined ? withSpan(active, found) : active,
      linked: [own],
      counted: 1,
      details: this.#detailsOf([record]),
    })
    const added = own === undefined ? headersOf(operation.context) : []
    if (added.length === 0) return { record, operation }
    const replaced = added.flatMap(({ key }) => (key === "traceparent" ? [key, "tracestate"] : key))
    const headers = [...given.filter(({ key }) => !replaced.includes(key)), ...added]
    // The fields may be getters of a class, which a spread would omit.
    const { topic, key, value, partition, timestamp, notBefore, delay } = record
    const copy = { topic, key, value, headers, partition, timestamp, notBefore, delay, [anyTime]: record[anyTime] }
    return { record: copy as ProducerRecord, operation }
  }

  /**
   * Reports records that the producer has not accepted. They may be of any type.
   * @internal
   */
  refused(records: readonly ProducerRecord[], error: unknown): void {
    for (const record of records) {
      const operation = new Operation(this.clock, {
        name: "send",
        kind: "producer",
        topic: typeof record?.topic === "string" ? record.topic : undefined,
        parent: activeContext(),
        linked: [],
        counted: 1,
        details: this.#detailsOf([]),
      })
      operation.fail(error)
      operation.end()
    }
  }

  /**
   * Begins the work on records. The work on one record continues its trace. The active context is not used: it belongs
   * to whatever has started the consumer or has ended last.
   * @internal
   */
  begin(records: readonly ConsumerRecord[], groupId: string | undefined, counted = records.length): Operation {
    const parent = records.length === 1 ? contextOf(records[0]!.headers) : rootContext
    return this.#about(records, { name: "process", kind: "consumer", groupId, parent, counted })
  }

  /**
   * Reports a poll that returns records or fails.
   * @internal
   */
  async poll<T>(
    groupId: string | undefined,
    polled: Promise<T[]>,
    recordOf: (item: T) => ConsumerRecord,
  ): Promise<T[]> {
    const parent = activeContext()
    const startMs = this.clock.monotonicMs()
    const about = (records: readonly ConsumerRecord[]): Operation => {
      const elapsedMs = this.clock.monotonicMs() - startMs
      return this.#about(records, { name: "poll", kind: "client", groupId, parent, counted: records.length, elapsedMs })
    }
    try {
      const items = await polled
      if (items.length > 0) about(items.map(recordOf)).end()
      return items
    } catch (error) {
      if (error instanceof ClosedError) throw error
      const operation = about([])
      operation.fail(error)
      operation.end()
      throw error
    }
  }

  #about(records: readonly ConsumerRecord[], start: Omit<OperationStart, "topic" | "linked" | "details">): Operation {
    const [first] = records
    const topic = records.every((each) => each.topic === first!.topic) ? first?.topic : undefined
    const linked = records.slice(0, linksMax).map(({ headers }) => spanOf(contextOf(headers)))
    const operation = new Operation(this.clock, { ...start, topic, linked, details: this.#detailsOf(records) })
    if (topic !== undefined && records.every(({ partition }) => partition === first!.partition))
      operation.at(first!.partition, records.length === 1 ? Number(first!.offset) : -1)
    return operation
  }

  /** Keys are omitted, because they may be personal data. */
  #detailsOf(records: readonly Pick<ProducerRecord, "value">[]): OperationStart["details"] {
    return {
      "messaging.client.id": this.clientId,
      ...(records.length > 1 && { "messaging.batch.message_count": records.length }),
      ...(records.length === 1 &&
        (records[0]!.value ?? null) === null && { "messaging.kafka.message.tombstone": true }),
    }
  }
}
