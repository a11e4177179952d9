/**
 * The table of planned stops: each kind of reader, with each way to stop it, alone and during a rebalance.
 *
 * In each row, the first member is stopped while its handlers run, and a second member finishes the topic. No record is
 * handled twice or skipped, no call of a handler fails, and the stop ends soon after the handlers.
 */
import assert from "node:assert/strict"
import { test } from "node:test"
import { sampler } from "../../../verify/harness/series.js"
import { untilSimulated } from "../../../verify/harness/simulated-until.js"
import type { ConsumerRecord } from "../../client/record.js"
import { ClientCore } from "../../client/core.js"
import type { ConsumerGroupConfig } from "../../client/options/options.js"
import type { Env } from "../../core/env/env.js"
import { deferred, pause } from "../../core/env/waiting.js"
import { logLevel } from "../../client/kafkajs/constants.js"
import type { ConsumerRunConfig } from "../../client/kafkajs/consumer-types.js"
import { KafkaCore } from "../../client/kafkajs/kafka.js"
import { type BrokerWorld, brokerPort, inBrokerWorld } from "../node/fixtures/broker-world.js"
import { topology } from "../../streams/dsl/topology.js"
import { StreamsCore } from "../../streams/runtime/core.js"
import { texts } from "../../streams/runtime/fixtures/topologies.js"
import type { StreamsConfig } from "../../streams/runtime/options.js"

/** What one process of a deployment has. */
interface Process {
  readonly name: string
  readonly env: Env
  readonly bootstrap: string
  readonly client: ClientCore
  /** The body of a handler: works on the values, and then calls `send`. */
  handle(values: readonly string[], send: (value: string) => Promise<unknown>): Promise<void>
  /** Sends with a producer that exists already, and uses a new producer, an admin client and a consumer. */
  send(value: string): Promise<void>
}

interface Member {
  /** Resolves when the reading has ended. */
  readonly running: Promise<unknown>
  readonly stops: Readonly<Record<string, () => unknown>>
  /** What a program does after `running`, in addition to closing its client. */
  end?(): Promise<void>
}

interface Reader {
  readonly name: string
  readonly stops: readonly string[]
  start(process: Process): Member | Promise<Member>
}

const heartbeatMs = 500
const partitions = [0, 1, 2]
const source = { topics: ["in"], from: "earliest" } as const
const valuesOf = (records: readonly Pick<ConsumerRecord, "value">[]): string[] =>
  records.map(({ value }) => String(value))

function withClient<R extends { close(): Promise<void> }>(
  name: string,
  create: (client: ClientCore) => R,
  read: (reader: R, process: Process, signal: AbortSignal) => Promise<void>,
  stops: readonly string[] = ["signal", "close", "client.close"],
): Reader {
  const start = (process: Process): Member => {
    const { client } = process
    const reader = create(client)
    const stop = new AbortController()
    return {
      running: read(reader, process, stop.signal),
      stops: { signal: () => stop.abort(), close: () => reader.close(), "client.close": () => client.close() },
    }
  }
  return { name, stops, start }
}

function consumers(groupProtocol: "classic" | "consumer"): Reader[] {
  const heartbeats = groupProtocol === "classic" && { heartbeatInterval: heartbeatMs }
  const create = (more: Partial<ConsumerGroupConfig>) => (client: ClientCore) =>
    client.consumer({ ...source, group: "g", groupProtocol, ...heartbeats, ...more })
  const runs = [
    { concurrency: 1, order: "partition" },
    { concurrency: 4, order: "key" },
  ] as const
  return [
    ...runs.map((options) =>
      withClient(`run, ${options.concurrency} at once, ${groupProtocol}`, create({}), (consumer, process, signal) =>
        consumer.run((record) => process.handle(valuesOf([record]), process.send), { ...options, signal }),
      ),
    ),
    withClient(
      `run with commits in onRebalance, ${groupProtocol}`,
      create({ autoCommit: false }),
      (consumer, { handle, send, env }, signal) => {
        consumer.onRebalance(async ({ type }) => {
          if (type !== "revoked") return
          await pause(env.timers, 100)
          await consumer.commit()
        })
        return consumer.run((record) => handle(valuesOf([record]), send), { signal })
      },
      ["close"],
    ),
    withClient(`process, ${groupProtocol}`, create({ autoCommit: false }), (consumer, process, signal) =>
      process.client
        .producer({ transactionalId: process.name })
        .process(
          consumer,
          (records, transaction) =>
            process.handle(valuesOf(records), (value) => transaction.send({ topic: "out", value })),
          { max: 2, signal },
        ),
    ),
    // `close` does not wait for the body of a loop, which may be its caller. A test below has that rule.
    withClient(
      `for await of records, ${groupProtocol}`,
      create({}),
      async (consumer, { handle, send }, signal) => {
        for await (const record of consumer.records({ signal })) await handle(valuesOf([record]), send)
      },
      ["signal"],
    ),
    withClient(
      `for await of batches, ${groupProtocol}`,
      create({}),
      async (consumer, { handle, send }, signal) => {
        for await (const records of consumer.batches({ max: 2, signal })) await handle(valuesOf(records), send)
      },
      ["signal"],
    ),
  ]
}

const queue = (concurrency: number): Reader =>
  withClient(
    `queue, ${concurrency} at once`,
    (client) => client.queue({ ...source, group: "g" }),
    (worker, { handle, send }, signal) =>
      worker.run((record, { attempt }) => handle([`${record.value}${attempt > 1 ? " again" : ""}`], send), {
        concurrency,
        signal,
      }),
  )

const application = (concurrency: number, options: Partial<StreamsConfig>): Reader => ({
  name: `stream application, ${concurrency} at once, ${Object.values(options).join(", ")}`,
  stops: ["signal", "close"],
  start: ({ env, bootstrap, handle, send }) => {
    const built = topology()
    built.stream(texts("in")).mapValues((value) => handle([String(value)], send), { concurrency })
    const app = new StreamsCore(env, built, {
      group: "g",
      bootstrap,
      sessionTimeout: 3 * heartbeatMs,
      ...options,
    })
    const stop = new AbortController()
    return {
      running: app.run({ signal: stop.signal }),
      stops: { signal: () => stop.abort(), close: () => app.close() },
    }
  },
})

const kafkajs = (kind: "eachMessage" | "eachBatch" | "eachBatch with isStale", concurrency: number): Reader => ({
  name: `kafkajs ${kind}, ${concurrency} at once`,
  stops: ["stop", "disconnect"],
  start: async ({ env, bootstrap, handle }) => {
    const kafka = new KafkaCore(env, { brokers: [bootstrap], logLevel: logLevel.NOTHING }, () => {})
    const [producer, admin] = [kafka.producer(), kafka.admin()]
    const consumer = kafka.consumer({ groupId: "g", heartbeatInterval: heartbeatMs })
    const send = (value: string) =>
      Promise.all([producer.send({ topic: "out", messages: [{ value }] }), admin.listTopics()])
    const handlers: Record<typeof kind, ConsumerRunConfig> = {
      eachMessage: { eachMessage: ({ message }) => handle(valuesOf([message]), send) },
      eachBatch: { eachBatch: ({ batch }) => handle(valuesOf(batch.messages), send) },
      "eachBatch with isStale": {
        eachBatch: async ({ batch, isStale, resolveOffset }) => {
          for (const message of batch.messages) {
            if (isStale()) break
            await handle(valuesOf([message]), send)
            resolveOffset(message.offset)
          }
        },
      },
    }
    await producer.connect()
    await consumer.subscribe({ topic: "in", fromBeginning: true })
    const stopped = deferred()
    consumer.on("consumer.stop", stopped.resolve)
    void consumer.run({ ...handlers[kind], partitionsConsumedConcurrently: concurrency })
    return {
      running: stopped.promise,
      stops: { stop: () => consumer.stop(), disconnect: () => consumer.disconnect() },
      end: async () => void (await Promise.all([consumer, producer, admin].map((each) => each.disconnect()))),
    }
  },
})

const readers: readonly Reader[] = [
  ...consumers("classic"),
  ...consumers("consumer"),
  queue(1),
  queue(4),
  application(1, { processingGuarantee: "at_least_once", groupProtocol: "classic" }),
  application(4, { processingGuarantee: "exactly_once", groupProtocol: "streams" }),
  ...(["eachMessage", "eachBatch", "eachBatch with isStale"] as const).flatMap((kind) => [
    kafkajs(kind, 1),
    kafkajs(kind, 4),
  ]),
]

const settings: Record<string, string> = {
  "group.initial.rebalance.delay.ms": "0",
  "group.min.session.timeout.ms": "1000",
  "group.streams.min.session.timeout.ms": "1000",
  "offsets.topic.num.partitions": "1",
  "transaction.state.log.num.partitions": "1",
  "share.coordinator.state.topic.num.partitions": "1",
}
for (const kind of ["consumer", "share", "streams"])
  for (const name of ["heartbeat", "min.heartbeat"]) settings[`group.${kind}.${name}.interval.ms`] = `${heartbeatMs}`

class Deployment {
  readonly handled: string[] = []
  readonly errors: string[] = []
  /** The first two calls of handlers pass. Later ones wait for this. */
  readonly released = deferred()
  calls = 0
  readonly own: Process

  constructor(readonly t: BrokerWorld) {
    this.own = this.process("test")
  }

  process(name: string): Process {
    const { env } = this.t.world.addNode(name)
    const bootstrap = `${this.t.node.address}:${brokerPort}`
    const client = new ClientCore(env, { bootstrap })
    const producer = client.producer()
    const handle: Process["handle"] = async (values, send) => {
      if (++this.calls > 2 && name === "first") await this.released.promise
      this.handled.push(...values)
      await Promise.all(values.map(send)).catch((error: unknown) => this.errors.push(String(error)))
    }
    const send = async (value: string): Promise<void> => {
      await producer.send({ topic: "out", value })
      if (name !== "first") return
      await using late = client.producer({ linger: 0 })
      await late.send({ topic: "other", value })
      await client.admin().describeTopics(["out"])
      await client.consumer({ topics: ["other"] }).close()
    }
    return { name, env, bootstrap, client, handle, send }
  }

  /** Returns the values. */
  async produce(...names: readonly string[]): Promise<string[]> {
    const records = partitions.flatMap((partition) =>
      names.map((name) => ({ topic: "in", partition, key: name, value: `${partition}${name}` })),
    )
    await this.own.client.producer().sendAll(records)
    return records.map(({ value }) => value)
  }

  async results(): Promise<string[]> {
    const consumer = this.own.client.consumer({ topics: ["out"], until: "latest", isolationLevel: "read_committed" })
    const values: string[] = []
    for await (const records of consumer.batches()) values.push(...valuesOf(records))
    return values.sort()
  }

  async until(holds: () => boolean): Promise<void> {
    const state = (): string => `handled: ${this.handled}; errors: ${this.errors}`
    await untilSimulated(this.t.world, String(holds), holds, {
      withinMs: 20_000,
      pass: () => this.t.passTime(50),
      state,
    })
  }

  async takesMs(work: () => Promise<unknown>): Promise<number> {
    const startMs = this.t.world.nowMs
    await work()
    return this.t.world.nowMs - startMs
  }
}

const deploy = (story: (deployment: Deployment) => Promise<void>): Promise<void> =>
  inBrokerWorld(
    async (t) => {
      await Promise.all([t.createTopic("in", partitions.length), t.createTopic("out"), t.createTopic("other")])
      await story(new Deployment(t))
    },
    { settings },
  )

/** Stops the member, and closes the rest of its process when the reading has ended. */
async function stop(member: Member, { client }: Process, how: string): Promise<void> {
  await Promise.all([member.stops[how]!(), member.running])
  await member.end?.()
  await client.close()
}

/** The steps before "release" happen while handlers of the first member run. */
const orders = {
  "": ["stop", "release", "join"],
  " during a rebalance": ["join", "stop", "release"],
  " just before a rebalance": ["stop", "join", "release"],
} as const

type Step = "stop" | "join" | "release"

async function row(d: Deployment, reader: Reader, how: string, steps: readonly Step[]): Promise<void> {
  const expected = await d.produce("a", "b", "c", "d")
  const [first, second] = [d.process("first"), d.process("second")]
  const leaving = await reader.start(first)
  let staying: Member | undefined
  let stopped: Promise<void> | undefined
  await d.until(() => d.calls > 2)
  for (const step of steps) {
    if (step === "stop") stopped = stop(leaving, first, how)
    if (step === "join") staying = await reader.start(second)
    if (step === "release") d.released.resolve()
    if (step === "release" && stopped !== undefined)
      assert.ok((await d.takesMs(() => stopped!)) < 3_000, "the stop ends soon after the handlers")
    // The first member learns of a rebalance from its next heartbeat.
    else await d.t.passTime(step === "stop" ? 100 : 2 * heartbeatMs)
  }
  // A record that is read again comes before the last one of its partition.
  const last = await d.produce("z")
  await d.until(() => last.every((value) => d.handled.includes(value)) && d.handled.length >= expected.length + 3)
  await Promise.all([stopped ?? stop(leaving, first, how), stop(staying!, second, how)])
  const all = [...expected, ...last].sort()
  assert.deepEqual(d.errors, [])
  assert.deepEqual(d.handled.sort(), all)
  assert.deepEqual(await d.results(), all)
}

/** `client.close` calls `close`, and `disconnect` calls `stop`. Only the outer one is combined with rebalances. */
const isPartOfAnother = (how: string, { stops }: Reader): boolean =>
  how === "stop" || (how === "close" && stops.length > 1)

const isSampled = sampler(5)

for (const reader of readers) {
  test(`each record is handled once: ${reader.name}: a second member joins`, () =>
    deploy((d) => row(d, reader, reader.stops[0]!, ["join", "release"])))
  for (const how of reader.stops)
    for (const [when, steps] of Object.entries(orders).slice(0, isPartOfAnother(how, reader) ? 1 : undefined))
      if (isSampled())
        test(`each record is handled once: ${reader.name}: ${how}${when}`, () =>
          deploy((d) => row(d, reader, how, steps)))
}

// Handlers that close, and handlers that do not end

const readerNamed = (name: string): Reader => readers.find((each) => each.name.startsWith(name))!

for (const name of ["run", "process", "queue"]) {
  test(`${name}: a handler that never ends delays the close of the client by 30 s`, () =>
    deploy(async (d) => {
      await d.produce("a", "b", "c")
      const first = d.process("first")
      await readerNamed(name).start(first)
      await d.until(() => d.calls > 2)
      const ms = await d.takesMs(() => first.client.close())
      assert.ok(ms >= 30_000 && ms < 33_000, `${ms} ms`)
      assert.throws(() => first.client.producer(), { code: "CLOSED" })
      const warnings = d.t.world.logLines.filter(({ node, level }) => node === "first" && level === "warn")
      assert.match(warnings.map(({ message }) => message).join(), /handler/)
    }))

  test(`${name}: a handler may wait for the close of a client that is closing already`, () =>
    deploy(async (d) => {
      await d.produce("a")
      const first = d.process("first")
      const handle = (): Promise<void> => {
        d.calls++
        return d.released.promise.then(() => first.client.close())
      }
      await readerNamed(name).start({ ...first, handle })
      await d.until(() => d.calls > 0)
      const closed = first.client.close()
      d.released.resolve()
      assert.ok((await d.takesMs(() => closed)) < 3_000)
    }))

  test(`${name}: a second close of the client waits for the handlers and for the first`, () =>
    deploy(async (d) => {
      await d.produce("a", "b", "c")
      const first = d.process("first")
      const { running } = await readerNamed(name).start(first)
      await d.until(() => d.calls > 2)
      void first.client.close()
      const openCount = first.client.close().then(() => first.client.openCount)
      d.released.resolve()
      await running
      assert.equal(await openCount, 0)
    }))

  test(`${name}: a close that handlers start and do not await resolves only after them`, () =>
    deploy(async (d) => {
      await d.produce("a")
      const first = d.process("first")
      const openCounts: Promise<number>[] = []
      const shutDown = async (): Promise<number> => {
        await first.client.close()
        return first.client.openCount
      }
      const handle = (): Promise<void> => {
        openCounts.push(shutDown(), shutDown())
        return pause(first.env.timers, 1_000)
      }
      await (await readerNamed(name).start({ ...first, handle })).running
      assert.deepEqual(new Set(await Promise.all(openCounts)), new Set([0]))
    }))
}

for (const name of ["run, 4", "queue, 4"])
  for (const how of ["close", "client.close"])
    test(`${name}: a handler that begins the stop with ${how} and awaits it waits only for the others`, () =>
      deploy(async (d) => {
        await d.produce("a")
        const first = d.process("first")
        let handledAtClose: number | undefined
        const handle: Process["handle"] = async (values) => {
          if (++d.calls < 3) return void d.handled.push(await pause(first.env.timers, 1_000).then(() => values[0]!))
          await leaving.stops[how]!()
          handledAtClose = d.handled.length
        }
        const leaving: Member = await readerNamed(name).start({ ...first, handle })
        await d.until(() => handledAtClose !== undefined)
        assert.equal(handledAtClose, 2)
      }))

const brokenWaits: Record<string, (first: Process, close: () => unknown) => Promise<unknown>> = {
  "awaits two of them": ({ client }, close) => Promise.all([close(), client.close()]),
  "gives up waiting for it": ({ env }, close) => Promise.race([close(), pause(env.timers, 300)]),
}
for (const [what, wait] of Object.entries(brokenWaits))
  test(`a close waits for all other handlers if one ${what}`, () =>
    deploy(async (d) => {
      await d.produce("a")
      const first = d.process("first")
      let handledAtClose: number | undefined
      const handle: Process["handle"] = async (values) => {
        if (++d.calls < 3)
          return void d.handled.push(await pause(first.env.timers, 1_000 * d.calls).then(() => values[0]!))
        await wait(first, leaving.stops.close!)
      }
      const leaving: Member = await readerNamed("run, 4").start({ ...first, handle })
      void leaving.running.then(() => (handledAtClose = d.handled.length))
      await d.until(() => handledAtClose !== undefined)
      assert.equal(handledAtClose, 2)
    }))

test("a handler that awaits the close of another client waits for all of it", () =>
  deploy(async (d) => {
    await d.produce("a", "b", "c")
    const [first, other] = [d.process("first"), d.process("other")]
    await readerNamed("queue").start(first)
    await d.until(() => d.calls > 2)
    void first.client.close()
    let openCount: number | undefined
    void other.client.consumer({ ...source, group: "other" }).run(async () => {
      await Promise.all([first.client.close(), pause(other.env.timers, 1_000).then(d.released.resolve)])
      openCount ??= first.client.openCount
    })
    await d.until(() => openCount !== undefined)
    assert.equal(openCount, 0)
  }))

test("a function of a stream application may await its close", () =>
  deploy(async (d) => {
    await d.produce("a")
    const handle = async (): Promise<void> => void (await leaving.stops.close!())
    const leaving: Member = await readerNamed("stream").start({ ...d.process("first"), handle })
    assert.ok((await d.takesMs(() => leaving.running)) < 10_000)
  }))

for (const name of ["process", "for await of records", "for await of batches"])
  for (const how of ["close", "client.close"])
    test(`${name}: the program may wait for ${how} while it has records, and they are read again`, () =>
      deploy(async (d) => {
        const expected = await d.produce("a")
        const [first, second] = [d.process("first"), d.process("second")]
        const handle: Process["handle"] = async (values, send) => {
          await (name === "process" ? send(values[0]!) : d.t.passTime(1))
          await leaving.stops[how]!()
        }
        const leaving: Member = await readerNamed(name).start({ ...first, handle })
        assert.ok((await d.takesMs(() => leaving.running)) < 3_000)
        const staying = await readerNamed(name).start(second)
        await d.until(() => d.handled.length === expected.length)
        await stop(staying, second, "signal")
        assert.deepEqual(await d.results(), expected)
      }))

test("a transaction is not committed without the offsets of a consumer that was closed during it", () =>
  deploy(async (d) => {
    await d.produce("a")
    const { client } = d.own
    const consumer = client.consumer({ ...source, group: "g", autoCommit: false })
    const records = await consumer.poll()
    const committed = client.producer({ transactionalId: "p" }).transaction(async (transaction) => {
      await transaction.sendAll(records.map(({ value }) => ({ topic: "out", value })))
      await consumer.close()
      await transaction.sendOffsets(consumer)
    })
    await assert.rejects(committed, { name: "TransactionError" })
    assert.deepEqual(await d.results(), [])
  }))

test("a client that is closing creates no member of a group, and its listeners of rebalances can send", () =>
  deploy(async (d) => {
    await d.produce("a")
    const { client, send } = d.process("first")
    const consumer = client.consumer({ ...source, group: "g" })
    await consumer.poll()
    consumer.onRebalance(({ type }) => send(type))
    const closed = client.close()
    assert.throws(() => client.consumer({ ...source, group: "g" }), { code: "CLOSED" })
    assert.throws(() => client.queue({ ...source, group: "q" }), { code: "CLOSED" })
    await closed
    assert.deepEqual(await d.results(), ["revoked"])
  }))

test("a record that a handler waits for does not linger while the client closes", () =>
  deploy(async (d) => {
    await d.produce("a")
    const { client } = d.process("first")
    const producer = client.producer({ linger: 60_000 })
    void client.consumer({ ...source, group: "g" }).run(({ value }) => {
      d.calls++
      return producer.send({ topic: "out", value })
    })
    await d.until(() => d.calls > 0)
    assert.ok((await d.takesMs(() => client.close())) < 3_000)
  }))

test("a listener of rebalances may wait for the close of its consumer", () =>
  deploy(async (d) => {
    const consumer = d.own.client.consumer({ ...source, group: "g", heartbeatInterval: heartbeatMs })
    let ms: number | undefined
    consumer.onRebalance(async ({ type }) => {
      if (type === "revoked") ms ??= await d.takesMs(() => consumer.close())
    })
    await d.until(() => consumer.assignment.length > 0)
    d.own.client.consumer({ ...source, group: "g" })
    await d.until(() => ms !== undefined)
    assert.ok(ms! < 3_000)
  }))
