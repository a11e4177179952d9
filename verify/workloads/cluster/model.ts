/**
 * The state that the clients of a cluster share: topics, names, limits of the run, and the history for the checkers.
 *
 * A topic that is created again counts as another topic with other partitions.
 */
import type { FlushPolicy } from "../../../src/core/config/log-config.js"
import type { Env } from "../../../src/core/env/env.js"
import { ClientHistory } from "../../checkers/history/client-history.js"
import { checkHistory } from "../../checkers/history/check-history.js"
import { MetadataSurvives } from "../../checkers/metadata-survives.js"
import { ProducerIdsNeverRepeat } from "../../checkers/producer-ids-never-repeat.js"
import { History, ViolationError } from "../../history.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { World } from "../../../src/core/sim/world.js"
import type { ClusterOptionsDrawn, ClusterTopicOptions } from "./options.js"

export const brokerPort = 9092
export const controllerPort = 9093
/** Maximum wait in requests. */
export const serverWaitMsMax = 5_000

export interface Address {
  readonly host: string
  readonly port: number
}

/** One topic with one id. */
export class ClusterTopic {
  isLive = true
  /** Partitions that may have lost acknowledged records, because a failure exceeded the topic's policy. */
  readonly lossAllowed = new Set<number>()
  /**
   * Partitions with a record that is known to be on enough replicas. Before that, a partition may have had only one
   * in-sync replica since its creation.
   */
  readonly hasCommitted = new Set<number>()
  /** Partitions for which a deletion of records was requested. */
  readonly hasDeletions = new Set<number>()
  /** The lowest value that the topic has had. */
  minInsyncReplicas: number
  readonly #numbers = new Map<number, number>()

  constructor(
    readonly model: ClusterModel,
    readonly name: string,
    readonly topicId: string,
    readonly generation: number,
    readonly options: ClusterTopicOptions,
    public partitions: number,
  ) {
    this.minInsyncReplicas = options.minInsyncReplicas
  }

  get flushPolicy(): FlushPolicy {
    return this.options.flushPolicy
  }

  /** This also applies to a topic whose creation was requested and had no response. */
  mayBeLost(partition: number): boolean {
    return this.lossAllowed.has(partition) || (partition >= this.partitions && this.lossAllowed.size > 0)
  }

  partitionName(index: number): string {
    return `${this.name}.${this.generation}-${index}`
  }

  /** Number of the partition in the history. */
  numberOf(index: number): number {
    let number = this.#numbers.get(index)
    if (number === undefined)
      this.#numbers.set(index, (number = this.model.history.addPartition(this.partitionName(index))))
    return number
  }
}

export class ClusterModel {
  readonly history = new ClientHistory()
  readonly facts: History
  readonly violations: string[] = []
  readonly counts = {
    boots: 0,
    kills: 0,
    powerCuts: 0,
    cleanStops: 0,
    fatal: 0,
    failedStarts: 0,
    faults: 0,
    lastingFaults: 0,
    healthChecks: 0,
    changedBatches: 0,
    unreadableBlocks: 0,
    records: 0,
    acknowledged: 0,
    retries: 0,
    read: 0,
    refreshes: 0,
    topics: 0,
    deletedTopics: 0,
    reassignments: 0,
    balances: 0,
    repairs: 0,
    elections: 0,
    configChanges: 0,
    delayed: 0,
    storedAndRefused: 0,
    inspections: 0,
    ackChecks: 0,
    leaderChanges: 0,
  }
  readonly topics: (ClusterTopic | undefined)[] = []
  readonly everyTopic: ClusterTopic[] = []
  batchesLeft: number
  /** True: clients start no new work and finish the open one. */
  isEnding = false
  isOver = false
  #nextName = 0

  constructor(
    readonly world: World,
    readonly options: ClusterOptionsDrawn,
    readonly bootstrap: readonly Address[],
    readonly random: SeededRandom,
  ) {
    this.batchesLeft = options.batches
    this.facts = new History(
      [(report) => new MetadataSurvives(report), (report) => new ProducerIdsNeverRepeat(report)],
      (observation) => this.remark(() => JSON.stringify(observation)),
    )
  }

  violated(what: string): void {
    if (this.violations.length < 20) this.violations.push(what)
    this.world.trace.remark(this.world.scheduler.nowNs, () => `VIOLATION ${what}`)
  }

  remark(what: () => string): void {
    this.world.trace.remark(this.world.scheduler.nowNs, what)
  }

  /** Throws the first violation, if there is one. */
  verify(): void {
    const found = [...this.violations, ...this.facts.violations, ...checkHistory(this.history)]
    if (found.length > 0) throw new ViolationError(found.join("\n"))
  }

  nextName(kind: string): string {
    return `${kind} ${this.#nextName++}`
  }

  get liveTopics(): ClusterTopic[] {
    return this.topics.flatMap((topic) => (topic?.isLive ? [topic] : []))
  }

  /** A failure occurred that the topic's policy does not cover: its records are no longer checked. */
  allowLoss(topic: ClusterTopic, isLost: (partition: number) => boolean = () => true): void {
    for (let index = 0; index < topic.partitions; index++) {
      if (topic.lossAllowed.has(index) || !isLost(index)) continue
      topic.lossAllowed.add(index)
      this.history.lossAllowed(topic.numberOf(index))
    }
  }

  pause(env: Env, ms: number): Promise<void> {
    return new Promise((resolve) => env.timers.after(ms, resolve))
  }

  think(env: Env, random: SeededRandom): Promise<void> {
    return this.pause(env, random.chance(0.02) ? random.int(5_000) : random.int(this.options.thinkMsMax))
  }
}
