/** Creates the part of a broker that notices when other brokers must take over its work. */
import { OutdatedMetadata } from "../../../broker/requests/outdated-metadata.js"
import { successorFencesAfterMs } from "../../../core/config/timing-checks.js"
import type { Timer } from "../../../core/env/env.js"
import { BrokerPeers } from "../../../core/net/broker-peers.js"
import type { Condition } from "../../../core/observe/conditions.js"
import { BrokenLinks } from "../broken-links.js"
import type { BrokerFaults } from "../broker-faults.js"
import type { BrokerLifecycle } from "../broker-lifecycle.js"
import type { BrokerPart, PartContext } from "./part.js"

const checkMs = 200
/** How long a leader without a controller waits for its followers. */
const blockedAfterMs = 3000

const alone: Condition = {
  kind: "broker-unreachable",
  level: "reached",
  text: "reaches no other broker, so it cannot commit replicated records",
  remedy: "start the other nodes, or check the network and the firewall of this one",
}

export interface FaultWatchOptions {
  readonly faults: BrokerFaults
  readonly lifecycle: BrokerLifecycle
  /** See `Services.isCutOff`. */
  readonly isCutOff: () => boolean
  readonly takesMetadata: () => boolean
  readonly onSuperseded: () => void
}

export function faultWatchPart(
  context: PartContext,
  { faults, lifecycle, isCutOff, takesMetadata, onSuperseded }: FaultWatchOptions,
): BrokerPart<"outdatedMetadata"> {
  const { node, nodeId, metadata, image, logs, replicas, onBroken } = context
  const { env } = node
  const links = new BrokenLinks({
    env,
    peers: new BrokerPeers(context),
    image,
    silentLeaders: (overdueMs) => replicas.silentLeaders(overdueMs),
    unreachable: faults.unreachable,
    onBroken,
  })
  const outdatedMetadata = new OutdatedMetadata({
    env,
    nodeId,
    metadata,
    peers: new BrokerPeers(context),
    partitions: () => replicas.partitions(),
    isInDoubt: () =>
      isCutOff() ||
      faults.isDiskSlow ||
      faults.behindMs > checkMs ||
      replicas.slowBrokers.has(nodeId) ||
      !takesMetadata(),
    takesMetadata,
    onChanged: onSuperseded,
    onBroken,
  })
  replicas.commitWaits.onNews = () => lifecycle.beatNow()
  const fencedAfterMs = successorFencesAfterMs(context.config)
  let timer: Timer | undefined
  let isStopped = false
  let fullBefore = 0
  let slowBefore = replicas.slowBrokers
  let cutOffChecks = 0
  const check = (): void => {
    timer = env.timers.after(checkMs, check)
    // What a broker without a controller sees of others may be its own fault.
    if (isCutOff()) links.forget()
    if (lifecycle.wasAway || lifecycle.withoutMajorityMs > fencedAfterMs) replicas.commitWaits.forget()
    links.check()
    // A slow broker may have lost its leaderships before a fetch from it was overdue.
    for (const id of replicas.slowBrokers) if (id !== nodeId && !slowBefore.has(id)) links.suspect(id)
    slowBefore = replicas.slowBrokers
    outdatedMetadata.check()
    cutOffChecks = lifecycle.isCutOff ? cutOffChecks + 1 : 0
    if (cutOffChecks % (blockedAfterMs / checkMs) === 1)
      for (const partition of replicas.partitions()) partition.refuseIfBlocked()
    const full = logs.directories.filter((directory) => directory.full).length
    if (full > fullBefore) lifecycle.beatNow()
    fullBefore = full
  }
  return {
    services: { outdatedMetadata },
    onMetadata: () => outdatedMetadata.onMetadata(),
    onServing({ brokers }) {
      faults.grace.onServing()
      // A single broker cannot give its work to another one.
      if (brokers.size > 1 && !isStopped) timer ??= env.timers.after(checkMs, check)
    },
    conditions: () => (outdatedMetadata.isAlone ? [alone] : []),
    collect() {},
    stop() {
      isStopped = true
      timer?.cancel()
      links.stop()
      outdatedMetadata.stop()
    },
  }
}
