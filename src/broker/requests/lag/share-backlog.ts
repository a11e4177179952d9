/** Measures how far a share group is behind in one partition. A delayed job is not behind before its time. */
import type { Offset } from "../../../core/base/ids.js"
import { resultWithin } from "../../../core/env/waiting.js"
import type { Partition } from "../../replication/partition.js"
import type { Services } from "../services.js"
import type { DescribedPosition } from "./leaders.js"
import { recordAgeMs } from "./record-age.js"

/** For records that no member has fetched. Each measurement continues where the last one has ended. */
const examinationMs = 20

/** The age is -1 if the state of the group is not loaded until the monotonic time `deadlineMs`. */
export async function shareBacklog(
  { env, shares, tiered }: Services,
  groupId: string,
  partition: Partition,
  startOffset: Offset,
  deadlineMs: number,
): Promise<Pick<DescribedPosition, "ageMs" | "delayed">> {
  // A scrape must not download a backlog from the object store, so delayed jobs there count as lag.
  if (startOffset < partition.log.localStartOffset)
    return { ageMs: await recordAgeMs(partition, startOffset, env.clock.wallMs(), tiered?.tiering), delayed: 0 }
  const leftMs = Math.max(0, deadlineMs - env.clock.monotonicMs())
  const found = await resultWithin(env.timers, leftMs, shares.backlog(groupId, partition, examinationMs))
  if (found === undefined || "errorCode" in found) return { ageMs: -1, delayed: 0 }
  const { delayed, unexamined, oldestMs } = found
  const nowMs = env.clock.wallMs()
  if (oldestMs >= 0) return { ageMs: Math.max(0, Math.round(nowMs - oldestMs)), delayed }
  // No job is known to be due. The rest is not read yet, waits for its letter, or is behind an open transaction.
  const from = delayed === 0 ? startOffset : partition.lastStableOffset - unexamined
  return { ageMs: await recordAgeMs(partition, from, nowMs, tiered?.tiering), delayed }
}
