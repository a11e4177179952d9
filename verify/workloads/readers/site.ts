/** Carries out the events that change the topic or the broker, on the test broker, and tells the model. */
import type { ClientCore } from "../../../src/client/core.js"
import type { Transaction } from "../../../src/client/index.js"
import type { World } from "../../../src/core/sim/world.js"
import type { Broker } from "../../../src/programs/testing/broker.js"
import type { TestCluster } from "../../../src/programs/testing/cluster.js"
import { brokerIn } from "../../../src/programs/testing/simulated-broker.js"
import { type ConsoleCaller, consoleOn } from "../../../src/services/console/fixtures/console-world.js"
import type { Entry, Model } from "./model.js"
import { group, idOf, topic } from "./reader.js"

export const openTransactionalId = "the-open-transaction"
const dayMs = 86_400_000
/** They only make a story quick. */
const settings = {
  "offsets.topic.num.partitions": "1",
  "transaction.state.log.num.partitions": "1",
  "share.coordinator.state.topic.num.partitions": "1",
}

const markerMsMax = 1_000

export class Site {
  readonly broker: Broker
  readonly cluster: TestCluster
  readonly #yesterdayMs: number
  #client!: ClientCore
  #open: { readonly transaction: Transaction; readonly entries: Entry[] } | undefined
  #others = 0

  constructor(
    private readonly world: World,
    private readonly model: Model,
    public partitions: number,
    private readonly isKeyed: boolean,
  ) {
    const { broker, cluster } = brokerIn(world, { settings })
    ;[this.broker, this.cluster] = [broker, cluster]
    this.#yesterdayMs = Math.floor(broker.clock.nowMs) - dayMs
  }

  async start(): Promise<void> {
    await this.cluster.start()
    await this.#createTopic()
  }

  /** Writers get a new client after each change of the topic, because only readers are under test. */
  async #createTopic(): Promise<void> {
    this.#client = this.broker.client({ logger: {} })
    const admin = this.#client.admin()
    // After a wipe, a reader may have created it.
    await admin.createTopics([{ name: topic, partitions: this.partitions }])
    this.partitions = (await this.#starts()).length
  }

  async #starts(): Promise<number[]> {
    const { partitions } = (await this.broker.topics()).find(({ name }) => name === topic)!
    return partitions.map(({ startOffset }) => Number(startOffset))
  }

  get hasOpenTransaction(): boolean {
    return this.#open !== undefined
  }

  /** The time of the old record with this id. */
  timeOf(id: number): number {
    return this.#yesterdayMs + 1000 * id
  }

  async #write(via: Pick<Transaction, "send">, number: number, isOld: boolean, state: Entry["state"]): Promise<Entry> {
    const [id, partition] = [this.model.nextId, number % this.partitions]
    const timestamp = isOld ? this.timeOf(id) : Math.floor(this.broker.clock.nowMs)
    const entry: Entry = { id, partition, timestamp, isCopy: false, offset: -1, state }
    this.model.add(entry)
    const key = this.isKeyed ? `${id}` : "k"
    entry.offset = Number((await via.send({ topic, partition, timestamp, key, value: `{"id":${id}}` })).offset)
    return entry
  }

  async send(partition: number, isOld: boolean): Promise<void> {
    await using producer = this.#client.producer()
    await this.#write(producer, partition, isOld, "committed")
  }

  /** Ends as soon as the commit is acknowledged, which is before its marker is written. */
  async import(partition: number): Promise<void> {
    const producer = this.#client.producer({ transactionalId: `import-${this.model.nextId}` })
    for (let count = 0; count < 2; count++) {
      const transaction = await producer.begin()
      const entry = await this.#write(transaction, partition, !this.isKeyed, "open")
      await this.#end(transaction, [entry], "commit")
    }
  }

  async open(partition: number): Promise<void> {
    const begin = (): Promise<Transaction> =>
      this.#client.producer({ transactionalId: openTransactionalId, transactionTimeout: "15m" }).begin()
    this.#open ??= { transaction: await begin(), entries: [] }
    this.#open.entries.push(await this.#write(this.#open.transaction, partition, false, "open"))
  }

  async end(how: "commit" | "abort"): Promise<void> {
    const open = this.#open
    this.#open = undefined
    if (open !== undefined) await this.#end(open.transaction, open.entries, how)
  }

  async #end(transaction: Transaction, entries: readonly Entry[], how: "commit" | "abort"): Promise<void> {
    for (const entry of entries) entry.state = how === "commit" ? "committed" : "aborted"
    await transaction[how]()
    for (const entry of entries) entry.mayLackMarker = true
    void this.world.sleep(markerMsMax).then(() => {
      for (const entry of entries) entry.mayLackMarker = false
    })
  }

  async grow(): Promise<void> {
    const [result] = await this.#client.admin().createPartitions([{ name: topic, count: ++this.partitions }])
    if (result!.error !== undefined) throw result!.error
    this.#client = this.broker.client({ logger: {} })
  }

  /** Runs `work` with a console, which ends afterwards. */
  async #inConsole<T>(work: (caller: ConsoleCaller) => Promise<T>): Promise<T> {
    const caller = consoleOn(this.cluster.envOf("clients"), "", {
      bootstrap: this.broker.bootstrap,
      console: { isReadOnly: false },
    })
    try {
      return await work(caller)
    } finally {
      await caller.g.gateway.close()
    }
  }

  async trim(id: number): Promise<void> {
    const before = { kind: "time", value: this.timeOf(id) } as const
    const told = await this.#inConsole(async (caller) => {
      const { count } = await caller.preview("topics.deleteRecords", { name: topic, before })
      // A running reader can notice the deletion before its response.
      this.model.hasLost ||= count.records > 0
      return count.records === 0 ? count : caller.act("topics.deleteRecords", { name: topic, before })
    })
    this.model.trimmed(before.value, await this.#starts(), told)
  }

  /** Waits until a killed member has left. */
  async seek(id: number): Promise<void> {
    const admin = this.#client.admin()
    const hasMembers = async (): Promise<boolean> => {
      const [found] = await admin.describeGroups([group])
      return found!.error === undefined && found!.members.length > 0
    }
    while (await hasMembers()) await this.world.sleep(5_000)
    const [found] = await admin.describeGroups([group])
    if (found!.error !== undefined) return
    const to = id === 0 ? ({ kind: "earliest" } as const) : ({ kind: "time", value: this.timeOf(id) } as const)
    await this.#inConsole((caller) => caller.act("groups.moveOffsets", { group, topic, to }))
    this.model.sought(this.timeOf(id))
  }

  async recreate(isRunning: boolean): Promise<void> {
    await this.end("commit")
    this.model.replaced(isRunning)
    await this.#client.admin().deleteTopics([topic])
    await this.#createTopic()
  }

  async restart(): Promise<void> {
    this.model.crashed()
    await this.broker.crash()
    await this.broker.restart()
  }

  async wipe(isRunning: boolean): Promise<void> {
    await this.end("commit")
    this.model.crashed()
    this.model.replaced(isRunning)
    await this.broker.crash()
    this.cluster.member(1).machine.disk.replaceWithEmpty()
    await this.broker.restart()
    await this.#createTopic()
  }

  /** The other group reads up to the end, so an open transaction would hold it. */
  async redrive(): Promise<void> {
    const original = this.model.entries.findLast(({ state }) => state === "committed")
    if (original === undefined || original.isCopy || this.hasOpenTransaction) return
    const other = `other-${++this.#others}`
    const consumer = this.#client.consumer({ group: other, topics: [topic], until: "latest" })
    const failOnIt = ({ value }: { readonly value: unknown }): void => {
      if (idOf(value) === original.id) throw new Error("it fails on purpose")
    }
    await consumer.run(failOnIt, { deadLetterTopic: `${other}.dead-letters` })
    await consumer.close()
    const copy: Entry = { ...original, timestamp: Math.floor(this.broker.clock.nowMs), isCopy: true }
    this.model.add(copy)
    await this.#client.deadLetters({ group: other }).redrive({ includeOtherGroups: true })
    const stored = await this.broker.records(topic, { isolationLevel: "read_uncommitted" })
    copy.offset = Number(stored.findLast(({ partition }) => partition === copy.partition)!.offset)
  }
}
