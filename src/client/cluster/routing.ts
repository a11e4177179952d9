/**
 * Sends admin requests to the right broker and retries them.
 *
 * A request goes to any broker, to the controller, to one broker, to the leaders of partitions or to the coordinators
 * of groups. Several items are combined into one request per broker. Each item has its own outcome, and only items that
 * may still succeed are retried. Most requests use the "admin" connections of the client.
 */
import type { Uuid } from "../../core/base/ids.js"
import type { Env } from "../../core/env/env.js"
import { backoffMs, pause } from "../../core/env/waiting.js"
import { errorByCode, Errors } from "../../core/protocol/errors.js"
import type { Api, RequestInputOf, ResponseOf } from "../../core/protocol/message.js"
import { findCoordinator } from "../../core/protocol/messages/find-coordinator.js"
import { metadata } from "../../core/protocol/messages/metadata.js"
import { type Abortable, unlessAborted } from "../abort.js"
import type { Cluster } from "./cluster.js"
import { AuthenticationError, BrokerError, ClientError, ClosedError, ConnectionError } from "../errors.js"
import { type Duration, optionMs } from "../options/duration.js"
import { refuseUnknownOptions } from "../options/unknown-options.js"

export interface CallOptions extends Abortable {
  /** Time limit of the call, including all attempts. Default: the admin client's `timeout`. */
  readonly timeout?: Duration
}

export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

/** The result of one item, or its error. */
export type ItemOutcome<R> =
  { readonly value: R; readonly error?: undefined } | { readonly error: ClientError; readonly value?: undefined }

/** An item with its result. Check `error` first. */
export type Result<Item, R = object> =
  (Item & R & { readonly error?: undefined }) | (Item & { readonly error: ClientError })

/** One call of the admin client, with all its attempts. */
export interface Call {
  /** Monotonic time. */
  readonly deadlineMs: number
  readonly beganMs: number
  readonly signal: AbortSignal | undefined
}

type Ask<Item, R> = (items: readonly Item[], call: Call) => Promise<readonly ItemOutcome<R>[]>
export type AskNode<Item, R> = (
  nodeId: number,
  items: readonly Item[],
  call: Call,
) => Promise<readonly ItemOutcome<R>[]>

/** How long a topic that a broker does not know is retried. Brokers learn about new topics at different times. */
const unknownTopicGraceMs = 500
/** The types of keys in FindCoordinator. */
const keyTypes = { group: 0, "transactional id": 1 } as const
const noTopicId = "AAAAAAAAAAAAAAAAAAAAAA"

/** `own`: the options of a method besides those of each call. Errors: ConfigError. */
export function refuseUnknownCallOptions(options: CallOptions, ...own: readonly string[]): void {
  const known = { ...Object.fromEntries(own.map((name) => [name, true])), timeout: true, signal: true } as const
  refuseUnknownOptions("this call of the admin client", options, known)
}

export class Routing {
  #hasAnswer = false

  constructor(
    private readonly env: Env,
    readonly cluster: Cluster,
    private readonly timeoutMs: number,
    /** False: a call fails at once if no broker can be reached, unless one has responded to an earlier request. */
    private readonly waitsForBrokers = false,
  ) {}

  /** An id that is the same in all attempts of a request. Ottla's brokers use it to recognise a repeated request. */
  newRequestId(): Uuid {
    return this.env.random.uuid()
  }

  /** `own`: the further options of the method, which an error lists too. Errors: ConfigError. */
  begin(options: CallOptions = {}, ...own: readonly string[]): Call {
    refuseUnknownCallOptions(options, ...own)
    const { signal } = options
    const timeoutMs = optionMs("timeout", options.timeout ?? this.timeoutMs)
    const beganMs = this.env.clock.monotonicMs()
    return { beganMs, deadlineMs: beganMs + timeoutMs, signal }
  }

  /** Remaining time of a call, for requests that wait at the broker. At least 1. */
  leftMs({ deadlineMs }: Call): number {
    return Math.max(1, Math.min(2 ** 31 - 1, Math.round(deadlineMs - this.env.clock.monotonicMs())))
  }

  /**
   * Sends a request to any broker. The memory of the response is not reused. Errors: ConnectionError; BrokerError if
   * the API is not supported.
   */
  async any<A extends Api>(api: A, request: RequestInputOf<A>, call: Call): Promise<ResponseOf<A>> {
    const response = await unlessAborted(call, () =>
      this.cluster.askAny(api, request, this.#requestTimeoutMs(call), "admin"),
    )
    this.#hasAnswer = true
    return response
  }

  /**
   * Sends a request to the current controller. In clusters with ZooKeeper, other brokers refuse such requests. In
   * clusters without it, the response names any broker, which forwards them.
   * Errors: as `any`.
   */
  async controller<A extends Api>(api: A, request: RequestInputOf<A>, call: Call): Promise<ResponseOf<A>> {
    const { controllerId } = await this.topics([], call)
    return this.cluster.brokerIds.includes(controllerId)
      ? this.node(controllerId, api, request, call)
      : this.any(api, request, call)
  }

  /** Sends a request to one broker. Errors: as `any`. */
  async node<A extends Api>(nodeId: number, api: A, request: RequestInputOf<A>, call: Call): Promise<ResponseOf<A>> {
    const response = await unlessAborted(call, () =>
      this.cluster.ask(nodeId, api, request, this.#requestTimeoutMs(call), "admin"),
    )
    this.#hasAnswer = true
    return response
  }

  #requestTimeoutMs(call: Call): number {
    return Math.min(this.cluster.options.requestTimeoutMs, this.leftMs(call))
  }

  /**
   * Sends all items and retries them until each has a final outcome or the time is over. Returns the outcomes in the
   * order of the items.
   * Errors: ConnectionError if no broker has responded yet; AuthenticationError if all items have it; ClosedError.
   */
  async each<Item, R>(items: readonly Item[], call: Call, ask: Ask<Item, R>): Promise<ItemOutcome<R>[]> {
    const outcomes: ItemOutcome<R>[] = []
    let left = items.map((_, index) => index)
    for (let tries = 0; left.length > 0; tries++) {
      const round = left
      const answers = await forAll(
        round.map((index) => items[index]!),
        (batch) => ask(batch, call),
      )
      for (const [at, index] of round.entries()) outcomes[index] = answers[at]!
      left = round.filter((index) => this.#isWorthAnotherTry(outcomes[index]!.error, call))
      if (left.length === 0) break
      const delayMs = this.#backoffMs(tries)
      if (this.env.clock.monotonicMs() + delayMs >= call.deadlineMs) break
      await this.pause(delayMs, call)
    }
    const first = outcomes[0]?.error
    if (first !== undefined && outcomes.every(({ error }) => error instanceof AuthenticationError)) throw first
    if (!this.#hasAnswer) for (const { error } of outcomes) if (error instanceof ConnectionError) throw error
    return outcomes
  }

  async pause(delayMs: number, call: Call): Promise<void> {
    await pause(this.env.timers, delayMs, call.signal)
    call.signal?.throwIfAborted()
  }

  /** Like `each` for a single request. Throws its error. */
  async one<R>(call: Call, ask: (call: Call) => Promise<ItemOutcome<R>>): Promise<R> {
    const [outcome] = await this.each([undefined], call, async () => [await ask(call)])
    if (outcome!.error !== undefined) throw outcome!.error
    return outcome!.value
  }

  #isWorthAnotherTry(error: ClientError | undefined, { beganMs }: Call): boolean {
    if (error === undefined) return false
    if (error instanceof ConnectionError) return this.waitsForBrokers || this.#hasAnswer
    if (!(error instanceof BrokerError)) return false
    switch (error.errorCode) {
      case Errors.UNKNOWN_TOPIC_OR_PARTITION:
      case Errors.UNKNOWN_TOPIC_ID:
        return this.cluster.brokerIds.length > 1 && this.env.clock.monotonicMs() - beganMs < unknownTopicGraceMs
      // The request may have been carried out, so the caller decides whether to retry.
      case Errors.REQUEST_TIMED_OUT:
      case Errors.ELECTION_NOT_NEEDED:
        return false
      default:
        return error.retriable
    }
  }

  #backoffMs(tries: number): number {
    const { retryBackoffMs, retryBackoffMaxMs } = this.cluster.options
    return backoffMs(tries + 1, retryBackoffMs, retryBackoffMaxMs, this.env.random)
  }

  /** Sends each item to the leader of its partition. */
  byLeader<Item extends TopicPartition, R>(
    items: readonly Item[],
    call: Call,
    ask: AskNode<Item, R>,
  ): Promise<ItemOutcome<R>[]> {
    return this.each(items, call, async (batch) => {
      const answer = await this.topics([...new Set(batch.map(({ topic }) => topic))], call)
      const topics = new Map(answer.topics.map((topic) => [topic.name, topic]))
      return this.#spread(
        batch,
        ({ topic, partition }) => {
          const found = topics.get(topic)
          const what = `partition ${topic}-${partition}`
          if (found === undefined || found.errorCode !== Errors.NONE)
            return new BrokerError(
              found?.errorCode ?? Errors.UNKNOWN_TOPIC_OR_PARTITION,
              what,
              unknownTopic(topic, found),
            )
          const known = found.partitions.find(({ partitionIndex }) => partitionIndex === partition)
          if (known === undefined)
            return new BrokerError(
              Errors.UNKNOWN_TOPIC_OR_PARTITION,
              what,
              `topic ${topic} has ${found.partitions.length} partitions`,
            )
          return known.leaderId < 0 ? new BrokerError(Errors.LEADER_NOT_AVAILABLE, what) : known.leaderId
        },
        (nodeId, part) => ask(nodeId, part, call),
      )
    })
  }

  /** Sends each item to the coordinator of its group. */
  byCoordinator<Item extends { readonly groupId: string }, R>(
    items: readonly Item[],
    call: Call,
    ask: AskNode<Item, R>,
  ): Promise<ItemOutcome<R>[]> {
    return this.#byKey(items, ({ groupId }) => groupId, "group", call, ask)
  }

  /** Sends each item to the coordinator of its transactional id. */
  byTransactionCoordinator<Item extends { readonly transactionalId: string }, R>(
    items: readonly Item[],
    call: Call,
    ask: AskNode<Item, R>,
  ): Promise<ItemOutcome<R>[]> {
    return this.#byKey(items, ({ transactionalId }) => transactionalId, "transactional id", call, ask)
  }

  #byKey<Item, R>(
    items: readonly Item[],
    keyOf: (item: Item) => string,
    what: keyof typeof keyTypes,
    call: Call,
    ask: AskNode<Item, R>,
  ): Promise<ItemOutcome<R>[]> {
    return this.each(items, call, async (batch) => {
      const found = await this.#coordinators(new Set(batch.map(keyOf)), keyTypes[what], call)
      return this.#spread(
        batch,
        (item) => {
          const key = keyOf(item)
          const each = found.get(key)
          const errorCode = each?.errorCode ?? Errors.COORDINATOR_NOT_AVAILABLE
          if (errorCode !== Errors.NONE) return new BrokerError(errorCode, `${what} ${key}`, each?.errorMessage)
          return each!.nodeId
        },
        (nodeId, part) => ask(nodeId, part, call),
      )
    })
  }

  async #coordinators(keys: ReadonlySet<string>, keyType: number, call: Call) {
    const found = new Map<string, ResponseOf<typeof findCoordinator>["coordinators"][number]>()
    for (let left = [...keys]; left.length > 0;) {
      const { coordinators } = await this.any(findCoordinator, { key: "", keyType, coordinatorKeys: left }, call)
      this.cluster.learn(coordinators.filter(({ errorCode }) => errorCode === Errors.NONE))
      for (const each of coordinators) found.set(each.key, each)
      const before = left.length
      // Older brokers return one coordinator per request.
      left = left.filter((key) => !found.has(key))
      if (left.length === before) break
    }
    return found
  }

  /** Ids in ascending order. `cluster.brokerIds` also has brokers that have stopped since an earlier response. */
  runningBrokers(call: Call): Promise<number[]> {
    return this.one(call, async () => {
      const { errorCode, brokers } = await this.topics([], call)
      const ids = brokers.map(({ nodeId }) => nodeId).sort((a, b) => a - b)
      return outcome(errorCode, "the list of brokers", ids)
    })
  }

  /** Sends each item to the broker that it names. */
  byBroker<Item extends { readonly broker: number }, R>(
    items: readonly Item[],
    call: Call,
    ask: AskNode<Item, R>,
  ): Promise<ItemOutcome<R>[]> {
    return this.each(items, call, async (batch) => {
      if (batch.some(({ broker }) => !this.cluster.brokerIds.includes(broker))) await this.topics([], call)
      return this.#spread(
        batch,
        ({ broker }) =>
          this.cluster.brokerIds.includes(broker)
            ? broker
            : new BrokerError(
                Errors.BROKER_NOT_AVAILABLE,
                `broker ${broker}`,
                `it is not running. Running brokers: ${this.cluster.brokerIds.join(", ")}`,
              ),
        (nodeId, part) => ask(nodeId, part, call),
      )
    })
  }

  async #spread<Item, R>(
    items: readonly Item[],
    place: (item: Item) => number | ClientError,
    ask: (nodeId: number, items: readonly Item[]) => Promise<readonly ItemOutcome<R>[]>,
  ): Promise<ItemOutcome<R>[]> {
    const outcomes: ItemOutcome<R>[] = []
    const nodes = new Map<number, number[]>()
    for (const [index, item] of items.entries()) {
      const placed = place(item)
      if (typeof placed !== "number") outcomes[index] = { error: placed }
      else if (nodes.get(placed)?.push(index) === undefined) nodes.set(placed, [index])
    }
    await Promise.all(
      [...nodes].map(async ([nodeId, indexes]) => {
        const answers = await forAll(
          indexes.map((index) => items[index]!),
          (part) => ask(nodeId, part),
        )
        for (const [at, index] of indexes.entries()) outcomes[index] = answers[at]!
      }),
    )
    return outcomes
  }

  /**
   * Returns the metadata of these topics. Undefined: of all topics. Also stores the addresses of the brokers. Does not
   * create topics.
   */
  async topics(names: readonly string[] | undefined, call: Call): Promise<ResponseOf<typeof metadata>> {
    const answer = await this.any(
      metadata,
      {
        topics: names?.map((name) => ({ topicId: noTopicId, name })) ?? null,
        allowAutoTopicCreation: false,
        includeClusterAuthorizedOperations: false,
        includeTopicAuthorizedOperations: false,
      },
      call,
    )
    this.cluster.learn(answer.brokers)
    return answer
  }
}

/** An error of the request is the outcome of all its items. */
async function forAll<Item, R>(
  items: readonly Item[],
  ask: (items: readonly Item[]) => Promise<readonly ItemOutcome<R>[]>,
): Promise<readonly ItemOutcome<R>[]> {
  try {
    return await ask(items)
  } catch (error) {
    if (!(error instanceof ClientError) || error instanceof ClosedError) throw error
    return items.map(() => ({ error }))
  }
}

const unknownTopic = (topic: string, found: { readonly errorCode: number } | undefined): string | undefined =>
  found === undefined || found.errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION
    ? `there is no topic ${topic}`
    : undefined

/** The outcome of one item of a response. `detail`: the error message of the broker, if there is one. */
export const outcome = <R>(errorCode: number, what: string, value: R, detail?: string | null): ItemOutcome<R> =>
  errorCode === Errors.NONE ? { value } : { error: new BrokerError(errorCode, what, detail) }

/** Checks the error code of a whole response. Errors: BrokerError. */
export function accept(errorCode: number, what: string, detail?: string | null): void {
  if (errorCode !== Errors.NONE) throw new BrokerError(errorCode, what, detail)
}

/** Finds the response of each item by its key. */
export function matched<Item, Answer, R>(
  items: readonly Item[],
  keyOf: (item: Item) => string,
  answers: Iterable<readonly [string, Answer]>,
  outcomeOf: (answer: Answer, item: Item) => ItemOutcome<R>,
): ItemOutcome<R>[] {
  const byKey = new Map(answers)
  return items.map((item) => {
    const answer = byKey.get(keyOf(item))
    if (answer !== undefined) return outcomeOf(answer, item)
    return {
      error: new BrokerError(Errors.UNKNOWN_SERVER_ERROR, keyOf(item), "it is missing in the broker's response"),
    }
  })
}

/** Combines items with their outcomes. */
export const results = <Item extends object, R extends object>(
  items: readonly Item[],
  outcomes: readonly ItemOutcome<R>[],
): Result<Item, R>[] =>
  items.map((item, index) => {
    const { error, value } = outcomes[index]!
    return error === undefined ? { ...item, ...value } : { ...item, error }
  })

export const nameOf = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`

/** Whether the error means that a topic, group, user or transactional id does not exist. */
export const isNotFound = (error: unknown): boolean => {
  if (!(error instanceof BrokerError)) return false
  const name = errorByCode(error.errorCode)?.name
  return (
    name === "UNKNOWN_TOPIC_OR_PARTITION" ||
    name === "UNKNOWN_TOPIC_ID" ||
    name === "RESOURCE_NOT_FOUND" ||
    name === "GROUP_ID_NOT_FOUND" ||
    name === "TRANSACTIONAL_ID_NOT_FOUND"
  )
}
