/** Defines the stores of processors. */
import type { Codec } from "../../client/typed/codecs.js"
import type { Duration } from "../../client/options/duration.js"
import { stored } from "../formats/stored-codec.js"
import type { StoreSpec } from "../plan/graph.js"
import type { KeyValueStore } from "../stores/key-value-store.js"
import type { AnyCodec } from "../stores/store-codec.js"
import {
  type SessionStore,
  sessionSpec,
  type WindowSettings,
  type WindowStore,
  windowSpec,
} from "../stores/window-store.js"
import { checkOptions, milliseconds, type StorageOptions, storageOptionNames } from "./options.js"
import { type AnyTableOptions, storeSettings, tableSpec } from "./table-node.js"

/** Without codecs, a store takes strings, numbers, plain objects, arrays, Date, BigInt, Map, Set and bytes. */
export interface StoreOptions<K, V> extends StorageOptions {
  readonly key?: Codec<K> | undefined
  readonly value?: Codec<V> | undefined
}

const optionNames = ["key", "value", ...storageOptionNames]

/** With `versioned`, it keeps earlier values for this time. */
export function keyValueStore<K, V>(
  name: string,
  options: StoreOptions<K, V> & { readonly versioned?: Duration } = {},
): StoreSpec<KeyValueStore<K, V>> {
  checkOptions("keyValueStore", options, [...optionNames, "versioned"])
  const spec: StoreSpec = tableSpec(name, options as AnyTableOptions, { key: undefined, value: undefined })
  return spec as StoreSpec<KeyValueStore<K, V>>
}

const windowSettings = <K, V>(
  name: string,
  options: StoreOptions<K, V> & { readonly retention: Duration },
): WindowSettings => ({
  ...storeSettings(name, options),
  key: stored(name, options.key as AnyCodec | undefined, undefined),
  value: stored(name, options.value as AnyCodec | undefined, undefined),
  retentionMs: milliseconds("retention", options.retention, 1),
})

/** A window is removed when another one starts `retention` later. */
export function windowStore<K, V>(
  name: string,
  options: StoreOptions<K, V> & { readonly size: Duration; readonly retention: Duration },
): StoreSpec<WindowStore<K, V>> {
  checkOptions("windowStore", options, [...optionNames, "size", "retention"])
  const spec: StoreSpec = windowSpec(windowSettings(name, options), milliseconds("size", options.size), false)
  return spec as StoreSpec<WindowStore<K, V>>
}

/** A session is removed when another one ends `retention` later. */
export function sessionStore<K, V>(
  name: string,
  options: StoreOptions<K, V> & { readonly retention: Duration },
): StoreSpec<SessionStore<K, V>> {
  checkOptions("sessionStore", options, [...optionNames, "retention"])
  const spec: StoreSpec = sessionSpec(windowSettings(name, options))
  return spec as StoreSpec<SessionStore<K, V>>
}
