/** Runs one stored query as an exactly-once stream application. */
import type { ConsumerRecord } from "../../../client/record.js"
import { ClientCore } from "../../../client/core.js"
import { Lookup } from "../../../client/cluster/lookup.js"
import { unobserved } from "../../../client/tracing/observer.js"
import { parseBootstrap } from "../../../client/options/options.js"
import { Serde } from "../../../client/schema/serde.js"
import { thrownText } from "../../../client/thrown-text.js"
import { inputTopicsOf } from "../../../core/assignment/streams-topology.js"
import type { Env } from "../../../core/env/env.js"
import { nodeRecordBytesMax } from "../../../core/protocol/record-outline.js"
import { pause } from "../../../core/env/waiting.js"
import { clientOf } from "../../registry/in-process.js"
import { LazyStore, RegistryMount } from "../../registry/mount.js"
import { Operation } from "../../../core/security/acl.js"
import { type ErrorDecision, type Failure, recordText } from "../../../streams/errors.js"
import type { Plan } from "../../../streams/plan/plan.js"
import { StreamsCore } from "../../../streams/runtime/core.js"
import type { StreamsConfig } from "../../../streams/runtime/options.js"
import { savedEntries } from "../catalog.js"
import type { FrozenQuery, QuerySession } from "../contract.js"
import { mustBeRepeated, throwWithRemedy } from "../../../streams/sql/failed-record.js"
import { topologyOf } from "../frozen-query.js"
import { mergedRecords } from "../merged-reader.js"
import { QueryRegistry } from "../query-registry.js"
import { writersOf } from "../writers.js"
import { clientId, type Report, requestTimeoutMs, type ServiceLogin, type StoredQuery } from "./options.js"
import { AuthorRights, denied } from "./rights.js"
import { queriesTopic } from "./topic-name.js"

export interface RunOptions {
  readonly login: ServiceLogin
  readonly schemasTopic?: string | undefined
  readonly streams: Pick<StreamsConfig, "state" | "stateDir" | "stateMemoryBytes" | "deadLetterTopic">
  readonly loadLmdb?: () => unknown
  readonly signal: AbortSignal
  onReport(report: Report): void
}

const reportIntervalMs = 1_000
/** The first assignment is often empty. After this time, other instances have all tasks. */
const assignmentMsMax = 10_000
const skipLogIntervalMs = 60_000

/** Reports the author's rights to the schema registry, because a record can name the schema of any subject. */
class AuthorLookup extends Lookup {
  constructor(
    private readonly own: QuerySession,
    { bootstrap, security }: ServiceLogin,
    private readonly author: string,
  ) {
    super(own.env, parseBootstrap(bootstrap), requestTimeoutMs, security, clientId)
  }

  override async metadata(names: readonly string[] | null): ReturnType<Lookup["metadata"]> {
    const answer = await super.metadata(names)
    const rights = new AuthorRights(this.cluster, this.own.admin)
    for (const topic of answer.topics) {
      topic.topicAuthorizedOperations = 0
      for (const operation of ["read", "write"] as const)
        if (await rights.allows(this.author, [operation, topic.name!]))
          topic.topicAuthorizedOperations |= (1 << Operation[operation]) | (1 << Operation.describe)
    }
    return answer
  }
}

/** The rights were checked for the topics that the entry names. */
function checkTopics({ subtopologies }: Plan, query: FrozenQuery): void {
  for (const { sourceTopics, sinkTopics } of subtopologies) {
    const other =
      sourceTopics.find((each) => !query.sourceTopics.includes(each)) ?? sinkTopics.find((each) => each !== query.topic)
    if (other !== undefined) throw denied(`the query was not created for the topic ${other}`)
  }
}

/** Queries pass headers on, so this finds a dead letter that has come back to the topic in which it has failed. */
const hasFailedBefore = ({ topic, headers }: ConsumerRecord): boolean =>
  headers.some(({ key, value }) => key === "__streams.errors.topic" && value?.toString() === topic)

function errorPolicy(
  { clock, log }: Env,
  { id: query, sourceTopics, onError }: FrozenQuery,
  deadLetterTopic: string | undefined,
): (failure: Failure) => ErrorDecision {
  // A query would read its own dead letters without end.
  const writesLetters = deadLetterTopic !== undefined && !sourceTopics.includes(deadLetterTopic)
  let count = 0
  let loggedMs = Number.NEGATIVE_INFINITY
  return (failure) => {
    const { record, error } = failure
    if (onError === "stop" || mustBeRepeated(failure)) return "stop"
    // The stream application logs its dead letters.
    if (writesLetters && !(record && hasFailedBefore(record))) return "deadLetter"
    if (onError !== "skip" || failure.kind === "late") return "stop"
    count++
    if (clock.monotonicMs() - loggedMs < skipLogIntervalMs) return "skip"
    loggedMs = clock.monotonicMs()
    log.log("warn", "a query skips records", { query, count, record: recordText(record), reason: thrownText(error) })
    return "skip"
  }
}

/** The service starts a stored query again after each failure, so a join waits for it as long as it is stored. */
async function isStored(own: QuerySession, applicationId: string, signal: AbortSignal): Promise<boolean> {
  const matches = new Map<string, boolean>()
  for await (const { records } of mergedRecords(own, new Map([[queriesTopic, { kind: "earliest" }]]), "all", signal))
    for (const { key, value } of records)
      matches.set(String(key), value?.includes(`"applicationId":"${applicationId}"`) ?? false)
  return [...matches.values()].includes(true)
}

async function surroundingsOf(own: QuerySession, query: FrozenQuery, signal: AbortSignal) {
  const listed = await own.admin.listTopics()
  const topics = new Map(listed.map((topic) => [topic.name, topic]))
  const entries = query.sourceTopics.length > 1 ? await savedEntries(own, listed, signal) : []
  const definitions = entries.map(({ definition }) => definition)
  return { topics, writers: writersOf(definitions, topics, (id) => isStored(own, id, signal)) }
}

/** Resolves after the signal. Errors: whatever has stopped the query. */
export async function runQuery(given: Env, { query, author }: StoredQuery, options: RunOptions): Promise<void> {
  const env = { ...given, recordBytesMax: nodeRecordBytesMax }
  const { login, streams, signal, onReport } = options
  const { bootstrap, security } = login
  const client = new ClientCore(env, { bootstrap, clientId }, unobserved, security)
  const own: QuerySession = { env, client, admin: client.impatientAdmin(), say: () => {} }
  const store = new LazyStore(env, { ...login, topic: options.schemasTopic })
  const caller = security && new AuthorLookup(own, login, author)
  const ended = new AbortController()
  try {
    const mount = new RegistryMount(env, { store, caller, version: "", isAlone: true })
    const registry = new QueryRegistry(own, new Serde(clientOf(mount)))
    const topology = await topologyOf(query, registry, await surroundingsOf(own, query, signal))
    const { applicationId, from } = query
    const plan = topology.plan(applicationId)
    checkTopics(plan, query)
    const inputs = plan.subtopologies.flatMap(inputTopicsOf)
    const startMs = env.clock.monotonicMs()
    const isAssigned = (): boolean => app.tasks.length > 0 || env.clock.monotonicMs() - startMs > assignmentMsMax
    const report = (): void => onReport({ isRunning: app.state === "running" && isAssigned(), inputs })
    const onError = errorPolicy(env, query, streams.deadLetterTopic)
    const app: StreamsCore = new StreamsCore(
      env,
      topology,
      {
        ...streams,
        bootstrap,
        group: applicationId,
        from,
        onError,
        processingGuarantee: "exactly_once",
        onStateChange: report,
      },
      options.loadLmdb,
      { security },
    )
    const keepReporting = async (): Promise<void> => {
      for (; !ended.signal.aborted; await pause(env.timers, reportIntervalMs, ended.signal)) report()
    }
    await Promise.race([app.run({ signal }).catch(throwWithRemedy), keepReporting()])
  } finally {
    ended.abort()
    caller?.close()
    await Promise.all([store.close(), client.close()])
  }
}
