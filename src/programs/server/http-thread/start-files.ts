/**
 * Keeps the key and certificate files that a server has read at its start.
 *
 * A running broker continues with its keys if their files are missing or invalid. The HTTP thread starts later, and
 * must do the same.
 */
import type { Disk, Env } from "../../../core/env/env.js"

export type StartFiles = Map<string, Uint8Array>

/** Until `open` ends, `readFile` uses and fills `files`. Afterwards it reads the disk. */
export async function withStartFiles<T>(env: Env, files: StartFiles, open: (env: Env) => Promise<T>): Promise<T> {
  let isOpening = true
  const readFile: Disk["readFile"] = async (path, maxBytes) => {
    if (!isOpening) return env.disk.readFile(path, maxBytes)
    if (!files.has(path)) files.set(path, Uint8Array.from(await env.disk.readFile(path, maxBytes)))
    return Buffer.from(files.get(path)!)
  }
  try {
    return await open({ ...env, disk: Object.assign(Object.create(env.disk) as Disk, { readFile }) })
  } finally {
    isOpening = false
  }
}
