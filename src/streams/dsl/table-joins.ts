/** Adds the nodes that join two tables, by key or by foreign key. */
import { registryCodecs } from "../../client/typed/codec-origins.js"
import type { Binary } from "../binary.js"
import { type BinaryCodec, directCodec } from "../codecs.js"
import { defaultCodec } from "../default-codec.js"
import { TopologyError } from "../errors.js"
import { type StoredPart, stored } from "../formats/stored-codec.js"
import { type Answer, answer, type ForeignKeyJoin, resolve, subscribe } from "../operators/foreign-key-join.js"
import { type Joiner, type Mapper, synchronous } from "../operators/functions.js"
import { SelfJoinRows } from "../operators/self-join.js"
import { joinedLookup, joinTables, type TablesJoin } from "../operators/table-table-join.js"
import { TableWriter } from "../operators/table-writer.js"
import { type StoreSpec, sourcesOf, withUpstream } from "../plan/graph.js"
import { rawSpec } from "../stores/key-value-store.js"
import type { LoggedStore } from "../stores/logged-store.js"
import { type AnyCodec, isSynchronous, unchanged } from "../stores/store-codec.js"
import { copartition, pathOf, sameTopology, through } from "./flow.js"
import {
  type AnyTableOptions,
  isStoredBy,
  storeSettings,
  type TableNode,
  tableOfRecords,
  tableSpec,
  viewOf,
} from "./table-node.js"

export type JoinKind = "join" | "leftJoin" | "outerJoin"

/** The stores of the operators that are before both tables. */
function commonStores(left: TableNode, right: TableNode): Set<StoreSpec> {
  const beforeLeft = withUpstream([left.node])
  return new Set([...withUpstream([right.node])].flatMap((node) => (beforeLeft.has(node) && node.stores?.()) || []))
}

export function joinByKey(
  kind: JoinKind,
  left: TableNode,
  right: TableNode,
  joiner: Joiner,
  options: AnyTableOptions,
): TableNode {
  sameTopology(left, right)
  const { graph } = left
  const name = options.name ?? options.store ?? pathOf(left.path, kind, right.path)
  const join: TablesJoin = {
    keepsLeft: kind !== "join",
    keepsRight: kind === "outerJoin",
    joiner: synchronous(name, joiner),
  }
  if (join.keepsLeft) left.sendOld(true)
  if (join.keepsRight) right.sendOld(true)
  const views = [left.view(), right.view()] as const
  const inputStores = views.flatMap((view) => view.stores)
  const sharesStore = views[0].stores.some((store) => views[1].stores.includes(store))
  if (sharesStore) left.sendOld(true)
  const watched = [...commonStores(left, right)].filter((store) => inputStores.includes(store))
  const key = left.key ?? right.key
  const spec = isStoredBy(options) ? tableSpec(name, options, { key, value: undefined }) : undefined
  const output = { sendsOld: false }
  copartition(name, [left, right])
  const node = graph.add({
    name,
    kind,
    parents: [left.node, right.node],
    joinsTables: true,
    stores: () => [...inputStores, ...(spec ? [spec] : [])],
    create: (step) => {
      const writer = spec && new TableWriter(step, spec, output)
      const lookups = [views[0].open(step), views[1].open(step)] as const
      const selfJoin = watched.length > 0 ? new SelfJoinRows(...lookups) : undefined
      for (const store of watched) (step.task.store(store) as LoggedStore).watchers.push(selfJoin!)
      return joinTables(
        step,
        join,
        lookups,
        { sendsOld: output.sendsOld && writer === undefined, selfJoin },
        (update) => (writer === undefined ? step.forward(update) : writer.put(update, update.value)),
      )
    },
  })
  return {
    graph,
    node,
    path: spec?.name ?? name,
    key,
    value: options.value,
    isVersioned: spec?.kind === "versioned",
    closesAfterMs:
      left.closesAfterMs === undefined ? undefined : Math.max(left.closesAfterMs, right.closesAfterMs ?? 0),
    store: spec,
    sendOld: () => (output.sendsOld = left.sendOld(true) && right.sendOld(true)),
    view: () =>
      spec === undefined
        ? { stores: inputStores, open: (step) => joinedLookup(join, views[0].open(step), views[1].open(step)) }
        : viewOf(spec),
  }
}

const rawBytes = directCodec(unchanged) as AnyCodec
const answers = directCodec<Answer>({
  encode: ({ bytes }) => bytes,
  decode: (bytes: Binary) => ({ partition: undefined, bytes }),
}) as AnyCodec

export function joinByForeignKey(
  kind: JoinKind,
  left: TableNode,
  right: TableNode,
  foreignKey: Mapper,
  joiner: Joiner,
  options: AnyTableOptions,
): TableNode {
  sameTopology(left, right)
  const { graph } = left
  const name = options.name ?? options.store ?? pathOf(left.path, kind, right.path)
  const rightKey = right.key ?? defaultCodec
  if (!isSynchronous(rightKey) && !registryCodecs.has(rightKey))
    throw new TopologyError(
      `the foreign-key join ${name} needs a codec that returns no promise for the keys of ${right.path}`,
    )
  const parts: StoredPart[] = []
  const codecOf = (side: "left" | "right", part: "key" | "value", chosen?: AnyCodec): BinaryCodec => {
    const table = side === "left" ? left : right
    const codec = stored(name, chosen, table[part])
    parts.push({ side, part, codec, sources: sourcesOf([table.node]) })
    return codec.binary
  }
  const join: ForeignKeyJoin = {
    foreignKey: synchronous(name, foreignKey),
    joiner: synchronous(name, joiner),
    isLeft: kind === "leftJoin",
    left: { keys: codecOf("left", "key"), values: codecOf("left", "value") },
    right: { keys: codecOf("right", "key", rightKey), values: codecOf("right", "value") },
    rowsEvolve: [left, ...sourcesOf([left.node])].some(({ value }) => value !== undefined && !isSynchronous(value)),
    askAgain: new WeakMap(),
  }
  left.sendOld(true)
  right.sendOld(true)
  const [leftView, rightView] = [left.view(), right.view()]
  const subscriptions = rawSpec(storeSettings(`${name}-subscription-store`, { storage: options.storage }), parts)

  const subscribing = graph.add({
    name: `${name}-subscribe`,
    kind,
    parents: [left.node],
    create: (step) => subscribe(step, join),
  })
  const registered = through(graph, subscribing, {
    name: `${name}-subscription-registration-topic`,
    key: rawBytes,
    value: rawBytes,
  })
  const answering = graph.add({
    name: `${name}-answer`,
    kind,
    parents: [registered, right.node],
    joinsTables: true,
    stores: () => [subscriptions, ...rightView.stores],
    create: (step) => answer(step, join, step.task.store(subscriptions), rightView.open(step)),
  })
  const responses = { name: `${name}-subscription-response-topic`, key: rawBytes, value: answers }
  const answered = through(graph, answering, responses, ({ value }) => (value as Answer).partition)
  const resolving = graph.add({
    name: `${name}-resolve`,
    kind,
    parents: [answered],
    joinsTables: true,
    stores: () => leftView.stores,
    create: (step) => resolve(step, join, leftView.open(step)),
  })
  graph.copartitioned.push([registered, right.node], [answered, left.node])
  return tableOfRecords({ graph, node: resolving, key: left.key, value: undefined }, name, options)
}
