/**
 * Answers RecoverFromStore: counts the object store as one more replica of partitions without a leader.
 *
 * The work on a partition can take longer than a request. Its result is kept for the next request with the same
 * options.
 */
import { Slots } from "../../core/base/slots.js"
import { isInternalTopic } from "../requests/internal-topics.js"
import { remoteLogMetadataTopic } from "../coordinator/tiered/segment-records.js"
import { within } from "../../core/env/waiting.js"
import { restoreOf, wasRestoredBetween } from "../metadata/restored.js"
import type { RequestOf, ResponseInputOf } from "../../core/protocol/message.js"
import type { recoverFromStore } from "../../core/protocol/messages/store-backup.js"
import type { Partition } from "../replication/partition.js"
import { MetadataError } from "../replication/tiered/tier-context.js"
import { problemOf } from "./backup-store.js"
import type { BackupContext } from "./context.js"
import { LogLoader } from "./load-log.js"
import { BackupError, byLog, logKey, type Manifest, type SavedLog } from "./manifest.js"
import { lastingMs, ownManifests } from "./runner.js"
import { compareEnds, endOf } from "../storage/tiered/segment-history.js"
import { findStoredLog } from "./stored-log.js"
import type { Offset } from "../../core/base/ids.js"
import { type MetadataImage, topicById } from "../metadata/image.js"
import { imageOf } from "./saved-metadata.js"

type Request = RequestOf<typeof recoverFromStore>
type Answer = ResponseInputOf<typeof recoverFromStore>["partitions"][number]

interface Job {
  readonly options: string
  readonly done: Promise<void>
  answer: Answer | undefined
}

interface Backup {
  readonly manifest: Manifest | undefined
  readonly metadata: MetadataImage | undefined
  readonly logs: ReadonlyMap<string, SavedLog>
}

/** Each holds one chunk in memory. */
const partitionsAtOnce = 16
const answerWithinMs = 3000
const unused: Answer = { notes: [] }

export class StoreRecovery {
  readonly #jobs = new WeakMap<Partition, Job>()
  readonly #slots = new Slots(partitionsAtOnce)

  constructor(private readonly context: BackupContext) {}

  async answer(request: Request): Promise<ResponseInputOf<typeof recoverFromStore>> {
    const { env, replicas, onBroken } = this.context
    const partitions = request.partitions.map(({ topic, partition }) => replicas.partition(topic, partition))
    const optionsOf = ({ leaderEpoch }: Partition): string =>
      [leaderEpoch, request.isDryRun, request.takesLatest, request.acceptsMissing].join()
    let backup: Promise<Backup> | undefined
    const start = (partition: Partition): Job => {
      const done = this.#slots
        .run(() => this.#recover(partition, request, () => (backup ??= this.#readBackup())))
        .catch((error: unknown) => ({ problem: problemOf(error), notes: [] }))
        .then((answer) => {
          job.answer = answer
        }, onBroken)
      const job: Job = { options: optionsOf(partition), done, answer: undefined }
      this.#jobs.set(partition, job)
      return job
    }
    const jobs = partitions.map((partition) => partition && (this.#jobs.get(partition) ?? start(partition)))
    await within(env.timers, answerWithinMs, Promise.all(jobs.map((job) => job?.done)))
    const answers = partitions.map((partition, at): Answer => {
      if (partition === undefined) return { problem: "the broker has no replica of it", notes: [] }
      const { answer, options } = jobs[at]!
      if (answer !== undefined && this.#jobs.get(partition) === jobs[at]) this.#jobs.delete(partition)
      return answer !== undefined && options === optionsOf(partition) ? answer : { isRunning: true, notes: [] }
    })
    return { partitions: answers }
  }

  async #readBackup(): Promise<Backup> {
    const { store, image, mayDelete } = this.context
    const manifest = await store.newest((await ownManifests(this.context)).own)
    const { backup } = restoreOf(image())
    if (manifest === undefined && backup && !mayDelete())
      throw new BackupError(
        `${store.objects.name} lacks the restored backup ${backup}: check the store of this broker, or restore again`,
      )
    return { manifest, logs: byLog(manifest?.logs ?? []), metadata: manifest && imageOf(manifest) }
  }

  /** The first offset of the segments in `__remote_log_metadata`. Undefined: it has none, or is lost too. */
  async #listedStart(partition: Partition): Promise<Offset | undefined> {
    const { tiering } = this.context
    if (!partition.log.config.remoteStorage) return undefined
    const replica = tiering.replicaOf(partition)
    await tiering.context.options.lists.sync(replica).catch((error: unknown) => {
      if (!(error instanceof MetadataError)) throw error
    })
    return replica.lineage.segments[0]?.startOffset
  }

  async #recover(partition: Partition, request: Request, readBackup: () => Promise<Backup>): Promise<Answer> {
    const { image, tiering, intervalMs } = this.context
    const { log, topic, leaderEpoch } = partition
    const { generation, backup } = restoreOf(image())
    const mayBeStored =
      log.config.remoteStorage || intervalMs() > 0 || generation > 0 || topic === remoteLogMetadataTopic
    if (!mayBeStored) return unused
    if (partition.leaderId !== -1) throw new BackupError("it has a leader now")
    const loader = new LogLoader(this.context, partition, request.acceptsMissing)
    const { manifest, logs, metadata } = await readBackup()
    const isAdded =
      partition.partition >= ((metadata && topicById(metadata, partition.topicId))?.partitions.length ?? Infinity)
    const saved =
      logs.get(logKey(partition)) ??
      (isAdded && leaderEpoch === generation ? emptyLog(partition, manifest!) : undefined)
    // The partition has had no leader since the whole cluster was restored.
    const isRestore = backup !== undefined && leaderEpoch <= Math.max(generation, (saved?.leaderEpoch ?? 0) + 1)
    const isOfCopy = (epoch: number): boolean =>
      isRestore && saved !== undefined && wasRestoredBetween(saved.leaderEpoch, epoch)
    const listedStart = leaderEpoch === generation ? undefined : await this.#listedStart(partition)
    const stored = await findStoredLog(tiering.context, tiering.replicaOf(partition), {
      saved,
      staysConsistent: isRestore && !request.takesLatest,
      intervalMs: intervalMs() + lastingMs,
      hasSchemas: image().topics.has(this.context.schemasTopic),
      expectedStart:
        listedStart === undefined ? saved?.logStartOffset : Math.max(listedStart, saved?.logStartOffset ?? 0),
      isOwnEpoch: (epoch) => epoch <= leaderEpoch && !isOfCopy(epoch),
      mayHaveSegments:
        !isInternalTopic(topic) && !log.config.cleanupPolicy.compact && !tiering.context.options.isSwitchedOff(topic),
    })
    // The leaders fill this topic again from the objects.
    if (stored === undefined)
      return topic === remoteLogMetadataTopic && log.logEndOffset === 0
        ? { endOffset: 0, isConsistent: true, notes: [] }
        : unused
    const more = compareEnds(endOf(stored), { lastEpoch: log.latestEpoch, endOffset: log.logEndOffset })
    if (more < 0 || (more === 0 && !log.neverInSync)) return unused
    if (stored.losses.length > 0 && !request.acceptsMissing) throw new BackupError(stored.losses[0]!)
    const isConsistent =
      isRestore && stored.matchesBackup && saved?.timeMs === manifest?.timeMs && manifest?.hasWholeTransactions === true
    const answer = { endOffset: stored.endOffset, isConsistent, notes: [...stored.notes, ...stored.losses] }
    if (request.isDryRun) return answer
    await loader.load(stored)
    answer.isConsistent &&= loader.notes.length === 0
    if (!answer.isConsistent) await loader.abortOpenTransactions()
    return { ...answer, notes: [...answer.notes, ...loader.notes], endOffset: log.logEndOffset }
  }
}

/** For a partition that was added after the backup. */
const emptyLog = ({ topicId, partition }: Partition, { timeMs, generation }: Manifest): SavedLog => ({
  topicId,
  partition,
  timeMs,
  leaderEpoch: generation,
  logStartOffset: 0,
  fromOffset: 0,
  endOffset: 0,
  cleanedBelow: -1,
  epochs: [],
  chunks: [],
})
