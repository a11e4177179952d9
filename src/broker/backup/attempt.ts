/** Makes all brokers cut their logs, and upload the records that the previous backup lacks. */
import type { BrokerId, Uuid } from "../../core/base/ids.js"
import { transactionStateTopic } from "../coordinator/transaction/transaction-coordinator.js"
import type { Pauses } from "../../core/env/waiting.js"
import { type MetadataImage, topicById } from "../metadata/image.js"
import { topicMirror } from "../metadata/mirrors.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { copyLogs, cutLogs } from "../../core/protocol/messages/store-backup.js"
import { problemOf } from "./backup-store.js"
import { firstMissing, planLog } from "./chunk-plan.js"
import type { AskBroker, BackupContext } from "./context.js"
import { stages } from "./cuts.js"
import { type BackupId, type Chunk, logKey, type SavedLog } from "./manifest.js"

/** Uploads of one broker at the same time. */
export const lanes = 3
export const answerTimeoutMs = 5000
const copyTimeoutMs = 300_000
const rangesPerRequestMax = 1000
/** A quota that has changed takes effect after this time. */
const quotaWaitMsMax = 60_000

export interface AttemptOptions {
  readonly id: BackupId
  readonly ask: AskBroker
  readonly pauses: Pauses
  /** The chunks that exist, also of logs that are not complete. The attempt adds its own. */
  readonly uploaded: Map<string, SavedLog>
  readonly isUsable: (pack: string) => boolean
}

export interface AttemptResult {
  readonly timeMs: number
  /** From after the cut, so that it has all topics of the cut. */
  readonly image: MetadataImage
  /** The complete logs, by `logKey`. */
  readonly saved: ReadonlyMap<string, SavedLog>
  readonly hasWholeTransactions: boolean
  /** Undefined: all logs are saved, with whole transactions. */
  readonly problem: string | undefined
}

export const servingBrokers = (image: MetadataImage): BrokerId[] =>
  [...image.brokers].flatMap(([brokerId, { fenced }]) => (fenced ? [] : [brokerId]))

export class Attempt {
  readonly #id: Uuid
  readonly #newChunks = new Set<Chunk>()
  readonly #brokerProblems = new Map<BrokerId, string>()
  readonly #logProblems = new Map<string, string>()

  constructor(
    private readonly context: BackupContext,
    private readonly options: AttemptOptions,
  ) {
    this.#id = context.env.random.uuid()
  }

  async run(): Promise<AttemptResult> {
    const { env } = this.context
    const { uploaded, isUsable } = this.options
    const timeMs = Math.floor(env.clock.wallMs())
    const answers = await this.#cut()
    const image = this.context.image()
    const planned: SavedLog[] = []
    const copying: Promise<void>[] = []
    for (const [brokerId, { cuts }] of answers) {
      const queue: SavedLog[] = []
      for (const cut of cuts) {
        await env.longWork.step()
        if (topicById(image, cut.topicId)?.partitions[cut.partition]?.leaderEpoch !== cut.leaderEpoch) continue
        const previous = uploaded.get(logKey(cut))
        // A mirror that copies a compacted log again gets other records with the same offsets and epochs.
        const mayDiffer =
          cut.cleanedBelow >= 0 &&
          previous?.leaderEpoch !== cut.leaderEpoch &&
          topicMirror(image, cut.topicId) !== undefined
        const log = planLog(mayDiffer ? undefined : previous, cut, timeMs, isUsable)
        uploaded.set(logKey(cut), log)
        planned.push(log)
        if (firstMissing(log) !== undefined) queue.push(log)
      }
      copying.push(this.#copyAll(brokerId, queue).catch(this.context.onBroken))
    }
    await Promise.all(copying)
    const saved = new Map(planned.filter((log) => firstMissing(log) === undefined).map((log) => [logKey(log), log]))
    const unsaved = this.#unsaved(image, saved)
    const coordinators = image.topics.get(transactionStateTopic)?.partitions ?? []
    const hasWholeTransactions =
      coordinators.every(({ leader }) => answers.get(leader)?.wasHeld) &&
      unsaved.every(({ topic }) => topic !== transactionStateTopic)
    const more = unsaved.length > 1 ? ` (and ${unsaved.length - 1} more)` : ""
    const late = hasWholeTransactions ? undefined : "the brokers respond too slowly to save whole transactions"
    return { timeMs, image, saved, hasWholeTransactions, problem: unsaved[0] ? unsaved[0].text + more : late }
  }

  /** Returns the responses of the brokers that have passed all stages. */
  async #cut(): Promise<Map<BrokerId, ResponseOf<typeof cutLogs>>> {
    const answers = new Map<BrokerId, ResponseOf<typeof cutLogs>>()
    let brokers = servingBrokers(this.context.image())
    for (const stage of Object.values(stages)) {
      answers.clear()
      const ask = async (brokerId: BrokerId): Promise<void> => {
        const request = { attempt: this.#id, stage }
        answers.set(brokerId, await this.options.ask(brokerId, cutLogs, request, { timeoutMs: answerTimeoutMs }))
      }
      await Promise.all(brokers.map((brokerId) => this.#noting(brokerId, ask(brokerId))))
      brokers = [...answers.keys()]
      if (this.context.env.buggify?.("slow cut of a backup", 0.5)) await this.options.pauses.pause(120)
    }
    return answers
  }

  #noting(brokerId: BrokerId, work: Promise<void>): Promise<void> {
    return work.catch((error: unknown) => void this.#brokerProblems.set(brokerId, problemOf(error)))
  }

  /** The first request has all logs, so that a broker with little traffic writes one pack. */
  async #copyAll(brokerId: BrokerId, queue: SavedLog[]): Promise<void> {
    const drain = async (lane: number): Promise<void> => {
      while (queue.length > 0) await this.#copy(brokerId, lane, queue, Math.ceil(queue.length / lanes))
    }
    if (queue.length > 0) await this.#noting(brokerId, this.#copy(brokerId, 0, queue, queue.length))
    if (this.#brokerProblems.has(brokerId)) return
    await Promise.all(Array.from({ length: lanes }, (_, lane) => this.#noting(brokerId, drain(lane))))
  }

  /** Takes logs from the queue, and returns those to its end that are not complete yet. */
  async #copy(brokerId: BrokerId, lane: number, queue: SavedLog[], count: number): Promise<void> {
    const { ask, id, pauses } = this.options
    const logs = queue.splice(0, Math.min(count, rangesPerRequestMax))
    const ranges = logs.map((log) => ({ topicId: log.topicId, partition: log.partition, ...firstMissing(log)! }))
    const request = { attempt: this.#id, ...id, ranges }
    const { copies, waitMs } = await ask(brokerId, copyLogs, request, { timeoutMs: copyTimeoutMs, lane })
    queue.unshift(...logs.slice(copies.length))
    for (const [at, { problem, isCleaned, chunk }] of copies.entries()) {
      const log = logs[at]!
      if (problem !== null) {
        this.#logProblems.set(logKey(log), problem)
        continue
      }
      this.#newChunks.add(chunk)
      // An earlier chunk may have a key whose tombstone the cleaner has removed from this one.
      const isKept = (each: Chunk) => !isCleaned || each.startOffset > chunk.startOffset || this.#newChunks.has(each)
      log.chunks = [...log.chunks.filter(isKept), chunk].sort((a, b) => a.startOffset - b.startOffset)
      if (firstMissing(log) !== undefined) queue.push(log)
    }
    if (waitMs > 0) await pauses.pause(Math.min(waitMs, quotaWaitMsMax))
  }

  #unsaved(image: MetadataImage, saved: ReadonlyMap<string, SavedLog>): { topic: string; text: string }[] {
    return [...image.topics.values()].flatMap(({ name, topicId, partitions }) =>
      partitions.flatMap(({ leader }, partition) => {
        const key = logKey({ topicId, partition })
        if (saved.has(key)) return []
        const reason = this.#logProblems.get(key) ?? this.#brokerProblems.get(leader) ?? "no leader is ready"
        return [{ topic: name, text: `${name}-${partition} is not saved: ${reason}` }]
      }),
    )
  }
}
