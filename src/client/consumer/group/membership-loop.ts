/**
 * Carries out the decisions of a membership: sends its requests, takes and gives up partitions, and calls it again in
 * time.
 *
 * There is one request in flight, one change of partitions and one timer at a time. Invariant: after `end` only
 * `leave` sends something, and no timer runs.
 */
import type { Env, Timer } from "../../../core/env/env.js"
import { within } from "../../../core/env/waiting.js"
import { Errors } from "../../../core/protocol/errors.js"
import { inBackground } from "../../background.js"
import type { Cluster } from "../../cluster/cluster.js"
import { denialPauseMs } from "../../connections/denial.js"
import { AuthenticationError, ClientError, ConnectionError } from "../../errors.js"
import type { TopicPartition } from "../record-reader.js"
import type { Coordinator } from "../../cluster/coordinator.js"
import { assignWithin } from "./group-assignor.js"
import type { Joined, Led, Membership, Outgoing, PartitionCounts, Work } from "./membership.js"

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
  pollTimedOut(deadlineMs: number): void
  /** The member has taken its partitions, even if there are none. */
  joined(joined: Joined): void
  failed(error: ClientError): void
  /** TLS or the login has failed. The member tries again. */
  denied(error: ClientError): void
}

/** How long the leader of a group waits for the metadata of topics that its members have subscribed to. */
const lookUpMs = 5_000
/**
 * How long after its start the leader waits for missing topics that the broker may be creating. Apache Kafka reports
 * such a topic as unknown at first.
 */
const topicCreationMs = 2_000
const creationErrors: readonly number[] = [Errors.UNKNOWN_TOPIC_OR_PARTITION, Errors.LEADER_NOT_AVAILABLE]

export class MembershipLoop {
  #joiningSinceMs: number | undefined
  /** The API of the request in flight. */
  #asking: Outgoing["api"] | undefined
  #isWorking = false
  #isPumping = false
  #awaitsTopics = false
  readonly #ended = new AbortController()
  readonly #startMs: number
  #hasFailed = false
  #hasWarned = false
  #lastJoined: Joined | undefined
  #timer: Timer | undefined
  readonly #neededTopics = (): string[] => [...this.topics, ...this.membership.watchedTopics]

  constructor(
    private readonly env: Env,
    private readonly cluster: Cluster,
    private readonly coordinator: Coordinator,
    private readonly membership: Membership,
    private readonly host: MembershipHost,
    private readonly topics: readonly string[],
  ) {
    cluster.interest.add(this.#neededTopics)
    this.#startMs = env.clock.monotonicMs()
  }

  get #isEnded(): boolean {
    return this.#ended.signal.aborted
  }

  /** How long the group has kept a request to join waiting, for its other members to join or to be removed. */
  get joiningMs(): number {
    if (this.#joiningSinceMs === undefined || !this.coordinator.isKnown) return 0
    return this.env.clock.monotonicMs() - this.#joiningSinceMs
  }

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
    try {
      this.#step()
    } catch (error) {
      this.#end(error)
    }
  }

  #step(): void {
    const { membership, host } = this
    const nowMs = this.env.clock.monotonicMs()
    this.#watchTopics()
    const deadlineMs = host.deadlineMs()
    if (nowMs >= deadlineMs) {
      membership.pollTimedOut()
      host.pollTimedOut(deadlineMs)
    }
    if (!this.#isWorking) {
      const work = membership.work()
      this.#reportJoin()
      if (work !== undefined)
        inBackground(this.env, "taking and giving up partitions", this.#perform(work), (error) => this.#end(error))
    }
    this.#timer?.cancel()
    this.#timer = undefined
    let dueMs = nowMs < deadlineMs ? deadlineMs : Number.POSITIVE_INFINITY
    if (this.#asking === undefined) {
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
  }

  #reportJoin(): void {
    const { joined } = this.membership
    if (joined === undefined || joined === this.#lastJoined) return
    this.#lastJoined = joined
    this.host.joined(joined)
  }

  #watchTopics(): void {
    const counts = this.#counts(this.membership.watchedTopics)
    this.membership.seen(counts)
    if (this.#awaitsTopics || ![...counts.values()].includes(0)) return
    // The cluster requests missing topics again and again.
    this.#awaitsTopics = true
    this.cluster.onRefreshed(() => {
      this.#awaitsTopics = false
      this.stir()
    })
  }

  #counts(topics: readonly string[]): PartitionCounts {
    return new Map(topics.map((topic) => [topic, this.cluster.topic(topic)?.partitions.length ?? 0]))
  }

  async #ask({ api, request, timeoutMs, answered }: Outgoing): Promise<void> {
    this.#asking = api
    const sentMs = this.env.clock.monotonicMs()
    if (api.name === "JoinGroup") this.#joiningSinceMs ??= sentMs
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
    this.#asking = undefined
    // A join that has reached its time limit is sent again, which continues the same wait.
    if (this.env.clock.monotonicMs() - sentMs < timeoutMs) this.#joiningSinceMs = undefined
    this.stir()
  }

  /** Ends the membership after an error that a retry does not help against. */
  #end(error: unknown): void {
    if (this.#isEnded) return
    this.end()
    const message = `the consumer cannot continue: ${error instanceof Error ? error.message : String(error)}`
    this.host.failed(error instanceof ClientError ? error : new ClientError("INTERNAL", message, false, error))
  }

  async #perform(work: Work): Promise<void> {
    this.#isWorking = true
    let led: Led | undefined
    switch (work.type) {
      case "revoke":
        await this.host.revoke(work.partitions, work.isLost)
        break
      case "assign":
        await this.host.assign(work.partitions)
        break
      case "lead":
        led = await this.#lead(work)
        break
      case "refresh":
        await this.#refreshed()
        break
    }
    if (this.#isEnded) return
    this.membership.done(led)
    this.#isWorking = false
    this.stir()
  }

  async #lead({ topics, assignor, members, withinMs, isSkipped }: Work & { readonly type: "lead" }): Promise<Led> {
    const counts = await this.#lookUp(topics)
    if (isSkipped || this.#isEnded) return { counts, assignments: [] }
    const group = { members, topics: this.topics, partitionCounts: counts }
    const assignments = await assignWithin(this.env, assignor, group, withinMs, this.#ended.signal)
    const warning = this.#hasWarned ? undefined : assignor.warningOf?.(members, assignments)
    if (warning !== undefined) {
      this.#hasWarned = true
      this.env.log.log("warn", warning)
    }
    return { counts, assignments }
  }

  async #lookUp(topics: readonly string[]): Promise<PartitionCounts> {
    const { clock } = this.env
    const endMs = clock.monotonicMs() + lookUpMs
    for (;;) {
      const mayBeCreated =
        this.cluster.options.allowAutoTopicCreation && clock.monotonicMs() < this.#startMs + topicCreationMs
      // A topic with an error in the metadata does not exist.
      const isKnown = topics
        .map((topic) => this.cluster.topic(topic))
        .every((view) => view !== undefined && !(mayBeCreated && creationErrors.includes(view.errorCode)))
      if (this.#isEnded || isKnown || clock.monotonicMs() >= endMs) return this.#counts(topics)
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
    this.#ended.abort()
    this.#timer?.cancel()
    this.#timer = undefined
    this.cluster.interest.remove(this.#neededTopics)
  }

  /** Call it after `end`. If the coordinator does not get the request, it removes the member when its session ends. */
  async leave(withinMs: number, reason: string): Promise<void> {
    const leaving = this.membership.leave(reason)
    if (leaving === undefined) return
    // Send it behind a heartbeat that is in flight. If that one joins and arrives later, it adds the member again.
    // LeaveGroup uses the other connection, because the response to a JoinGroup can take long.
    const lane = this.#asking === leaving.api ? "membership" : "offsets"
    const left = this.coordinator.ask(lane, leaving.api, leaving.request, withinMs, () => undefined)
    await within(this.env.timers, withinMs, left)
  }
}
