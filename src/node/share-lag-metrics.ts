/**
 * Collects the lag of the share groups that this broker coordinates, in the partitions that it also leads.
 *
 * The start offsets come from the share coordinators. A scrape omits those that do not arrive in time.
 */
import { recordsBehind } from "../broker/group-lag.js"
import type { Services } from "../broker/services.js"
import { named } from "../coordinator/group/consumer/describe.js"
import type { StateSummary } from "../coordinator/share/contract.js"
import { resultWithin } from "../env/waiting.js"
import type { Samples } from "../observe/exposition.js"
import { Errors } from "../protocol/errors.js"
import { lagLookupsMax } from "./node-metrics.js"

const summariesWaitMs = 1000

export async function collectShareLag(samples: Samples, services: Services): Promise<void> {
  const { env, groups, replicas, shareState } = services
  const asked: { group: string; topic: string; partition: number; summary?: StateSummary }[] = []
  const calls: Promise<unknown>[] = []
  for (const groupId of await groups.share.groupIds()) {
    const initialized = await groups.share.partitions(groupId)
    if (typeof initialized === "number") continue
    for (const { topicId, topicName: topic, partitions } of named(services.image(), initialized))
      for (const partition of partitions.filter((index) => replicas.partition(topic, index)?.isLeader)) {
        if (asked.length === lagLookupsMax) samples.leaveOut("ottla_group_lag_records")
        else {
          const each = asked[asked.push({ group: groupId, topic, partition }) - 1]!
          calls.push(shareState.summary({ groupId, topicId, partition }).then((found) => (each.summary = found)))
        }
      }
  }
  if (calls.length > 0) await resultWithin(env.timers, summariesWaitMs, Promise.all(calls))
  for (const { summary, ...labels } of asked) {
    if (summary?.errorCode !== Errors.NONE || summary.startOffset < 0) continue
    const records = recordsBehind(replicas.partition(labels.topic, labels.partition), summary.startOffset)
    const finished = Math.max(0, summary.deliveryCompleteCount)
    if (records >= 0) samples.add("ottla_group_lag_records", Math.max(0, records - finished), labels)
  }
}
