/** Repeats an operation of the disk while another program, such as a virus scanner, has its file open. */
import { DiskError, type Env } from "../env.js"
import { backoffMs, pause } from "../waiting.js"

/** A backup program can need minutes for a segment. */
export const heldMsMax = 10 * 60_000
const firstPauseMs = 5
const pauseMsMax = 1000
/** After about a second. */
const failuresBeforeWarning = 9

/** Windows gives the same errors for a missing permission. */
export const changeRefusals: readonly string[] = ["EPERM", "EACCES", "EBUSY"]
export const openRefusals: readonly string[] = ["EBUSY"]

/** The file was held for all of `heldMsMax`. The operation has changed nothing. */
export class HeldFileError extends DiskError {}

export async function whenReleased<T>(
  { timers, log }: Pick<Env, "timers" | "log">,
  refusals: readonly string[],
  run: () => Promise<T>,
): Promise<T> {
  let waitedMs = 0
  for (let failures = 1; ; failures++) {
    try {
      return await run()
    } catch (error) {
      if (!(error instanceof DiskError) || !refusals.includes(error.code)) throw error
      if (waitedMs >= heldMsMax) throw new HeldFileError(error.code, error.operation, error.path, error)
      if (failures === failuresBeforeWarning)
        log.log("warn", "another program may have a file open: the operation is tried again", { error: error.message })
    }
    const pauseMs = backoffMs(failures, firstPauseMs, pauseMsMax)
    waitedMs += pauseMs
    await pause(timers, pauseMs)
  }
}
