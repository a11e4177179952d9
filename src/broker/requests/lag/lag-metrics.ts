/** Collects the metrics of groups. Only the coordinator of a group reports them, so the nodes' values can be added. */
import { resultWithin } from "../../../core/env/waiting.js"
import { type Samples, seriesMax } from "../../../core/observe/exposition.js"
import type { LongWork } from "../../../core/env/long-work.js"
import type { Services } from "../services.js"
import { groupLags } from "./group-lags.js"
import { lagStepMsMax } from "./leaders.js"

export async function collectLag(samples: Samples, services: Services, longWork: LongWork): Promise<void> {
  // Another broker may report these groups already.
  if (services.isCutOff()) return
  const listed = await resultWithin(services.env.timers, lagStepMsMax, services.groups.listOffsets())
  if (typeof listed !== "object") return
  // Abandoned groups are the first to lose their series.
  const groups = listed.toSorted((a, b) => Number(b.hasMembers) - Number(a.hasMembers))
  for (const { groupId: group, kind, state, members } of groups) {
    await longWork.step()
    samples.add("ottla_group_state", 1, { group, type: kind, state })
    samples.add("ottla_group_members", members.length, { group })
  }
  for (const { groupId: group, partitions, count, ...total } of await groupLags(services, groups, seriesMax)) {
    if (count === 0) continue
    samples.add("ottla_group_lag_unknown_partitions", total.unknown, { group })
    for (const { topic, partition, offset } of partitions) {
      if (offset < 0) continue
      await longWork.step()
      samples.add("ottla_group_committed_offset", offset, { group, topic, partition })
    }
    const known = partitions.filter(({ records }) => records >= 0)
    if (known.length === 0) continue
    let [timed, oldestMs] = [0, 0]
    for (const { topic, partition, records, ms } of known) {
      await longWork.step()
      samples.add("ottla_group_lag_records", records, { group, topic, partition })
      if (ms < 0) continue
      samples.add("ottla_group_lag_seconds", ms / 1000, { group, topic, partition })
      oldestMs = Math.max(oldestMs, ms)
      timed++
    }
    samples.leaveOut("ottla_group_lag_records", count - total.unknown - known.length)
    samples.leaveOut("ottla_group_lag_seconds", count - total.unknown - timed)
    samples.add("ottla_group_lag_sum_records", total.records, { group })
    samples.add("ottla_group_lag_max_records", known[0]!.records, { group })
    if (oldestMs > 0 || known[0]!.ms === 0) samples.add("ottla_group_lag_max_seconds", oldestMs / 1000, { group })
  }
}
