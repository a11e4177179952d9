/** Reports a send, a poll or a handler as a span and as metrics, by OpenTelemetry's conventions for messaging. */
import type { Attributes, Context, Counter, Histogram, MeterProvider, Span } from "@opentelemetry/api"
import type { Clock } from "../../core/env/env.js"
import { ClientError } from "../errors.js"
import { thrownText } from "../thrown-text.js"
import { inContext, registered, withSpan } from "./registered.js"

const scope = "ottla"
/** The values of the API's `SpanKind` and `SpanStatusCode.ERROR`. */
const kinds = { client: 2, producer: 3, consumer: 4 } as const
const errorStatus = 2
const types = { send: "send", poll: "receive", process: "process" } as const
const bucketsSeconds = [0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10]

export interface OperationStart {
  readonly name: keyof typeof types
  readonly kind: keyof typeof kinds
  readonly topic: string | undefined
  readonly groupId?: string | undefined
  readonly parent: Context
  readonly linked: readonly (Span | undefined)[]
  /** Added to the counter of sent or consumed records. */
  readonly counted: number
  /** Only for the span, because they have too many values for a metric. */
  readonly details: Attributes
  /** How long the operation has run already. */
  readonly elapsedMs?: number
}

type Instruments = Record<OperationStart["name"], { readonly duration: Histogram; readonly records: Counter }>
const instruments = new WeakMap<MeterProvider, Instruments>()

function instrumentsOf(provider: MeterProvider): Instruments {
  const known = instruments.get(provider)
  if (known !== undefined) return known
  const meter = provider.getMeter(scope)
  const seconds = { unit: "s", advice: { explicitBucketBoundaries: bucketsSeconds } }
  const duration = meter.createHistogram("messaging.client.operation.duration", seconds)
  const consumed = meter.createCounter("messaging.client.consumed.messages", { unit: "{message}" })
  const made: Instruments = {
    send: { duration, records: meter.createCounter("messaging.client.sent.messages", { unit: "{message}" }) },
    poll: { duration, records: consumed },
    process: { duration: meter.createHistogram("messaging.process.duration", seconds), records: consumed },
  }
  instruments.set(provider, made)
  return made
}

export class Operation {
  readonly context: Context
  readonly #span: Span | undefined
  readonly #attributes: Attributes
  readonly #startMs: number
  #isEnded = false

  constructor(
    private readonly clock: Clock,
    private readonly start: OperationStart,
  ) {
    const { name, topic, groupId, parent, elapsedMs = 0 } = start
    this.#startMs = clock.monotonicMs() - elapsedMs
    this.#attributes = {
      "messaging.system": "kafka",
      "messaging.operation.name": name,
      "messaging.operation.type": types[name],
      ...(topic !== undefined && { "messaging.destination.name": topic }),
      ...(groupId !== undefined && { "messaging.consumer.group.name": groupId }),
    }
    const options = {
      kind: kinds[start.kind],
      attributes: { ...this.#attributes, ...start.details },
      links: start.linked.flatMap((span) => (span === undefined ? [] : [{ context: span.spanContext() }])),
      ...(elapsedMs > 0 && { startTime: new Date(clock.wallMs() - elapsedMs) }),
    }
    const tracer = registered()?.trace?.getTracer(scope)
    this.#span = tracer?.startSpan(topic === undefined ? name : `${name} ${topic}`, options, parent)
    this.context = withSpan(parent, this.#span)
  }

  run<T>(work: () => T): T {
    return inContext(this.context, work)
  }

  /** Ends the operation when the handler has ended. */
  async call(handler: () => unknown): Promise<void> {
    try {
      await this.run(handler)
    } catch (error) {
      this.fail(error)
      throw error
    } finally {
      this.end()
    }
  }

  /** `offset` is negative if it is not known. */
  at(partition: number, offset: number): void {
    this.#set("messaging.destination.partition.id", String(partition))
    if (offset >= 0) this.note("messaging.kafka.offset", offset)
  }

  /** Sets an attribute of the span, and not of the metrics. */
  note(name: string, value: number): void {
    this.#span?.setAttribute(name, value)
  }

  /** The message of a codec may quote a key or a value, so it is omitted. */
  fail(error: unknown, mayQuote = error instanceof ClientError && error.name === "CodecError"): void {
    if (this.#isEnded) return
    this.#set("error.type", error instanceof ClientError ? error.code : error instanceof Error ? error.name : "_OTHER")
    this.#span?.setStatus({ code: errorStatus, ...(!mayQuote && { message: thrownText(error) }) })
  }

  #set(name: string, value: string): void {
    this.#attributes[name] = value
    this.#span?.setAttribute(name, value)
  }

  end(): void {
    if (this.#isEnded) return
    this.#isEnded = true
    this.#span?.end()
    const provider = registered()?.metrics
    if (provider === undefined) return
    const { name, counted } = this.start
    const { duration, records } = instrumentsOf(provider)[name]
    duration.record((this.clock.monotonicMs() - this.#startMs) / 1000, this.#attributes, this.context)
    if (counted > 0) records.add(counted, this.#attributes, this.context)
  }
}
