/**
 * Tells from the metadata whether copies are missing that the balancer can make. Only then does a broker with default
 * settings load the balancer's code.
 */
import { automaticReplicas } from "../../../broker/controller/rules/topic-assignment.js"
import { configOverrides, type MetadataImage, resourceTypes } from "../../../broker/metadata/image.js"
import { replicaChoices } from "../../../broker/metadata/replica-choice.js"
import type { BrokerId } from "../../../core/base/ids.js"
import type { Clock } from "../../../core/env/env.js"
import { isInternalTopic } from "../../../broker/requests/internal-topics.js"
import { usualReplicas } from "../../../core/base/min-isr.js"
import { isRunning } from "./image-state.js"
import type { BalancerSettings } from "./settings.js"

export const replacedSetting = "ottla.balancer.replaced.brokers"

/** The brokers whose replicas the balancer has replaced, and that have not got their share back. */
export const replacedBrokers = (image: MetadataImage): BrokerId[] =>
  (configOverrides(image, resourceTypes.broker, "").get(replacedSetting) ?? "")
    .split(",")
    .filter((each) => each !== "")
    .map(Number)
    .filter((id) => image.brokers.has(id))

/**
 * Returns the partitions that have fewer replicas than they would get today, and only for lack of machines, by name
 * and with that number. `replicas`: as in `BalancerSettings`. The topics of coordinators have settings of their own.
 */
export function growingPartitions(image: MetadataImage, replicas = usualReplicas): Map<string, number> {
  const possible = automaticReplicas(image)
  const found = new Map<string, number>()
  for (const { name, partitions } of possible > 1 ? image.topics.values() : []) {
    const count = isInternalTopic(name) ? possible : Math.min(possible, replicas)
    for (const [index, each] of partitions.entries())
      if (each.replicaChoice === replicaChoices.grows && each.replicas.length < count)
        found.set(`${name}-${index}`, count)
  }
  return found
}

/** Whether partitions can grow, or a broker that was replaced runs again. */
export const hasRoomForCopies = (image: MetadataImage, { replicas }: BalancerSettings): boolean =>
  replacedBrokers(image).some((id) => isRunning(image.brokers.get(id)!)) || growingPartitions(image, replicas).size > 0

export class MissingCopies {
  /** The monotonic time since which each broker that does not run has been absent. */
  readonly absentSinceMs = new Map<BrokerId, number>()
  #seen: MetadataImage | undefined
  #hasRoom = false

  constructor(private readonly clock: Clock) {}

  /** Call it when images are no longer followed. */
  forget(): void {
    this.absentSinceMs.clear()
    this.#seen = undefined
  }

  /** Returns the time until the balancer may have work. Infinite: not before the metadata changes. */
  dueInMs(image: MetadataImage, settings: BalancerSettings): number {
    const nowMs = this.clock.monotonicMs()
    // A new topic has as many replicas as are possible, so only these changes matter.
    if (image.brokers !== this.#seen?.brokers || image.configs !== this.#seen.configs) {
      this.#seen = image
      this.#hasRoom = hasRoomForCopies(image, settings)
      const absent = [...image.brokers.values()].filter((each) => !isRunning(each)).map(({ brokerId }) => brokerId)
      for (const id of this.absentSinceMs.keys()) if (!absent.includes(id)) this.absentSinceMs.delete(id)
      for (const id of absent) this.absentSinceMs.set(id, this.absentSinceMs.get(id) ?? nowMs)
    }
    return this.#hasRoom ? 0 : Math.max(0, Math.min(...this.absentSinceMs.values()) + settings.absenceMs - nowMs)
  }
}
