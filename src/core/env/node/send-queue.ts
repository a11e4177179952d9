/**
 * Reads how many sent bytes of a socket the other machine has not acknowledged.
 *
 * Linux takes megabytes into a send buffer at once, so only its tables show that a slow upload advances. Clients have
 * no native package for the system call.
 */
import { fstatSync, readFileSync } from "node:fs"

/** Reading a table takes milliseconds, so connections that are measured together share one result. */
const tableAgeMsMax = 100
const columns = { queues: 4, inode: 9 } as const

const tables = new Map<string, { readonly readMs: number; readonly byInode: ReadonlyMap<number, number> }>()

/** 0 if the system does not tell. */
export function unacknowledgedBytes(fd: number, isIPv6: boolean): number {
  if (process.platform !== "linux") return 0
  const path = isIPv6 ? "/proc/net/tcp6" : "/proc/net/tcp"
  try {
    if (performance.now() - (tables.get(path)?.readMs ?? Number.NEGATIVE_INFINITY) > tableAgeMsMax)
      tables.set(path, { byInode: readTable(path), readMs: performance.now() })
    return tables.get(path)!.byInode.get(fstatSync(fd).ino) ?? 0
  } catch (error) {
    // There is no such table, no right to read it, or no free descriptor.
    if ((error as NodeJS.ErrnoException).code === undefined) throw error
    return 0
  }
}

function readTable(path: string): Map<number, number> {
  const byInode = new Map<number, number>()
  for (const line of readFileSync(path, "latin1").split("\n")) {
    const fields = line.trim().split(/ +/)
    const bytes = Number.parseInt(fields[columns.queues] ?? "", 16)
    if (bytes > 0) byInode.set(Number(fields[columns.inode]), bytes)
  }
  return byInode
}
