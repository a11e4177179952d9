/** Finds the damaged headers of a segment at a start, so that the replay of the producers continues behind them. */
import { type CheckedSegment, checkBatches, locateDamage } from "../damage/batch-check.js"
import { damagesPerSegmentMax } from "../damage/log-damage.js"
import { type Damage, SegmentChecks } from "../damage/segment-checks.js"
import { LeaderEpochCache } from "../log/leader-epoch-cache.js"

/** Checks the batches from the position `from` on. It ignores their leader epochs, as the replay does. */
export async function damagedHeaders(
  segment: Omit<CheckedSegment, "damages" | "epochs">,
  from: number,
): Promise<readonly Damage[]> {
  const [found, epochs] = [new SegmentChecks(), new LeaderEpochCache()]
  for (let start = from; found.damages.length < damagesPerSegmentMax;) {
    const view = { ...segment, epochs, damages: found.damages }
    const checked = await checkBatches(view, start, segment.end, false)
    if (checked.position >= segment.end) break
    const damage = await locateDamage(view, checked.previous!, checked.position + 1)
    if (damage === undefined) break
    found.add(damage)
    start = damage.position
  }
  return found.damages
}
