/** Counts the changes of in-sync sets and the unclean elections that a broker sees in the metadata. */
import { leaderRecovery } from "../../../broker/controller/rules/partition-change.js"
import { emptyImage, type PartitionImage } from "../../../broker/metadata/image.js"
import type { BrokerPart, PartContext } from "./part.js"

export function partitionChangesPart({ nodeId, image }: PartContext): BrokerPart {
  const counts = { shrinks: 0, expands: 0, unclean: 0 }
  let seen = emptyImage.topics

  function count(before: PartitionImage | undefined, now: PartitionImage): void {
    if (before === undefined || before === now) return
    const isElected = now.leader >= 0 && now.leader !== before.leader
    if (isElected && now.leaderRecoveryState === leaderRecovery.recovering) counts.unclean++
    if (now.leader !== nodeId) return
    if (before.isr.some((id) => !now.isr.includes(id))) counts.shrinks++
    if (now.isr.some((id) => !before.isr.includes(id))) counts.expands++
  }

  return {
    services: {},
    onMetadata() {
      const { topics } = image()
      for (const name of topics.changedKeys(seen)) {
        const [before, now] = [seen.get(name), topics.get(name)]
        if (before === undefined || now?.topicId !== before.topicId) continue
        for (let index = 0; index < now.partitions.length; index++)
          count(before.partitions[index], now.partitions[index]!)
      }
      seen = topics
    },
    collect(samples) {
      samples.add("ottla_isr_shrinks_total", counts.shrinks)
      samples.add("ottla_isr_expands_total", counts.expands)
      samples.add("ottla_unclean_elections_total", counts.unclean)
    },
    stop() {},
  }
}
