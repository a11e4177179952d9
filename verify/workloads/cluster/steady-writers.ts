/**
 * Writes in each way that needs a role of a node, with the defaults of `ottla/client`: records, offsets of groups,
 * transactions and new topics. Measures how long each kind of write gets no acknowledgement.
 */
import { ClientCore } from "../../../src/client/core.js"
import { ClientError } from "../../../src/client/errors.js"
import type { Env } from "../../../src/core/env/env.js"
import type { ClusterModel } from "./model.js"

const topic = "steady"
const replicationFactor = 3

export class SteadyWriters {
  readonly #client: ClientCore
  readonly #partitions: readonly number[]
  /** The writes that are not acknowledged yet. */
  readonly #waiting = new Map<string, { readonly sinceMs: number; error?: string }>()
  readonly #acknowledged = new Set<string>()
  readonly #writes: { readonly partition: number; readonly beganMs: number; readonly tookMs: number }[] = []
  readonly #running: Promise<void>[] = []
  #numbers = 0
  #isOver = false

  constructor(
    private readonly model: ClusterModel,
    private readonly env: Env,
    private readonly minInsyncReplicas: number,
  ) {
    this.#client = this.newClient()
    this.#partitions = model.bootstrap.map((_, index) => index)
  }

  newClient(): ClientCore {
    const bootstrap = this.model.random.shuffle(this.model.bootstrap.map(({ host, port }) => `${host}:${port}`))
    return new ClientCore(this.env, { bootstrap, allowAutoTopicCreation: false })
  }

  async start(): Promise<void> {
    const admin = this.#client.admin()
    const configs = {
      "min.insync.replicas": String(this.minInsyncReplicas),
      // Earlier faults may have changed the clocks.
      "message.timestamp.after.max.ms": "9223372036854775807",
      "retention.ms": "-1",
    }
    throwFirst(
      await admin.createTopics([{ name: topic, partitions: this.#partitions.length, replicationFactor, configs }]),
    )
    const producer = this.#client.producer()
    for (const partition of this.#partitions) {
      this.#repeat(`records of partition ${partition}`, 400, async (value) => {
        const beganMs = this.model.world.nowMs
        await producer.send({ topic, partition, value })
        this.#writes.push({ partition, beganMs, tookMs: this.model.world.nowMs - beganMs })
        this.#acknowledged.add(value)
      })
      this.#repeat(`offsets of group ${partition}`, 1500, async (value) =>
        throwFirst(await admin.alterGroupOffsets(String(partition), [{ topic, partition, offset: BigInt(value) }])),
      )
    }
    const transactional = this.#client.producer({ transactionalId: String(this.model.random.int(100)) })
    this.#repeat("transactions", 1500, async (number) => {
      const records = this.#partitions.map((partition) => ({ topic, partition, value: `${number}/${partition}` }))
      await transactional.transaction((transaction) => Promise.all(records.map((each) => transaction.send(each))))
      for (const { value } of records) this.#acknowledged.add(value)
    })
    this.#repeat("new topics", 6000, async (value) => {
      const name = `${topic}-${value}`
      throwFirst(await admin.createTopics([{ name, partitions: 1, replicationFactor, configs }]))
      await producer.send({ topic: name, value })
    })
  }

  #repeat(what: string, pauseMs: number, write: (value: string) => Promise<void>): void {
    const { world } = this.model
    const random = world.random.fork(`pauses of ${what}`)
    const run = async (): Promise<void> => {
      while (!this.#isOver) {
        const waiting = this.#waiting.get(what) ?? { sinceMs: world.nowMs }
        this.#waiting.set(what, waiting)
        try {
          await write(String(this.#numbers++))
          this.#waiting.delete(what)
        } catch (error) {
          if (!(error instanceof ClientError)) throw error
          waiting.error = error.message
        }
        // With equal pauses, each write would meet only the last part of a repeated stall.
        await world.sleep(this.#waiting.has(what) ? 400 : random.between(1, 2 * pauseMs))
      }
    }
    this.#running.push(run())
  }

  /** The write that has waited longest. */
  get longestWait(): { readonly ms: number; readonly text: string } {
    const [what, { sinceMs, error }] = [...this.#waiting][0] ?? ["nothing", { sinceMs: this.model.world.nowMs }]
    const ms = Math.round(this.model.world.nowMs - sinceMs)
    return { ms, text: `${what}: no acknowledgement for ${ms} ms${error === undefined ? "" : ` (${error})`}` }
  }

  /** The median time of the records that were sent since then, in the partition in which it is longest. */
  medianMs(sinceMs: number): number {
    const medians = this.#partitions.map((partition) => {
      const own = this.#writes.filter((write) => write.partition === partition && write.beganMs >= sinceMs)
      return own.map(({ tookMs }) => tookMs).sort((a, b) => a - b)[own.length >> 1] ?? Number.POSITIVE_INFINITY
    })
    return Math.max(...medians)
  }

  /** Ends the writes, and checks that each acknowledged record is read once. */
  async finish(): Promise<void> {
    const { model } = this
    this.#isOver = true
    await Promise.all(this.#running)
    const read = new Set<string>()
    const consumer = this.#client.consumer({ topics: [topic], from: "earliest", isolationLevel: "read_committed" })
    const reading = async (): Promise<void> => {
      for await (const record of consumer) {
        const value = String(record.value)
        if (read.has(value)) model.violated(`a record is stored once: ${value} of ${topic}`)
        read.add(value)
        this.#acknowledged.delete(value)
        if (this.#acknowledged.size === 0) return
      }
    }
    await Promise.race([reading(), model.world.sleep(90_000)])
    if (this.#acknowledged.size > 0) model.violated(`acknowledged records are read: ${[...this.#acknowledged].join()}`)
    await this.#client.close()
  }
}

function throwFirst(results: readonly { readonly error?: Error | undefined }[]): void {
  for (const { error } of results) if (error !== undefined) throw error
}
