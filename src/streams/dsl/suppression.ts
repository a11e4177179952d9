/** Adds the node that delays the updates of a table. */
import type { Duration } from "../../client/options/duration.js"
import { TopologyError } from "../errors.js"
import { stored } from "../formats/stored-codec.js"
import { type Suppression, suppress, suppressedLookup } from "../operators/suppress.js"
import { bufferSpec } from "../stores/buffer-store.js"
import { pathOf } from "./flow.js"
import {
  checkOptions,
  milliseconds,
  type Named,
  oneOf,
  type StorageOptions,
  storageOptionNames,
  wholeNumber,
} from "./options.js"
import { storeSettings, type TableNode } from "./table-node.js"

export interface SuppressOptions extends Named, StorageOptions {
  /** Default: no limit but that of the state. */
  readonly maxRecords?: number | undefined
  /** With more than `maxRecords`: send the oldest update early, or stop. Default: "emit"; until "close" only "stop". */
  readonly whenFull?: "emit" | "stop" | undefined
}

export function suppressed(table: TableNode, until: "close" | Duration, options: SuppressOptions): TableNode {
  checkOptions("suppress", options, ["name", "maxRecords", "whenFull", ...storageOptionNames])
  const name = options.name ?? pathOf(table.path, "suppress")
  const isUntilClose = until === "close"
  if (isUntilClose && table.closesAfterMs === undefined)
    throw new TopologyError(`${name} waits until windows close, but the table ${table.path} has no windows that close`)
  if (table.isVersioned)
    throw new TopologyError(`${name} cannot delay the updates of the versioned table ${table.path}`)
  const key = stored(name, undefined, table.key)
  const value = stored(name, undefined, table.value)
  const suppression: Suppression = {
    store: bufferSpec(storeSettings(`${name}-store`, options), key, value),
    keys: key.binary,
    values: value.binary,
    isUntilClose,
    waitMs: isUntilClose ? table.closesAfterMs! : milliseconds("until", until),
    recordsMax:
      options.maxRecords === undefined ? Number.POSITIVE_INFINITY : wholeNumber("maxRecords", options.maxRecords, 0),
    whenFull: oneOf(
      "whenFull",
      options.whenFull ?? (isUntilClose ? "stop" : "emit"),
      isUntilClose ? ["stop"] : ["emit", "stop"],
    ),
  }
  table.sendOld(true)
  const { store } = suppression
  return {
    ...table,
    node: table.graph.add({
      name,
      kind: "suppress",
      parents: [table.node],
      isFinal: isUntilClose,
      stores: () => [store],
      create: (step) => suppress(step, suppression),
    }),
    path: name,
    store: undefined,
    sendOld: () => true,
    view: () => {
      const view = table.view()
      return { stores: [store, ...view.stores], open: (step) => suppressedLookup(step, suppression, view.open(step)) }
    },
  }
}
