/**
 * Holds the newest metadata that this broker uses, and lets callers wait until the metadata meets a condition.
 *
 * An image is published when the replicas of this broker have received it. The logs of new partitions may not exist
 * yet.
 */
import type { Env, Timer } from "../../core/env/env.js"
import { emptyImage, type MetadataImage } from "../metadata/image.js"

/** Largest number of waits. Further ones fail at once. */
export const metadataWaitsMax = 100_000

/**
 * How long a response waits until this broker has the logs of a new topic. A client waits for half a minute, and ten
 * thousand logs can take longer; then it gets a retriable error, as from Apache Kafka.
 */
export const appliedWaitMs = 5000

export class PublishedMetadata {
  #image: MetadataImage = emptyImage
  readonly #waiting = new Set<(image: MetadataImage) => void>()

  constructor(private readonly env: Env) {}

  get image(): MetadataImage {
    return this.#image
  }

  publish(image: MetadataImage): void {
    this.#image = image
    for (const check of [...this.#waiting]) check(image)
  }

  /** Resolves with true when the metadata meets the condition, or with false after `timeoutMs`. */
  until(isWanted: (image: MetadataImage) => boolean, timeoutMs: number): Promise<boolean> {
    if (isWanted(this.#image)) return Promise.resolve(true)
    if (this.#waiting.size >= metadataWaitsMax) return Promise.resolve(false)
    return new Promise((resolve) => {
      let timer: Timer | undefined
      const end = (found: boolean) => {
        this.#waiting.delete(check)
        timer?.cancel()
        resolve(found)
      }
      const check = (image: MetadataImage) => {
        if (isWanted(image)) end(true)
      }
      this.#waiting.add(check)
      timer = this.env.timers.after(timeoutMs, () => end(false))
    })
  }
}
