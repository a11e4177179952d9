/** Warns of fields that a record does not have, once for each client and name. */
import type { Cluster } from "../cluster/cluster.js"
import { noSuchField } from "./record-problems.js"

/** Further names get no warning, because they may come from the data. */
const warnedNamesMax = 20

const warnedNames = new WeakMap<Cluster, Set<string>>()

export function warnOfUnknownField(cluster: Cluster, name: string): void {
  const names = warnedNames.get(cluster) ?? new Set()
  if (names.has(name) || names.size >= warnedNamesMax) return
  warnedNames.set(cluster, names.add(name))
  cluster.env.log.log("warn", `${noSuchField(name)}. The field is ignored`)
}
