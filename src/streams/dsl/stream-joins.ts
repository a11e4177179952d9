/** Adds the nodes that join two streams. */
import type { Duration } from "../../client/options/duration.js"
import { endOfTime } from "../codecs.js"
import { TopologyError } from "../errors.js"
import { type StoredCodec, stored } from "../formats/stored-codec.js"
import { joinFiniteStreams } from "../operators/finite-stream-join.js"
import { type Joiner, type Mapper, synchronous } from "../operators/functions.js"
import { type JoinSide, joinStreams } from "../operators/stream-stream-join.js"
import type { GraphNode } from "../plan/graph.js"
import { rawSpec } from "../stores/key-value-store.js"
import type { AnyCodec } from "../stores/store-codec.js"
import { joinSideSpec } from "../stores/window-store.js"
import { byKey, copartition, type Flow, pathOf, sameTopology } from "./flow.js"
import { checkOptions, milliseconds, type Named, type StorageOptions, storageOptionNames } from "./options.js"
import type { JoinKind } from "./table-joins.js"
import { storeSettings } from "./table-node.js"
import { statedGraceMs } from "./windows.js"

/** Two records match if the right one is at most `before` earlier and at most `after` later than the left one. */
export type JoinWindow = ({ readonly within: Duration } | { readonly before: Duration; readonly after: Duration }) & {
  /** How long a record waits for late partners, in stream time. */
  readonly grace: Duration
}

export interface AnyJoinOptions extends Named, StorageOptions {
  readonly within?: Duration
  readonly before?: Duration
  readonly after?: Duration
  readonly grace?: Duration | undefined
  readonly row?: "current" | undefined
  readonly beforeFirstRow?: "first" | "none" | undefined
  readonly on?: Mapper
  readonly key?: AnyCodec | undefined
  readonly value?: AnyCodec | undefined
  readonly otherValue?: AnyCodec | undefined
}

export const sharedNames = ["name", "grace", "key", "value", ...storageOptionNames]

/** `end` is for finite streams, which need no `grace`: a node that sends one record after their last ones. */
export function joinWithStream(
  kind: JoinKind,
  leftFlow: Flow,
  rightFlow: Flow,
  joiner: Joiner,
  options: AnyJoinOptions,
  end?: GraphNode,
): Flow {
  checkOptions(kind, options, [...sharedNames, "within", "before", "after", "otherValue"])
  sameTopology(leftFlow, rightFlow)
  const { graph } = leftFlow
  const name = options.name ?? pathOf(leftFlow.path, kind, rightFlow.path)
  const { within, before = within, after = within } = options
  if (before === undefined || after === undefined)
    throw new TopologyError(`the join ${name} of two streams needs the option \`within\`, or \`before\` and \`after\``)
  const [beforeMs, afterMs] = [milliseconds("before", before), milliseconds("after", after)]
  const graceMs = end ? endOfTime : statedGraceMs(`the join ${name}`, options.grace)
  const [keepsLeft, keepsRight] = [kind !== "join", kind === "outerJoin"]
  // A side that is not repartitioned decides where a key belongs.
  const key = options.key ?? (leftFlow.isRekeyed ? (rightFlow.key ?? leftFlow.key) : (leftFlow.key ?? rightFlow.key))
  const left = byKey(leftFlow, `${name}-left`, { key, value: options.value, nullKeys: keepsLeft ? "pass" : "drop" })
  const right = byKey(rightFlow, `${name}-right`, {
    key,
    value: options.otherValue,
    nullKeys: keepsRight ? "pass" : "drop",
  })
  // Each side looks for the bytes of its keys in the other store.
  const keys = stored(name, undefined, key)
  const side = (store: string, value: StoredCodec, aheadMs: number, isKept: boolean): JoinSide => ({
    store: joinSideSpec({
      ...storeSettings(`${name}-${store}-join-store`, options),
      key: keys,
      value,
      retentionMs: Math.max(1, beforeMs + afterMs + graceMs),
    }),
    aheadMs,
    isKept,
  })
  const heldName = `${name}-${keepsRight ? "outer" : "left"}-shared-join-store`
  const join = {
    left: side(keepsRight ? "outer-this" : "this", stored(name, options.value, left.value), afterMs, keepsLeft),
    right: side(
      keepsLeft ? "outer-other" : "other",
      stored(name, options.otherValue, right.value),
      beforeMs,
      keepsRight,
    ),
    graceMs,
    held: keepsLeft && !end ? rawSpec(storeSettings(heldName, options)) : undefined,
    joiner: synchronous(name, joiner),
  }
  copartition(name, [left, right])
  const stores = [join.left.store, join.right.store, ...(join.held ? [join.held] : [])]
  const node = graph.add({
    name,
    kind,
    parents: [left.node, right.node, ...(end ? [end] : [])],
    stores: () => stores,
    create: (step) => (end ? joinFiniteStreams(step, join) : joinStreams(step, join)),
  })
  return { graph, node, path: name, key, value: undefined, isRekeyed: false }
}
