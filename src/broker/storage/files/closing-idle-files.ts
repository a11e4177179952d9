/** Wraps a disk so that an operation without a free descriptor closes the idle files of a pool, and runs once more. */
import type { Disk, Env } from "../../../core/env/env.js"
import type { FilePool } from "./file-pool.js"
import { isHandleShortage } from "./resource-errors.js"

const opening: ReadonlySet<keyof Disk> = new Set([
  "open",
  "allocate",
  "readFile",
  "list",
  "removeDirectory",
  "syncDirectory",
  "openFileSystem",
  "readMedium",
])

export function closingIdleFiles(env: Env, files: FilePool): Env {
  if (env.resources === undefined) return env
  const get = (disk: Disk, name: keyof Disk): unknown => {
    const member = disk[name]
    if (typeof member !== "function") return member
    const run = member.bind(disk) as (...values: unknown[]) => Promise<unknown>
    if (!opening.has(name)) return run
    return (...values: unknown[]) =>
      run(...values).catch(async (error: unknown) => {
        if (!isHandleShortage(error)) throw error
        await files.closeIdle()
        return run(...values)
      })
  }
  return { ...env, disk: new Proxy(env.disk, { get }) }
}
