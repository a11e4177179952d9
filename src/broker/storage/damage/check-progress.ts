/** The file in which a log directory stores how far the background check is. Its loss only repeats a check. */
import type { Disk } from "../../../core/env/env.js"
import { readSmallFile, replaceFile } from "../files/checkpoint-files.js"

export const checkProgressFile = "ottla-check-checkpoint"

/** Times are wall times. */
export interface CheckProgress {
  /** When the last complete check began: each record was written or checked since then. -1: there was none. */
  readonly completeMs: number
  /** When the running check began. -1: none runs. */
  readonly beganMs: number
  /** The log that is being checked. Logs are checked in the order of their names. */
  readonly log: string
  readonly offset: number
}

export const noProgress: CheckProgress = { completeMs: -1, beganMs: -1, log: "", offset: 0 }

export async function readProgress(disk: Disk, directory: string): Promise<CheckProgress> {
  const text = (await readSmallFile(disk, `${directory}/${checkProgressFile}`))?.toString() ?? ""
  const [, completeMs, beganMs, offset, log] = /^0\n(-1|\d+) (-1|\d+) (\d+) (\S*)\n$/.exec(text) ?? []
  if (log === undefined) return noProgress
  return { completeMs: Number(completeMs), beganMs: Number(beganMs), log, offset: Number(offset) }
}

export function writeProgress(disk: Disk, directory: string, progress: CheckProgress): Promise<void> {
  const { completeMs, beganMs, offset, log } = progress
  return replaceFile(disk, directory, checkProgressFile, Buffer.from(`0\n${completeMs} ${beganMs} ${offset} ${log}\n`))
}
