/**
 * Makes the backups of a cluster. It runs on the first broker that leads a partition of `__remote_log_metadata`.
 *
 * A backup begins every half interval, so that it is complete before its records are one interval old. It exists when
 * its manifest is written. A log that cannot be saved keeps its records of the previous backup, with their time.
 *
 * In an `attempt`, all leaders note their `cuts` in stages, `chunk-plan` compares them with the last `manifest`, and
 * the leaders upload the rest in `packs`. A restore writes only the metadata (`node/restore/store-copy`). For `cluster
 * recover`, `recovery` finds the `stored-log` of a partition and appends it to one replica as a follower would.
 */
import type { Uuid } from "../../core/base/ids.js"
import { remoteLogMetadataTopic } from "../coordinator/tiered/segment-records.js"
import { Pauses } from "../../core/env/waiting.js"
import { topicById } from "../metadata/image.js"
import { restoreOf } from "../metadata/restored.js"
import { RareWarning } from "../../core/observe/rare-warning.js"
import { endBackup } from "../../core/protocol/messages/store-backup.js"
import { Attempt, answerTimeoutMs, type AttemptResult, servingBrokers } from "./attempt.js"
import { problemOf } from "./backup-store.js"
import { BackupCleanup } from "./cleanup.js"
import type { AskBroker, BackupContext } from "./context.js"
import { BackupError, backupName, byLog, idOf, logKey, type Manifest, type SavedLog } from "./manifest.js"
import { saveMetadata } from "./saved-metadata.js"

/** Attempts of one backup to save all logs. */
const attemptsMax = 3
const attemptPauseMs = 200
/** Longer than a fail-over or the restart of a broker. */
export const lastingMs = 30_000
/** Longest time until a problem that may not last is checked again. */
const retryMs = 5000
/** How often a broker checks whether it has to make a backup. */
const lookMs = 500

/** The manifests from which this cluster continues: its own ones, or else the restored one. */
export async function ownManifests({
  store,
  image,
}: BackupContext): Promise<{ own: [string, number][]; hasSuccessor: boolean }> {
  const { generation, backup } = restoreOf(image())
  const all = [...(await store.list("manifests"))]
  const upToOwn = all.filter(([name]) => idOf(name).generation <= generation)
  const own = upToOwn.filter(
    ([name]) => backup === undefined || name === backup || idOf(name).generation === generation,
  )
  return { own, hasSuccessor: upToOwn.length < all.length }
}

export class BackupRunner {
  /** Why backups have been incomplete since this monotonic time. */
  failure: { readonly problem: string; readonly sinceMs: number } | undefined
  readonly #pauses: Pauses
  readonly #warning: RareWarning
  #isRunning = false
  #cleanup: BackupCleanup
  #newest: Manifest | undefined
  #uploaded = new Map<string, SavedLog>()

  constructor(
    private readonly context: BackupContext,
    private readonly ask: AskBroker,
    private readonly createOwnerTopic: () => unknown,
  ) {
    this.#pauses = new Pauses(context.env.timers)
    this.#warning = new RareWarning(context.env, "the backup in the object store is not complete")
    this.#cleanup = new BackupCleanup(context)
  }

  /** The metadata has changed. */
  wake(): void {
    if (this.#isRunning || this.context.intervalMs() === 0) return
    this.#isRunning = true
    this.#run().catch(this.context.onBroken)
  }

  async #run(): Promise<void> {
    const { env, image, intervalMs, schemasTopic } = this.context
    let beganMs = Number.NEGATIVE_INFINITY
    let hadSchemas = false
    while (!this.#pauses.isOver) {
      // A restore must know that later segments can refer to schemas.
      const hasSchemas = image().topics.has(schemasTopic)
      if (hasSchemas && !hadSchemas) beganMs = Number.NEGATIVE_INFINITY
      hadSchemas = hasSchemas
      const owner = this.#ownerIfResponsible()
      const isRetry = this.failure !== undefined && beganMs - this.failure.sinceMs < lastingMs
      const waitMs = beganMs + Math.min(intervalMs() / 2, isRetry ? retryMs : intervalMs()) - env.clock.monotonicMs()
      if (owner === undefined) this.#forget()
      if (owner === undefined || waitMs > 0) {
        await this.#pauses.pause(owner === undefined ? lookMs : Math.min(lookMs, Math.ceil(waitMs)))
        continue
      }
      beganMs = env.clock.monotonicMs()
      const problem = await this.#backUp(owner).catch(problemOf)
      if (problem !== undefined && this.#hasLastingProblem && !this.#pauses.isOver) this.#warning.log({ problem })
      this.failure = problem === undefined ? undefined : { problem, sinceMs: this.failure?.sinceMs ?? beganMs }
    }
  }

  #ownerIfResponsible(): Uuid | undefined {
    const { image, nodeId, intervalMs, mayDelete } = this.context
    if (intervalMs() === 0 || image().topics.size === 0) return undefined
    if (restoreOf(image()).generation > 0 && !mayDelete()) return undefined
    const topic = image().topics.get(remoteLogMetadataTopic)
    if (topic === undefined) this.createOwnerTopic()
    return topic?.partitions.find(({ leader }) => leader >= 0)?.leader === nodeId ? topic.topicId : undefined
  }

  #forget(): void {
    this.failure = undefined
    this.#continueFrom(undefined)
  }

  #continueFrom(newest: Manifest | undefined): void {
    this.#newest = newest
    this.#uploaded = byLog(newest?.logs ?? [])
    this.#cleanup = new BackupCleanup(this.context)
  }

  /** Resolves with the reason if the backup is not complete. */
  async #backUp(owner: Uuid): Promise<string | undefined> {
    const { env, store, image } = this.context
    const { generation } = restoreOf(image())
    const { own, hasSuccessor } = await ownManifests(this.context)
    const previous = await store.newest(own, this.#newest)
    if (previous?.generation === generation && previous.owner !== owner)
      throw new BackupError(
        `${store.objects.name} has backups of an earlier cluster with this id: restore that cluster, or move ${store.clusterPrefix}backups/ away`,
      )
    if (previous !== this.#newest) this.#continueFrom(previous)
    const lastName = own.at(-1)?.[0]
    const number = Math.max(Math.floor(env.clock.wallMs()), lastName === undefined ? 0 : idOf(lastName).number + 1)
    let result: AttemptResult
    try {
      result = await this.#saveLogs(generation, number)
      const { timeMs, hasWholeTransactions, saved } = result
      const exists = ({ topicId }: SavedLog): boolean => result.image.topicNames.has(topicId)
      const older = (previous?.logs ?? []).filter((log) => exists(log) && !saved.has(logKey(log)))
      this.#uploaded = byLog([...this.#uploaded.values()].filter(exists))
      const metadata = await saveMetadata(env.longWork, result.image)
      const manifest = {
        generation,
        number,
        timeMs,
        owner,
        hasWholeTransactions,
        ...metadata,
        logs: [...saved.values(), ...older],
      }
      // Another broker may have deleted packs of the previous backup.
      const isReplaced = (await ownManifests(this.context)).own.at(-1)?.[0] !== lastName
      if (isReplaced || this.#ownerIfResponsible() !== owner) return "another broker makes the backups"
      // A consistent backup is better than a slightly newer one with logs of different times.
      if (result.problem !== undefined && !this.#hasLastingProblem) return result.problem
      await store.writeManifest(manifest)
      this.#newest = manifest
    } finally {
      await this.#tellBrokers()
    }
    await this.#cleanup.after(this.#newest, [...this.#uploaded.values()])
    if (!hasSuccessor) return result.problem
    return `a restored copy of this cluster writes to ${store.objects.name} too: stop one of the two clusters. If the copy is gone, delete the manifests after ${backupName(this.#newest).slice(0, 11)}* in ${store.keyOf("manifests", "")}`
  }

  get #hasLastingProblem(): boolean {
    return this.failure !== undefined && this.context.env.clock.monotonicMs() - this.failure.sinceMs >= lastingMs
  }

  async #saveLogs(generation: number, number: number): Promise<AttemptResult> {
    // The cluster of an earlier generation may still run, and delete its packs.
    const isUsable = (pack: string) => idOf(pack).generation === generation && !this.#cleanup.unwanted.has(pack)
    const options = {
      id: { generation, number },
      ask: this.ask,
      pauses: this.#pauses,
      uploaded: this.#uploaded,
      isUsable,
    }
    for (let attempts = 1; ; attempts++) {
      const result = await new Attempt(this.context, options).run()
      if (result.problem === undefined || attempts === attemptsMax || this.#pauses.isOver) return result
      await this.#pauses.pause(attempts * attemptPauseMs)
    }
  }

  /** A broker that misses the request ends its cuts by itself, and reports a higher age until the next one. */
  async #tellBrokers(): Promise<void> {
    const image = this.context.image()
    const nowMs = Math.floor(this.context.env.clock.wallMs())
    const tell = (brokerId: number): Promise<unknown> => {
      const saved = (this.#newest?.logs ?? [])
        .filter(({ topicId, partition }) =>
          topicById(image, topicId)?.partitions[partition]?.replicas.includes(brokerId),
        )
        .map(({ topicId, partition, endOffset, timeMs }) => ({ topicId, partition, endOffset, ageMs: nowMs - timeMs }))
      return this.ask(brokerId, endBackup, { saved }, { timeoutMs: answerTimeoutMs }).catch(problemOf)
    }
    await Promise.all(servingBrokers(image).map(tell))
  }

  stop(): void {
    this.#pauses.end()
  }
}
