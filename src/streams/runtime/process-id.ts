/**
 * Keeps the id of a process in its state folder.
 *
 * With the id of a killed process, the next one ends its transaction and takes its place in the group at once.
 */
import { DiskError, type Env } from "../../core/env/env.js"
import { StreamsError } from "../errors.js"

export interface ProcessId {
  readonly id: string
  /** An earlier process had this id, and may still be a member of the group. */
  readonly isReused: boolean
}

const idPattern = /^[\w-]{22}$/
const fileBytesMax = 4096

/** The caller has locked the folder. A file that is lost only makes the next start slower, so it is not synced. */
export async function processIdIn(env: Env, directory: string | undefined, applicationId: string): Promise<ProcessId> {
  const id = env.random.uuid()
  if (directory === undefined) return { id, isReused: false }
  const path = `${directory}/${applicationId}.process`
  try {
    const stored = (await env.disk.stat(path)) && (await env.disk.readFile(path, fileBytesMax)).toString("latin1")
    if (stored !== undefined && idPattern.test(stored)) return { id: stored, isReused: true }
    await env.disk.makeDirectory(directory)
    const file = await env.disk.open(path, { create: true })
    try {
      await file.truncate(0)
      await file.write([Buffer.from(id)], 0)
    } finally {
      await file.close()
    }
    return { id, isReused: false }
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    throw new StreamsError("STATE_FOLDER", `stateDir: ${error.message}. Free space, or choose another folder`, error)
  }
}
