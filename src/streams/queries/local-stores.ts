/** Reads the stores of the tasks of one thread. A partition that cannot be read is an error, never a missing key. */
import { inputTopicsOf } from "../../core/assignment/streams-topology.js"
import { ClientError } from "../../client/errors.js"
import { partitionOfKey } from "../../core/base/murmur2.js"
import { bytesOf } from "../binary.js"
import type { Windowed } from "../codecs.js"
import { storedCodecOf } from "../formats/stored-codec.js"
import type { StorePlan, Subtopology } from "../plan/plan.js"
import type { LocalTask } from "../runtime/task-slot.js"
import type { StreamThread } from "../runtime/thread.js"
import type { ByteStore } from "../state/byte-store.js"
import { type ReaderOf, storeReader } from "../stores/queries.js"
import { binaryCodec } from "../stores/store-codec.js"

/** A query that cannot be answered now, or not here. */
export class QueryError extends ClientError {
  override name = "QueryError"
  constructor(code: "STORE_ELSEWHERE" | "STORE_NOT_READY" | "QUERY_FAILED", message: string) {
    super(code, message, code === "STORE_NOT_READY")
  }
}

/** `subtopology` is undefined for a global table, which counts as one partition. */
export interface FoundStore {
  readonly store: StorePlan
  readonly subtopology: Subtopology | undefined
}

export const hasWindows = ({ spec }: StorePlan): boolean => spec.kind === "window" || spec.kind === "session"

/** Undefined: not known yet. */
export function partitionCountOf(thread: StreamThread, { subtopology }: FoundStore): number | undefined {
  if (subtopology === undefined) return 1
  if (thread.tasks === undefined || thread.tasks.state === "starting") return undefined
  const counts = () => inputTopicsOf(subtopology).map((topic) => thread.topics.partitionCount(topic) ?? 0)
  if (counts().includes(0)) thread.topics.learn()
  return counts().includes(0) ? undefined : Math.max(...counts())
}

export const partitionByHash = ({ store }: FoundStore, key: unknown, count: number): number =>
  partitionOfKey(bytesOf(binaryCodec(store.spec.codecs!.key, store.name).encode(key)), count)

/**
 * Whether a key is in the partition of its hash. "usually": the producers of a source topic, or a function, choose the
 * partitions. "unknown": the keys of the store have other bytes than those of the topics, or a processor chooses them.
 */
export function followsHash({ store, subtopology }: FoundStore): "always" | "usually" | "unknown" {
  if (subtopology === undefined) return "always"
  const { nodes } = subtopology
  const topics = nodes.flatMap(({ source }) => source?.topics ?? [])
  const hasProcessor = nodes.some((node) => node.kind.startsWith("process") && node.stores?.().includes(store.spec))
  const { given, hasGivenBytes } = storedCodecOf(store.spec, "key")
  if (hasProcessor || !hasGivenBytes || topics.some(({ key }) => key !== given)) return "unknown"
  return topics.every(({ isInternal, hasPartitioner }) => isInternal && !hasPartitioner) ? "always" : "usually"
}

const tasksOf = (thread: StreamThread, { subtopology }: FoundStore): LocalTask[] =>
  thread.tasks?.all.filter((each) => each.subtopology === subtopology && each.role !== "leaving") ?? []

/** By partition. With `lagMax`, also copies that lack at most this number of changelog records. */
export function readablePartitions(thread: StreamThread, found: FoundStore, lagMax?: number): Map<number, ByteStore> {
  const { name, changelog } = found.store
  if (found.subtopology === undefined) {
    const isLoaded = () => thread.tasks?.hasGlobalTables === true
    return new Map(isLoaded() ? [[0, guarded(thread.parts!.local.globalBytes(name)!, name, isLoaded)]] : [])
  }
  const readable = new Map<number, ByteStore>()
  for (const slot of tasksOf(thread, found)) {
    const { task, state } = slot
    const isCopy = lagMax !== undefined && changelog !== undefined && (state.progress.lag ?? lagMax + 1) <= lagMax
    const isUnchanged = () => slot.task === task
    if (task !== undefined || isCopy) readable.set(slot.partition, guarded(state.bytes(name), name, isUnchanged))
  }
  return readable
}

/** A program can keep an iterator while the store is set back or closed. */
function guarded(bytes: ByteStore, name: string, isValid: () => boolean): ByteStore {
  const check = (): void => {
    if (!isValid()) throw new QueryError("STORE_NOT_READY", `the store ${name} has stopped during the query. Repeat it`)
  }
  return {
    ...readOnly,
    get(key) {
      check()
      return bytes.get(key)
    },
    *range(from, to, isReversed) {
      check()
      for (const entry of bytes.range(from, to, isReversed)) {
        yield entry
        check()
      }
    },
  }
}

const refuse = (): never => {
  throw new Error("a query cannot change a store")
}
export const readOnly: ByteStore = { get: () => undefined, range: () => [], put: refuse, delete: refuse }

/** The reader of `app.store`. Its calls throw QueryError. */
export function localReader(thread: StreamThread, found: FoundStore, state: () => string): ReaderOf<string> {
  const { store } = found
  const reader = storeReader(store, () => [...readablePartitions(thread, found).values()])
  const notReady = (what: string, why: string) =>
    new QueryError("STORE_NOT_READY", `${what} ${why}. Try again later, or use app.query, which waits`)
  const count = (): number => {
    const known = partitionCountOf(thread, found)
    if (known !== undefined && (state() === "running" || state() === "restoring")) return known
    throw notReady(`the store ${store.name}`, `cannot be read while the application is in the state ${state()}`)
  }
  const need = (partitions: readonly number[]): void => {
    const readable = readablePartitions(thread, found)
    const lacking = partitions.find((partition) => !readable.has(partition))
    if (lacking === undefined) return
    const what = `partition ${lacking} of the store ${store.name}`
    if (active().includes(lacking)) throw notReady(what, "is being restored")
    const owner = thread.parts?.group.owners.find((each) =>
      each.active.some((task) => task.subtopology === found.subtopology!.id && task.partition === lacking),
    )
    const where = owner === undefined ? "" : ` but in ${owner.endpoint.host}:${owner.endpoint.port}`
    throw new QueryError("STORE_ELSEWHERE", `${what} is not in this process${where}. Use app.query`)
  }
  const active = (): number[] =>
    found.subtopology === undefined
      ? [0]
      : tasksOf(thread, found).flatMap(({ role, partition }) => (role === "active" ? partition : []))
  const isAnywhere = followsHash(found) === "unknown"
  const needKey = (key: unknown): void =>
    need(isAnywhere ? [...Array(count()).keys()] : [partitionByHash(found, key, count())])
  const orMissing = <T>(result: T | undefined, key: unknown): T | undefined => {
    if (result === undefined) needKey(key)
    return result
  }
  const ofAllTasks = <T>(read: () => T): T => {
    count()
    need(active())
    return read()
  }
  return {
    get: (key: unknown) => orMissing(reader.get(key), hasWindows(store) ? (key as Windowed<unknown>).key : key),
    entry: (key, asOf) => orMissing(reader.entry(key, asOf), key),
    range: (range) => ofAllTasks(() => reader.range(range)),
    fetch: (key, range) => {
      const [first] = reader.fetch(key, range)
      orMissing(first, key)
      return reader.fetch(key, range)
    },
    fetchAll: (range) => ofAllTasks(() => reader.fetchAll(range)),
  }
}
