/**
 * Tests Ottla's own client while its broker is slow, unreachable or killed, and while members join and leave its
 * groups. Each record must be stored once and be received by every group.
 *
 * The broker is Ottla or Apache Kafka, behind a proxy of the test. A group may receive records again. Apart from that,
 * the records of one key must stay in order.
 */
import { mkdirSync } from "node:fs"
import { join } from "node:path"
import { Client, type GroupConsumer, type ConsumerGroupConfig } from "../../src/client/index.js"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import type { Check, CheckContext } from "../check.js"
import { clients } from "../../verify/harness/cluster-network.js"
import { ProxyNetwork } from "../cluster/proxies.js"
import { startKafka } from "../kafka.js"
import { expect, expectEqual, temporaryDirectory } from "../work.js"

const topic = "load"
const partitions = 6
const keys = 60
const batchRecords = 25
const everyMs = 10
const quietMs = 1_500
const settledTimeoutMs = 90_000
const node = 1

const groups: Readonly<Record<string, Partial<ConsumerGroupConfig>>> = {
  eager: { assignors: ["range"] },
  cooperative: { assignors: ["cooperative-sticky"] },
  consumer: { groupProtocol: "consumer" },
}

const sleep = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms))

/** Sends records continuously and remembers where each one was stored. */
class Load {
  readonly #sent: Promise<void>[] = []
  readonly places: string[] = []
  #next = 0
  #isOver = false
  readonly #sending: Promise<void>

  constructor(client: Client) {
    this.#sending = this.#send(client.producer())
  }

  async #send(producer: ReturnType<Client["producer"]>): Promise<void> {
    while (!this.#isOver) {
      const numbers = Array.from({ length: batchRecords }, () => this.#next++)
      const records = numbers.map((number) => ({ topic, key: `${number % keys}`, value: `${number}` }))
      const stored = producer.sendAll(records).then((all) => {
        for (const [index, { partition, offset }] of all.entries())
          this.places[numbers[index]!] = `${partition}@${offset}`
      })
      // `end` awaits the result. Until then this prevents an unhandled rejection.
      stored.catch(() => {})
      this.#sent.push(stored)
      await sleep(everyMs)
    }
  }

  /** Stops sending. Resolves with the number of records. Rejects if one of them was not stored. */
  async end(): Promise<number> {
    this.#isOver = true
    await this.#sending
    await Promise.all(this.#sent)
    return this.#next
  }
}

/** The members of one group, which process records with `run`, and the records that they have received together. */
class Group {
  readonly #members: { readonly client: Client; readonly running: Promise<void> }[] = []
  readonly #consumers: GroupConsumer[] = []
  readonly seen = new Set<number>()
  again = 0
  readonly faults: string[] = []
  readonly #last = new Map<string, number>()

  constructor(
    readonly name: string,
    private readonly bootstrap: string,
  ) {}

  join(): void {
    const client = new Client({ bootstrap: this.bootstrap, clientId: this.name, requestTimeout: 5_000 })
    const consumer = client.consumer({
      ...{ group: this.name, topics: [topic], from: "earliest", autoCommitInterval: 500 },
      ...{ sessionTimeout: 6_000, heartbeatInterval: 500 },
      ...groups[this.name],
    })
    const running = consumer.run(
      async ({ key, value }) => {
        this.#take(String(key), Number(String(value)))
        await sleep(1)
      },
      { concurrency: 16, order: "key" },
    )
    running.catch((error: unknown) => this.faults.push(`${this.name}: ${error}`))
    this.#members.push({ client, running })
    this.#consumers.push(consumer)
  }

  #take(key: string, number: number): void {
    if (this.seen.has(number)) {
      this.again++
      return
    }
    const last = this.#last.get(key) ?? Number(key) - keys
    if (number !== last + keys)
      this.faults.push(`${this.name}: expected record ${last + keys} of key ${key} after ${last}, got ${number}`)
    this.#last.set(key, number)
    this.seen.add(number)
  }

  async leave(): Promise<void> {
    const member = this.#members.shift()!
    this.#consumers.shift()
    await member.client.close()
    await member.running
  }

  async end(): Promise<void> {
    while (this.#members.length > 0) await this.leave()
  }
}

/** Uses a client with default timeouts, because a broker that has just started may be slow. */
async function createTopic(bootstrap: string): Promise<void> {
  const client = new Client({ bootstrap })
  const [made] = await client.admin().createTopics([{ name: topic, partitions }])
  await client.close()
  if (made!.error !== undefined) throw made!.error
}

async function run({ against, brokerSettings }: CheckContext): Promise<string> {
  const dataDirectory = join(temporaryDirectory("faults"), "data")
  mkdirSync(dataDirectory)
  const network = await ProxyNetwork.open(1)
  const { bind, advertised } = network.brokerListener(node)
  const bootstrap = `${advertised.host}:${advertised.port}`
  const settings = { ...brokerSettings, "advertised.listeners": `PLAINTEXT://${bootstrap}` }
  const start = () =>
    against === "kafka"
      ? startKafka(dataDirectory, settings, { port: bind.port })
      : BrokerProcess.start({ port: bind.port, dataDirectory, settings })
  let broker = await start()
  const kill = async () => {
    await broker.kill()
    broker = await start()
  }
  const client = new Client({ bootstrap, requestTimeout: 5_000 })
  const all = Object.keys(groups).map((name) => new Group(name, bootstrap))
  const each = (work: (group: Group) => unknown) => Promise.all(all.map(work))
  try {
    await createTopic(bootstrap)
    const load = new Load(client)
    for (let count = 0; count < 3; count++) await each((group) => group.join())
    await sleep(quietMs)

    for (const [from, to] of [
      [clients, node],
      [node, clients],
    ] as const)
      await network.delay(from, to, 20, 200)
    await each((group) => group.join())
    await sleep(quietMs)
    await each((group) => group.leave())
    await network.heal()

    await Promise.all([kill(), each((group) => group.join())])
    await sleep(quietMs)

    // Data sent during the cut arrives when the cut ends. This includes requests that the client has already repeated
    // on another connection.
    for (const [from, to] of [
      [clients, node],
      [node, clients],
    ] as const)
      await network.cut(from, to)
    await sleep(7_000)
    await network.heal()
    await sleep(quietMs)

    await Promise.all([kill(), each((group) => group.leave())])
    await sleep(quietMs)

    const count = await load.end()
    await checkLog(client, load.places)
    const deadlineMs = Date.now() + settledTimeoutMs
    while (all.some(({ seen }) => seen.size < count) && Date.now() < deadlineMs) await sleep(20)
    const seen = all.map((group) => `${group.name} ${group.seen.size}`)
    expectEqual(
      seen,
      all.map(({ name }) => `${name} ${count}`),
      "number of records that each group received",
    )
    await each((group) => group.end())
    expectEqual(all.flatMap(({ faults }) => faults).slice(0, 5), [], "faults")

    for (const { name } of all) {
      const lag = await lagOf(client, name)
      expectEqual(lag, 0, `${name}: lag after all members have left`)
    }
    const again = all.map((group) => `${group.name} ${group.again}`).join(", ")
    return `${count} records, each stored once and received in order by ${all.length} groups; received again: ${again}`
  } finally {
    await Promise.all([client.close(), ...all.map((group) => group.end())])
    await broker.kill()
    await network.close()
  }
}

/**
 * Checks the log: each record is at its acknowledged offset and after the earlier records of its key, and there are no
 * other records.
 */
async function checkLog(client: Client, places: readonly string[]): Promise<void> {
  await using reader = client.consumer({ topics: [topic], from: "earliest" })
  const found = new Set<number>()
  const last = new Map<number, number>()
  while (found.size < places.length) {
    const records = await reader.poll({ timeout: 10_000 })
    expect(records.length > 0, `only ${found.size} of ${places.length} records can be read`)
    for (const { partition, offset, value } of records) {
      const number = Number(String(value))
      expect(!found.has(number), `record ${number} is stored twice`)
      found.add(number)
      const before = last.get(number % keys) ?? (number % keys) - keys
      expectEqual(number, before + keys, `${partition}@${offset}: the record after ${before} of its key`)
      last.set(number % keys, number)
      // Offset -1 means that an earlier attempt had already stored the record, and the broker did not return its
      // offset.
      const acknowledged = places[number]!
      if (!acknowledged.endsWith("@-1"))
        expectEqual(`${partition}@${offset}`, acknowledged, `position of record ${number}`)
    }
  }
  const ends = await client
    .admin()
    .listOffsets(Array.from({ length: partitions }, (_, partition) => ({ topic, partition })))
  const stored = ends.reduce((sum, end) => sum + Number(end.error === undefined ? end.offset : 0n), 0)
  expectEqual(stored, places.length, "number of records in the log")
}

async function lagOf(client: Client, groupId: string): Promise<number> {
  const admin = client.admin()
  const committed = await admin.listGroupOffsets(groupId)
  const ends = await admin.listOffsets(committed.map(({ topic, partition }) => ({ topic, partition })))
  expectEqual(committed.length, partitions, `${groupId}: number of partitions with a committed offset`)
  return ends.reduce(
    (sum, end, index) => sum + Number((end.error === undefined ? end.offset : -1n) - committed[index]!.offset),
    0,
  )
}

export const ottlaClientUnderFaults: Check = {
  name: "ottla-client-under-faults",
  about: "Ottla's own client, while its broker is slow, unreachable or killed",
  needsBroker: false,
  run,
}
