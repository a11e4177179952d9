/**
 * Tells from the metadata whether copies are missing that the balancer can make. Only then does a broker with default
 * settings load the balancer's code.
 */
import { automaticReplicas } from "../../../broker/controller/rules/topic-assignment.js"
import {
  configOverrides,
  type MetadataImage,
  type PartitionImage,
  resourceTypes,
} from "../../../broker/metadata/image.js"
import { replicaChoices } from "../../../broker/metadata/replica-choice.js"
import type { BrokerId } from "../../../core/base/ids.js"
import type { Clock } from "../../../core/env/env.js"
import { isRunning } from "./image-state.js"

export const replacedSetting = "ottla.balancer.replaced.brokers"

/** The brokers whose replicas the balancer has replaced, and that have not got their share back. */
export const replacedBrokers = (image: MetadataImage): BrokerId[] =>
  (configOverrides(image, resourceTypes.broker, "").get(replacedSetting) ?? "")
    .split(",")
    .filter((each) => each !== "")
    .map(Number)
    .filter((id) => image.brokers.has(id))

/** Returns whether a partition has fewer replicas than it would get today, and only for lack of machines. */
export function growthOf(image: MetadataImage): (partition: PartitionImage) => boolean {
  const count = automaticReplicas(image)
  return ({ replicaChoice, replicas }) => replicaChoice === replicaChoices.grows && replicas.length < count
}

/** Whether partitions can grow, or a broker that was replaced runs again. */
export function hasRoomForCopies(image: MetadataImage): boolean {
  const grows = growthOf(image)
  const hasReturned = replacedBrokers(image).some((id) => isRunning(image.brokers.get(id)!))
  return hasReturned || [...image.topics.values()].some(({ partitions }) => partitions.some(grows))
}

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
  dueInMs(image: MetadataImage, absenceMs: number): number {
    const nowMs = this.clock.monotonicMs()
    // A new topic has as many replicas as are possible, so only these changes matter.
    if (image.brokers !== this.#seen?.brokers || image.configs !== this.#seen.configs) {
      this.#seen = image
      this.#hasRoom = hasRoomForCopies(image)
      const absent = [...image.brokers.values()].filter((each) => !isRunning(each)).map(({ brokerId }) => brokerId)
      for (const id of this.absentSinceMs.keys()) if (!absent.includes(id)) this.absentSinceMs.delete(id)
      for (const id of absent) this.absentSinceMs.set(id, this.absentSinceMs.get(id) ?? nowMs)
    }
    return this.#hasRoom ? 0 : Math.max(0, Math.min(...this.absentSinceMs.values()) + absenceMs - nowMs)
  }
}
