/**
 * Ends the active segment of a coordinator's log early, so that the log is compacted at a few times its live size.
 *
 * A coordinator reads its whole log before it works, and the active segment is never compacted. The segments of users'
 * topics end only by their settings, because a reader may need each record until then.
 */
import type { Clock } from "../../../core/env/env.js"
import type { Log } from "../log/log.js"
import { rankOfTopic, ranks } from "../space/rules.js"

/** A smaller segment adds little to a fail-over, also where the code that replays it is not compiled yet. */
export const outgrownBytesMin = 64 * 1024
/** The active segment must be this many times as large as all others. So a run rewrites less than has been appended. */
const outgrownFactor = 2

/** The size at which the active segment ends. */
export const outgrownBytes = (closedBytes: number): number => Math.max(outgrownBytesMin, outgrownFactor * closedBytes)

/** For the log of a compacted topic. Rejects with DiskError. */
export async function rollIfOutgrown(log: Log, clock: Clock): Promise<void> {
  if (log.activeBytes < outgrownBytesMin || rankOfTopic(log.topic) !== ranks.coordinator) return
  // With a lag, a segment that ends now could not be compacted now.
  if (log.config.minCompactionLagMs > 0) return
  const closedBytes = (await log.sizeBytes()) - log.activeBytes
  if (log.takesAppends && log.activeBytes >= outgrownBytes(closedBytes)) log.roll(clock.wallMs())
}
