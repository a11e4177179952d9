/**
 * Remembers the topics that the client has seen and no longer sees, so that it does not create deleted ones again.
 *
 * They would get the broker's defaults, before their owner can create them with their partitions and settings.
 */

/** The oldest one is forgotten first. */
const topicsMax = 1_000

type ClusterId = string | null | undefined

export class DeletedTopics {
  readonly #clusterIds = new Map<string, ClusterId>()

  add(name: string, clusterId: ClusterId): void {
    this.#clusterIds.set(name, clusterId)
    if (this.#clusterIds.size > topicsMax) this.#clusterIds.delete(this.#clusterIds.keys().next().value!)
  }

  /** The topic exists again. */
  remove(name: string): void {
    this.#clusterIds.delete(name)
  }

  /** A deletion counts only in its own cluster. A temporary broker is a new cluster after each restart. */
  has(name: string, clusterId: ClusterId): boolean {
    return this.#clusterIds.has(name) && this.#clusterIds.get(name) === clusterId
  }
}
