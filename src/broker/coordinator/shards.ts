/**
 * What all coordinators of a broker share: one shard for each partition of an internal topic that this broker leads,
 * and the way of a request to the shard of its key.
 *
 * A shard begins with each leadership of its partition and ends with it. If a shard ends earlier, for example because a
 * write failed, it is loaded again. Requests wait until their shard is loaded.
 */
import { invariant } from "../../core/base/assert.js"
import { topicPartitionName } from "../../core/base/ids.js"
import type { Env } from "../../core/env/env.js"
import type { MetadataImage } from "../metadata/image.js"
import { Errors, type ErrorCode } from "../../core/protocol/errors.js"
import type { Partition } from "../replication/partition.js"
import type { ReplicaManager } from "../replication/replica-manager.js"
import { coordinatorPartition } from "../../core/base/coordinator-key.js"
import { listShards } from "./list-shards.js"
import { type Now, Shard, type ShardCodec, type ShardOutcome, type ShardRecord, type ShardState } from "./shard.js"

/** Delay before a shard is loaded again after it was unloaded, for example because a write failed. */
export const reloadDelayMs = 200

/** Answers a request exactly once: within the decision, or later. */
export type Respond<Response> = (response: Response) => void

export interface ShardsOptions<S extends ShardState<R>, R extends ShardRecord> {
  readonly env: Env
  /** The internal topic with the records of this coordinator. */
  readonly topic: string
  readonly replicas: ReplicaManager
  readonly image: () => MetadataImage
  readonly codec: ShardCodec<R>
  /** `max.message.bytes` of the topic. */
  readonly batchBytesMax: () => number
  /** How long a request waits until its records are written. */
  readonly writeTimeoutMs: number
  readonly newState: (shard: Shard<S, R>) => S
  readonly onBroken: (error: unknown) => void
}

/** A key, or the number of its partition. */
export type ShardKey = string | number

/** Creates the response to a request that no shard decides. */
export type Refused<Response> = (error: ErrorCode) => Response
export type Decide<S, R, Response> = (state: S, respond: Respond<Response>, now: Now) => ShardOutcome<R>

export class Shards<S extends ShardState<R>, R extends ShardRecord> {
  readonly #shards = new Map<number, Shard<S, R>>()
  /** Cached per metadata image, because looking up the settings of a topic takes longer than a decision. */
  #batchBytesMax: { readonly image: MetadataImage; readonly bytes: number } | undefined
  #isStopped = false
  /** Partitions whose shards were unloaded and are not logged yet, by reason. */
  readonly #unloaded = new Map<string, number[]>()

  constructor(private readonly options: ShardsOptions<S, R>) {}

  /**
   * Loads the shards of partitions that this broker has started to lead, and unloads the others. Call this after the
   * replicas have been updated to the metadata.
   */
  followLeaderships(): void {
    if (this.#isStopped) return
    for (const [index, shard] of this.#shards) {
      const partition = this.#ledPartition(index)
      if (partition?.leaderEpoch !== shard.leaderEpoch) shard.unload("this broker no longer leads the partition")
    }
    const topic = this.options.image().topics.get(this.options.topic)
    topic?.partitions.forEach((_, index) => {
      this.#shard(index)
    })
  }

  #ledPartition(index: number): Partition | undefined {
    const partition = this.options.replicas.partition(this.options.topic, index)
    return partition?.servesAsLeader ? partition : undefined
  }

  #shard(index: number): Shard<S, R> | undefined {
    const partition = this.#ledPartition(index)
    const known = this.#shards.get(index)
    if (known !== undefined && known.leaderEpoch === partition?.leaderEpoch) return known
    known?.unload("this broker no longer leads the partition")
    if (partition === undefined || this.#isStopped || partition.log.offlineReason !== undefined) return undefined
    const { env, codec, newState, onBroken } = this.options
    const shard: Shard<S, R> = new Shard<S, R>({
      env,
      partition,
      codec,
      batchBytesMax: () => this.#currentBatchBytesMax(),
      newState,
      onUnloaded: (own, reason) => {
        if (this.#shards.get(index) === own) this.#shards.delete(index)
        if (this.#isStopped) return
        this.#logUnloaded(index, reason)
        env.timers.after(reloadDelayMs, () => this.#shard(index))
      },
      onBroken,
    })
    this.#shards.set(index, shard)
    return shard
  }

  /** Writes one line for all shards that are unloaded together, because a broker can lead 50 partitions of a topic. */
  #logUnloaded(index: number, reason: string): void {
    const { env, topic } = this.options
    if (this.#unloaded.size === 0)
      env.timers.soon(() => {
        for (const [why, [first, ...others]] of this.#unloaded)
          env.log.log("info", "this broker no longer coordinates the keys of some partitions", {
            ...(others.length === 0
              ? { partition: topicPartitionName(topic, first!) }
              : { topic, partitions: others.length + 1 }),
            reason: why,
          })
        this.#unloaded.clear()
      })
    const indexes = this.#unloaded.get(reason)
    if (indexes === undefined) this.#unloaded.set(reason, [index])
    else indexes.push(index)
  }

  #currentBatchBytesMax(): number {
    const image = this.options.image()
    if (this.#batchBytesMax?.image !== image) this.#batchBytesMax = { image, bytes: this.options.batchBytesMax() }
    return this.#batchBytesMax.bytes
  }

  /**
   * Returns the shard of the key. Errors: COORDINATOR_NOT_AVAILABLE if the topic does not exist, NOT_COORDINATOR if
   * another broker coordinates the key.
   */
  #find(key: ShardKey): Shard<S, R> | ErrorCode {
    const topic = this.options.image().topics.get(this.options.topic)
    if (topic === undefined) return Errors.COORDINATOR_NOT_AVAILABLE
    const index = typeof key === "number" ? key : coordinatorPartition(key, topic.partitions.length)
    return this.#shard(index) ?? Errors.NOT_COORDINATOR
  }

  /** The shard of a partition of the topic. Undefined: this broker does not lead the partition. */
  get(partition: number): Shard<S, R> | undefined {
    return this.#shard(partition)
  }

  /** The shards that are loaded. */
  active(): Shard<S, R>[] {
    return [...this.#shards.values()].filter((shard) => shard.isActive)
  }

  /**
   * Nothing acts on a decision above the present high watermarks until the returned function is called. It returns
   * false if this was not so for all shards, because one was loaded meanwhile.
   */
  hold(): () => boolean {
    const held = new Set(this.active())
    for (const shard of held) shard.hold()
    return () => {
      const wasHeld = [...this.#shards.values(), ...held].every((shard) => held.has(shard) && shard.isActive)
      for (const shard of held) shard.release()
      return wasHeld
    }
  }

  /** Runs a decision in every shard, each after it is loaded. */
  submitToAll(decide: (state: S, now: Now) => ShardOutcome<R>): void {
    for (const shard of this.#shards.values())
      shard.loaded
        .then(() => shard.submit((now) => decide(shard.state, now)))
        .catch((thrown: unknown) => this.options.onBroken(thrown))
  }

  /** Runs the decision in the shard of the key after the shard is loaded. */
  ask<Response>(key: ShardKey, refused: Refused<Response>, decide: Decide<S, R, Response>): Promise<Response> {
    const shard = this.#find(key)
    if (typeof shard === "number") return Promise.resolve(refused(shard))
    return new Promise((resolve) => {
      let isAnswered = false
      const respond = (response: Response) => {
        invariant(!isAnswered, "a request was answered twice")
        isAnswered = true
        resolve(response)
      }
      const submit = () => {
        try {
          const error = shard.submit((now) => decide(shard.state, respond, now))
          if (error !== Errors.NONE) respond(refused(error))
        } catch (thrown) {
          this.options.onBroken(thrown)
        }
      }
      if (shard.isActive) submit()
      else
        void shard.loaded.then((error) => {
          if (error === Errors.NONE) submit()
          else respond(refused(error))
        })
    })
  }

  /**
   * Like `ask`, for requests that wait only for their records. After `writeTimeoutMs` they get
   * COORDINATOR_NOT_AVAILABLE, and clients retry. Without this limit, a request would wait for missing replicas until
   * the client gives up. Its records may still be written later.
   */
  askInTime<Response>(key: ShardKey, refused: Refused<Response>, decide: Decide<S, R, Response>): Promise<Response> {
    const { env, writeTimeoutMs } = this.options
    return new Promise((resolve) => {
      const deadline = env.timers.after(writeTimeoutMs, () => resolve(refused(Errors.COORDINATOR_NOT_AVAILABLE)))
      void this.ask(key, refused, decide).then((response) => {
        deadline.cancel()
        resolve(response)
      })
    })
  }

  /** Reads the current state and responds after this state is committed. `read` returns an error code or the result. */
  read<T extends object>(key: string, read: (state: S, now: Now) => T | ErrorCode): Promise<T | ErrorCode> {
    return this.askInTime<T | ErrorCode>(
      key,
      (error) => error,
      (state, respond, now) => {
        const found = read(state, now)
        return { records: [], onWritten: (error) => respond(error === Errors.NONE ? found : error) }
      },
    )
  }

  /** Collects items of all shards. Errors: those of `listShards`. */
  list<Item>(itemsOf: (state: S, now: Now) => readonly Item[]): Promise<readonly Item[] | ErrorCode> {
    const { longWork } = this.options.env
    return listShards(longWork, [...this.#shards.values()], (shard) => itemsOf(shard.state, shard.now()))
  }

  /** Answers all waiting requests and unloads all shards. */
  stop(): void {
    this.#isStopped = true
    for (const shard of [...this.#shards.values()]) shard.unload("the broker is stopping")
  }
}
