/**
 * Adapts stream applications and the three kinds of SQL query.
 *
 * A join reads all so far too: it has the topic as its table, and gets one new record of its stream for each key.
 */
import { json, string } from "../../../src/client/typed/codecs.js"
import { topic as typedTopic } from "../../../src/client/typed/topic.js"
import type { Broker } from "../../../src/programs/testing/broker.js"
import type { QueryEvent } from "../../../src/services/query/contract.js"
import { type Topology, topology } from "../../../src/streams/dsl/topology.js"
import { StreamsCore } from "../../../src/streams/runtime/core.js"
import { loggerOf } from "./client-readers.js"
import { OwnGateway } from "./gateway.js"
import {
  bothStarts,
  eventsOf,
  type FiniteReader,
  group,
  idOf,
  type Program,
  type Reader,
  type Result,
  type Running,
  topic,
  without,
} from "./reader.js"

const typed = (name: string) => typedTopic(name, { key: string, value: json<{ id: number | null }>() })

async function startApplication(program: Program, built: Topology): Promise<Running> {
  const { env, bootstrap, from } = program
  const ended = Promise.withResolvers<never>()
  const app: StreamsCore = new StreamsCore(env, built, {
    ...{ group, bootstrap, from, logger: loggerOf(program) },
    onStateChange: (state) => state === "failed" && ended.reject(app.error),
  })
  program.watch(ended.promise)
  await app.start()
  return { stop: () => app.close() }
}

const declaration = (kind: "STREAM" | "TABLE", name: string, source = topic): string =>
  `CREATE ${kind} IF NOT EXISTS ${name} (k STRING ${kind === "TABLE" ? "PRIMARY " : ""}KEY, id INT)
   WITH (KAFKA_TOPIC = '${source}', VALUE_FORMAT = 'JSON');`

const startOf = ({ from }: Program): string => `SET 'auto.offset.reset' = '${from}';`

const idsIn = (event: QueryEvent): number[] =>
  event.type === "rows" ? event.rows.map(({ values }) => Number(values.ID)) : []

const idsOf = async (events: AsyncIterable<QueryEvent>): Promise<number[]> =>
  (await Array.fromAsync(events)).flatMap(idsIn)

/** Resolves when the query has sent its columns, and passes its rows on. */
function startPushQuery(program: Program, sql: string, take: (id: number) => void): Promise<Running> {
  const [gateway, started] = [new OwnGateway(program), Promise.withResolvers<Running>()]
  const read = async (): Promise<void> => {
    for await (const event of gateway.sql(sql)) {
      if (event.type === "columns") started.resolve({ stop: () => gateway.close() })
      idsIn(event).forEach(take)
    }
  }
  program.watch(read())
  return started.promise
}

async function startSavedQuery(program: Program, sql: string): Promise<Running> {
  const gateway = new OwnGateway(program, true)
  if (!program.stored.isDeclared) await idsOf(gateway.sql(sql))
  program.stored.isDeclared = true
  return { stop: () => gateway.close() }
}

const pullQuery =
  (kind: "STREAM" | "TABLE"): FiniteReader["open"] =>
  async (program) => {
    const gateway = new OwnGateway(program)
    return async () => ({ ids: await idsOf(gateway.sql(`${declaration(kind, "s")} SELECT id FROM s`)) })
  }

/** `start` joins the stream `probes` with the table, and gives the id of each row to `take`, or 0 without a row. */
const join = (start: (program: Program, broker: Broker, take: (id: number) => void) => Promise<unknown>): Reader => ({
  events: eventsOf.table,
  starts: ["earliest"],
  partitionsMax: 1,
  isKeyed: true,
  async open(program, broker) {
    await broker.createTopics({ probes: 1, out: 1 })
    let take = (_id: number): void => {}
    await start(program, broker, (id) => take(id))
    return async (_, keys): Promise<Result> => {
      const [ids, done] = [[] as number[], Promise.withResolvers<void>()]
      take = (id) => ids.push(id) > keys.length && done.resolve()
      await using client = broker.client({ logger: {} })
      // No row has the key 0. With it there is a result even if the table is empty.
      await client.producer().sendAll([0, ...keys].map((key) => ({ topic: "probes", key: `${key}`, value: "{}" })))
      await done.promise
      return { ids: ids.filter((id) => id !== 0) }
    }
  },
})

async function readResults(broker: Broker, take: (id: number) => void): Promise<void> {
  for await (const { value } of broker.client({ logger: {} }).consumer({ topics: ["out"], from: "earliest" }))
    take(idOf(String(value).toLowerCase()) ?? 0)
}

const joinSources = `${declaration("TABLE", "s")} ${declaration("STREAM", "p", "probes")}`
const joinSelect = "SELECT p.k, s.id AS id FROM p LEFT JOIN s ON p.k = s.k"

export const streamReaders: Readonly<Record<string, Reader>> = {
  "stream application": {
    events: without(eventsOf.group, "wipe"),
    starts: bothStarts,
    hasGroup: true,
    isExact: true,
    output: "out",
    start(program) {
      const built = topology()
      built.stream(typed(topic)).to(typed("out"))
      return startApplication(program, built)
    },
  },
  "saved query": {
    // It stops for good when its topic is another one.
    events: without(eventsOf.withPosition, "wipe", "recreate"),
    starts: bothStarts,
    hasGroup: true,
    isExact: true,
    output: "out",
    start: (program) =>
      startSavedQuery(
        program,
        `${declaration("STREAM", "s")} ${startOf(program)} CREATE STREAM o WITH (KAFKA_TOPIC = 'out') AS SELECT * FROM s`,
      ),
  },
  "push query": {
    events: eventsOf.oneProcess,
    starts: bothStarts,
    start: (program) =>
      startPushQuery(
        program,
        `${declaration("STREAM", "s")} ${startOf(program)} SELECT id FROM s EMIT CHANGES`,
        program.take,
      ),
  },
  "pull query": { events: eventsOf.finite, starts: ["earliest"], open: pullQuery("STREAM") },
  "pull query of a table": {
    events: eventsOf.table,
    starts: ["earliest"],
    partitionsMax: 1,
    isKeyed: true,
    open: pullQuery("TABLE"),
  },
  "join of a stream application": join((program, broker, take) => {
    const built = topology()
    const rows = built.table(typed(topic), { versioned: "1h" })
    built
      .stream(typed("probes"))
      .leftJoin(rows, (_, row) => ({ id: row?.id ?? null }))
      .to(typed("out"))
    program.watch(readResults(broker, take))
    return startApplication(program, built)
  }),
  "join of a saved query": join((program, broker, take) => {
    program.watch(readResults(broker, take))
    return startSavedQuery(program, `${joinSources} CREATE STREAM o WITH (KAFKA_TOPIC = 'out') AS ${joinSelect}`)
  }),
  "join of a push query": join((program, _, take) =>
    startPushQuery(program, `${joinSources} ${joinSelect} EMIT CHANGES`, take),
  ),
}
