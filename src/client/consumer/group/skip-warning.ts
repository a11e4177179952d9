/** Warns once for each topic if a group starts at its end only because that is the default, and so skips records. */
import { Admin } from "../../admin/admin.js"
import { inBackground } from "../../background.js"
import type { Cluster } from "../../cluster/cluster.js"
import { ClientError } from "../../errors.js"
import { existingRecords, warningStepMs } from "../../skipped-records.js"
import type { Position } from "../position.js"

export class SkipWarning {
  readonly #warned = new Set<string>()
  readonly #ended = new AbortController()

  constructor(
    private readonly cluster: Cluster,
    private readonly groupId: string,
  ) {}

  /** `partitions`: those without a committed offset. */
  startsAtEnd(partitions: readonly Pick<Position, "topic" | "partition">[]): void {
    const fresh = partitions.filter(({ topic }) => !this.#warned.has(topic))
    if (fresh.length > 0) inBackground(this.cluster.env, "counting skipped records", this.#warn(fresh))
  }

  end(): void {
    this.#ended.abort()
  }

  async #warn(partitions: readonly Pick<Position, "topic" | "partition">[]): Promise<void> {
    const { cluster, groupId } = this
    const { signal } = this.#ended
    const admin = new Admin(cluster.env, cluster, { timeoutMs: warningStepMs })
    try {
      const named = partitions.map(({ topic, partition }) => ({ topic, partition }))
      for (const [topic, count] of await existingRecords(admin, named, { signal })) {
        if (this.#warned.has(topic)) continue
        this.#warned.add(topic)
        const what = `the group ${groupId} starts at the end of ${topic} and skips its existing records (up to ${count})`
        const advice = `A new group reads them with from: "earliest". To read them now, stop the consumers and run \`ottla group seek ${groupId} --topic ${topic} --to earliest\``
        cluster.env.log.log("warn", `${what}. ${advice}`, { groupId, topic })
      }
    } catch (error) {
      if (!(error instanceof ClientError) && !signal.aborted) throw error
    } finally {
      await admin.close()
    }
  }
}
