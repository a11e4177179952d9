/**
 * A member of a share group that HTTP workers share: receives records for them, and sets records aside.
 *
 * Invariant: a record is rejected only after its dead letter is stored.
 */
import type { Admin } from "../../../client/admin/admin.js"
import { FailedRecords, isTooLarge } from "../../../client/consumer/group/failed-records.js"
import type { ClientCore } from "../../../client/core.js"
import { AuthenticationError, ClientError } from "../../../client/errors.js"
import type { Isolation, Lookup } from "../../../client/cluster/lookup.js"
import type { LockedRecord } from "../../../client/queue/delivery.js"
import { ensureGroupSettings, type GroupSettings } from "../../../client/queue/group-settings.js"
import { ensureDeadLetterTopic } from "../../../client/admin/letter-topic.js"
import type { Queue } from "../../../client/queue/queue.js"
import { attemptsUsedUp } from "../../../client/queue/queue-run.js"
import { jobOf } from "../../../client/queue/retry-topics.js"
import { Attempts } from "../../../client/queue/run-setup.js"
import { type FailedDelivery, storeLetter } from "../../../client/queue/store-letter.js"
import { thrownText } from "../../../client/thrown-text.js"
import type { Env } from "../../../core/env/env.js"
import { pause } from "../../../core/env/waiting.js"
import { joinWaitMsMax } from "../groups/group-sessions.js"
import { answerBytesMax } from "../limits.js"
import { PriorityWarning } from "./priority-warning.js"
import { reportOf } from "./queue-job.js"
import type { Receipt } from "./receipt-token.js"
import { untraced } from "../../../client/options/options.js"
import { resetSetting } from "../../../client/queue/new-queue.js"

/** Requests with the same values share a member. */
export interface QueueChoice {
  readonly group: string
  readonly topics: readonly string[]
  /** Undefined: the default of `client.queue`. */
  readonly attempts: number | undefined
  readonly deadLetterTopic: string
  /** Undefined: that of the group. */
  readonly isolation: Isolation | undefined
}

/** Those of the caller. */
export interface QueueParts {
  readonly env: Env
  readonly admin: Admin
  readonly lookup: Lookup
  /** See `Credentials.identity`. Empty: the caller has no credentials. */
  readonly identity: string
  newClient(): ClientCore
}

const maxBlockMs = 15_000
/** A dead letter is compressed, because the record may have fitted into its own topic only in that form. */
const letterOptions = {
  linger: 0,
  compression: "gzip",
  maxRequestBytes: 32 << 20,
  deliveryTimeout: 30_000,
  maxBlock: maxBlockMs,
} as const
const deadLetterPauseMs = 1_000
/** If a dead letter takes this long, its topic may have been deleted. */
const slowLetterMs = 1_000
/** Each of these letters keeps a batch of the log in memory. */
const rereadLettersMax = 16

export class QueueMember {
  readonly #client: ClientCore
  readonly #queue: Queue
  readonly #attempts: Attempts
  readonly #failures: FailedRecords
  readonly #priorityWarning: PriorityWarning
  readonly #closed = new AbortController()
  /** The steps of `prepare` that have succeeded or are in progress. */
  readonly #steps = new Map<string, Promise<void>>()
  /** The next `receive` reports it. */
  #refusedLetter: unknown
  #isRestoringTopic = false
  #hasReceived = false
  /** The last letter of each line of letters that are stored one after another. */
  readonly #lines = new Map<number, Promise<void>>()

  constructor(
    private readonly parts: QueueParts,
    readonly choice: QueueChoice,
  ) {
    const { env, admin } = parts
    const { group, topics, attempts, deadLetterTopic, isolation: isolationLevel } = choice
    this.#client = parts.newClient()
    this.#queue = this.#client.queue({ group, topics, isolationLevel, maxBytes: answerBytesMax, maxBlock: maxBlockMs })
    this.#queue.keepWholeLocks()
    this.#attempts = new Attempts(env, admin, group, attempts)
    this.#queue.limitAttempts(this.#attempts)
    this.#priorityWarning = new PriorityWarning(env.clock, admin, group)
    const producer = () => this.#client.producer(untraced(letterOptions))
    this.#failures = new FailedRecords(
      { env, groupId: group, topics, producer, retryTopicOf: this.#queue.retryTopicOf },
      { deadLetterTopic },
    )
  }

  /** The number of deliveries that workers get of a record. */
  get attempts(): number {
    return this.#attempts.count
  }

  /** Until the member has had a record: what the queue has logged at its start. */
  async warningsFor(deliveries: readonly LockedRecord[]): Promise<readonly string[]> {
    return this.#hasReceived ? this.#priorityWarning.linesFor(deliveries) : this.#queue.warnings
  }

  /** Applies the settings to the group, and joins it. Errors: those of the client. */
  async prepare(settings: GroupSettings): Promise<void> {
    const { admin, lookup } = this.parts
    const { group, topics, deadLetterTopic } = this.choice
    const { signal } = this.#closed
    if (resetSetting in settings) this.#queue.definer.keepStart()
    if (Object.keys(settings).length > 0)
      await this.#once(JSON.stringify(settings), () =>
        ensureGroupSettings(lookup.cluster, admin, group, settings, signal),
      )
    await this.#once("attempts", () => this.#attempts.start(signal, this.#queue.definer))
    await this.#once("dead letters", () =>
      ensureDeadLetterTopic(admin, deadLetterTopic, topics, true, signal, this.parts.env.log),
    )
    const definition = { deadLetterTopic, attempts: this.attempts }
    await this.#once("definition", async () => void (await this.#queue.definer.define(definition)))
    await this.#once("join", () => this.#join())
  }

  #once(name: string, step: () => Promise<void>): Promise<void> {
    const begun =
      this.#steps.get(name) ??
      step().catch((error: unknown) => {
        this.#steps.delete(name)
        throw error
      })
    this.#steps.set(name, begun)
    return begun
  }

  /** Without this wait, a first request with a short time limit would end before the member has partitions. */
  async #join(): Promise<void> {
    const late = new AbortController()
    const timer = this.parts.env.timers.after(joinWaitMsMax, () => late.abort())
    try {
      await this.#queue.ready(late)
    } catch (error) {
      if (!late.signal.aborted) throw error
    } finally {
      timer.cancel()
    }
  }

  /** Errors: as `Queue.receive`; ClientError if the dead-letter topic has refused a record since the last call. */
  async receive(max: number, wait: number, signal: AbortSignal): Promise<LockedRecord[]> {
    const refusal = this.#refusedLetter
    this.#refusedLetter = undefined
    if (refusal !== undefined) throw refusal
    const receive = () => this.#queue.receive({ max, wait, signal }) as Promise<LockedRecord[]>
    const deliveries = await receive().catch((error: unknown) => {
      // The error can be from the time between the expiry of a token and the first request with the next one.
      if (error instanceof AuthenticationError) return receive()
      throw error
    })
    this.#hasReceived ||= deliveries.length > 0
    return deliveries
  }

  isForWorkers({ error, deliveryCount }: LockedRecord): boolean {
    return error === undefined && deliveryCount <= this.attempts
  }

  /** Finishes a record that is not for workers. Never rejects. */
  async dispose(delivery: LockedRecord): Promise<void> {
    const { env } = this.parts
    const { error, deliveryCount, record } = delivery
    // Other workers may be able to read it. If none does, the broker writes a letter from which it can be sent back.
    const isBeyondBudget = error?.code === "MESSAGE_TOO_LARGE" && delivery.lock.partition.isQueue
    if (isBeyondBudget) this.#failures.warn("a job is too large for workers over HTTP", record, error, {})
    const hasAttempts = error !== undefined && error.code !== "DELAY_TOO_LONG" && deliveryCount < this.attempts
    const mayBeReadLater = isBeyondBudget || hasAttempts
    delivery.lock.isKept = true
    while (!mayBeReadLater && !this.#closed.signal.aborted)
      try {
        const reason = error ?? attemptsUsedUp(deliveryCount)
        await this.storeLetter(delivery, reason)
        delivery.lock.report = reportOf(thrownText(reason))
        return await delivery.reject().catch(() => {})
      } catch (failure) {
        if (this.#closed.signal.aborted) break
        const isPassing = failure instanceof ClientError && failure.retriable
        this.#failures.warn(`a dead letter is ${isPassing ? "not stored yet" : "refused"}`, record, failure, {})
        if (!isPassing) {
          // The broker keeps a job that is too large, so other jobs need not wait.
          if (!isTooLarge(failure) || !delivery.lock.partition.isQueue) this.#refusedLetter = failure
          break
        }
        await pause(env.timers, deadLetterPauseMs)
      }
    await delivery.release().catch(() => {})
  }

  /** Reads the record from its partition. Errors: ClientError, also that of a letter for which this one waited. */
  storeLetterOf(receipt: Receipt, reason: string): Promise<void> {
    const line = (receipt.partition + receipt.offset) % rereadLettersMax
    const stored: Promise<void> = Promise.resolve(this.#lines.get(line))
      .then(() => this.#storeReread(receipt, reason))
      .finally(() => {
        if (this.#lines.get(line) === stored) this.#lines.delete(line)
      })
    this.#lines.set(line, stored)
    return stored
  }

  async #storeReread({ group, topic, partition, offset, attempt }: Receipt, reason: string): Promise<void> {
    const { records } = await this.parts.lookup.read(topic, partition, offset, { limit: 1, maxBytes: 1 })
    const found = records.find((each) => each.offset === BigInt(offset))
    const empty = { topic, partition, offset: BigInt(offset), timestamp: -1, key: null, value: null, headers: [] }
    const record = found === undefined ? empty : (jobOf(group, found) ?? found)
    const error =
      found === undefined ? new ClientError("OFFSET_OUT_OF_RANGE", "the record is deleted", false) : undefined
    await this.storeLetter({ record, deliveryCount: attempt, error }, reason)
  }

  /** Errors: ClientError. */
  storeLetter(delivery: FailedDelivery, reason: unknown): Promise<void> {
    const timer = this.parts.env.timers.after(slowLetterMs, () => void this.#restoreDeadLetterTopic())
    return storeLetter(this.#failures, delivery, reason, this.#closed.signal).finally(() => timer.cancel())
  }

  /** Never rejects: if the topic stays missing, the letter fails with its own error. */
  async #restoreDeadLetterTopic(): Promise<void> {
    if (this.#isRestoringTopic) return
    this.#isRestoringTopic = true
    const { topics, deadLetterTopic } = this.choice
    await ensureDeadLetterTopic(this.parts.admin, deadLetterTopic, topics, true, this.#closed.signal).catch(() => {})
    this.#isRestoringTopic = false
  }

  /** Releases all records and leaves the group. */
  async close(): Promise<void> {
    this.#closed.abort(new ClientError("CLOSED", "the queue is closed", true))
    await this.#failures.close()
    await this.#client.close()
  }
}
