/**
 * Repairs the damaged logs of this broker from other replicas.
 *
 * The original batches are written over the damaged bytes. The replica keeps its role and all its other records, so
 * replicas that are damaged at different places repair each other. If the copies do not fit, as after compaction, the
 * whole replica is copied again, but only after an in-sync replica has checked all its records.
 *
 * Damage counts as lost only when every other replica has answered without a copy. Until then readers wait.
 */
import type { BrokerId, Offset } from "../../core/base/ids.js"
import { DiskError, type Env } from "../../core/env/env.js"
import { backoffMs, pause } from "../../core/env/waiting.js"
import type { BrokerPeers } from "../../core/net/broker-peers.js"
import { PeerError } from "../../core/net/peer.js"
import { Errors } from "../../core/protocol/errors.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { readIntactBatches } from "../../core/protocol/messages/read-intact-batches.js"
import type { LocatedDamage } from "../storage/damage/log-damage.js"
import type { Damage } from "../storage/damage/segment-checks.js"
import type { Log } from "../storage/log/log.js"
import { checkFetchedRecords } from "./fetched-records.js"
import type { Partition } from "./partition.js"

/** Bytes that one request copies, and that it checks without copying them. */
const copiedBytesMax = 1024 * 1024
const checkedBytesMax = 8 * 1024 * 1024
const requestTimeoutMs = 10_000
/** The next replica is asked too if one has not answered in this time. */
const nextReplicaAfterMs = 250
const retryMsMin = 50
export const retryMsMax = 2000
/** A replica with an intact copy of lost records may be added later. */
export const lostRetryMs = 60_000

export interface RepairsOptions {
  readonly env: Env
  readonly nodeId: BrokerId
  readonly peers: BrokerPeers
  readonly isAlive: (brokerId: BrokerId) => boolean
  /** `evidence` describes the damage that is gone. */
  readonly onRepaired: (evidence: string) => void
  readonly onBroken: (error: unknown) => void
}

type Answer = ResponseOf<typeof readIntactBatches>

/** "unfit": the replica is intact there, but has other batches. "unknown": it may have a copy. */
type Outcome = "restored" | "unfit" | "no copy" | "unknown"

export class Repairs {
  /** Partitions with damage, and what ends the pause before their next attempt. */
  readonly #damaged = new Map<Partition, AbortController>()
  /** Partitions in which damage is being searched, and those whose leader is asked to search. */
  readonly #searched = new Set<Partition>()
  readonly #awaited = new WeakMap<Damage, readonly BrokerId[]>()
  #isStopped = false

  constructor(private readonly options: RepairsOptions) {}

  get damaged(): Iterable<Partition> {
    return this.#damaged.keys()
  }

  /** The brokers that may have a copy, and have not given one in the last attempt. */
  awaitedBy(damage: Damage): readonly BrokerId[] {
    return this.#awaited.get(damage) ?? []
  }

  /** The log of the partition has new damage. False: there is no other replica. */
  seek(partition: Partition): boolean {
    const running = this.#damaged.get(partition)
    running?.abort()
    if (running === undefined) {
      this.#damaged.set(partition, new AbortController())
      this.options.env.timers.soon(() => void this.#repair(partition).catch(this.options.onBroken))
    }
    return this.#othersOf(partition).length > 0
  }

  /** A reader with checks of its own has failed at `offset` or later in its segment. Undefined: anywhere. */
  search(partition: Partition, offset: Offset | undefined): void {
    const { log } = partition
    const endOffset = log.baseOffsets.find((base) => offset !== undefined && base > offset) ?? log.segmentOffset
    if (log.damage.list().some(({ damage }) => damage.offset < endOffset && damage.endOffset > (offset ?? 0))) return
    this.#once(partition, () => log.damage.checkRange(offset ?? 0, endOffset))
  }

  /** The leader has sent invalid batches from `offset` on. It checks them now, although it has trusted them. */
  doubtLeader(partition: Partition, offset: Offset): void {
    this.#once(partition, () => this.#ask(partition.leaderId, partition, offset, "check"))
  }

  stop(): void {
    this.#isStopped = true
    for (const pausing of this.#damaged.values()) pausing.abort()
    this.options.peers.close()
  }

  #once(partition: Partition, search: () => Promise<unknown>): void {
    if (this.#searched.has(partition) || this.#isStopped) return
    this.#searched.add(partition)
    search()
      .catch((error: unknown) => this.#diskFailed(partition, error))
      .catch(this.options.onBroken)
      .finally(() => this.#searched.delete(partition))
  }

  #diskFailed({ name }: Partition, error: unknown): undefined {
    if (!(error instanceof DiskError)) throw error
    this.options.env.log.log("warn", "a damaged log cannot be read or written", { log: name, error: error.message })
  }

  #othersOf({ state }: Partition): BrokerId[] {
    return state.replicas.filter((brokerId) => brokerId !== this.options.nodeId)
  }

  #damageOf(partition: Partition): LocatedDamage[] {
    const isOver = this.#isStopped || partition.isStopped || partition.log.offlineReason !== undefined
    return isOver ? [] : partition.log.damage.list()
  }

  async #repair(partition: Partition): Promise<void> {
    for (let failures = 1; this.#damageOf(partition).length > 0; failures++) {
      const pausing = new AbortController()
      this.#damaged.set(partition, pausing)
      const { log } = partition
      for (const located of this.#damageOf(partition))
        await this.#attempt(partition, log, located).catch((error: unknown) => this.#diskFailed(partition, error))
      const left = this.#damageOf(partition)
      const isLost = left.every(({ damage }) => damage.isLost)
      const pauseMs = isLost ? lostRetryMs : backoffMs(failures, retryMsMin, retryMsMax)
      if (left.length > 0) await pause(this.options.env.timers, pauseMs, pausing.signal)
      if (pausing.signal.aborted) failures = 0
    }
    this.#damaged.delete(partition)
  }

  async #attempt(partition: Partition, log: Log, located: LocatedDamage): Promise<void> {
    const { env, onRepaired } = this.options
    const { damage } = located
    const evidence = log.damage.describe(located)
    const others = this.#othersOf(partition)
    const outcomes = await this.#askInTurn(others, (brokerId) => this.#restoreFrom(brokerId, partition, log, located))
    if (outcomes.includes("restored")) {
      const from = others[outcomes.indexOf("restored")]
      env.log.log("warn", "damaged records were repaired from another replica", { from, damage: evidence })
      return onRepaired(evidence)
    }
    const isInSync = (brokerId: BrokerId): boolean => partition.state.isr.includes(brokerId)
    const unfit = others.filter((brokerId, index) => outcomes[index] === "unfit" && isInSync(brokerId))
    const isCurrent = (): boolean => this.#damageOf(partition).some((each) => each.damage === damage)
    for (const brokerId of unfit) {
      if (!isCurrent() || !(await this.#isIntact(brokerId, partition)) || !isInSync(brokerId) || !isCurrent()) continue
      log.goOffline(evidence)
      return onRepaired(evidence)
    }
    if (!isCurrent()) return
    const awaited = [...unfit, ...this.#othersOf(partition).filter((id) => isUnknown(outcomes[others.indexOf(id)]))]
    this.#awaited.set(damage, awaited)
    if (awaited.length > 0 || damage.isLost) return
    damage.isLost = true
    env.log.log("error", "no replica has an intact copy of damaged records", { damage: evidence })
  }

  /** Resolves when one has restored the damage, or all have answered. A slow replica does not delay the next one. */
  #askInTurn(brokers: readonly BrokerId[], ask: (brokerId: BrokerId) => Promise<Outcome>): Promise<Outcome[]> {
    const outcomes = brokers.map((): Outcome => "unknown")
    let [asked, answered] = [0, 0]
    return new Promise((resolve, reject) => {
      const askNext = (): void => {
        const isOver = answered === brokers.length || outcomes.includes("restored")
        if (isOver) resolve(outcomes)
        if (isOver || asked === brokers.length) return
        const index = asked++
        const timer = this.options.env.timers.after(nextReplicaAfterMs, askNext)
        ask(brokers[index]!)
          .finally(() => timer.cancel())
          .then((outcome) => {
            outcomes[index] = outcome
            answered++
            askNext()
          }, reject)
      }
      askNext()
    })
  }

  async #restoreFrom(brokerId: BrokerId, partition: Partition, log: Log, located: LocatedDamage): Promise<Outcome> {
    const { damage } = located
    const offset = Math.max(damage.offset, log.logStartOffset)
    const answer = await this.#ask(brokerId, partition, offset, "copy")
    if (answer?.errorCode === Errors.OFFSET_OUT_OF_RANGE) return "no copy"
    if (answer?.errorCode === Errors.OFFSET_MOVED_TO_TIERED_STORAGE) return "unfit"
    if (answer?.errorCode !== Errors.NONE) return "unknown"
    const rules = { fetchOffset: offset, lastEpoch: -1, currentLeaderEpoch: Number.POSITIVE_INFINITY }
    const copies = checkFetchedRecords(answer.batches, rules)
    if (!copies.ok) return "unknown"
    if (copies.bytes.length > 0 && (await log.damage.restore(located, copies.bytes))) return "restored"
    const { damagedOffset, isLost } = answer
    if (damagedOffset < 0 || damagedOffset >= damage.endOffset) return "unfit"
    // Damage that begins earlier may only hide an intact copy, until it is repaired itself.
    return damagedOffset >= offset || isLost ? "no copy" : "unknown"
  }

  /** Whether the replica has checked all its records without finding damage. */
  async #isIntact(brokerId: BrokerId, partition: Partition): Promise<boolean> {
    let endOffset: Offset | undefined
    for (let offset = -1; offset < (endOffset ?? 0);) {
      const answer = await this.#ask(brokerId, partition, offset, "check")
      if (answer?.errorCode !== Errors.NONE || answer.damagedOffset >= 0) return false
      endOffset ??= answer.logEndOffset
      // Compaction has removed the last records.
      if (answer.nextOffset <= offset) break
      offset = answer.nextOffset
    }
    return true
  }

  /** Undefined: the broker has not answered. */
  async #ask(
    brokerId: BrokerId,
    from: Partition,
    offset: Offset,
    wanted: "copy" | "check",
  ): Promise<Answer | undefined> {
    const { peers, isAlive } = this.options
    const { topicId, partition } = from
    const checksOnly = wanted === "check"
    const request = { topicId, partition, offset, checksOnly, maxBytes: checksOnly ? checkedBytesMax : copiedBytesMax }
    const peer = this.#isStopped || !isAlive(brokerId) ? undefined : peers.of(brokerId)
    if (peer === undefined) return undefined
    try {
      const { response, release } = await peer.request(readIntactBatches, request, { timeoutMs: requestTimeoutMs })
      const answer = { ...response, batches: Buffer.from(response.batches) }
      release()
      return answer
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      return undefined
    }
  }
}

/** Undefined: the replica was added during the attempt. */
const isUnknown = (outcome: Outcome | undefined): boolean => outcome === undefined || outcome === "unknown"
