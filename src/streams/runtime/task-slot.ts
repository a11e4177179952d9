/**
 * One task in a thread: its stores, and while it is active its input and its operators.
 *
 * Invariant: the operators run only on stores that are the result of exactly the records before their offsets.
 */
import type { Fetcher } from "../../client/consumer/fetcher.js"
import type { CommittedOffset, OffsetToCommit } from "../../client/consumer/group/offsets.js"
import type { Position } from "../../client/positions/position.js"
import type { ConsumerRecord } from "../../client/record.js"
import type { TopicLife } from "../../client/positions/topic-life.js"
import { UnreadableError, withoutAdvice } from "../../client/errors.js"
import { contentBytesOf } from "../../core/protocol/record-outline.js"
import { idRenewalMs } from "../../client/transactions/id-renewal.js"
import type { Env } from "../../core/env/env.js"
import { firstPartitionsIn, hasWritten, withFirstPartitions, withTaskNotes } from "../engine/commit-metadata.js"
import type { RunningTask, TaskHost, TaskOffset, TaskOptions } from "../engine/contract.js"
import { Task } from "../engine/task.js"
import { StreamsError } from "../errors.js"
import type { Start } from "../plan/graph.js"
import type { Plan, Subtopology } from "../plan/plan.js"
import type { LocalState, TaskState } from "../state/contract.js"
import type { ArrivalWatch } from "./arrival-watch.js"
import type { Group } from "./group.js"
import { taskName } from "./group-protocol.js"
import type { OffsetCopies } from "./offset-copies.js"
import type { Settings } from "./options.js"
import type { Output } from "./output.js"
import { offsetsWithoutState } from "./remains.js"
import type { Topics } from "./topics.js"
import type { ExpiredChanges } from "./trimming.js"
import type { UpstreamWatch } from "./upstream-watch.js"

/** A task of this process, for metrics and queries. */
export interface LocalTask {
  /** Such as "1_0". */
  readonly name: string
  readonly subtopology: Subtopology
  readonly partition: number
  /** "leaving": the task has moved. Its stores are kept for a moment, because it may come back. */
  readonly role: "active" | "standby" | "leaving"
  readonly state: TaskState
  /** Undefined: the task is not active, or it is being restored. */
  readonly task: RunningTask | undefined
  /** It does not run yet, and may have to start at the end of a topic. */
  readonly lacksStart: boolean
  /** Records that are not processed yet, by source topic. Undefined: not known. */
  readonly lag: ReadonlyMap<string, number | undefined>
}

export interface SlotParts {
  readonly env: Env
  readonly plan: Plan
  readonly settings: Settings
  readonly topics: Topics
  readonly fetcher: Fetcher
  readonly group: Group
  readonly output: Output
  readonly copies: OffsetCopies
  readonly upstream: UpstreamWatch
  readonly arrivals: ArrivalWatch
  readonly local: LocalState
  readonly host: Omit<TaskHost, "send" | "bytes">
  readonly taskOptions: TaskOptions
}

interface Input {
  readonly position: Position
  /** Before the first commit: where reading has started. */
  committed: TaskOffset | undefined
  /** Of `position`, at the last turn. */
  offset?: number
  /** Since when it has had no records, while the task waits for it. */
  idleSinceMs: number | undefined
}

/** Records of one topic that are decoded at a time, and records that a task processes before the next one's turn. */
const turnRecords = 500
/** Decompressed records may be much larger than the fetched bytes. */
const turnBytes = 1 << 20

export class TaskSlot implements LocalTask {
  readonly name: string
  readonly state: TaskState
  role: LocalTask["role"] = "leaving"
  /** When the task was revoked. */
  leftMs = 0
  task: RunningTask | undefined
  /** The task has records, and waits for another topic. */
  isWaiting = false
  /** It has sent records since the last commit. */
  hasSent = false
  /** Its first position, or progress that other tasks wait for, must not wait for the commit interval. */
  needsCommit = false
  readonly #inputs = new Map<string, Input>()
  /** With `from: "latest"`, a second attempt must start where the first one did. */
  readonly #starts = new WeakMap<TopicLife, number>()
  /** The topics beside sinks that have records of this task. */
  readonly #written = new Set<string>()
  /** By store: the timestamp from which the last commit needs the changelog, and the one at which it was trimmed. */
  readonly #neededFromMs = new Map<string, number>()
  readonly #trimmedAtMs = new Map<string, number>()
  #attempt = 0
  #isRestored = false
  /** The next commit repeats the offsets, because either they or their copies may be missing. */
  #renewsOffsets = false
  /** Monotonic time of the last commit that had offsets. */
  #committedMs = Number.POSITIVE_INFINITY

  constructor(
    private readonly parts: SlotParts,
    readonly subtopology: Subtopology,
    readonly partition: number,
  ) {
    this.name = taskName({ subtopology: subtopology.id, partition })
    this.state = parts.local.open(subtopology, partition)
  }

  get lag(): Map<string, number | undefined> {
    return new Map(
      [...this.#inputs].map(([topic, { position }]) => {
        const { lag } = position
        return [topic, lag === undefined ? undefined : lag + (this.task?.buffered(topic) ?? 0)]
      }),
    )
  }

  /** A source topic has got the partition of this task. */
  get lacksInput(): boolean {
    const inputs = this.parts.topics.inputsOf(this.subtopology, this.partition)
    return this.task !== undefined && inputs.length > this.#inputs.size
  }

  /**
   * The task is idle, and must repeat its commit. That keeps the transactional id, and keeps the offsets young: Apache
   * Kafka lets old ones expire right after a stop, and the deletion of old ones looks like an expiry.
   */
  get hasOldOffsets(): boolean {
    return this.task !== undefined && this.parts.env.clock.monotonicMs() - this.#committedMs >= idRenewalMs
  }

  get lacksStart(): boolean {
    const isOpen = (topic: string): boolean => this.#startOf(topic) === "latest" && !this.#inputs.get(topic)?.committed
    return this.role === "active" && this.task === undefined && this.subtopology.sourceTopics.some(isOpen)
  }

  #startOf(topic: string): Start {
    const { plan, settings } = this.parts
    return this.subtopology.sourceTopics.includes(topic) ? (plan.starts.get(topic) ?? settings.from) : "earliest"
  }

  /** Resolves when `start` may be called, or after `stop`. */
  async prepare(): Promise<void> {
    const { topics, group, fetcher, output } = this.parts
    const { subtopology, partition } = this
    const attempt = ++this.#attempt
    const isCurrent = () => attempt === this.#attempt
    try {
      await topics.known(subtopology, partition, isCurrent)
      if (!isCurrent()) return
      const inputs = topics.inputsOf(subtopology, partition).map((topic) => ({ topic, partition }))
      // The offsets come first. When they are stable, no former owner can commit, and so the changelogs are complete.
      const [ofGroup] = await Promise.all([group.committed(inputs, isCurrent), output.limits.load()])
      const offsets = await this.#orCopies(ofGroup)
      const skipping = offsets.filter(({ topic }) => this.#startOf(topic) === "latest")
      if (skipping.length > 0) await group.learnAdded(skipping, isCurrent)
      if (!isCurrent()) return
      for (const { topic, offset, metadata } of offsets) {
        const life = fetcher.lives.of(topic)
        const reset = life.isSuccessor || group.added.has({ topic, partition }) ? "earliest" : this.#startOf(topic)
        const position = fetcher.add(topic, partition, offset >= 0 ? offset : (this.#starts.get(life) ?? reset))
        const committed = offset >= 0 ? { topic, offset: BigInt(offset), metadata } : undefined
        this.#inputs.set(topic, { position, committed, idleSinceMs: undefined })
      }
      await this.state.restore()
      if (isCurrent()) this.#checkState(offsets)
      this.#isRestored = isCurrent()
    } catch (error) {
      // A member that the group has removed is about to lose this task.
      if (isCurrent() && group.isMember) throw error
    }
  }

  async #orCopies(offsets: readonly CommittedOffset[]): Promise<CommittedOffset[]> {
    const copies = await this.parts.copies.forMissing(offsets)
    // A partition may have been added since the offsets have expired.
    for (const { topic, metadata } of copies) this.parts.group.added.seen(topic, firstPartitionsIn(metadata) ?? 0)
    return offsets.map(
      (own) => copies.find(({ topic, partition }) => topic === own.topic && partition === own.partition) ?? own,
    )
  }

  /** Errors: StreamsError if the offsets were committed with a changelog that is gone. */
  #checkState(offsets: readonly CommittedOffset[]): void {
    const { env, plan } = this.parts
    for (const { name, changelog } of this.subtopology.stores) {
      if (changelog === undefined) continue
      if (this.state.positionOf(name) > 0) this.#written.add(changelog)
      else if (offsets.some(({ metadata }) => hasWritten(metadata, changelog)))
        throw offsetsWithoutState(plan.applicationId, changelog)
      if (this.state.wasEmptied(name))
        env.log.log(
          "warn",
          `the brokers have deleted all records of ${changelog}-${this.partition}, so its store begins empty. Check ` +
            `retention.ms of the topic. To process all records again, run: ottla streams reset ${plan.applicationId}`,
        )
    }
  }

  get canStart(): boolean {
    if (this.task !== undefined || !this.#isRestored) return false
    return [...this.#inputs.values()].every(({ position }) => position.fetchOffset !== undefined)
  }

  start(): void {
    const { plan, host, output, local, taskOptions, upstream, arrivals } = this.parts
    for (const [topic, input] of this.#inputs) {
      this.needsCommit ||= this.#startOf(topic) === "latest" && !firstPartitionsIn(input.committed?.metadata ?? "")
      // Without a commit, those who wait for this task would take the deleted records for its backlog.
      this.#renewsOffsets ||= input.position.offset > 0
      this.#renewsOffsets ||= input.committed !== undefined || this.#written.size > 0
      input.committed ??= { topic, offset: BigInt(input.position.offset), metadata: "" }
      this.#starts.set(input.position.life, input.position.offset)
    }
    const committed = [...this.#inputs.values()].map((input) => input.committed!)
    const own: TaskHost = {
      tracing: this.parts.output.tracing,
      ...host,
      bytes: (store) => local.globalBytes(store) ?? this.state.bytes(store),
      send: (record, origin) => {
        this.hasSent = true
        if (origin === undefined) this.#written.add(record.topic)
        output.send(record, origin)
      },
    }
    const order = arrivals.order.tasks.get(this.subtopology)
    this.task = new Task(plan, this.subtopology, this.partition, own, taskOptions, committed, upstream.flow, order)
  }

  /** Processes some records. Returns how many, and at least 1 if only offsets without records were passed. */
  turn(task: RunningTask): number {
    let hasRead = false
    let hasRecords = false
    let hasHiddenInput = false
    for (const [topic, input] of this.#inputs) {
      if (input.position.hasNext && task.buffered(topic) < turnRecords) {
        task.add(topic, decode(input.position))
        hasRead = true
      }
      hasHiddenInput ||= input.position.offset < input.position.highWatermark
      if (task.buffered(topic) === 0) continue
      hasRecords = true
      input.idleSinceMs = undefined
    }
    if (!hasRecords) for (const input of this.#inputs.values()) input.idleSinceMs = undefined
    if (hasRead) this.parts.fetcher.stir()
    const hasMoved = this.#report(task)
    this.isWaiting = false
    const waitsFor = (topic: string): boolean => {
      const waits = this.#waitsFor(topic, hasRecords)
      this.isWaiting ||= waits && hasRecords
      return waits
    }
    const count = task.process(turnRecords, waitsFor, hasHiddenInput)
    if (task.waits !== undefined) this.parts.arrivals.stir(task.waits.inputs)
    return Math.max(count, hasRead || hasMoved ? 1 : 0)
  }

  /** Returns whether a position or a limit has moved. Other tasks must learn that, also if there was no record. */
  #report({ progress, waits }: RunningTask): boolean {
    let hasMoved = false
    for (const [topic, input] of this.#inputs) {
      const { offset, lag = 0 } = input.position
      const awaited = waits?.inputs.get(topic)
      if (awaited !== undefined) [awaited.position, awaited.end] = [offset, offset + lag]
      const hasNewLimit = progress?.limited.get(topic)?.update(offset) ?? false
      const hasEndedStride = progress?.paced.get(topic)?.update(offset) ?? false
      this.needsCommit ||= hasEndedStride
      hasMoved ||= hasNewLimit || offset !== input.offset
      input.offset = offset
    }
    return hasMoved
  }

  #waitsFor(topic: string, hasRecords: boolean): boolean {
    const { maxTaskIdleMs } = this.parts.settings
    const input = this.#inputs.get(topic)
    if (input === undefined) return false
    if (input.position.hasBuffered) return true
    if (maxTaskIdleMs < 0) return false
    if (input.position.lag !== 0) return true
    if (maxTaskIdleMs === 0 || !hasRecords) return false
    const nowMs = this.parts.env.clock.monotonicMs()
    input.idleSinceMs ??= nowMs
    return nowMs - input.idleSinceMs < maxTaskIdleMs
  }

  /**
   * The offsets to commit after `flush`. There are none if nothing has happened. A task that has only sent records
   * repeats its offsets, because only their commit shows that the group still has this member.
   */
  offsets(task: RunningTask): OffsetToCommit[] {
    const own = task.offsets((topic) => {
      const offset = this.#inputs.get(topic)?.position.offset ?? -1
      return offset < 0 ? undefined : BigInt(offset)
    })
    let isChanged = this.hasSent || this.needsCommit || this.#renewsOffsets
    const written = this.subtopology.changelogTopics.flatMap(({ name }) => (this.#written.has(name) ? name : []))
    const offsets = [...this.#inputs].map(([topic, { committed, position }]) => {
      const { offset, metadata: times } = own.find((each) => each.topic === topic) ?? committed!
      const firstPartitions = this.parts.group.added.firstCountOf(topic)
      const metadata = withTaskNotes(
        firstPartitions === undefined ? times : withFirstPartitions(times, firstPartitions),
        written,
      )
      isChanged ||= offset !== committed!.offset || (task.progress !== undefined && metadata !== committed!.metadata)
      return {
        topic,
        partition: this.partition,
        offset: Number(offset),
        leaderEpoch: -1,
        metadata,
        life: position.life,
      }
    })
    return isChanged ? offsets : []
  }

  committed(offsets: readonly OffsetToCommit[]): void {
    const ends = new Map<string, number>()
    for (const { name } of this.subtopology.changelogTopics) {
      const end = this.parts.output.takeEnd(name, this.partition)
      if (end !== undefined) ends.set(name, end)
    }
    this.state.committed(ends)
    if (offsets.length > 0) this.#committedMs = this.parts.env.clock.monotonicMs()
    for (const { name, spec, changelog } of this.subtopology.stores)
      if (spec.isTrimmed && changelog !== undefined)
        this.#neededFromMs.set(name, this.task?.changesNeededFrom(name) ?? 0)
    this.hasSent = this.needsCommit = this.#renewsOffsets = false
    for (const { topic, offset, metadata } of offsets)
      this.#inputs.get(topic)!.committed = { topic, offset: BigInt(offset), metadata }
  }

  /** The records of repartition topics that are no longer needed. */
  get processed(): { topic: string; partition: number; before: bigint }[] {
    return this.subtopology.repartitionSourceTopics.flatMap(({ name: topic }) => {
      const { committed, position } = this.#inputs.get(topic) ?? {}
      const isNew = committed !== undefined && committed.offset > Math.max(0, position!.logStartOffset)
      return isNew && !position!.life.isOver ? { topic, partition: this.partition, before: committed.offset } : []
    })
  }

  /** The changelogs in which more records may have expired. */
  get expired(): ExpiredChanges[] {
    return this.subtopology.stores.flatMap(({ name, changelog: topic }) => {
      const neededFromMs = this.#neededFromMs.get(name) ?? 0
      if (topic === undefined || neededFromMs <= (this.#trimmedAtMs.get(name) ?? 0)) return []
      const trimmed = () => void this.#trimmedAtMs.set(name, neededFromMs)
      return { topic, partition: this.partition, before: BigInt(this.state.positionOf(name)), neededFromMs, trimmed }
    })
  }

  /** Ends reading and processing, and drops everything since the last commit. */
  stop(): void {
    this.#attempt++
    for (const topic of this.#inputs.keys()) this.parts.fetcher.remove(topic, this.partition)
    this.#inputs.clear()
    this.#written.clear()
    this.#neededFromMs.clear()
    const { task } = this
    this.task = undefined
    this.#isRestored = this.hasSent = this.needsCommit = this.#renewsOffsets = this.isWaiting = false
    if (task === undefined) return
    task.close()
    this.state.rollBack()
  }
}

/** Errors: StreamsError for a damaged batch, after the records before it were returned. */
function decode(position: Position): ConsumerRecord[] {
  const records: ConsumerRecord[] = []
  try {
    for (let bytes = 0; records.length < turnRecords && bytes < turnBytes;) {
      const record = position.next()
      if (record === undefined) break
      records.push(record)
      bytes += contentBytesOf(record)
    }
  } catch (error) {
    if (records.length > 0) return records
    if (!(error instanceof UnreadableError)) throw error
    const advice = `To skip it, set the offset of the application's group to ${error.nextOffset}`
    throw new StreamsError(error.code, `${withoutAdvice(error)}. ${advice}`, error)
  }
  return records
}
