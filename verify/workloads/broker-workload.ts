/**
 * Tests a single broker that crashes, with clients that check every response.
 *
 * At the end the faults stop, clients finish their work, and everything is read back, once more after a power cut. The
 * broker is the real one on a simulated machine. It is checked only by its responses.
 */
import { loadServerConfig, type ServerConfig } from "../../src/core/config/server-config.js"
import { Errors } from "../../src/core/protocol/errors.js"
import type { RequestInputOf } from "../../src/core/protocol/message.js"
import { fetch } from "../../src/core/protocol/messages/fetch.js"
import { listOffsets } from "../../src/core/protocol/messages/list-offsets.js"
import {
  noOffset,
  offsetForTime,
  offsetOfMaxTimestamp,
  type TimestampedRecord,
} from "../checkers/timestamps-are-exact.js"
import { answered, type WireConnection } from "../harness/wire-connection.js"
import { ViolationError } from "../history.js"
import type { SimulatedNode } from "../../src/core/sim/node.js"
import { SeededRandom } from "../../src/core/sim/random.js"
import type { World } from "../../src/core/sim/world.js"
import { Administrator, checkMetadata } from "./broker/administrator.js"
import { SimulatedConsumer } from "./broker/consumer.js"
import { Model, type TopicModel } from "./broker/model.js"
import { type BrokerOptionsDrawn, drawOptions } from "./broker/options.js"
import { SimulatedProducer } from "./broker/producer.js"
import { takeIn } from "./broker/reading.js"
import { addBrokerNode, BrokerProcesses, finishesWithinMs } from "./processes/broker-processes.js"
import { hasNetworkFaults } from "./processes/faults.js"
import { brokerPort, requestTimeoutMs } from "./processes/process-model.js"
import type { Workload } from "./workload.js"

class BrokerRun {
  readonly clients: readonly SimulatedNode[]
  readonly model: Model
  readonly processes: BrokerProcesses
  readonly random: SeededRandom
  #producers: SimulatedProducer[] = []

  constructor(
    readonly world: World,
    readonly options: BrokerOptionsDrawn,
  ) {
    this.random = world.random.fork("workload")
    const node = addBrokerNode(world, options)
    this.clients = Array.from({ length: options.clients }, (_, index) =>
      world.addNode(`client${index}`, { clock: { wallSkewMs: this.random.between(-5000, 5000) } }),
    )
    this.model = new Model(world, options, node, world.random.fork("clients"))
    const config = configOf(options, node.address)
    this.processes = new BrokerProcesses(this.model, config, this.random, this.clients, (power) => this.#onDeath(power))
  }

  async run(): Promise<Model["counts"]> {
    const { model, options, random, processes } = this
    const actors = this.#startClients()
    for (let incarnation = 1; incarnation <= options.lives; incarnation++) {
      await processes.live(random.between(1, options.lifeMs))
      model.history.verify()
      await this.world.sleep(random.magnitude(1, 4096))
    }
    await this.#end(actors)
    return model.counts
  }

  #startClients(): Promise<void>[] {
    const { model, options, random } = this
    const env = () => random.pick(this.clients).env
    this.#producers = Array.from({ length: options.producers }, () => {
      const isIdempotent = random.chance(0.7)
      return new SimulatedProducer(model, env(), isIdempotent, isIdempotent ? -1 : random.pick([0, 1, 1, -1]))
    })
    const consumers = Array.from({ length: options.consumers }, () => new SimulatedConsumer(model, env()))
    const administrator = new Administrator(model, env())
    return [...this.#producers, ...consumers, administrator].map((actor) => actor.run())
  }

  /** Records that the flush policy keeps only in memory are lost. */
  #onDeath(power: boolean): void {
    const { model } = this
    for (const topic of model.everyTopic) {
      for (let index = 0; index < topic.partitions; index++) {
        const partition = topic.partitionName(index)
        model.history.observe({ kind: "crashed", partition })
        // The last power cut follows an audit, when nothing waits for its commit.
        if (!model.isOver) topic.unconfirmedOf(index).crashed()
        if (topic.flushPolicy === "memory" || (topic.flushPolicy === "replicated" && power)) {
          model.history.observe({ kind: "loss allowed", partition, from: 0 })
          topic.timestamps.delete(index)
        }
      }
    }
  }

  async #end(actors: Promise<void>[]): Promise<void> {
    const { model, world, processes } = this
    processes.faults.heal()
    model.isQuiet = true
    await processes.bootHealthy()
    model.isEnding = true
    const consumers = this.options.consumers
    const producing = Promise.all(
      actors.filter((_, index) => index < this.#producers.length || index >= this.#producers.length + consumers),
    )
    const finished = await Promise.race([producing.then(() => true), world.sleep(finishesWithinMs).then(() => false)])
    model.history.verify()
    if (!finished)
      throw new ViolationError(
        `liveness: producers or the administrator still wait for responses after ${finishesWithinMs} ms`,
      )
    await this.#audit()
    model.history.verify()
    model.isOver = true
    model.healthySinceMs = undefined
    processes.die(true)
    await processes.bootHealthy()
    await this.#audit()
    await processes.stop()
    model.history.verify()
  }

  async #audit(): Promise<void> {
    const { model } = this
    const env = this.clients[0]!.env
    const client = await model.connect(env, model.nextName("auditor"))
    if (client === undefined)
      throw new ViolationError("liveness: the broker refuses a connection, although there are no faults")
    await checkMetadata(model, client)
    for (const topic of model.liveTopics)
      for (let index = 0; index < topic.partitions; index++) await this.#auditPartition(client, topic, index)
    if (!client.isOpen) throw new ViolationError("liveness: a connection was closed, although there are no faults")
    client.close()
  }

  /**
   * Repeats a request once after a storage error, as clients do. The last move to another directory can end during the
   * audit, and then a read that has begun in the old log gets this error.
   */
  async #despiteMove<T extends { readonly errorCode: number }>(ask: () => Promise<T>): Promise<T> {
    const result = await ask()
    return this.options.directories > 1 && result.errorCode === Errors.KAFKA_STORAGE_ERROR ? ask() : result
  }

  async #list(client: WireConnection, topic: TopicModel, index: number, timestamp: number) {
    const result = await this.#despiteMove(() => this.#listOnce(client, topic, index, timestamp))
    if (result.errorCode !== Errors.NONE)
      throw new ViolationError(
        `liveness: ListOffsets of ${topic.partitionName(index)} returned error ${result.errorCode}, although there are no faults`,
      )
    return result
  }

  async #listOnce(client: WireConnection, topic: TopicModel, index: number, timestamp: number) {
    const response = answered(
      await client.send(
        listOffsets,
        listOffsets.maxVersion,
        {
          replicaId: -1,
          isolationLevel: 0,
          topics: [{ name: topic.name, partitions: [{ partitionIndex: index, timestamp }] }],
          timeoutMs: 1000,
        } as RequestInputOf<typeof listOffsets>,
        requestTimeoutMs,
      ),
      `ListOffsets of ${topic.partitionName(index)}`,
    )
    return response.topics[0]!.partitions[0]!
  }

  /** Reads a complete partition and passes it to the checkers. Meanwhile only retention may change it. */
  async #auditPartition(client: WireConnection, topic: TopicModel, index: number): Promise<void> {
    const { model, random } = this
    const name = topic.partitionName(index)
    let start = (await this.#list(client, topic, index, -2)).offset
    const end = (await this.#list(client, topic, index, -1)).offset
    const reader = model.nextName("audit")
    let records: TimestampedRecord[] = []
    let bytes = 0
    for (let offset = start; offset < end;) {
      const data = await this.#despiteMove(() => this.#fetch(client, topic, index, offset))
      if (data.errorCode === Errors.OFFSET_OUT_OF_RANGE) {
        const again = (await this.#list(client, topic, index, -2)).offset
        if (again <= offset)
          throw new ViolationError(
            `${name}: a fetch at offset ${offset} returned "out of range", but the log is [${start}, ${end})`,
          )
        start = offset = again
        records = []
        bytes = 0
        continue
      }
      if (data.errorCode !== Errors.NONE)
        throw new ViolationError(
          `liveness: a fetch of ${name} at offset ${offset} returned error ${data.errorCode}, although there are no faults`,
        )
      const fetched = data.records as unknown as Buffer | null
      const part = takeIn(model, topic, index, reader, offset, data.highWatermark, fetched)
      if (part.nextOffset <= offset) {
        model.history.verify()
        throw new ViolationError(`${name}: a fetch at offset ${offset} returned no records, but the log ends at ${end}`)
      }
      records.push(...part.records)
      bytes += part.bytes
      offset = part.nextOffset
    }
    const startAfter = (await this.#list(client, topic, index, -2)).offset
    model.noteWallTime()
    if (startAfter > start) {
      bytes = Number.POSITIVE_INFINITY
      records = records.filter(({ offset }) => offset >= startAfter)
    }
    const { retentionMs, retentionBytes } = topic.options
    model.retention.check(
      {
        partition: name,
        logStartOffset: startAfter,
        deletedBelow: topic.deletable.get(index) ?? 0,
        retentionMs,
        retentionBytes,
        wallMsMax: model.wallMsMax,
        remainingBytes: bytes + topic.unconfirmedOf(index).lostBytesMax(startAfter),
      },
      topic.timestampsOf(index),
    )
    if (retentionMs >= 0 || retentionBytes >= 0)
      model.history.observe({ kind: "deletable", partition: name, below: startAfter })
    model.history.observe({ kind: "drained", reader, partition: name, from: startAfter, to: end })
    model.history.observe({
      kind: "offsets",
      observer: "audit",
      partition: name,
      logStartOffset: startAfter,
      highWatermark: end,
    })
    // With retention, the log may lose its beginning between two requests.
    if (retentionMs >= 0 || retentionBytes >= 0) return
    for (let i = 0; i < 4; i++) {
      const known = records.length === 0 ? 0 : random.pick(records).timestamp
      const timestamp = Math.max(0, known + random.between(-1, 1))
      const expected = offsetForTime(records, timestamp)
      const got = await this.#list(client, topic, index, timestamp)
      model.timestamps.answered(name, `time ${timestamp}`, expected, answerOf(got))
      model.counts.lookups += 1
    }
    const largest = await this.#list(client, topic, index, -3)
    model.timestamps.answered(name, "the largest time", offsetOfMaxTimestamp(records), answerOf(largest))
  }

  async #fetch(client: WireConnection, topic: TopicModel, index: number, offset: number) {
    const response = answered(
      await client.send(
        fetch,
        fetch.maxVersion,
        {
          maxWaitMs: 1000,
          minBytes: 1,
          maxBytes: 1 << 20,
          topics: [
            {
              topic: "",
              topicId: topic.topicId,
              partitions: [
                { partition: index, fetchOffset: offset, partitionMaxBytes: this.random.magnitude(1, 1 << 18) },
              ],
            },
          ],
          forgottenTopicsData: [],
        },
        requestTimeoutMs,
      ),
      `a fetch of ${topic.partitionName(index)}`,
    )
    return response.responses[0]!.partitions[0]!
  }
}

const answerOf = ({ offset, timestamp }: { offset: number; timestamp: number }): TimestampedRecord =>
  offset === -1 ? { offset: noOffset, timestamp: -1 } : { offset, timestamp }

function configOf(options: BrokerOptionsDrawn, address: string): ServerConfig {
  const { config, errors } = loadServerConfig({
    overrides: {
      listeners: `PLAINTEXT://${address}:${brokerPort}`,
      "log.dirs": Array.from({ length: options.directories }, (_, index) => `/data${index}`).join(","),
      "auto.create.topics.enable": "false",
      "ottla.hot.cache.bytes": String(options.hotCacheBytes),
      "log.retention.check.interval.ms": String(options.retentionCheckMs),
      "log.flush.offset.checkpoint.interval.ms": String(options.checkpointMs),
      "replica.high.watermark.checkpoint.interval.ms": String(options.checkpointMs),
      "metadata.log.max.record.bytes.between.snapshots": String(options.snapshotBytes),
      "max.incremental.fetch.session.cache.slots": String(options.sessionSlots),
      // If the broker forgot a producer after a time, the producer could continue with any sequence number, and nothing
      // could be checked.
      "producer.id.expiration.ms": "2147483647",
    },
  })
  if (config === undefined) throw new Error(errors.join("\n"))
  return config
}

export const brokerWorkload: Workload = {
  name: "broker",
  prepare(seed) {
    const options = drawOptions(new SeededRandom(seed).fork("options"))
    let run: BrokerRun | undefined
    return {
      options: { ...options, networkFaults: hasNetworkFaults(options) },
      world: {
        interleaveChance: options.interleaveChance,
        network: { chunkBytesMax: options.chunkBytesMax },
        onLog: ({ node, level, message }) => {
          if (node === "broker") run?.processes.onLog(level, message)
        },
      },
      run: (world) => {
        run = new BrokerRun(world, options)
        return run.run()
      },
    }
  },
}
