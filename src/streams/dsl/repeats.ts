/** Adds the nodes of `deduplicate` and `debounce`. */
import type { Duration } from "../../client/options/duration.js"
import { directCodec } from "../codecs.js"
import { stored } from "../formats/stored-codec.js"
import { synchronous } from "../operators/functions.js"
import { debounce, deduplicate } from "../operators/repeats.js"
import { bufferSpec } from "../stores/buffer-store.js"
import { unchanged } from "../stores/store-codec.js"
import { joinSideSpec } from "../stores/window-store.js"
import { byKey, type Flow, pathOf } from "./flow.js"
import {
  type Codecs,
  checkOptions,
  milliseconds,
  type Named,
  oneOf,
  type StorageOptions,
  storageOptionNames,
} from "./options.js"
import { storeSettings } from "./table-node.js"

export interface DeduplicateOptions<K, V> extends Named, StorageOptions {
  /** Returns the id of a record. A record whose id is null is always passed on. */
  readonly by?: ((value: V, key: K) => unknown) | undefined
}

export interface DebounceOptions<K, V> extends Named, StorageOptions, Codecs<K, V> {
  /** With "stream", only later records end the wait, so a replay has the same results. Default: "wall". */
  readonly clock?: "wall" | "stream" | undefined
}

export function deduplicated(from: Flow, within: Duration, options: DeduplicateOptions<unknown, unknown>): Flow {
  checkOptions("deduplicate", options, ["name", "by", ...storageOptionNames])
  const name = options.name ?? pathOf(from.path, "deduplicate")
  const withinMs = milliseconds("within", within)
  const flow = byKey(from, name, { nullKeys: "pass" })
  const raw = stored(name, directCodec(unchanged), undefined)
  const side = joinSideSpec({
    ...storeSettings(`${name}-store`, options),
    key: raw,
    value: raw,
    retentionMs: 2 * withinMs + 1,
  })
  const key = stored(name, undefined, flow.key)
  const store: typeof side = { ...side, parts: [{ part: "key", codec: key }] }
  const by = options.by && synchronous(name, options.by)
  const node = flow.graph.add({
    name,
    kind: "deduplicate",
    parents: [flow.node],
    stores: () => [store],
    create: (step) => deduplicate(step, step.task.store(store), key.binary, withinMs, by),
  })
  return { ...flow, node, path: options.name ?? flow.path }
}

export function debounced(from: Flow, wait: Duration, options: DebounceOptions<unknown, unknown>): Flow {
  checkOptions("debounce", options, ["name", "clock", "key", "value", ...storageOptionNames])
  const name = options.name ?? pathOf(from.path, "debounce")
  const waitMs = milliseconds("wait", wait, 1)
  const clock = oneOf("clock", options.clock ?? "wall", ["wall", "stream"])
  const flow = byKey(from, name, { key: options.key, value: options.value, nullKeys: "pass" })
  const key = stored(name, options.key, flow.key)
  const value = stored(name, options.value, flow.value)
  const settings = {
    store: bufferSpec(storeSettings(`${name}-store`, options), key, value),
    keys: key.binary,
    values: value.binary,
  }
  const node = flow.graph.add({
    name,
    kind: "debounce",
    parents: [flow.node],
    stores: () => [settings.store],
    create: (step) => debounce(step, settings, waitMs, clock),
  })
  return { ...flow, node, path: options.name ?? flow.path }
}
