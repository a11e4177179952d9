/** Reports what only the active controller knows: too few voters, absent and slow nodes, and clocks that differ. */
import { machinesOf } from "../../broker/metadata/machines.js"
import type { Probation } from "../../broker/controller/rules/slow-brokers.js"
import type { MetadataImage } from "../../broker/metadata/image.js"
import type { MetadataLog } from "../../broker/raft/metadata-log.js"
import { metadataTopic } from "../../broker/raft/raft-log.js"
import { durationText } from "../../core/base/format.js"
import type { BrokerId } from "../../core/base/ids.js"
import type { Condition } from "../../core/observe/conditions.js"
import type { Samples } from "../../core/observe/exposition.js"
import { clockSkewMsMax, isVoterLagging, votersMin } from "../../core/base/thresholds.js"
import { describeQuorum } from "../../core/protocol/messages/describe-quorum.js"

/** Counts machines, because a further voter on the same machine stops together with the first. */
export function noVoterToSpare({ brokers }: Pick<MetadataImage, "brokers">, voters: readonly BrokerId[]): Condition[] {
  const machines = machinesOf(brokers.values()) + voters.filter((id) => !brokers.has(id)).length
  if (voters.length >= votersMin || machines < votersMin) return []
  const count = voters.length === 1 ? "1 voter" : `${voters.length} voters`
  return [
    {
      kind: "quorum",
      level: "near",
      text: `the metadata quorum has only ${count} (${voters.join(", ")}) and cannot spare one: while one is stopped, failed leaders are not replaced`,
      remedy: `add voters until there are ${votersMin}: \`ottla cluster add-controller ID\` names the steps for a running node`,
    },
  ]
}

/** Does not judge which clock is wrong: most brokers may use the same wrong time server. */
export function differentClocks(clocks: readonly { brokerId: BrokerId; aheadMs: number }[]): Condition[] {
  const groups: { readonly aheadMs: number; readonly ids: BrokerId[] }[] = []
  for (const { brokerId, aheadMs } of [...clocks].sort((a, b) => a.aheadMs - b.aheadMs)) {
    const last = groups.at(-1)
    if (last !== undefined && aheadMs - last.aheadMs <= clockSkewMsMax) last.ids.push(brokerId)
    else groups.push({ aheadMs, ids: [brokerId] })
  }
  const [behind, ...others] = groups
  if (behind === undefined || others.length === 0) return []
  const named = (ids: BrokerId[]) =>
    `${ids.length === 1 ? "broker" : "brokers"} ${ids.sort((a, b) => a - b).join(", ")}`
  // The measurement contains the delay of the network, so milliseconds have no meaning.
  const rounded = (ms: number) => durationText(Math.round(ms / 1000) * 1000)
  const differences = others.map(
    ({ aheadMs, ids }) => `${named(ids)} ${ids.length === 1 ? "is" : "are"} ${rounded(aheadMs - behind.aheadMs)}`,
  )
  return [
    {
      kind: "clocks",
      level: "near",
      text: `the clocks of brokers differ: ${differences.join(", ")} ahead of ${named(behind.ids)}. Which of them is right is unknown, and old records may be deleted late`,
      remedy: "check the time synchronization of all brokers",
    },
  ]
}

export function collectSlowBrokers(
  samples: Samples,
  image: MetadataImage,
  slow: ReadonlyMap<BrokerId, Probation>,
): void {
  for (const id of image.brokers.keys())
    samples.add("ottla_slow_broker_wait_seconds", (slow.get(id)?.evidence?.waitMs ?? 0) / 1000, { id })
}

/** The brokers and voters that `ottla cluster health` reports as fenced or lagging. */
export async function collectAbsentNodes(samples: Samples, image: MetadataImage, quorum: MetadataLog): Promise<void> {
  for (const { brokerId, fenced } of image.brokers.values())
    samples.add("ottla_node_absent", fenced ? 1 : 0, { role: "broker", id: brokerId })
  const request = { topics: [{ topicName: metadataTopic, partitions: [{ partitionIndex: 0 }] }] }
  const { leaderId, currentVoters = [] } = (await quorum.handle(describeQuorum, request, 2)).topics![0]!.partitions![0]!
  const leader = currentVoters.find(({ replicaId }) => replicaId === leaderId)
  // A leader that has removed itself from the voters is about to resign.
  if (leader === undefined) return
  for (const { replicaId, logEndOffset, lastFetchTimestamp: fetchMs = -1 } of currentVoters) {
    const lag = Number(leader.logEndOffset) - Number(logEndOffset)
    const silentMs = fetchMs < 0 ? undefined : Number(leader.lastFetchTimestamp) - Number(fetchMs)
    samples.add("ottla_node_absent", isVoterLagging({ lag, silentMs }) ? 1 : 0, { role: "voter", id: replicaId! })
  }
}
