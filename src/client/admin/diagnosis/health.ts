/**
 * Rules for a healthy cluster, and for what would fail without some of its nodes.
 *
 * Pure functions of a state. The worst problem comes first.
 */
import type { BrokerId } from "../../../core/base/ids.js"
import type { ClusterState, PartitionState, QuorumState } from "../cluster-state.js"
import { nameOf } from "../../cluster/routing.js"
import { isVoterLagging } from "../../../core/base/thresholds.js"

export type ProblemKind =
  "no-quorum" | "leaderless" | "under-min-isr" | "fenced-broker" | "quorum-lag" | "under-replicated"

export interface Problem {
  readonly kind: ProblemKind
  readonly text: string
  /** Names of partitions or ids of nodes. */
  readonly affected: readonly string[]
}

export function healthOf(state: ClusterState): Problem[] {
  const problems: Problem[] = []
  const add = (kind: ProblemKind, affected: readonly string[], text: (count: number) => string) => {
    if (affected.length > 0) problems.push({ kind, text: text(affected.length), affected })
  }
  const named = (isHit: (partition: PartitionState) => boolean) => state.partitions.filter(isHit).map(nameOf)
  const { quorum } = state
  if (typeof quorum === "string")
    problems.push({ kind: "no-quorum", text: `the metadata quorum does not respond: ${quorum}`, affected: [] })
  else if (quorum.leaderId < 0)
    problems.push({ kind: "no-quorum", text: "the metadata quorum has no leader", affected: [] })
  const leaderless = state.partitions.filter(({ leader }) => leader < 0)
  const awaited = [...new Set(leaderless.flatMap(({ complete }) => complete))].sort((a, b) => a - b)
  add(
    "leaderless",
    leaderless.filter(({ complete }) => complete.length > 0).map(nameOf),
    (count) =>
      `${some(count, "partition")} without a leader, and so neither readable nor writable: the records are on ${awaited.length === 1 ? "broker" : "brokers"} ${awaited.join(", ")}`,
  )
  add(
    "leaderless",
    leaderless.filter(({ complete }) => complete.length === 0).map(nameOf),
    (count) =>
      `${some(count, "partition")} without a leader and without a replica that has all records for certain: after a power cut, or because a disk was replaced, emptied or restored from a copy (the logs of the controllers have the reason). \`ottla cluster recover\` makes the replica with the most records the leader`,
  )
  add(
    "under-min-isr",
    named(({ leader, isr, minIsr }) => leader >= 0 && isr.length < minIsr),
    (count) => `${some(count, "partition")} below min.insync.replicas: acks=all is refused`,
  )
  add(
    "fenced-broker",
    state.brokers.filter(({ fenced }) => fenced).map(({ id }) => String(id)),
    (count) => `${some(count, "broker")} fenced: registered but not serving`,
  )
  if (typeof quorum !== "string")
    add(
      "quorum-lag",
      lagging(quorum).map(String),
      (count) => `${some(count, "voter")} of the metadata quorum lagging or silent`,
    )
  add(
    "under-replicated",
    named(isUnderReplicated),
    (count) => `${some(count, "partition")} with replicas that are not in sync`,
  )
  return problems
}

/** New replicas of a reassignment do not have to be in sync yet. */
export const isUnderReplicated = ({ replicas, isr, adding }: PartitionState): boolean =>
  replicas.some((id) => !isr.includes(id) && !adding.includes(id))

export const lagging = ({ voters }: QuorumState): BrokerId[] => voters.filter(isVoterLagging).map(({ id }) => id)

/** What would fail without these nodes. Empty: nothing. */
export function lossOf(state: ClusterState, ids: ReadonlySet<BrokerId>): string[] {
  const reasons: string[] = []
  const remain = (partition: PartitionState) => partition.isr.filter((id) => !ids.has(id)).length
  const hit = state.partitions.filter(({ replicas }) => replicas.some((id) => ids.has(id)))
  const gone = hit.filter((partition) => remain(partition) === 0)
  const readOnly = hit.filter((partition) => remain(partition) > 0 && remain(partition) < partition.minIsr)
  const examples = (partitions: readonly PartitionState[]) =>
    partitions.slice(0, 3).map(nameOf).join(", ") + (partitions.length > 3 ? ", ..." : "")
  if (gone.length > 0) reasons.push(`${some(gone.length, "partition")} would have no leader (${examples(gone)})`)
  if (readOnly.length > 0)
    reasons.push(`${some(readOnly.length, "partition")} would fall below min.insync.replicas (${examples(readOnly)})`)
  const { quorum } = state
  if (typeof quorum !== "string" && quorum.voters.some(({ id }) => ids.has(id))) {
    const late = new Set(lagging(quorum))
    const left = quorum.voters.filter(({ id }) => !ids.has(id) && !late.has(id)).length
    const majority = Math.floor(quorum.voters.length / 2) + 1
    if (left < majority)
      reasons.push(
        `the metadata quorum would lose its majority (${left} of ${quorum.voters.length} voters left, ${majority} needed)`,
      )
  }
  return reasons
}

export const some = (count: number, what: string): string => `${count} ${what}${count === 1 ? "" : "s"}`
