/**
 * Runs the reads and changes of the registry on its topic. Any number of nodes can do so at the same time.
 *
 * A read first gets the new records. A change is decided on the state up to the node's own last record, and appended
 * right after it. If another node has become the writer meanwhile, the append fails and the change is decided again.
 */
import { ClientCore } from "../../client/core.js"
import { AuthenticationError, ClientError, ClosedError, TimeoutError } from "../../client/errors.js"
import { Lookup } from "../../client/cluster/lookup.js"
import { unobserved } from "../../client/tracing/observer.js"
import { parseBootstrap } from "../../client/options/options.js"
import type { Env, Timer } from "../../core/env/env.js"
import { backoffMs, pause } from "../../core/env/waiting.js"
import type { ConnectionSecurity } from "../../core/security/connection-security.js"
import { errors, RegistryError } from "./errors.js"
import { RegistryReader } from "./reader.js"
import type { Change, RegistryState } from "./state.js"
import { defaultTopic } from "./topic.js"
import { FencedError, RegistryWriter } from "./writer.js"

export interface StoreOptions {
  readonly bootstrap: string | readonly string[]
  readonly security?: ConnectionSecurity | undefined
  readonly topic?: string | undefined
}

interface Sent<T> extends Change<T> {
  /** Of the first record, if it is stored. */
  readonly offset: number
}

const clientId = "ottla-registry"
const requestTimeoutMs = 10_000
/** Time limit of a change, including its wait for earlier ones. */
export const changeMsMax = 30_000
/** A read waits this long for new records. Then it uses the state in memory. */
export const refreshWaitMsMax = 1000
/** The same while the brokers are known not to respond. */
const cutOffWaitMs = 50
/** Age of the state up to which `recent` returns it. */
export const recentMsMax = 1000
/** Limits of the random pause after a node was fenced. It doubles with each attempt. */
const pauseMs = { min: 10, max: 500 }

/** A refusal is about the login of the registry, which callers could take for their own. */
export const reasonOf = (error: ClientError): string =>
  error instanceof AuthenticationError || error.code.endsWith("_AUTHORIZATION_FAILED")
    ? `the registry needs a login that may use its topic; a node has that of sasl.mechanism.inter.broker.protocol and sasl.jaas.config (${error.message})`
    : error.message

export class RegistryStore {
  readonly lookup: Lookup
  readonly #client: ClientCore
  readonly #reader: RegistryReader
  readonly #writer: RegistryWriter
  #changes: Promise<unknown> = Promise.resolve()
  /** The brokers did not respond in time, and have not responded since. */
  #isCutOff = false
  #isClosed = false

  constructor(
    private readonly env: Env,
    { bootstrap, security, topic = defaultTopic }: StoreOptions,
  ) {
    this.lookup = new Lookup(env, parseBootstrap(bootstrap), requestTimeoutMs, security, clientId)
    const options = { bootstrap, clientId, requestTimeout: requestTimeoutMs, allowAutoTopicCreation: false }
    this.#client = new ClientCore(env, options, unobserved, security)
    this.#reader = new RegistryReader(env, this.lookup, topic)
    this.#writer = new RegistryWriter(
      env,
      this.lookup,
      this.#client.impatientAdmin({ timeout: requestTimeoutMs }),
      topic,
    )
  }

  /** The state without a request to the brokers, for facts that rarely change. Undefined: call `read`. */
  get recent(): RegistryState | undefined {
    const { readMs, state } = this.#reader
    return readMs !== undefined && this.env.clock.monotonicMs() - readMs <= recentMsMax ? state : undefined
  }

  /**
   * Calls `query` with all changes that were acknowledged before, by any node. Without the brokers it gets the state in
   * memory; then "not found" becomes an error that clients retry. Errors: RegistryError.
   */
  async read<T>(query: (state: RegistryState) => T): Promise<T> {
    const { state, failure } = await this.newest()
    if (failure === undefined) return query(state!)
    try {
      if (state !== undefined) return query(state)
    } catch (error) {
      if (!(error instanceof RegistryError) || error.status !== 404) throw error
    }
    throw errors.storeFailed(`${this.#reader.topic} cannot be read: ${reasonOf(failure)}`)
  }

  /** With `failure`, the state may be old, or is undefined if the topic was never read. */
  async newest(): Promise<{ readonly state: RegistryState | undefined; readonly failure: ClientError | undefined }> {
    const reader = this.#reader
    const failure = await this.#refreshWithin(reader.readMs === undefined ? changeMsMax : refreshWaitMsMax)
    return { state: reader.readMs === undefined ? undefined : reader.state, failure }
  }

  /** Resolves with the failure, if there is one. */
  #refreshWithin(waitMs: number): Promise<ClientError | undefined> {
    let timer: Timer | undefined
    return new Promise<ClientError | undefined>((resolve, reject) => {
      const giveUp = (failure: ClientError): void => {
        this.#isCutOff = this.#reader.readMs !== undefined
        resolve(failure)
      }
      timer = this.env.timers.after(this.#isCutOff ? cutOffWaitMs : waitMs, () =>
        giveUp(new TimeoutError("the brokers do not respond")),
      )
      this.#reader.refresh().then(
        () => {
          this.#isCutOff = false
          resolve(undefined)
        },
        (error: unknown) => (error instanceof ClientError ? giveUp(error) : reject(error)),
      )
    }).finally(() => timer?.cancel())
  }

  /**
   * Stores the records of `decide`, which may be called several times. Resolves when they are committed and in the
   * state. After an error with status 500 they may be stored or not. Errors: RegistryError.
   */
  change<T>(decide: (state: RegistryState) => Change<T>): Promise<T> {
    const deadlineMs = this.env.clock.monotonicMs() + changeMsMax
    // A request that changes nothing does not wait for others, and does not take the role from the writer.
    return this.read(decide).then((first) => {
      if (first.records.length === 0) return first.result
      const done = this.#changes.then(() => this.#changeUntil(deadlineMs, decide))
      this.#changes = done.catch(() => {})
      return done
    })
  }

  async #changeUntil<T>(deadlineMs: number, decide: (state: RegistryState) => Change<T>): Promise<T> {
    let reason = "earlier changes took too long"
    const sent: Sent<T>[] = []
    for (let attempts = 0; this.env.clock.monotonicMs() < deadlineMs; attempts++) {
      try {
        if (this.#isClosed) throw new ClosedError("the schema registry")
        return await this.#attempt(decide, sent)
      } catch (error) {
        if (!(error instanceof FencedError || error instanceof ClientError)) throw error
        if (error instanceof ClientError && !error.retriable) throw errors.storeFailed(reasonOf(error))
        reason = error.message
      }
      const longestMs = backoffMs(attempts + 1, pauseMs.min, pauseMs.max)
      await pause(this.env.timers, 1 + this.env.random.int(longestMs))
    }
    throw errors.timedOut(reason)
  }

  /** `sent` has the attempt before, if its append has failed. */
  async #attempt<T>(decide: (state: RegistryState) => Change<T>, sent: Sent<T>[]): Promise<T> {
    const reader = this.#reader
    if (!this.#writer.endsAt(reader.topicId, reader.offset)) {
      await this.#readUpTo(await this.#writer.takeOver(reader.topicId !== undefined))
      if (!this.#writer.endsAt(reader.topicId, reader.offset)) throw new FencedError("other nodes are writing")
    }
    // The earlier attempt is fenced now. If only its response was lost, the change must not be made a second time.
    const [earlier] = sent
    if (earlier !== undefined && (await reader.hasAt(earlier.offset, earlier.records))) return earlier.result
    const { records, result } = decide(reader.state)
    if (records.length === 0) return result
    sent[0] = { offset: reader.offset, records, result }
    const endOffset = await this.#writer.append(records)
    // The change is stored, so it must not be decided again. The next read gets what is missing.
    await this.#readUpTo(endOffset).catch((error: unknown) => {
      if (!(error instanceof ClientError || error instanceof FencedError)) throw error
    })
    return result
  }

  async #readUpTo(offset: number): Promise<void> {
    await this.#reader.refresh()
    if (this.#reader.offset < offset) throw new FencedError("the new leader of the partition has not caught up")
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#writer.close()
    this.lookup.close()
    await this.#client.close()
  }
}
