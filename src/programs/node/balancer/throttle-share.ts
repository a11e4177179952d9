/** Divides the balancer's throttle of a node among those of its brokers that send or receive new replicas. */
import type { MetadataImage } from "../../../broker/metadata/image.js"
import type { BrokerId } from "../../../core/base/ids.js"
import { mayShareNode } from "../../../core/config/node-brokers.js"

export class ThrottleShare {
  #countedAtOffset = -1
  #sharing = 1

  constructor(
    private readonly brokerId: BrokerId,
    private readonly image: () => MetadataImage,
  ) {}

  /** Returns this broker's part of the node's rate. Undefined: there is no limit. */
  of(bytesPerSecond: number | undefined): number | undefined {
    if (bytesPerSecond === undefined) return undefined
    const image = this.image()
    if (image.offset !== this.#countedAtOffset) this.#sharing = 1 + otherCopyingBrokers(image, this.brokerId)
    this.#countedAtOffset = image.offset
    return Math.ceil(bytesPerSecond / this.#sharing)
  }
}

function otherCopyingBrokers({ brokers, topics }: MetadataImage, id: BrokerId): number {
  const machine = brokers.get(id)?.machineId
  if (machine == null) return 0
  const copying = new Set<BrokerId>()
  for (const { partitions } of topics.values())
    for (const { leader, addingReplicas } of partitions)
      for (const adding of addingReplicas) copying.add(adding).add(leader)
  copying.delete(id)
  return [...copying].filter((other) => mayShareNode(other, id) && brokers.get(other)?.machineId === machine).length
}
