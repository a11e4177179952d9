/**
 * Carries out the decisions of a membership: sends its requests, takes and gives up partitions, and calls it again in
 * time.
 *
 * There is one request in flight, one change of partitions and one timer at a time. Invariant: after `end` nothing is
 * sent and no timer runs.
 */
import type { Env, Timer } from "../../../env/env.js"
import { Errors } from "../../../protocol/errors.js"
import { inBackground } from "../../background.js"
import type { Cluster } from "../../cluster.js"
import { denialPauseMs } from "../../denial.js"
import { AuthenticationError, ClientError, ConnectionError } from "../../errors.js"
import type { TopicPartition } from "../record-reader.js"
import type { Coordinator } from "../../coordinator.js"
import type { Joined, Membership, Outgoing, PartitionCounts, Work } from "./membership.js"

/** Functions of the consumer that the loop calls. Their promises never reject. */
export interface MembershipHost {
  /**
   * Resolves when no record of these partitions is being processed and the processed ones are committed, if possible.
   */
  revoke(partitions: readonly TopicPartition[], isLost: boolean): Promise<void>
  /** Resolves when the partitions are being read. */
  assign(partitions: readonly TopicPartition[]): Promise<void>
  /** When the program must have asked for more records. Infinite: it has no unprocessed records. */
  deadlineMs(): number
  pollTimedOut(): void
  /** The member has taken its partitions, even if there are none. */
  joined(joined: Joined): void
  failed(error: ClientError): void
  /** TLS or the login has failed. The member tries again. */
  denied(error: ClientError): void
}

/** How long the leader of a group waits for the metadata of topics that its members have subscribed to. */
const lookUpMs = 5_000

export class MembershipLoop {
  #isAsking = false
  #isWorking = false
  #isPumping = false
  #isEnded = false
  #hasFailed = false
  #lastJoined: Joined | undefined
  #timer: Timer | undefined

  constructor(
    private readonly env: Env,
    private readonly cluster: Cluster,
    private readonly coordinator: Coordinator,
    private readonly membership: Membership,
    private readonly host: MembershipHost,
    private readonly topics: readonly string[],
  ) {}

  /** Something has changed that the membership may react to. */
  stir(): void {
    if (this.#isEnded || this.#isPumping) return
    this.#isPumping = true
    this.env.timers.soon(() => {
      this.#isPumping = false
      this.#pump()
    })
  }

  #pump(): void {
    if (this.#isEnded) return
    const { membership, host } = this
    const nowMs = this.env.clock.monotonicMs()
    membership.seen(this.#counts(membership.watchedTopics))
    const deadlineMs = host.deadlineMs()
    if (nowMs >= deadlineMs) {
      membership.pollTimedOut()
      host.pollTimedOut()
    }
    if (!this.#isWorking) {
      const work = membership.work()
      if (work !== undefined)
        inBackground(this.env, "taking and giving up partitions", this.#perform(work), (error) => this.#end(error))
    }
    this.#timer?.cancel()
    this.#timer = undefined
    let dueMs = nowMs < deadlineMs ? deadlineMs : Number.POSITIVE_INFINITY
    if (!this.#isAsking) {
      const next = membership.next(nowMs)
      if (typeof next === "number") dueMs = Math.min(dueMs, next)
      else inBackground(this.env, "sending a request to the coordinator", this.#ask(next), (error) => this.#end(error))
    }
    if (membership.failure !== undefined && !this.#hasFailed) {
      this.#hasFailed = true
      host.failed(membership.failure)
    }
    if (dueMs < Number.POSITIVE_INFINITY)
      this.#timer = this.env.timers.after(Math.max(1, dueMs - nowMs), () => this.#pump())
    const { joined } = membership
    if (this.#isWorking || joined === undefined || joined === this.#lastJoined) return
    this.#lastJoined = joined
    host.joined(joined)
  }

  #counts(topics: readonly string[]): PartitionCounts {
    return new Map(topics.map((topic) => [topic, this.cluster.topic(topic)?.partitions.length ?? 0]))
  }

  async #ask({ api, request, timeoutMs, answered }: Outgoing): Promise<void> {
    this.#isAsking = true
    const { coordinator, membership } = this
    try {
      const errorCode = await coordinator.ask("membership", api, request, timeoutMs, (response) =>
        this.#isEnded ? Errors.NONE : answered(response, this.env.clock.monotonicMs()),
      )
      if (errorCode === Errors.NOT_COORDINATOR || errorCode === Errors.COORDINATOR_NOT_AVAILABLE) coordinator.moved()
    } catch (error) {
      if (this.#isEnded) return
      const pauseMs = error instanceof AuthenticationError ? denialPauseMs : 0
      membership.unanswered(this.env.clock.monotonicMs() + pauseMs)
      if (error instanceof AuthenticationError) this.host.denied(error)
      else if (!(error instanceof ConnectionError)) this.#end(error)
    }
    this.#isAsking = false
    this.stir()
  }

  /** Ends the membership after an error that a retry does not help against. */
  #end(error: unknown): void {
    this.end()
    const message = `the consumer cannot continue: ${error instanceof Error ? error.message : String(error)}`
    this.host.failed(error instanceof ClientError ? error : new ClientError("INTERNAL", message, false, error))
  }

  async #perform(work: Work): Promise<void> {
    this.#isWorking = true
    let counts: PartitionCounts = new Map()
    switch (work.type) {
      case "revoke":
        await this.host.revoke(work.partitions, work.isLost)
        break
      case "assign":
        await this.host.assign(work.partitions)
        break
      case "look up":
        counts = await this.#lookUp(work.topics)
        break
      case "refresh":
        await this.#refreshed()
        break
    }
    if (this.#isEnded) return
    this.membership.done(counts)
    this.#isWorking = false
    this.stir()
  }

  async #lookUp(topics: readonly string[]): Promise<PartitionCounts> {
    const endMs = this.env.clock.monotonicMs() + lookUpMs
    for (;;) {
      const views = topics.map((topic) => this.cluster.topic(topic))
      // A topic with an error in the metadata does not exist.
      if (this.#isEnded || views.every((view) => view !== undefined) || this.env.clock.monotonicMs() >= endMs)
        return this.#counts(topics)
      await this.#refreshed()
    }
  }

  #refreshed(): Promise<void> {
    return new Promise((resolve) => {
      this.cluster.onRefreshed(resolve)
      this.cluster.refresh()
    })
  }

  end(): void {
    this.#isEnded = true
    this.#timer?.cancel()
    this.#timer = undefined
    // Metadata of topics that only other members read is no longer needed.
    for (const topic of this.membership.watchedTopics) if (!this.topics.includes(topic)) this.cluster.forget(topic)
  }
}
