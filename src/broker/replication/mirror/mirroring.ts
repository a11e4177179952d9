/**
 * The mirrored partitions that this broker leads, as the metadata assigns them, and the sources that they need.
 *
 * Without such partitions it has no timer and no connection.
 */
import type { Env, Timer } from "../../../core/env/env.js"
import { configOverrides, emptyImage, type MetadataImage, resourceTypes } from "../../metadata/image.js"
import { mirrorByName, mirrorStates, partitionMirror, topicMirror } from "../../metadata/mirrors.js"
import { PeerError } from "../../../core/net/peer.js"
import type { Samples } from "../../../core/observe/exposition.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { ResponseOf } from "../../../core/protocol/message.js"
import type { alterMirrorPartitions } from "../../../core/protocol/messages/alter-mirror-partitions.js"
import type { LogManager } from "../../storage/log-manager.js"
import type { Partition } from "../partition.js"
import type { ReplicaManager } from "../replica-manager.js"
import { type MirrorCounts, MirroredLeader } from "./mirrored-leader.js"
import type { MirrorProgress } from "./progress.js"
import { Rounds } from "./rounds.js"
import { Source, type SourceOptions } from "./source.js"
import type { MirrorHome, Report } from "./step.js"
import type { Condition } from "../../../core/observe/conditions.js"
import { stalledMirror, type MirroredProgress } from "../../../core/observe/mirror-condition.js"

const lookIntervalMs = 1000

export interface MirroringOptions extends SourceOptions {
  readonly env: Env
  readonly clusterId: string
  readonly logs: LogManager
  readonly replicas: ReplicaManager
  readonly tiering: MirrorHome["tiering"]
  /** Sends AlterMirrorPartitions. Errors: PeerError. */
  readonly report: (partitions: readonly Report[]) => Promise<ResponseOf<typeof alterMirrorPartitions>>
}

export class Mirroring {
  readonly #leaders = new Map<Partition, MirroredLeader>()
  readonly #sources = new Map<string, Source>()
  readonly #counts = new Map<string, MirrorCounts>()
  readonly #home: MirrorHome
  #image = emptyImage
  #timer: Timer | undefined
  #isStopped = false

  constructor(private readonly options: MirroringOptions) {
    const { env, clusterId, logs, replicas, onBroken } = options
    const reports = new Rounds<Report, boolean>(env.timers, async (partitions) => {
      const answer = await options.report(partitions).catch((error: unknown) => {
        if (!(error instanceof PeerError)) throw error
      })
      return partitions.map((_, index) => answer?.partitions[index]?.errorCode === Errors.NONE)
    })
    this.#home = {
      env,
      clusterId,
      onBroken,
      tiering: options.tiering,
      report: (report) => reports.ask(report),
      truncate: (partition, leaderEpoch, truncate) => replicas.truncateLed(partition, leaderEpoch, truncate),
      checkpoint: (partition) => replicas.checkpointLogStartOffset(partition),
      directoryOf: ({ log }) => logs.directoryOf(log).path,
      followsUncleanElections: (topic) =>
        configOverrides(this.#image, resourceTypes.topic, topic)
          .get("mirror.support.unclean.leader.election")
          ?.trim()
          .toLowerCase() === "true",
    }
  }

  /** `applyToReplicas` runs in between, so that a new leader epoch is never seen with an old state. */
  apply(image: MetadataImage, applyToReplicas: () => void): void {
    const before = this.#image.mirrors
    const { mirrors } = image
    this.#image = image
    applyToReplicas()
    if (mirrors === before) return
    const look = (topicId: string, index: number) => {
      const partition = this.options.replicas.partition(image.topicNames.get(topicId) ?? "", index)
      if (partition !== undefined) this.look(partition)
    }
    for (const topicId of mirrors.topics.changedKeys(before.topics))
      for (let index = 0; index < (mirrors.topics.get(topicId)?.partitions ?? 0); index++) look(topicId, index)
    for (const topicId of mirrors.partitions.changedKeys(before.partitions)) {
      const [now, earlier] = [mirrors.partitions.get(topicId)?.states, before.partitions.get(topicId)?.states]
      for (const index of (earlier ? now?.changedKeys(earlier) : now?.keys()) ?? []) look(topicId, Number(index))
    }
    for (const name of mirrors.definitions.changedKeys(before.definitions)) {
      const settings = mirrors.definitions.get(name)?.settings
      if (settings === undefined) this.#counts.delete(name)
      if (settings !== before.definitions.get(name)?.settings)
        for (const partition of [...this.#leaders.keys()]) this.look(partition)
    }
  }

  /** The role or the state of the partition may have changed. */
  look(partition: Partition): void {
    const image = this.#image
    if (image.mirrors.topics.size === 0 && this.#leaders.size === 0) return
    const topic = topicMirror(image, partition.topicId)
    const mirror = partitionMirror(image, partition.topicId, partition.partition)
    // A fail-back may bring another cleanup policy, which must not remove records before they are saved.
    partition.log.isCleanupPaused = mirror?.startsAgain === true && !mirror.state.startsWith("STOP")
    const source = partition.isLeader && mirror && mirror.state !== "STOPPED" && this.#source(topic!.mirror)
    let leader = this.#leaders.get(partition)
    if (!source) {
      leader?.end()
      this.#leaders.delete(partition)
      return
    }
    if (!this.#counts.has(source.name)) this.#counts.set(source.name, { bytes: 0, errors: 0 })
    const assignment = { topic: topic!, mirror, source, counts: this.#counts.get(source.name)! }
    if (leader === undefined)
      this.#leaders.set(partition, (leader = new MirroredLeader(this.#home, partition, assignment)))
    leader.update(assignment)
    this.#timer ??= this.options.env.timers.after(lookIntervalMs, () => this.#lookAtAll())
  }

  #source(name: string): Source | undefined {
    const settings = mirrorByName(this.#image, name)?.settings
    if (settings === undefined || this.#isStopped) return undefined
    const known = this.#sources.get(name)
    if (known?.settings === settings) return known
    known?.close()
    const source = new Source(name, settings, this.options)
    this.#sources.set(name, source)
    return source
  }

  #lookAtAll(): void {
    const used = new Set<Source>()
    for (const leader of this.#leaders.values()) {
      leader.look()
      used.add(leader.assignment.source)
    }
    for (const [name, source] of this.#sources) {
      if (used.has(source)) continue
      source.close()
      this.#sources.delete(name)
    }
    this.#timer = used.size > 0 ? this.options.env.timers.after(lookIntervalMs, () => this.#lookAtAll()) : undefined
  }

  progress(topic: string, index: number): MirrorProgress | undefined {
    const partition = this.options.replicas.partition(topic, index)
    return partition && this.#leaders.get(partition)?.progress()
  }

  conditions(): Condition[] {
    const byMirror = new Map<string, MirroredProgress[]>()
    for (const leader of this.#leaders.values()) {
      const { name } = leader.assignment.source
      if (!byMirror.has(name)) byMirror.set(name, [])
      byMirror.get(name)!.push(leader.stall())
    }
    return [...byMirror].flatMap(([name, partitions]) => stalledMirror(name, partitions))
  }

  collect(samples: Samples): void {
    const states = new Map<string, number[]>()
    for (const [{ topic, partition }, leader] of this.#leaders) {
      const { source, mirror } = leader.assignment
      const { lagRecords, lagMs } = leader.progress()
      const labels = { mirror: source.name, topic, partition }
      if (lagRecords >= 0) samples.add("ottla_mirror_lag_records", lagRecords, labels)
      if (lagMs >= 0) samples.add("ottla_mirror_lag_seconds", lagMs / 1000, labels)
      if (!states.has(source.name)) states.set(source.name, new Array<number>(mirrorStates.length).fill(0))
      states.get(source.name)![mirrorStates.indexOf(mirror.state)]!++
    }
    for (const [mirror, counts] of states)
      for (const [index, state] of mirrorStates.entries())
        if (state !== "STOPPED" && state !== "EPOCH_FENCING")
          samples.add("ottla_mirror_partitions", counts[index]!, { mirror, state })
    for (const [mirror, { bytes, errors }] of this.#counts) {
      samples.add("ottla_mirror_bytes_total", bytes, { mirror })
      samples.add("ottla_mirror_errors_total", errors, { mirror })
    }
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
    for (const leader of this.#leaders.values()) leader.end()
    this.#leaders.clear()
    for (const source of this.#sources.values()) source.close()
  }
}
