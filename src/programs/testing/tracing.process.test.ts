// This file needs its own process, because it registers OpenTelemetry's SDK.
import assert from "node:assert/strict"
import { subscribe } from "node:diagnostics_channel"
import { test } from "node:test"
import { context, metrics, propagation, SpanKind, SpanStatusCode, trace } from "@opentelemetry/api"
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks"
import { W3CTraceContextPropagator } from "@opentelemetry/core"
import {
  AggregationTemporality,
  InMemoryMetricExporter,
  MeterProvider,
  PeriodicExportingMetricReader,
} from "@opentelemetry/sdk-metrics"
import { InMemorySpanExporter, type ReadableSpan, SimpleSpanProcessor, TracerProvider } from "@opentelemetry/sdk-trace"
import { hangMs } from "../../../verify/harness/until.js"
import { Client, type ConsumerRecord, json, string, topic } from "../../client/index.js"
import { Kafka } from "../../client/kafkajs/index.js"
import { postgres } from "../../client/postgres/index.js"
import { topology } from "../../streams/index.js"
import { copy, wordCount } from "../../streams/runtime/fixtures/topologies.js"
import { postgresSite, startDatabase } from "./fixtures/postgres-site.js"
import { createBroker } from "./index.js"

function startSdk() {
  const spans = new InMemorySpanExporter()
  const exporter = new InMemoryMetricExporter(AggregationTemporality.CUMULATIVE)
  const meters = new MeterProvider({ readers: [new PeriodicExportingMetricReader({ exporter })] })
  trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter: spans })] }))
  metrics.setGlobalMeterProvider(meters)
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable())
  propagation.setGlobalPropagator(new W3CTraceContextPropagator())
  const all = (): ReadableSpan[] => spans.getFinishedSpans()
  const pathTo = (span: ReadableSpan | undefined): string[] =>
    span === undefined
      ? []
      : [...pathTo(all().find((each) => idOf(each) === span.parentSpanContext?.spanId)), span.name]
  return {
    all,
    pathTo,
    named: (name: string): ReadableSpan[] => all().filter((each) => each.name === name),
    /** The sum of a counter, or the number of values of a histogram. */
    async totals(): Promise<Record<string, number>> {
      await meters.forceFlush()
      const totals: Record<string, number> = {}
      for (const { descriptor, dataPoints } of exporter.getMetrics().at(-1)!.scopeMetrics[0]!.metrics)
        for (const { value } of dataPoints)
          totals[descriptor.name] = (totals[descriptor.name] ?? 0) + (typeof value === "number" ? value : value.count)
      return totals
    },
    async [Symbol.asyncDispose](): Promise<void> {
      for (const api of [trace, metrics, context, propagation]) api.disable()
      await meters.shutdown()
    },
  }
}

const idOf = (span: ReadableSpan | undefined): string | undefined => span?.spanContext().spanId
const ownSpan = (name: string): void => trace.getTracer("test").startSpan(name).end()
const headerKeys = ({ headers }: ConsumerRecord): string => headers.map(({ key }) => key).join()
const parentOf = ({ headers }: ConsumerRecord): string =>
  String(headers.find(({ key }) => key === "traceparent")!.value)
const toEnd = { topics: ["t"], until: "latest" } as const

test("one trace goes from an HTTP request through a topic and a stream application to a queue worker", async () => {
  await using sdk = startSdk()
  await using broker = await createBroker({ http: true, topics: { lines: 1, counts: 1 } })
  for (const word of ["a", "b"]) {
    const request = trace.getTracer("test").startSpan(`POST ${word}`)
    const headers = { "content-type": "application/json", ...(word === "b" && { "idempotency-key": word }) }
    propagation.inject(trace.setSpan(context.active(), request), headers)
    await fetch(`${broker.httpUrl}/topics/lines/messages`, { method: "POST", headers, body: `{"valueText":"${word}"}` })
    request.end()
  }
  await broker.streams(wordCount(), { group: "app" })
  const queue = broker.client().queue({ group: "workers", topics: ["counts"], from: "earliest" })
  void queue.run(({ key }) => ownSpan(`job ${key}`))
  await broker.until.is("all spans have ended", () => sdk.all().length >= 16, { timeout: hangMs })
  const between = "app-totals-repartition"
  const steps = ["process lines", `send ${between}`, `process ${between}`, "send counts", "process counts"]
  for (const word of ["a", "b"])
    assert.deepEqual(sdk.pathTo(sdk.named(`job ${word}`)[0]), [`POST ${word}`, ...steps, `job ${word}`])
  assert.deepEqual(
    sdk.named("send lines").map((span) => sdk.pathTo(span)[0]),
    ["POST a", "POST b"],
  )
  assert.deepEqual((await broker.records("counts")).map(headerKeys), ["traceparent", "traceparent"])
  assert.deepEqual((await broker.records("app-totals-changelog")).map(headerKeys), ["", ""])
  assert.deepEqual(await sdk.totals(), {
    "messaging.client.sent.messages": 6,
    "messaging.client.operation.duration": 6,
    "messaging.client.consumed.messages": 6,
    "messaging.process.duration": 6,
  })
})

test("the span of a stream record contains its asynchronous function and has its error", async () => {
  await using sdk = startSdk()
  await using broker = await createBroker({ topics: { lines: 1, copies: 1 } })
  await broker
    .client()
    .producer()
    .sendAll(["bad", "good"].map((value) => ({ topic: "lines", value })))
  const change = async (line: string): Promise<string> => {
    ownSpan(await Promise.resolve(line))
    if (line === "bad") throw new RangeError(line)
    return line
  }
  await broker.streams(copy(change), { group: "app", onError: "skip", logger: {} })
  await broker.until.is("the copy is sent", () => sdk.named("send copies").length > 0, { timeout: hangMs })
  const [bad, good] = sdk.named("process lines")
  assert.deepEqual([bad!.attributes["error.type"], good!.attributes["error.type"]], ["RangeError", undefined])
  const parents = ["bad", "good", "send copies"].map((name) => sdk.named(name)[0]!.parentSpanContext?.spanId)
  assert.deepEqual(parents, [bad, good, good].map(idOf))
})

test("sends, handlers and polls have the spans of the conventions, also if the SDK starts after the client", async () => {
  await using broker = await createBroker({ port: 0, topics: { t: 1, dead: 1 } })
  await using client = new Client({ bootstrap: broker.bootstrap, logger: {} })
  const producer = client.producer()
  await producer.send({ topic: "t", value: "before" })
  await using sdk = startSdk()
  await producer.send(Object.freeze({ topic: "t", value: "v", headers: Object.freeze({ a: "1" }) }))
  const [sent] = sdk.all()
  assert.deepEqual(sent!.attributes, {
    "messaging.system": "kafka",
    "messaging.operation.name": "send",
    "messaging.operation.type": "send",
    "messaging.destination.name": "t",
    "messaging.destination.partition.id": "0",
    "messaging.kafka.offset": 1,
    "messaging.client.id": "ottla",
  })
  await trace
    .getTracer("test")
    .startActiveSpan("start", () =>
      client
        .consumer({ ...toEnd, group: "g" })
        .run(({ offset }) => assert.equal(offset, 0n), { deadLetterTopic: "dead" }),
    )
  const consumer = client.consumer({ ...toEnd, group: "once", autoCommit: false })
  await client
    .producer({ transactionalId: "x" })
    .process(consumer, (_, transaction) => transaction.send({ topic: "dead", value: null }), { max: 2 })
  const isOfSent = (span: ReadableSpan): boolean => span.links[0]?.context.spanId === idOf(sent)
  assert.deepEqual(
    sdk.all().map((span) => [sdk.pathTo(span).join(" > "), span.kind, span.status.code, isOfSent(span)]),
    [
      ["send t", SpanKind.PRODUCER, SpanStatusCode.UNSET, false],
      ["process t", SpanKind.CONSUMER, SpanStatusCode.UNSET, false],
      ["send t > process t", SpanKind.CONSUMER, SpanStatusCode.ERROR, true],
      ["poll t", SpanKind.CLIENT, SpanStatusCode.UNSET, true],
      ["process t > send dead", SpanKind.PRODUCER, SpanStatusCode.UNSET, false],
      ["process t", SpanKind.CONSUMER, SpanStatusCode.UNSET, true],
    ],
  )
  assert.equal(sdk.all()[1]!.parentSpanContext, undefined)
  assert.equal((await sdk.totals())["messaging.client.consumed.messages"], 4)
  assert.equal(parentOf((await broker.records("dead"))[0]!), parentOf((await broker.records("t"))[1]!))
})

test("a record keeps its own context, and a failed send and a job that takes too long have their errors", async () => {
  await using sdk = startSdk()
  await using broker = await createBroker({ topics: { t: 1 } })
  const client = broker.client({ logger: {} })
  const traceparent = `00-${"a".repeat(32)}-${"b".repeat(16)}-01`
  await client.producer().send({ topic: "t", value: null, headers: { traceparent } })
  assert.deepEqual((await broker.records("t")).map(parentOf), [traceparent])
  await assert.rejects(client.producer().send({ topic: "t", value: null, partition: 7 }))
  const queue = client.queue({ group: "q", topics: ["t"], from: "earliest" })
  void queue.run(() => new Promise(() => {}), { timeout: 1, retry: { attempts: 1 } })
  await broker.until.is("the job has failed", () => sdk.all().length > 2, { timeout: hangMs })
  await queue.close()
  await client.deadLetters({ group: "q" }).redrive()
  assert.deepEqual(
    sdk.all().map(({ attributes }) => attributes["error.type"]),
    [undefined, "INVALID_CONFIG", "TIMED_OUT"],
  )
})

test("a record that cannot be decoded has a failed span in its trace, which does not quote it", async () => {
  await using sdk = startSdk()
  await using broker = await createBroker({ topics: { t: 1, dead: 1 } })
  const client = broker.client({ logger: {} })
  const typed = topic("t", { key: string, value: json() })
  await client.producer().send({ topic: "t", value: "secret" })
  const options = { deadLetterTopic: "dead" }
  await client.consumer({ ...toEnd, group: "g" }).run((record) => typed.decode(record), options)
  void client.queue({ group: "q", topics: [typed], from: "earliest" }).run(() => {}, options)
  const app = topology()
  app.stream(typed).to(topic("dead", { key: string, value: json() }))
  await broker.streams(app, { group: "app", onError: "deadLetter", logger: {}, ...options })
  await broker.until.records("dead", 2, { timeout: hangMs })
  // The queue writes its letter much later, and has a span for each delivery until then.
  await broker.until.is("the queue has a span too", () => sdk.named("process t").length >= 3, { timeout: hangMs })
  const spans = sdk.named("process t")
  assert.deepEqual(
    spans.map((span) => [sdk.pathTo(span)[0], span.status.code, span.status.message]),
    Array(spans.length).fill(["send t", SpanStatusCode.ERROR, undefined]),
  )
})

test("the span of a batch of once has links to all its records, the attempt, and the number of skipped ones", async () => {
  await using sdk = startSdk()
  await using db = await startDatabase()
  await using t = await postgresSite(db)
  await t.client.producer().sendAll(["1", "2", "1"].map((value) => ({ topic: "a", value })))
  const lines: string[] = []
  const client = t.broker.client({ logger: { info: (line) => void lines.push(line) } })
  const handler = postgres(client, db).onceInBatches(() => {}, { id: ({ value }) => `${value}` })
  void client.consumer({ group: "g", topics: ["a"], from: "earliest" }).run(handler)
  await t.broker.until.groupLag("g", 0, { timeout: "1m" })
  const spans = sdk.named("process a")
  const linked = spans.flatMap(({ links }) => links.map(({ context }) => context.spanId))
  assert.deepEqual(linked, sdk.named("send a").map(idOf))
  const { attributes } = spans.at(-1)!
  assert.deepEqual([attributes["ottla.attempt"], attributes["ottla.once.skipped"]], [1, 1])
  assert.equal(lines.filter((line) => line.startsWith("once has skipped")).length, 1)
})

test("a record that the producer refuses at once has a failed span", async () => {
  await using broker = await createBroker({ topics: { t: 1 } })
  const producer = broker.client().producer()
  await using sdk = startSdk()
  const large = { topic: "t", value: Buffer.alloc(2 ** 21) }
  await assert.rejects(producer.sendAll([{ topic: "t", value: null }, large]))
  await assert.rejects(producer.send(large))
  await assert.rejects(producer.send({ topic: "t", value: null }, { signal: AbortSignal.abort() }))
  await producer.close()
  await producer.sendAllSettled([{ topic: "t", value: null }])
  assert.deepEqual(
    sdk.named("send t").map(({ attributes }) => attributes["error.type"]),
    [...Array(3).fill("RECORD_TOO_LARGE"), "AbortError", "CLOSED"],
  )
  assert.equal((await sdk.totals())["messaging.client.sent.messages"], 5)
})

test("the kafkajs entry, the registry's log and clients with tracing: false have no spans and add no headers", async () => {
  await using sdk = startSdk()
  await using broker = await createBroker({ port: 0, http: true, topics: { lines: 1, copies: 1 } })
  const producer = new Kafka({ brokers: [broker.bootstrap], logLevel: 0 }).producer()
  let batches = 0
  subscribe("ottla:producer:send", () => batches++)
  await producer.connect()
  await producer.send({ topic: "lines", messages: [{ value: "v" }] })
  await producer.disconnect()
  assert.equal(batches, 1, "the channel has the batches of the kafkajs entry")
  await broker.client({ tracing: false }).producer().send({ topic: "lines", value: "v" })
  await broker.streams(copy(String), { group: "app", tracing: false })
  const change = { method: "PUT", headers: { "content-type": "application/json" }, body: '{"compatibility":"NONE"}' }
  assert.equal((await fetch(`${broker.httpUrl}/config`, change)).status, 200)
  await broker.until.is("both are copied", async () => (await broker.records("copies")).length === 2, {
    timeout: hangMs,
  })
  assert.deepEqual([sdk.all(), (await broker.records("copies")).map(headerKeys)], [[], ["", ""]])
})

test("a new traceparent does not get the tracestate of an invalid one", async () => {
  await using _sdk = startSdk()
  await using broker = await createBroker({ topics: { t: 1 } })
  const producer = broker.client().producer()
  await producer.send({ topic: "t", value: "v", headers: { traceparent: "invalid", tracestate: "old=1" } })
  assert.deepEqual((await broker.records("t")).map(headerKeys), ["traceparent"])
})
