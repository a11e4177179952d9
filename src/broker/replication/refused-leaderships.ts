/**
 * Reports partitions that this broker refuses to lead, because their logs have later leader epochs than the metadata.
 *
 * Leader epochs never decrease along a log, and followers truncate by them. So this happens only if the metadata was
 * restored from an older copy. All partitions that are refused in the same turn are reported in one message.
 */
import type { Env } from "../../core/env/env.js"
import type { Partition } from "./partition.js"

export const laterEpochRemedy =
  "the controllers' metadata was probably restored from an older copy: `ottla cluster restore` continues with higher epochs"

export class RefusedLeaderships {
  #partitions: Partition[] = []

  constructor(private readonly env: Env) {}

  refused(partition: Partition): void {
    this.#partitions.push(partition)
    if (this.#partitions.length > 1) return
    this.env.timers.soon(() => {
      const [first, ...others] = this.#partitions.splice(0)
      this.env.log.log(
        "error",
        `this broker does not lead partitions whose logs have a later leader epoch than the metadata; ${laterEpochRemedy}`,
        {
          partition: first!.name,
          logEpoch: first!.log.latestEpoch,
          metadataEpoch: first!.leaderEpoch,
          others: others.length,
        },
      )
    })
  }
}
