/**
 * Uses the producer of `ottla/client` in the cluster workload, and sometimes gives it an error for a batch that the
 * broker has stored.
 *
 * Checks its results: an offset must be that of the record. An error says whether the record may be stored; if not, the
 * record must never be read. The delivery time-out is often shorter than a fault, so that batches with an unknown
 * result expire while others wait behind them.
 */
import { ClientCore } from "../../../src/client/core.js"
import type { ClientError } from "../../../src/client/errors.js"
import type { Env } from "../../../src/core/env/env.js"
import { Errors } from "../../../src/core/protocol/errors.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import { errorsAfterAppend, refusingStored } from "../../../src/core/sim/refused-answers.js"
import type { ClusterModel, ClusterTopic } from "./model.js"

const recordsOpenMax = 100
const abortChance = 0.2

export class ClientProducer {
  readonly name: string
  readonly #random: SeededRandom
  /** Partitions that return errors for stored batches, with the end time and the error. */
  readonly #refusing = new Map<string, { readonly untilMs: number; readonly errorCode: number }>()
  readonly #deliveryTimeoutMs: number
  #open = 0

  constructor(
    readonly model: ClusterModel,
    readonly env: Env,
  ) {
    this.name = model.nextName("client's producer")
    this.#random = model.random.fork(this.name)
    this.#deliveryTimeoutMs = this.#random.magnitude(100, 8_000)
  }

  async run(): Promise<void> {
    const { model, env } = this
    const random = this.#random
    const client = new ClientCore(
      refusingStored(env, (topic, partition) => this.#errorFor(`${topic}/${partition}`)),
      {
        bootstrap: model.bootstrap.map(({ host, port }) => `${host}:${port}`),
        clientId: this.name,
        requestTimeout: model.options.patienceMs,
        retryBackoff: random.magnitude(4, 256),
        allowAutoTopicCreation: false,
      },
    )
    const producer = client.producer({
      linger: random.pick([0, 0, 5, 100]),
      batchBytes: random.magnitude(256, 16_384),
      deliveryTimeout: this.#deliveryTimeoutMs,
      maxBlock: 10_000,
    })
    const historyProducer = model.history.addProducer({ name: this.name, mayDuplicate: false, mayReorder: false })
    const send = async (topic: ClusterTopic, partition: number): Promise<void> => {
      const value = model.history.sent(historyProducer, topic.numberOf(partition))
      model.counts.records += 1
      this.#open += 1
      try {
        const record = { key: String(value), value: random.bytes(random.int(model.options.valueBytesMax)) }
        const { offset } = await producer.send({ topic: topic.name, partition, ...record }, { signal: this.#signal() })
        model.remark(() => `${this.name} ${topic.partitionName(partition)} ${value}: offset ${offset}`)
        model.counts.acknowledged += 1
        if (offset >= 0n) model.history.acknowledged(value, Number(offset), true)
        topic.hasCommitted.add(partition)
      } catch (error) {
        const { message, stored } = error as ClientError
        model.remark(() => `${this.name} ${topic.partitionName(partition)} ${value}: ${message}`)
        if (stored === "no") model.history.refused(value)
      }
      this.#open -= 1
    }
    while (!model.isOver && !model.isEnding && model.batchesLeft > 0) {
      // A topic that is created again has the name of the earlier one, and would receive records that were sent to
      // that.
      const topics = model.liveTopics.filter(({ options }) => !options.isRecreated)
      if (topics.length > 0 && this.#open < recordsOpenMax) {
        model.batchesLeft -= 1
        const topic = random.pick(topics)
        const partition = random.int(topic.partitions)
        for (let left = random.between(1, model.options.recordsPerBatchMax); left > 0; left--)
          void send(topic, partition)
      }
      await model.think(env, random)
    }
    await client.close()
  }

  /** Some sends are aborted: while they linger, are in flight, or wait for their next attempt. */
  #signal(): AbortSignal | undefined {
    if (!this.#random.chance(abortChance)) return undefined
    const controller = new AbortController()
    this.env.timers.after(this.#random.magnitude(1, this.#deliveryTimeoutMs), () => controller.abort())
    return controller.signal
  }

  #errorFor(partition: string): number {
    const { model } = this
    const random = this.#random
    const { nowMs } = model.world
    const refusing = this.#refusing.get(partition)
    if (refusing !== undefined && nowMs < refusing.untilMs) return refusing.errorCode
    if (model.isEnding || !random.chance(model.options.refusesStoredChance)) return Errors.NONE
    const errorCode = random.pick(errorsAfterAppend)
    this.#refusing.set(partition, { untilMs: nowMs + random.int(2 * this.#deliveryTimeoutMs), errorCode })
    model.counts.storedAndRefused += 1
    return errorCode
  }
}
