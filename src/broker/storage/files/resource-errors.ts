/**
 * Distinguishes temporary errors of disk operations from errors after which the content of the disk is unknown.
 *
 * Temporary errors (`isShortage`) are a full disk, too few file handles and too little memory. After them, callers
 * refuse new work or try again later; `whenHandlesAllow` repeats an operation until there are file handles. Every other
 * error of a write or sync fails the whole log directory. A sync that fails because the disk is full is not temporary,
 * because written data is lost then.
 */
import { DiskError, type Env, type File } from "../../../core/env/env.js"
import { pause } from "../../../core/env/waiting.js"

/** Limits of the process or the machine. The file or folder was not opened, so it is unchanged. */
const handleShortages = new Set(["EMFILE", "ENFILE"])
const shortages = new Set(["ENOSPC", "EDQUOT", "ENOMEM"])
/**
 * A sync that fails because the disk is full has lost written data. This happens with thin volumes and quotas of
 * network disks.
 */
const syncs = new Set(["sync", "syncDirectory", "syncFileSystem"])

export const isShortage = (error: unknown): error is DiskError =>
  isHandleShortage(error) || (error instanceof DiskError && shortages.has(error.code) && !syncs.has(error.operation))

export const isHandleShortage = (error: unknown): error is DiskError =>
  error instanceof DiskError && handleShortages.has(error.code)

/** More free space on the disk would help. */
export const isLackOfSpace = (error: unknown): error is DiskError & { code: "ENOSPC" | "EDQUOT" } =>
  isShortage(error) && (error.code === "ENOSPC" || error.code === "EDQUOT")

/** After such an error it is unknown what the disk has. */
export const isFailedSync = (error: unknown): error is DiskError =>
  error instanceof DiskError && syncs.has(error.operation) && !isShortage(error)

/** The disk has not returned some bytes of a file. */
export const isFailedRead = (error: unknown): error is DiskError =>
  error instanceof DiskError && error.code === "EIO" && error.operation.startsWith("read")

/** Attempts to read a block or a small file until it counts as unreadable. */
export const readAttemptsMax = 2

/** Runs the read of a file that the records can replace. Undefined: the disk cannot read it, so it is damaged. */
export async function unlessUnreadable<T>(read: () => Promise<T>): Promise<T | undefined> {
  for (let attempt = 0; attempt < readAttemptsMax; attempt++) {
    try {
      return await read()
    } catch (error) {
      if (!isFailedRead(error)) throw error
    }
  }
  return undefined
}

/** The disk cannot read the block with this byte of a segment. It is damage, see `SegmentFile`. */
export class UnreadableBlock extends DiskError {
  constructor(
    path: string,
    readonly position: number,
  ) {
    super("EIO", `read byte ${position} of`, path)
  }
}

/** Like `File.read`, but it ends before an unreadable block, unless that has one of the first `neededBytes`. */
export function readAhead(
  file: Pick<File, "read">,
  target: Uint8Array,
  length: number,
  position: number,
  neededBytes: number,
): Promise<number> {
  return file.read(target, 0, length, position).catch((error: unknown) => {
    if (!(error instanceof UnreadableBlock) || error.position < position + neededBytes) throw error
    return error.position - position
  })
}

export const handleRetryMs = 100

/**
 * Repeats `run` until there are file handles. Only for work that can wait and can start from its beginning. Rejects
 * with any other error of `run`.
 */
export async function whenHandlesAllow<T>(env: Env, run: () => Promise<T>): Promise<T> {
  for (let tries = 0; ; tries++) {
    try {
      return await run()
    } catch (error) {
      if (!isHandleShortage(error)) throw error
      if (tries === 0)
        env.log.log("error", "no file handle is free: the operation is tried again", { error: error.message })
      await pause(env.timers, handleRetryMs)
    }
  }
}
