/**
 * Follows the metadata, and records when nodes have started or stopped and when someone else has moved replicas.
 *
 * The times are not stored. A broker that starts counts from its start, so a restart can only delay a move.
 */
import { hasOpenDirectory } from "../../../broker/metadata/cordons.js"
import type { BrokerRegistration, MetadataImage, PartitionImage } from "../../../broker/metadata/image.js"
import { nameOf } from "../../../client/admin/placement/read-state.js"
import type { BrokerId } from "../../../core/base/ids.js"
import type { Clock } from "../../../core/env/env.js"
import { isRunning } from "./image-state.js"

/** The wanted replicas by the name of the partition. */
export type OwnMoves = ReadonlyMap<string, readonly BrokerId[]>

/** A broker that fails at each start stays absent, although its epoch changes. */
const lifeOf = (broker: BrokerRegistration | undefined): number | "absent" =>
  broker !== undefined && isRunning(broker) ? broker.brokerEpoch : "absent"

const targetOf = ({ replicas, removingReplicas }: PartitionImage): string =>
  replicas.filter((id) => !removingReplicas.includes(id)).join()

export class Changes {
  readonly #beganMs: number
  readonly #changedMs: Map<BrokerId, number>
  #image: MetadataImage

  constructor(
    private readonly clock: Clock,
    image: MetadataImage,
    absentSinceMs: ReadonlyMap<BrokerId, number> = new Map(),
  ) {
    this.#changedMs = new Map(absentSinceMs)
    this.#beganMs = clock.monotonicMs()
    this.#image = image
  }

  /** For how long the broker has been running or absent. */
  unchangedMs(id: BrokerId): number {
    return this.clock.monotonicMs() - (this.#changedMs.get(id) ?? this.#beganMs)
  }

  /** Takes the next image. Returns the change that outdates a plan, if there is one. */
  follow(image: MetadataImage, own: OwnMoves): string | undefined {
    const before = this.#image
    this.#image = image
    return this.#followBrokers(image, before) ?? startedController(image, before) ?? foreignMove(image, before, own)
  }

  #followBrokers(image: MetadataImage, before: MetadataImage): string | undefined {
    const [brokers, earlier] = [image.brokers, before.brokers]
    if (brokers === earlier && image.configs === before.configs) return undefined
    let change: string | undefined
    for (const id of new Set([...earlier.keys(), ...brokers.keys()])) {
      const [was, is] = [earlier.get(id), brokers.get(id)]
      if (lifeOf(was) !== lifeOf(is)) {
        this.#changedMs.set(id, this.clock.monotonicMs())
        change = `broker ${id} has ${lifeOf(is) === "absent" ? "stopped" : "started"}`
      } else if (is === undefined) change = `broker ${id} was removed`
      else if (was !== undefined && hasOpenDirectory(before, was) !== hasOpenDirectory(image, is))
        change = `the cordon of broker ${id} has changed`
    }
    return change
  }
}

/** The metadata does not show that a node without a broker has stopped. */
function startedController(
  { controllers }: MetadataImage,
  { controllers: earlier }: MetadataImage,
): string | undefined {
  if (controllers === earlier) return undefined
  const [id] =
    [...controllers].find(([id, { incarnationId }]) => earlier.get(id)?.incarnationId !== incarnationId) ?? []
  return id === undefined ? undefined : `controller ${id} has started`
}

function foreignMove({ topics }: MetadataImage, { topics: earlier }: MetadataImage, own: OwnMoves): string | undefined {
  for (const topic of topics.changedKeys(earlier)) {
    const [was, is] = [earlier.get(topic), topics.get(topic)]
    for (const [partition, state] of was?.partitions.entries() ?? []) {
      const next = is?.topicId === was!.topicId ? is.partitions[partition] : undefined
      if (next === state || (next !== undefined && targetOf(next) === targetOf(state))) continue
      const wanted = own.get(nameOf({ topic, partition }))
      // The plan must not be applied to a new topic with this name.
      if (next === undefined && wanted !== undefined) return `topic ${topic} was deleted`
      if (next !== undefined && targetOf(next) !== wanted?.join()) return `topic ${topic} was reassigned`
    }
  }
  return undefined
}
