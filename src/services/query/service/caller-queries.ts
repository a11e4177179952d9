/** Gives one caller the queries and tables of the service, within the rights of that caller. */
import { offsetCopiesTopic } from "../../../streams/plan/own-topics.js"
import type { Cluster } from "../../../client/cluster/cluster.js"
import type { ConsumerRecord } from "../../../client/record.js"
import { ClientError } from "../../../client/errors.js"
import { pause } from "../../../core/env/waiting.js"
import { anonymous, userPrincipal } from "../../../core/security/identity.js"
import type { Definition } from "../../../streams/sql/definitions.js"
import type { FrozenQuery, PlannedQuery, QueryStatus, RunningQueries, SeenTopic, TableReading } from "../contract.js"
import { closesCycle, cycleReason } from "../cycles.js"
import type { StoredQuery } from "./options.js"
import { denied, type Need, needsOf, principalOf, requireOfCaller, seenTopics } from "./rights.js"
import type { QueryService } from "./service.js"
import { storedBefore } from "./stored-queries.js"
import { queriesTopic } from "./topic-name.js"

const startWaitMs = { step: 50, max: 30_000 }
const page = { recordsMax: 500, bytesMax: 1 << 20 }

export class CallerQueries implements RunningQueries {
  constructor(
    private readonly service: QueryService,
    /** It has the caller's login. */
    private readonly cluster: Cluster,
    private readonly user: string | undefined,
  ) {}

  async check(query: PlannedQuery): Promise<void> {
    await this.#authorOf(query)
    this.#checkRoom((await this.service.stored.read()).filter((each) => each.query.name !== query.name))
  }

  /** Rejects if the caller may not run the query. */
  async #authorOf(query: PlannedQuery): Promise<string> {
    if (query.topic === queriesTopic) throw denied(`only the query service writes the topic ${queriesTopic}`)
    await requireOfCaller(this.cluster, needsOf(query))
    const author = (await principalOf(this.cluster)) ?? (this.user === undefined ? anonymous : userPrincipal(this.user))
    const lacking = await this.service.authorRights()?.lacking(author, needsOf(query))
    if (lacking === undefined) return author
    throw denied(
      `a query that keeps running needs an ACL that lets ${author} ${lacking[0]} the topic ${lacking[1]} from all hosts`,
    )
  }

  #checkRoom(others: readonly StoredQuery[]): void {
    const { queriesMax } = this.service.options
    if (others.length >= queriesMax)
      throw new ClientError("QUERY_LIMIT", `the service runs at most ${queriesMax} queries. TERMINATE one first`, false)
  }

  async start(query: FrozenQuery): Promise<void> {
    const { service } = this
    const author = await this.#authorOf(query)
    const before = await service.stored.read()
    await requireOfCaller(this.cluster, await this.#needsForState(query, before))
    await service.change(async () => {
      await this.#removeOutdated(query)
      this.#checkRoom((await service.stored.read()).filter((each) => each.query.id !== query.id))
      await service.stored.write(query.id, { version: 1, query, author })
      if (!closesCycle(query, storedBefore(await service.stored.read(), query.id))) return
      await service.stored.write(query.id, null)
      throw new ClientError("QUERY_CYCLE", cycleReason, false)
    })
    await this.#earlierStopped(query.id, before)
    if (query.from === "latest") await this.#started(query.id)
  }

  /** The queries that wrote an earlier topic with the name of its result can never run again. */
  async #removeOutdated({ topic, topicId }: FrozenQuery): Promise<void> {
    const { stored } = this.service
    const outdated = (await stored.read()).filter(({ query }) => query.topic === topic && query.topicId !== topicId)
    if (outdated.length === 0 || (await seenTopics(this.cluster, [topic])).get(topic)!.topicId !== topicId) return
    for (const { query } of outdated) await stored.write(query.id, null)
  }

  /** A query that starts at the end of its sources would miss what the caller sends before it runs. */
  async #started(id: string): Promise<void> {
    const { clock, timers } = this.cluster.env
    const endMs = clock.monotonicMs() + startWaitMs.max
    for (;;) {
      const { state, error } = this.service.running.get(id)?.status ?? { state: "STARTING" }
      if (state === "RUNNING") return
      if (state === "ERROR" || clock.monotonicMs() >= endMs) {
        const problem = error === undefined ? `has not started within ${startWaitMs.max} ms` : `has failed: ${error}`
        const advice = "It can skip what is sent before SHOW QUERIES has it as RUNNING"
        throw new ClientError("QUERY_NOT_STARTED", `the query ${id} is stored, but ${problem}. ${advice}`, false)
      }
      await pause(timers, startWaitMs.step)
    }
  }

  /** The id of an application comes from definitions that users write. It must not open the state of another user. */
  async #needsForState({ id, applicationId }: FrozenQuery, all: readonly StoredQuery[]): Promise<Need[]> {
    const earlier = all
      .map(({ query }) => query)
      .filter((each) => each.id === id || each.applicationId === applicationId)
    const needs = earlier.flatMap(needsOf)
    if (earlier.some((each) => each.applicationId === applicationId)) return needs
    const topics = (await this.service.own.admin.listTopics()).filter(
      ({ name }) => name.startsWith(`${applicationId}-`) && name !== offsetCopiesTopic(applicationId),
    )
    return [...needs, ...topics.map(({ name }): Need => ["read", name])]
  }

  async #earlierStopped(id: string, before: readonly StoredQuery[]): Promise<void> {
    const running = this.service.running.get(id)
    if (running !== undefined && before.includes(running.stored)) await running.stop()
  }

  async terminate(id: string): Promise<void> {
    const { service } = this
    const before = await service.stored.read()
    const found = before.find(({ query }) => query.id === id)
    if (found === undefined) throw new ClientError("UNKNOWN_QUERY", `there is no query ${id}`, false)
    await requireOfCaller(this.cluster, [["write", found.query.topic]])
    await service.change(() => service.stored.write(id, null))
    await this.#earlierStopped(id, before)
  }

  async list(): Promise<QueryStatus[]> {
    const { service } = this
    const all = await service.stored.read()
    const seen = await seenTopics(
      this.cluster,
      all.flatMap(({ query }) => [query.topic, ...query.sourceTopics]),
    )
    const visible = all.filter(({ query }) => seen.get(query.topic)?.may("describe"))
    return visible.map((stored): QueryStatus => {
      const { query } = stored
      const running = service.running.get(query.id)
      const author = service.hasSecurity ? stored.author : undefined
      if (running?.stored !== stored) return { query, author, state: "STARTING" }
      const { state, error } = running.status
      // An error can quote a record.
      const hidden = query.sourceTopics.find((topic) => !seen.get(topic)?.may("read"))
      return { query, author, state, error: error && hidden ? `only readers of ${hidden} see the reason` : error }
    })
  }

  async read(
    table: Definition,
    keys: readonly Buffer[] | undefined,
    { signal, say, passTransactions }: TableReading,
    seen?: SeenTopic,
  ): Promise<AsyncIterable<readonly ConsumerRecord[]> | undefined> {
    const { running, tables } = this.service
    const topic =
      seen?.name === table.topic && seen.may("read")
        ? seen
        : (await requireOfCaller(this.cluster, [["read", table.topic]])).get(table.topic)!
    const writes = ({ query }: StoredQuery): boolean => query.topic === topic.name && query.topicId === topic.topicId
    const writer = [...running.values()].find(({ stored }) => writes(stored))
    const query = (writer?.stored ?? (await this.service.stored.read()).find(writes))?.query
    if (!query?.result.isTable) return undefined
    const staleness = writer === undefined ? "is starting" : writer.staleness
    if (staleness !== undefined) say(`note: the rows of ${table.name} may be old: the query ${query.id} ${staleness}`)
    else if (this.service.hasStaleWriter(query))
      say(
        `note: the rows of ${table.name} may be old: a query that writes its sources has failed, is behind or is not in the service`,
      )
    if (query.result.window !== table.window) return undefined
    const reader = await tables.read(topic, table.window, passTransactions)
    if (reader === undefined)
      say(`note: ${table.name} does not fit into the memory for tables, so its whole topic is read`)
    return reader && this.#pages(reader(keys), signal)
  }

  async *#pages(records: Iterable<ConsumerRecord>, signal: AbortSignal): AsyncGenerator<ConsumerRecord[]> {
    const taken: ConsumerRecord[] = []
    let bytes = 0
    for (const record of records) {
      taken.push(record)
      bytes += record.key!.length + record.value!.length
      if (taken.length < page.recordsMax && bytes < page.bytesMax) continue
      yield taken.splice(0)
      bytes = 0
      await pause(this.cluster.env.timers, 0)
      if (signal.aborted) throw new ClientError("QUERY_STOPPED", "the query was stopped before its end", false)
    }
    yield taken
  }
}
