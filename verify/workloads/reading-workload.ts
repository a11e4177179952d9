/**
 * Tests consumers of `ottla/client` on a broker that loses the end of its log in power cuts, and whose stored batches
 * are damaged.
 *
 * Each reader must receive every record in the final log unchanged, or an error with its offset. The broker is the real
 * one; the correct records are read from its disk.
 */
import { Node } from "../../src/programs/node/node.js"
import { ClientCore } from "../../src/client/core.js"
import type { Consumer } from "../../src/client/consumer/consumer.js"
import type { GroupConsumer } from "../../src/client/consumer/group/group-consumer.js"
import { UnreadableError } from "../../src/client/errors.js"
import { loadServerConfig } from "../../src/core/config/server-config.js"
import {
  batchHeaderBytes,
  batchLastOffset,
  type CompressionType,
  compressionTypes,
} from "../../src/core/protocol/batch-header.js"
import { batchesIn, recordsOf } from "../../src/core/protocol/record-batch.js"
import { ViolationError } from "../history.js"
import type { SimulatedNode } from "../../src/core/sim/node.js"
import { SeededRandom } from "../../src/core/sim/random.js"
import type { World } from "../../src/core/sim/world.js"
import type { Workload } from "./workload.js"

const port = 9092
const topic = "t"
/** Time for readers to reach the end without faults. */
const finishesWithinMs = 120_000

interface Options {
  readonly partitions: number
  readonly readers: number
  /** Number of broker processes. Each except the last ends with a power cut, which loses unsynced records. */
  readonly lives: number
  readonly sendsPerLife: number
  readonly damagedBatches: number
  readonly compression: CompressionType
  readonly chunkBytesMax: number
}

const drawOptions = (random: SeededRandom): Options => ({
  partitions: random.between(1, 3),
  readers: random.between(1, 4),
  lives: random.between(1, 4),
  sendsPerLife: random.magnitude(4, 64),
  damagedBatches: random.between(0, 3),
  compression: random.pick(compressionTypes),
  chunkBytesMax: random.magnitude(100, 1 << 16),
})

/** The records that one reader has received from one partition. */
interface Progress {
  next: number
  readonly values: Map<number, string>
  readonly skipped: { readonly from: number; readonly to: number }[]
}

interface Reader {
  readonly name: string
  readonly consumer: Consumer | GroupConsumer
  readonly partitions: readonly Progress[]
  readonly random: SeededRandom
  errors: number
}

interface StoredBatch {
  readonly path: string
  readonly position: number
  readonly size: number
  readonly partition: number
  readonly nextOffset: number
  readonly records: readonly { readonly offset: number; readonly value: string }[]
}

class ReadingRun {
  readonly #random: SeededRandom
  readonly #broker: SimulatedNode
  readonly #client: ClientCore
  readonly #written = new Set<string>()
  readonly #damaged = new Set<string>()
  #node: Node | undefined
  #isOver = false
  #violation: ViolationError | undefined
  readonly counts = { written: 0, read: 0, lives: 0, damaged: 0, errors: 0 }

  constructor(
    private readonly world: World,
    private readonly options: Options,
  ) {
    this.#random = world.random.fork("workload")
    this.#broker = world.addNode("broker")
    const bootstrap = `${this.#broker.address}:${port}`
    this.#client = new ClientCore(world.addNode("clients").env, { bootstrap, requestTimeout: 5_000 })
  }

  async run(): Promise<typeof this.counts> {
    const { options, world } = this
    await this.#boot()
    await this.#client.admin().createTopics([{ name: topic, partitions: options.partitions }])
    const readers = Array.from({ length: options.readers }, (_, index) => this.#reader(`reader${index}`))
    const reading = readers.map((reader) => this.#read(reader))
    for (let incarnation = 1; incarnation <= options.lives; incarnation++) {
      await this.#write(incarnation)
      if (incarnation === options.lives) break
      this.#broker.crash("power")
      await world.sleep(this.#random.magnitude(1, 2_000))
      this.#broker.restart()
      await this.#boot()
    }
    const truth = this.#stored()
    this.#damage(truth)
    await this.#finish(readers, truth)
    this.#isOver = true
    await this.#client.close()
    await Promise.all(reading)
    await this.#node!.stop()
    if (this.#violation !== undefined) throw this.#violation
    return this.counts
  }

  async #boot(): Promise<void> {
    this.counts.lives++
    const { config, errors } = loadServerConfig({
      overrides: {
        listeners: `PLAINTEXT://${this.#broker.address}:${port}`,
        "log.dirs": "/data",
        "ottla.flush.policy": "memory",
        // Without this cache, readers receive the data on the disk.
        "ottla.hot.cache.bytes": "0",
      },
    })
    if (config === undefined) throw new Error(errors.join("\n"))
    this.#node = await Node.start(this.#broker.env, config, { insecure: true, onFatal: () => {} })
  }

  async #write(incarnation: number): Promise<void> {
    const { sendsPerLife, compression, partitions } = this.options
    const producer = this.#client.producer({ idempotent: false, compression, linger: 1, deliveryTimeout: 60_000 })
    for (let send = 0; send < sendsPerLife; send++) {
      const partition = this.#random.between(0, partitions - 1)
      const values = Array.from(
        { length: this.#random.between(1, 9) },
        (_, index) => `${incarnation}.${send}.${index} `,
      )
      const records = values.map((value) => ({ topic, partition, value: value.repeat(this.#random.magnitude(1, 64)) }))
      for (const { value } of records) this.#written.add(value)
      await producer.sendAll(records)
      this.counts.written += records.length
      if (this.#random.chance(0.3)) await this.world.sleep(this.#random.magnitude(1, 1_000))
    }
    await producer.close()
  }

  #reader(name: string): Reader {
    const random = this.#random.fork(name)
    const limits = {
      from: "earliest",
      maxWait: random.magnitude(1, 500),
      maxPartitionBytes: random.magnitude(100, 1 << 16),
      bufferBytes: random.magnitude(1_000, 1 << 18),
      isolationLevel: random.pick(["read_uncommitted", "read_committed"] as const),
    } as const
    const isMember = random.chance(0.5)
    const consumer = isMember
      ? this.#client.consumer({ ...limits, topics: [topic], group: name })
      : this.#client.consumer({ ...limits, topics: [topic] })
    const partitions = Array.from({ length: this.options.partitions }, () => ({
      next: 0,
      values: new Map(),
      skipped: [],
    }))
    return { name, consumer, partitions, random, errors: 0 }
  }

  async #read(reader: Reader): Promise<void> {
    const { consumer, random, partitions, name } = reader
    while (!this.#isOver) {
      try {
        const records = await consumer.poll({ max: random.magnitude(1, 500), timeout: random.magnitude(1, 1_000) })
        for (const { partition, offset, value } of records) {
          const progress = partitions[partition]!
          const text = String(value)
          const at = Number(offset)
          if (!this.#written.has(text))
            this.#violated(
              `${name} received a record at offset ${at} of ${topic}-${partition} that was never written: ${text}`,
            )
          // A lower offset means that the end of the log was lost and written again.
          if (at > progress.next)
            this.#violated(
              `${name} received offset ${at} of ${topic}-${partition} after ${progress.next - 1}: it skipped records`,
            )
          progress.values.set(at, text)
          progress.next = at + 1
        }
        this.counts.read += records.length
        if (random.chance(0.3)) await this.world.sleep(random.magnitude(1, 2_000))
      } catch (error) {
        if (this.#isOver) return
        if (!(error instanceof UnreadableError)) {
          this.#violated(`${name} fails: ${String(error)}`)
          return
        }
        await this.#unreadable(reader, error)
      }
    }
  }

  /** Retries for a while, as programs do that log errors, and then seeks past the damaged batch. */
  async #unreadable(reader: Reader, { partition, offset, nextOffset }: UnreadableError): Promise<void> {
    const { consumer, name, partitions, random } = reader
    const progress = partitions[partition]!
    this.counts.errors++
    if (Number(offset) > progress.next)
      this.#violated(
        `${name} cannot read ${topic}-${partition} at offset ${offset}, but has read only up to ${progress.next}: it skipped records`,
      )
    if (!this.#damaged.has(`${partition} ${nextOffset}`))
      this.#violated(
        `${name} cannot read ${topic}-${partition} from offset ${offset} to ${nextOffset}, although no batch there is damaged`,
      )
    if (reader.errors++ % 3 < random.between(0, 2)) return
    progress.skipped.push({ from: Number(offset), to: Number(nextOffset) })
    progress.next = Number(nextOffset)
    consumer.seek(topic, partition, nextOffset)
  }

  #violated(what: string): void {
    this.#violation ??= new ViolationError(what)
  }

  /** Returns the batches in the log files. */
  #stored(): StoredBatch[] {
    const { disk } = this.#broker
    const paths = disk.paths().filter((path) => /^\/data\/t-\d+\/\d+\.log$/.test(path))
    return paths.toSorted().flatMap((path) => {
      const bytes = disk.peek(path)!
      return [...batchesIn(bytes)].map(({ start, end }) => ({
        path,
        position: start,
        size: end - start,
        partition: Number(/t-(\d+)/.exec(path)![1]),
        nextOffset: batchLastOffset(bytes, start) + 1,
        records: [...recordsOf(bytes, start)].map(({ offset, value }) => ({ offset, value: String(value) })),
      }))
    })
  }

  #damage(batches: readonly StoredBatch[]): void {
    for (let count = 0; count < this.options.damagedBatches && batches.length > 0; count++) {
      const { path, position, size, partition, nextOffset } = this.#random.pick(batches)
      if (this.#damaged.has(`${partition} ${nextOffset}`)) continue
      this.#damaged.add(`${partition} ${nextOffset}`)
      this.#broker.disk.flipBit(
        path,
        position + this.#random.between(batchHeaderBytes, size - 1),
        this.#random.between(0, 7),
      )
      this.counts.damaged++
    }
  }

  async #finish(readers: readonly Reader[], truth: readonly StoredBatch[]): Promise<void> {
    const missing = () => {
      for (const { name, partitions } of readers)
        for (const { partition, records } of truth)
          for (const { offset, value } of records) {
            const { values, skipped } = partitions[partition]!
            if (values.get(offset) !== value && !skipped.some(({ from, to }) => offset >= from && offset < to))
              return `${name} has not received offset ${offset} of ${topic}-${partition}`
          }
      return undefined
    }
    const endMs = this.world.nowMs + finishesWithinMs
    while (this.#violation === undefined && missing() !== undefined) {
      if (this.world.nowMs > endMs)
        return this.#violated(`${missing()} within ${finishesWithinMs} ms of the last write`)
      await this.world.sleep(500)
    }
  }
}

export const readingWorkload: Workload = {
  name: "reading",
  prepare(seed) {
    const options = drawOptions(new SeededRandom(seed).fork("options"))
    return {
      options: { ...options },
      world: { network: { chunkBytesMax: options.chunkBytesMax } },
      run: (world) => new ReadingRun(world, options).run(),
    }
  },
}
