/**
 * Counts the different values of a group exactly.
 *
 * Each record reads and writes the whole state of its group. So the state holds only a few values, and a larger set has
 * one entry for each value in a second store. Sessions merge and have no end that is known, so they have no such store.
 */
import { hash } from "node:crypto"
import type { StorageOptions } from "../dsl/options.js"
import { keyValueStore } from "../dsl/stores.js"
import { storeSettings } from "../dsl/table-node.js"
import type { Windows } from "../dsl/windows.js"
import { StreamsError } from "../errors.js"
import { stored } from "../formats/stored-codec.js"
import type { ProcessorContext } from "../operators/processor.js"
import type { StoreSpec } from "../plan/graph.js"
import { windowSpec } from "../stores/window-store.js"
import type { Aggregate, SetEntries } from "./aggregate.js"
import { identityOf } from "./comparisons.js"
import { Overflow } from "./numbers.js"
import { types } from "./types.js"
import type { Value } from "./values.js"
import { untilTheEnd } from "./windows.js"

const stateValuesMax = 32
const sessionValuesMax = 10_000
/** A longer value is replaced by this many characters of its SHA-256, which are 132 bits. */
const memberCharactersMax = 22

interface Small {
  readonly values: readonly string[]
}

/** All its entries have `time`. No other set with that time has its `id`. */
interface Large {
  readonly count: number
  readonly id: number
  readonly time: number
}

/** No JSON starts with "#". */
function memberOf(value: Value): string {
  const identity = identityOf(value)
  if (identity.length <= memberCharactersMax) return identity
  return `#${hash("sha256", identity, "base64url").slice(0, memberCharactersMax)}`
}

/** Errors: StreamsError for the state that this function had until 0.6. */
function checked<State extends Small | Large>(state: State): State {
  if (typeof state === "object" && !Array.isArray(state)) return state
  const remedy = "Write APPROX_COUNT_DISTINCT to continue it, or run `ottla streams reset` to count again"
  throw new StreamsError("UNREADABLE_STATE", `COUNT_DISTINCT has found the state of an estimate. ${remedy}`)
}

/** An entry is the count with its value. So a record that is repeated after a crash corrects an older state. */
function withMember(set: Large, member: string, entries: SetEntries): Large {
  const key = `${set.id}:${member}`
  const known = entries.get(key, set.time)
  if (known === undefined) entries.put(key, set.time, set.count + 1)
  return { ...set, count: Math.max(set.count, known ?? set.count + 1) }
}

const lastIdKey = ""

function large(values: readonly string[], entries: SetEntries): Large {
  const { time } = entries
  const id = (entries.get(lastIdKey, time) ?? 0) + 1
  entries.put(lastIdKey, time, id)
  return values.reduce<Large>((set, member) => withMember(set, member, entries), { count: 0, id, time })
}

/** One value beyond the limit marks it as incomplete. */
const small = (values: readonly string[]): Small => ({ values: values.slice(0, sessionValuesMax + 1) })

export const countDistinct: Aggregate<Small | Large> = {
  type: types.bigint,
  initial: { values: [] },
  needsEntries: true,
  add: (given, value, _, entries) => {
    const state = checked(given)
    if (value === null) return state
    const member = memberOf(value)
    if ("count" in state) return withMember(state, member, entries!)
    if (state.values.includes(member)) return state
    const values = [...state.values, member]
    return entries && values.length > stateValuesMax ? large(values, entries) : small(values)
  },
  merge: (one, other) => small([...new Set([one, other].flatMap((state) => (checked(state) as Small).values))]),
  result: (given) => {
    const state = checked(given)
    if ("count" in state) return state.count
    if (state.values.length <= sessionValuesMax) return state.values.length
    throw new Overflow(`a session has more than ${sessionValuesMax} different values. Use APPROX_COUNT_DISTINCT`)
  },
}

export interface EntryStore {
  readonly spec: StoreSpec
  /** For the record in work, which has this time. */
  open(context: ProcessorContext, time: number): SetEntries
}

/** Undefined: the windows are sessions. */
export function entryStore(
  name: string,
  windows: Windows | undefined,
  storage: StorageOptions,
): EntryStore | undefined {
  if (windows?.kind === "session") return undefined
  if (windows === undefined || windows.graceMs === untilTheEnd) {
    const spec = keyValueStore<string, number>(name, storage)
    const open: EntryStore["open"] = (context) => {
      const store = context.store(spec)
      return { time: 0, get: (key) => store.get(key), put: (key, _, count) => store.put(key, count) }
    }
    return { spec: spec as StoreSpec, open }
  }
  // The time of a set is within its window, so it outlasts that window in the store of the groups.
  const retentionMs = 2 * windows.sizeMs + windows.graceMs + 1
  const [key, value] = [stored(name, undefined, undefined), stored(name, undefined, undefined)]
  const spec = windowSpec({ ...storeSettings(name, storage), key, value, retentionMs }, 1, true)
  const open: EntryStore["open"] = (context, time) => {
    const store = context.store(spec)
    return {
      time,
      get: (key, start) => store.get({ key, start, end: start + 1 }) as number | undefined,
      put: (key, start, count) => store.put(key, count, start),
    }
  }
  return { spec, open }
}
