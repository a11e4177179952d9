/** Runs a push or a pull query with the caller's connection, or on the rows of the service's store. */
import type { Position } from "../../client/admin/positions.js"
import type { ConsumerRecord } from "../../client/record.js"
import { ClientError } from "../../client/errors.js"
import { aggregateFunctions } from "../../streams/sql/aggregates.js"
import { LocalQuery } from "../../streams/sql/local-query.js"
import type { ShownQuery, SqlRow } from "../../streams/sql/queries.js"
import type { SchemaAccess } from "../../streams/sql/sources.js"
import type { Expression, Select } from "../../streams/sql/syntax.js"
import { typeText } from "../../streams/sql/types.js"
import { DropNotes } from "./drop-notes.js"
import { joinedRecords } from "./joined-reader.js"
import { type Batch, mergedRecords, passTransactions } from "./merged-reader.js"
import { pullKeys } from "./pull-keys.js"
import type { Run } from "./run.js"
import { startOf } from "./settings.js"
import { expressionsOf, timeLimit } from "./time-limit.js"
import { applicationIdOf, writersOf } from "./writers.js"

type Stored = AsyncIterable<readonly ConsumerRecord[]>

async function* topicRecords(run: Run, { sources, select }: ShownQuery, local: LocalQuery): AsyncGenerator<Batch> {
  const { session } = run
  const { timeOf } = local
  const { signal, from = { kind: select.emit ? startOf(run.settings) : "earliest" } } = run.options
  // A join needs all rows of a table.
  const tablesFrom: Position = sources.length > 1 ? { kind: "earliest" } : from
  const tables = new Map(sources.filter(({ isTable }) => isTable).map(({ topic }) => [topic, tablesFrom]))
  const streams = new Map(sources.filter(({ topic }) => !tables.has(topic)).map(({ topic }) => [topic, from]))
  if (select.emit !== undefined && tables.size > 0 && streams.size > 0) {
    const isExpected = async (id: string): Promise<boolean> =>
      run.started.has(id) ||
      ((await run.options.queries?.()?.list()) ?? []).some(
        ({ query, state }) => query.applicationId === id && state !== "ERROR",
      )
    const writers = writersOf(run.definitions.values(), run.topics, isExpected)
    return yield* joinedRecords(session, { streams, tables, writers }, signal, local)
  }
  // The key of a table can be in two partitions, and its last record counts.
  if (select.emit !== undefined)
    return yield* mergedRecords(
      session,
      new Map([...tables, ...streams]),
      tables.size === 0 ? "follow" : "followInOrder",
      signal,
      timeOf,
    )
  // In a pull query, a stream meets the present rows of a table.
  if (tables.size > 0)
    for await (const batch of mergedRecords(session, tables, "all", signal, timeOf))
      yield { ...batch, isAtEnd: batch.isAtEnd && streams.size === 0 }
  if (streams.size > 0) yield* mergedRecords(session, streams, "all", signal, timeOf)
}

async function* topicRows(run: Run, query: ShownQuery, local: LocalQuery): AsyncGenerator<SqlRow[]> {
  const { say } = run.session
  const drops = new DropNotes(say)
  let notes: readonly string[] = []
  for await (const { records, isAtEnd } of topicRecords(run, query, local)) {
    try {
      yield await local.process(records)
    } catch (error) {
      const earlier = local.takeRows()
      if (earlier.length > 0 && (error as ClientError).code === "RECORD_FAILED") yield earlier
      throw error
    }
    if (notes.length === 0 && (isAtEnd || local.isComplete)) {
      notes = query.missingFields()
      for (const note of notes) say(`note: ${note}`)
    }
    if (local.isComplete) break
    if (isAtEnd && query.select.emit !== undefined) drops.sayNew(local.dropped)
  }
  yield local.finish()
  drops.sayTotals(local.dropped)
}

const hasAggregate = (expression: Expression): boolean =>
  (expression.kind === "call" && aggregateFunctions.has(expression.name)) || expression.args.some(hasAggregate)

/** A store has each key once. So without an aggregate, the rows of each batch are final and need no memory. */
async function* storedRows(
  { items, groupBy, having, limit }: Select,
  stored: Stored,
  open: () => LocalQuery,
  drops: DropNotes,
): AsyncGenerator<SqlRow[]> {
  if (groupBy.length > 0 || having || items.some((item) => "expression" in item && hasAggregate(item.expression))) {
    const local = open()
    for await (const records of stored) yield await local.process(records)
    yield local.finish()
    return drops.sayTotals(local.dropped)
  }
  let left = Number(limit?.text ?? Number.POSITIVE_INFINITY)
  for await (const records of stored) {
    const local = open()
    const rows = [...(await local.process(records)), ...local.finish()].slice(0, left)
    yield rows
    left -= rows.length
    if (left === 0) return
  }
  yield []
}

async function storeOf(
  { options, session, source }: Run,
  { select, sources }: ShownQuery,
): Promise<Stored | undefined> {
  const table = sources[0]!
  if (select.emit || sources.length > 1 || !table.isTable || table.query === undefined) return undefined
  const { signal } = options
  const reading = { signal, say: session.say, passTransactions: () => passTransactions(session, table.topic, signal) }
  return options.queries?.()?.read(table, pullKeys(table.key, select.where), reading, source?.topic)
}

function withoutGroups(error: unknown): [] {
  if (error instanceof ClientError) return []
  throw error
}

/** A caller who may not see the group of a command gets no note. */
async function noteStopped(run: Run, { sources }: ShownQuery): Promise<void> {
  const { options, session, topics, definitions } = run
  const results = sources.filter(({ query }) => query !== undefined)
  if (results.length === 0) return
  if (run.source !== undefined) await run.loadAll()
  const listed = await options.queries?.()?.list()
  const groups = listed ? [] : await session.admin.listGroups().catch(withoutGroups)
  for (const result of results) {
    const id = applicationIdOf(result, topics.get(result.topic)!.topicId)
    const writer = listed?.find(({ query, state }) => query.applicationId === id && state !== "ERROR")
    for (const { name } of writer?.query.definitions ?? []) {
      const source = definitions.get(name)
      if (source?.query !== undefined && !results.some((each) => each.name === name)) results.push(source)
    }
    const isStopped = listed
      ? writer === undefined
      : groups.some(({ groupId, state }) => groupId === id && /^empty$/i.test(state))
    const where = listed ? " in the service" : ""
    if (isStopped)
      session.say(`note: the query that writes ${result.name} does not run${where}, so its rows can be old`)
  }
}

export async function select(run: Run, query: ShownQuery, access: SchemaAccess): Promise<void> {
  const { env, emit, signal, memoryBytesMax } = run.options
  const isPull = query.select.emit === undefined
  const spill = run.options.application ? undefined : (rows: SqlRow[]): Promise<void> => emit({ type: "rows", rows })
  const limited = timeLimit(run.options, expressionsOf(query.select))
  const open = (): LocalQuery =>
    new LocalQuery(env, query, { onError: run.onError, access, memoryBytesMax, spill, limited })
  const stored = await storeOf(run, query)
  const columns = query.columns.map(({ name, type }) => ({ name, type: typeText(type) }))
  let hasBegun = false
  const all = stored
    ? storedRows(query.select, stored, open, new DropNotes(run.session.say))
    : topicRows(run, query, open())
  for await (const rows of all) {
    // A part of the records would give a wrong answer.
    if (signal.aborted && isPull) throw new ClientError("ABORTED", "the query was stopped before its end", false)
    // The positions are now fixed, so a caller that has the columns misses no record that it sends.
    if (!hasBegun) await emit({ type: "columns", columns })
    hasBegun = true
    if (rows.length > 0) await emit({ type: "rows", rows })
  }
  await emit({ type: "end" })
  if (isPull && stored === undefined) await noteStopped(run, query)
}
