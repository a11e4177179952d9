/** Runs a case in the test driver, and returns where the answers differ from those of Java. */
import { isDeepStrictEqual } from "node:util"
import type { ConsumerRecord } from "../../src/client/index.js"
import * as streams from "../../src/streams/index.js"
import type { GoldenCase, InternalTopicContent, Shown } from "./cases.js"
import { type AnyTopic, CaseTopology } from "./topologies.js"

export interface RunOptions {
  /** Restores all tasks from their changelogs and commits after each input. */
  readonly restarts?: boolean
  readonly isAsynchronous?: boolean
  /** `onError` skips the records that Java drops unasked: those without a key, and rows without a group. */
  readonly skipsMissingKeys?: boolean
}

export interface Difference {
  readonly part: string
  readonly java: unknown
  readonly ottla: unknown
}

const keyShown = (key: unknown): Shown => (typeof key === "object" && key !== null ? key : { key })

function headersShown({ headers }: Pick<ConsumerRecord, "headers">, encoding: BufferEncoding): Pick<Shown, "headers"> {
  if (headers.length === 0) return {}
  return { headers: Object.fromEntries(headers.map(({ key, value }) => [key, value?.toString(encoding) ?? null])) }
}

/** Leaves out what differs between the languages, and the order of different windows, which is not defined. */
function comparable(records: readonly Shown[]): Shown[] {
  const without = /^__streams\.errors\.(exception|stacktrace|operator)$/
  const cleaned = records.map((record) => {
    if (record.error !== undefined) return { error: "stopped" }
    if (record.headers === undefined) return record
    return {
      ...record,
      headers: Object.fromEntries(Object.entries(record.headers).filter(([name]) => !without.test(name))),
    }
  })
  const windowOf = ({ topic, key, start, end }: Shown): string => JSON.stringify([topic, key, start, end])
  if (!cleaned.every((record) => "start" in record)) return cleaned
  return cleaned.toSorted((one, other) => windowOf(one).localeCompare(windowOf(other), "en"))
}

const missingKey = /^(it has no key|the function of groupBy has returned no (key|value))\./

function driverOf({ config = {} }: GoldenCase, { topology }: CaseTopology, options: RunOptions): streams.TestDriver {
  return streams.testTopology(topology, {
    cacheBytes: config.cache,
    deadLetterTopic: config.deadLetters,
    onError: ({ kind, error }) => {
      if (options.skipsMissingKeys && missingKey.test((error as Error).message)) return "skip"
      if ((kind === "process" ? config.onError : kind === "decode" ? config.onUnreadable : undefined) !== "continue")
        return "stop"
      return config.deadLetters === undefined ? "skip" : "deadLetter"
    },
  })
}

const bytesOf = (text: unknown): unknown => (typeof text === "string" ? Buffer.from(text) : text)

async function outputsOf(
  golden: GoldenCase,
  built: CaseTopology,
  driver: streams.TestDriver,
  { restarts }: RunOptions,
): Promise<Shown[][]> {
  const sinks = [...built.outputs.values()]
  const { deadLetters } = golden.config ?? {}
  if (deadLetters !== undefined)
    sinks.push(streams.topic(deadLetters, { key: streams.string, value: lenientText }) as AnyTopic)
  sinks.sort((one, other) => (one.name < other.name ? -1 : 1))
  const outputs: Shown[][] = []
  for (const { advance, topic = "", key, value, valueHex, timestamp, headers = {} } of golden.inputs) {
    const bytes =
      valueHex !== undefined
        ? Buffer.from(valueHex, "hex")
        : typeof value === "number"
          ? await streams.long.encode(value)
          : bytesOf(value)
    const raw = streams.topic(topic, { key: streams.bytes, value: streams.bytes }) as AnyTopic
    const sent =
      advance === undefined
        ? driver.send(raw, { key: bytesOf(key), value: bytes, timestamp: timestamp!, headers })
        : driver.advance(advance)
    const error = await sent.then(
      () => undefined,
      (thrown: unknown) => (thrown instanceof streams.StreamsError ? thrown.message : Promise.reject(thrown)),
    )
    const came: Shown[] = []
    for (const sink of sinks)
      for (const record of await driver.read(sink))
        came.push({
          topic: sink.name,
          ...keyShown(record.key),
          value: record.value,
          timestamp: record.timestamp,
          ...headersShown(record, "utf8"),
        })
    outputs.push(came)
    if (error !== undefined) return [...outputs.slice(0, -1), [...came, { error }]]
    if (restarts) await driver.restart()
  }
  return outputs
}

const lenientText: streams.Codec<string> = { encode: (text) => text, decode: (bytes) => bytes.toString("utf8") }

const isFinal = ({ topology }: GoldenCase): boolean =>
  topology.some(({ emit, kind }) => emit === "close" && kind !== "session")

/** Java shows a timestamp only for some kinds of stores. It lists windows by key, except those for final results. */
function listed(entries: Iterable<streams.StoreEntry<unknown, unknown>>, java: unknown, isByKey = false): Shown[] {
  const hasTimes = Array.isArray(java) && java.some((entry) => "timestamp" in entry)
  const shown = [...entries].map(
    ({ key, value, timestamp }): Shown => ({ ...keyShown(key), value, ...(hasTimes && { timestamp }) }),
  )
  return isByKey
    ? shown.sort((one, other) => Buffer.compare(Buffer.from(String(one.key)), Buffer.from(String(other.key))))
    : shown
}

function answerOf(
  golden: GoldenCase,
  driver: streams.TestDriver,
  query: NonNullable<GoldenCase["queries"]>[number],
): unknown {
  const store = driver.store(query.store)
  const [first, second, third] = (query.with ?? []).map((each) => each ?? undefined) as [string, number, number]
  const { call, answer } = query
  if (call === "fetchAll") return listed(store.fetchAll({ from: Number(first), to: second }), answer, !isFinal(golden))
  if (/fetch|findSessions/i.test(call))
    return listed(store.fetch(first, { from: second, to: third, reverse: call === "backwardFetch" }), answer)
  if (call === "prefixScan") return listed(store.range({ prefix: first }), answer)
  if (call !== "get")
    return listed(store.range({ from: first, to: second, reverse: call.startsWith("reverse") }), answer)
  const entry = store.entry(first, second)
  if (golden.topology.some((step) => step.store === query.store && step.versioned !== undefined))
    return entry === undefined ? null : { value: entry.value, timestamp: entry.timestamp }
  return entry === undefined ? { key: first, value: null } : listed([entry], [answer])[0]
}

/**
 * Leaves out what a restore does not use: for buffers the timestamps and the order of different keys, for versioned
 * stores the refused and the repeated writes, and for the sides of joins the records without a value and the sequence
 * numbers.
 */
function storedPart({ settings, records }: InternalTopicContent, isBuffer: boolean): InternalTopicContent {
  if (isBuffer) {
    const sorted = records.toSorted((one, other) => String(one.key).localeCompare(String(other.key), "en"))
    return { settings, records: sorted.map((record) => ({ ...record, timestamp: null })) }
  }
  if ("min.compaction.lag.ms" in settings) {
    const historyMs = Number(settings["min.compaction.lag.ms"]) - 86_400_000
    const changes = records.filter((record, at) => {
      const earlier = records.slice(0, at).filter(({ key }) => key === record.key)
      const replaced = earlier.findLast(({ timestamp }) => timestamp === record.timestamp)
      return replaced?.value !== record.value
    })
    let time = 0
    return {
      settings,
      records: changes.filter(({ timestamp }) => timestamp! >= (time = Math.max(time, timestamp!)) - historyMs),
    }
  }
  if (settings["cleanup.policy"] !== "delete" || settings["retention.ms"] === "-1") return { settings, records }
  const stored = records.filter(({ value }) => value !== null)
  return { settings, records: stored.map((record) => ({ ...record, key: String(record.key).slice(0, -8) })) }
}

/**
 * Without a cache, Java sends the first aggregate as the old value of a new window. Ottla sends none, as Java with a
 * cache.
 */
function sendsOldWindows({ topology }: GoldenCase): boolean {
  const later = topology.slice(topology.findIndex(({ op }) => op === "window"))
  return later[0]?.op === "window" && later.some(({ op }) => op === "suppress" || op === "groupBy")
}

/** Topics whose names Java has numbered are paired by their content. */
async function internalDifferences(
  { internal = {} }: GoldenCase,
  built: CaseTopology,
  driver: streams.TestDriver,
): Promise<Difference[]> {
  const own = new Map<string, InternalTopicContent>()
  for (const { changelogTopics, repartitionSourceTopics } of built.topology.plan("app").subtopologies)
    for (const { name, configs } of [...changelogTopics, ...repartitionSourceTopics]) {
      const records = (await driver.read(name)).map((record) => ({
        key: record.key?.toString("hex") ?? null,
        value: record.value?.toString("hex") ?? null,
        timestamp: record.timestamp,
        ...headersShown(record, "hex"),
      }))
      own.set(name, { settings: configs, records })
    }
  const isSame = (java: InternalTopicContent, other: InternalTopicContent): boolean => {
    const isBuffer = java.records.some(({ timestamp }) => timestamp === null)
    return isDeepStrictEqual(storedPart(java, isBuffer), storedPart(other, isBuffer))
  }
  const missing: Record<string, InternalTopicContent> = {}
  for (const [name, java] of Object.entries(internal)) {
    const candidates = /\d{10}/.test(name) ? [...own.keys()].filter((each) => !(each in internal)) : [name]
    const partner = candidates.find((each) => own.has(each) && isSame(java, own.get(each)!))
    if (partner === undefined) missing[name] = java
    else own.delete(partner)
  }
  return Object.keys(missing).length + own.size === 0
    ? []
    : [{ part: "internal", java: missing, ottla: Object.fromEntries(own) }]
}

/** `part` is "refused", "output N", "query N", "store NAME" or "internal". */
export async function runCase(golden: GoldenCase, options: RunOptions = {}): Promise<Difference[]> {
  let built: CaseTopology
  let driver: streams.TestDriver
  try {
    built = new CaseTopology(golden.topology, options.isAsynchronous === true)
    driver = driverOf(golden, built, options)
  } catch (error) {
    if (!(error instanceof streams.TopologyError)) throw error
    return golden.refused === undefined ? [{ part: "refused", java: undefined, ottla: error.message }] : []
  }
  if (golden.refused !== undefined) return [{ part: "refused", java: golden.refused, ottla: undefined }]

  const parts: Difference[] = []
  const outputs = await outputsOf(golden, built, driver, options)
  for (let index = 0; index < Math.max(outputs.length, golden.outputs?.length ?? 0); index++)
    parts.push({
      part: `output ${index}`,
      java: comparable(golden.outputs?.[index] ?? []),
      ottla: comparable(outputs[index] ?? []),
    })
  for (const [index, query] of (golden.queries ?? []).entries())
    parts.push({ part: `query ${index}`, java: query.answer, ottla: answerOf(golden, driver, query) })
  for (const [name, java] of Object.entries(golden.stores ?? {})) {
    const { kind } =
      built.topology
        .plan("app")
        .subtopologies.flatMap(({ stores }) => stores)
        .find((store) => store.name === name)?.spec ?? {}
    const hasWindows = kind === "window" || kind === "session"
    const store = driver.store(name)
    parts.push({
      part: `store ${name}`,
      java,
      ottla: listed(hasWindows ? store.fetchAll() : store.range(), java, hasWindows && !isFinal(golden)),
    })
  }
  const differences = parts.filter(({ java, ottla }) => !isDeepStrictEqual(java, ottla))
  const hasStopped = outputs.at(-1)?.at(-1)?.error !== undefined
  // Ottla does not optimize topologies.
  if (hasStopped || golden.config?.optimize || sendsOldWindows(golden)) return differences
  return [...differences, ...(await internalDifferences(golden, built, driver))]
}
