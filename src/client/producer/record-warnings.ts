/** Warns of an omitted value and of fields that a record does not have, each once for a client. */
import type { Cluster } from "../cluster/cluster.js"
import { noSuchField } from "./record-problems.js"

/** Further names get no warning, because they may come from the data. */
const warnedNamesMax = 20

const warnedNames = new WeakMap<Cluster, Set<string>>()
const warnedOfValue = new WeakSet<Cluster>()

export function warnOfUnknownField(cluster: Cluster, name: string): void {
  const names = warnedNames.get(cluster) ?? new Set()
  if (names.has(name) || names.size >= warnedNamesMax) return
  warnedNames.set(cluster, names.add(name))
  cluster.env.log.log("warn", `${noSuchField(name)}. The field is ignored`)
}

export function warnOfOmittedValue(cluster: Cluster, topic: string): void {
  if (warnedOfValue.has(cluster)) return
  warnedOfValue.add(cluster)
  const what = `value: a record for ${topic} has none, so it is a tombstone, which cancels the job of its key in a unique queue`
  cluster.env.log.log("warn", `${what}. Write value: null if you mean that, and otherwise give it a value, such as ""`)
}
