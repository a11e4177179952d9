/**
 * Runs the stored queries in one instance of the query service.
 *
 * Each instance starts every query, and the query's group divides its tasks. Instances never call each other.
 *
 * `stored-queries` has the queries, and `rights` checks their authors. `supervised-query` keeps a process
 * (`server/query-service/`) with `run-query` alive. Pull queries read a `topic-copy` of the result, and `progress` says
 * how old that result is.
 */
import { ClientCore } from "../../../client/core.js"
import { Lookup } from "../../../client/cluster/lookup.js"
import { unobserved } from "../../../client/tracing/observer.js"
import { parseBootstrap } from "../../../client/options/options.js"
import { thrownText } from "../../../client/thrown-text.js"
import type { Env } from "../../../core/env/env.js"
import { pause } from "../../../core/env/waiting.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { FrozenQuery, QuerySession, SeenTopic } from "../contract.js"
import { closesCycle, cycleReason } from "../cycles.js"
import { clientId, requestTimeoutMs, type ServiceLogin, type ServiceOptions, type StoredQuery } from "./options.js"
import { Progress } from "./progress.js"
import { AuthorRights, needsOf, seenTopics } from "./rights.js"
import { storedBefore, StoredQueries } from "./stored-queries.js"
import { SupervisedQuery } from "./supervised-query.js"
import { Tables } from "./tables.js"

const roundMs = 1_000
const warningIntervalMs = 60_000

const isDeleted = ({ errorCode, topicId }: SeenTopic, id: string): boolean =>
  errorCode === Errors.NONE ? topicId !== id : errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION

export class QueryService {
  readonly own: QuerySession
  readonly hasSecurity: boolean
  readonly stored: StoredQueries
  readonly tables: Tables
  /** By id. */
  readonly running = new Map<string, SupervisedQuery>()
  readonly #lookup: Lookup
  /** Pull queries do not wait behind its requests. */
  readonly #progressLookup: Lookup
  readonly #closing = new AbortController()
  #turn: Promise<unknown> = Promise.resolve()
  #hasUnusedFiles = true
  /** By message. */
  readonly #warnedMs = new Map<string, number>()

  constructor(
    private readonly env: Env,
    { bootstrap, security }: ServiceLogin,
    readonly options: ServiceOptions,
  ) {
    const clientOptions = { bootstrap, clientId, requestTimeout: requestTimeoutMs, allowAutoTopicCreation: false }
    const client = new ClientCore(env, clientOptions, unobserved, security)
    const newLookup = (): Lookup => new Lookup(env, parseBootstrap(bootstrap), requestTimeoutMs, security, clientId)
    this.own = { env, client, admin: client.impatientAdmin({ timeout: requestTimeoutMs }), say: () => {} }
    this.hasSecurity = security !== undefined
    this.#lookup = newLookup()
    this.#progressLookup = newLookup()
    this.stored = new StoredQueries(this.own, this.#lookup, options.secret ?? "")
    this.tables = new Tables(this.#lookup, options.tableBytesMax)
    void this.#run()
  }

  authorRights(): AuthorRights | undefined {
    return this.hasSecurity ? new AuthorRights(this.own.client.cluster, this.own.admin) : undefined
  }

  /** Whether a query that writes its sources, or one before it, does not run or is behind. */
  hasStaleWriter(last: FrozenQuery): boolean {
    const reached = new Set([last])
    for (const { sourceTopics, definitions } of reached) {
      const writers = [...this.running.values()].filter(({ stored }) => sourceTopics.includes(stored.query.topic))
      if (writers.some(({ staleness }) => staleness !== undefined)) return true
      const written = new Set(writers.map(({ stored }) => stored.query.topic))
      if (definitions.some(({ query, topic }) => query !== undefined && !written.has(topic))) return true
      for (const { stored } of writers) reached.add(stored.query)
    }
    return false
  }

  /** Runs one change of the stored queries at a time, and applies it in this instance. */
  change(work: () => Promise<void>): Promise<void> {
    const warn = (error: unknown): void => this.#warn("the query service cannot check its queries", error)
    const done = this.#turn.then(work).then(() => this.#round().catch(warn))
    this.#turn = done.catch(() => {})
    return done
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing
    while (!signal.aborted) {
      await this.change(async () => {})
      await pause(this.env.timers, roundMs, signal)
    }
  }

  #warn(message: string, error: unknown, fields: Readonly<Record<string, string>> = {}): void {
    const nowMs = this.env.clock.monotonicMs()
    const warnedMs = this.#warnedMs.get(message) ?? Number.NEGATIVE_INFINITY
    if (this.#closing.signal.aborted || nowMs - warnedMs < warningIntervalMs) return
    this.#warnedMs.set(message, nowMs)
    this.env.log.log("warn", message, { ...fields, reason: thrownText(error) })
  }

  async #round(): Promise<void> {
    const all = await this.stored.read()
    await this.#removeOthers(all)
    this.tables.follow(new Set(all.map(({ query }) => query.topicId)))
    if (all.length === 0) return
    const topics = await seenTopics(
      this.own.client.cluster,
      all.flatMap(({ query }) => [query.topic, ...query.sourceTopics]),
    )
    const rights = this.authorRights()
    for (const stored of all) {
      const { query } = stored
      if (!this.running.has(query.id)) {
        const progress = new Progress(this.#progressLookup, this.own.admin, query)
        this.running.set(query.id, new SupervisedQuery(this.env, this.options.launcher, stored, progress))
      }
      const running = this.running.get(query.id)!
      // The query that it replaces has not stopped yet.
      if (running.stored !== stored) continue
      const refusal = await this.#refusal(stored, storedBefore(all, query.id), topics, rights)
      if (this.#closing.signal.aborted) return
      if (refusal === undefined) running.permit()
      else running.forbid(refusal)
      // After an error the result counts as old, and pull queries say so.
      if (running.report)
        running.progress
          .check(running.report.inputs)
          .catch((error: unknown) => this.#warn("the progress of a query is unknown", error, { query: query.id }))
    }
  }

  async #removeOthers(all: readonly StoredQuery[]): Promise<void> {
    for (const [id, running] of this.running) {
      if (all.includes(running.stored)) continue
      void running.stop()
      if (!running.isStopped) continue
      this.running.delete(id)
      this.#hasUnusedFiles = true
    }
    if (!this.#hasUnusedFiles) return
    this.#hasUnusedFiles = false
    const kept = [...all, ...[...this.running.values()].map(({ stored }) => stored)]
    await this.options.launcher.keepOnly(new Set(kept.map(({ query }) => query.applicationId)))
  }

  async #refusal(
    { query, author }: StoredQuery,
    earlier: readonly FrozenQuery[],
    topics: ReadonlyMap<string, SeenTopic>,
    rights: AuthorRights | undefined,
  ): Promise<string | undefined> {
    // Two instances can accept the last query, or the parts of a cycle, at the same time.
    if (earlier.length >= this.options.queriesMax) return `the service runs at most ${this.options.queriesMax} queries`
    if (closesCycle(query, earlier)) return cycleReason
    if (isDeleted(topics.get(query.topic)!, query.topicId)) return `its topic ${query.topic} was deleted`
    // With the offsets of the earlier topic, it would skip records of the new one.
    const source = query.sourceTopics.find((name, at) => isDeleted(topics.get(name)!, query.sourceTopicIds[at]!))
    if (source !== undefined) return `its source ${source} was deleted`
    const lacking = await rights?.lacking(author, needsOf(query))
    return lacking && `its author ${author} may not ${lacking[0]} the topic ${lacking[1]}`
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await Promise.all([...this.running.values()].map((each) => each.stop()))
    this.#lookup.close()
    this.#progressLookup.close()
    await this.own.client.close()
  }
}
