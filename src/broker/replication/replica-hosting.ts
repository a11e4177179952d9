/**
 * Creates the replicas that the metadata assigns to this broker, and starts replicas with a lost log again.
 *
 * `replica-logs.ts` finds or creates the logs. Each step reads the newest metadata, which may have changed meanwhile.
 */
import type { Uuid } from "../../core/base/ids.js"
import type { LogConfig } from "../../core/config/log-config.js"
import type { Env, Timer } from "../../core/env/env.js"
import { lostDirectory, type PartitionImage, type TopicImage } from "../metadata/image.js"
import { reasons } from "../storage/deletion/deletion-reasons.js"
import type { LogManager } from "../storage/log-manager.js"
import type { AbsentPartitions } from "../storage/producers/refused-batches.js"
import type { DirectoryAssignments } from "./directory-assignments.js"
import { Partition, type PartitionHome, type TopicTraffic } from "./partition.js"
import { inParallel, type ReplicaLogs } from "./replica-logs.js"

/** Pause before logs are created again after the disk was full. */
export const hostRetryMs = 1000
/** Logs that are created at the same time, and share a sync. */
export const concurrentLogsMadeMax = 128

/** A replica that this broker should have and does not. */
export interface MissingReplica {
  readonly topic: TopicImage
  readonly index: number
}

export interface ReplicaHostingParts {
  readonly env: Env
  readonly home: PartitionHome
  readonly logs: LogManager
  readonly replicaLogs: ReplicaLogs
  readonly assignments: DirectoryAssignments
  readonly absentPartitions: AbsentPartitions
  /** The partitions of this broker by topic. New ones are added here. */
  readonly partitions: ReadonlyMap<string, (Partition | undefined)[]>
  /** The topic in the newest metadata image. */
  readonly topic: (name: string) => TopicImage | undefined
  /** The partition in the newest image. Undefined: there is no topic with this id. */
  readonly stateOf: (topic: string, topicId: Uuid, index: number) => PartitionImage | undefined
  readonly configOf: (topic: string) => LogConfig
  /** Informs the other parts about the current role of the partition. */
  readonly followRole: (partition: Partition) => void
  readonly stopPartition: (partition: Partition) => void
}

export class ReplicaHosting {
  readonly #traffic = new Map<string, TopicTraffic>()
  #offline: Partition[] = []
  #retry: Timer | undefined
  #stopped = false

  constructor(private readonly parts: ReplicaHostingParts) {}

  stop(): void {
    this.#stopped = true
    this.#retry?.cancel()
  }

  forgetTopic(name: string): void {
    this.#traffic.delete(name)
  }

  #find(topic: string, index: number): Partition | undefined {
    return this.parts.partitions.get(topic)?.[index]
  }

  /** Creates the missing replicas. If the disk is full, it tries again later. */
  async start(missing: readonly MissingReplica[]): Promise<void> {
    const failed: MissingReplica[] = []
    const { longWork } = this.parts.env
    const host = async (each: MissingReplica) => {
      if (longWork.mustPause()) await longWork.pause()
      if (!(await this.#host(each.topic, each.index))) failed.push(each)
    }
    await inParallel(missing, host, concurrentLogsMadeMax)
    this.parts.assignments.report(missing.flatMap(({ topic, index }) => this.#find(topic.name, index) ?? []))
    if (failed.length === 0 || this.#stopped) return
    this.#retry = this.parts.env.timers.after(hostRetryMs, () =>
      this.parts.replicaLogs.enqueue(() => this.start(failed)),
    )
  }

  /**
   * Starts a replica again with an empty log: in another directory if its own failed, or in the same one if its log is
   * damaged.
   *
   * This must wait until the metadata no longer relies on the replica. An empty log in the place of one that is in sync
   * or eligible to lead would count as having all committed records (KIP-966).
   */
  startAgain(partition: Partition): MissingReplica[] {
    const { logs } = this.parts
    const topic = this.parts.topic(partition.topic)
    const hosted = this.parts.partitions.get(partition.topic)
    if (topic === undefined || hosted?.[partition.partition] !== partition) return []
    if (logs.directories.every(({ failureReason }) => failureReason !== undefined)) return []
    const { log, state } = partition
    const directory = logs.directoryOf(log)
    const isDamaged = this.parts.replicaLogs.isDamaged(log)
    if (this.parts.replicaLogs.isCountedOn(state) || (isDamaged && !this.parts.replicaLogs.isKeptByOthers(state)))
      return []
    // Until the metadata calls it lost, the leader may be adding it to the in-sync set.
    if (isDamaged && state.directories[state.replicas.indexOf(this.parts.home.nodeId)] !== lostDirectory) return []
    hosted[partition.partition] = undefined
    this.parts.stopPartition(partition)
    this.parts.replicaLogs.enqueue(async () => {
      if (isDamaged) await this.parts.replicaLogs.setAsideDamaged(log)
      else await this.parts.replicaLogs.delete(log, reasons.failedDirectory(directory))
    })
    return [{ topic, index: partition.partition }]
  }

  /**
   * Returns false if the disk was full, a directory has just failed, or newer metadata rules out the log that was
   * found. Until a later attempt succeeds, clients see a partition that this broker does not serve.
   */
  async #host(topic: TopicImage, index: number): Promise<boolean> {
    const { home, absentPartitions } = this.parts
    // The image may have changed while this waited.
    const state = this.parts.stateOf(topic.name, topic.topicId, index)
    if (state === undefined || !state.replicas.includes(home.nodeId)) return true
    // Each change of a topic requests all missing logs, including those that are being created.
    if (this.#find(topic.name, index) !== undefined) return true
    const log = await this.parts.replicaLogs.findOrMake(topic, index, state)
    if (log === "none" || log === "later") return log === "none"
    const current = this.parts.stateOf(topic.name, topic.topicId, index)
    const hosted = this.parts.partitions.get(topic.name)
    // The removal of the topic is queued behind this, and deletes the log.
    if (current === undefined || hosted === undefined) return true
    if (!current.replicas.includes(home.nodeId)) {
      await this.parts.replicaLogs.deleteReplica(topic.name, topic.topicId, index)
      return true
    }
    if (current !== state && this.parts.replicaLogs.isOutdated(log, current)) return false
    log.config = this.parts.configOf(topic.name)
    for (const name of [topic.topicId, topic.name]) {
      const awaited = absentPartitions.take(name, index)
      if (awaited !== undefined) log.producers.awaitAll(awaited)
    }
    let traffic = this.#traffic.get(topic.name)
    if (traffic === undefined) {
      traffic = {
        bytesIn: 0,
        recordsIn: 0,
        bytesOut: 0,
        writes: 0,
        writeMs: 0,
        failedWrites: 0,
        failedBytes: 0,
        sinceMs: home.nowMs(),
      }
      this.#traffic.set(topic.name, traffic)
    }
    const partition = new Partition(home, topic.name, topic.topicId, index, log, current, traffic)
    hosted[index] = partition
    this.parts.replicaLogs.follow(log, current)
    this.parts.followRole(partition)
    if (log.damage.passedOffset !== undefined) home.repairs?.search(partition, log.damage.passedOffset)
    return true
  }

  /** Waits until all logs of the directory are offline. Then those that may start again elsewhere do. */
  wentOffline(partition: Partition): void {
    this.#offline.push(partition)
    if (this.#offline.length > 1) return
    this.parts.env.timers.soon(() => {
      const offline = this.#offline.splice(0)
      const missing = offline.flatMap((each) => this.startAgain(each))
      this.parts.assignments.report(offline)
      if (missing.length > 0) this.parts.replicaLogs.enqueue(() => this.start(missing))
    })
  }
}
