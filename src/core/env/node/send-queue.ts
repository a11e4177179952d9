/**
 * Reads how many sent bytes of a socket the other machine has not acknowledged, and whether they seem to be lost.
 *
 * Linux takes megabytes into a send buffer at once, so only its tables show that a slow upload advances. Clients have
 * no native package for the system call.
 */
import { fstatSync, readFileSync } from "node:fs"
import { sentStateAgeMsMax } from "../env.js"

/** A table of very many sockets is used for longer, so that reading it takes a small share of the time. */
const ageMsPerByte = 1 / 1500
const columns = { queues: 4, timer: 5, retransmissions: 6, inode: 9 } as const
/** A peer that does not read has another timer, for the probes of its window. */
const retransmissionTimer = 1

export interface SendQueue {
  readonly bytes: number
  /** The kernel's time limit for an acknowledgement is over, and nothing was acknowledged since. */
  readonly isRepeated: boolean
}

const emptyQueue: SendQueue = { bytes: 0, isRepeated: false }

/** Reading a table takes milliseconds, so connections that are measured together share one result. */
const tables = new Map<string, { readonly untilMs: number; readonly byInode: ReadonlyMap<number, SendQueue> }>()

/** Undefined: the system does not tell. */
export function sendQueueOf(fd: number, isIPv6: boolean): SendQueue | undefined {
  if (process.platform !== "linux") return undefined
  const path = isIPv6 ? "/proc/net/tcp6" : "/proc/net/tcp"
  try {
    if (performance.now() >= (tables.get(path)?.untilMs ?? 0)) {
      const table = readFileSync(path, "latin1")
      const untilMs = performance.now() + Math.max(sentStateAgeMsMax, table.length * ageMsPerByte)
      tables.set(path, { byInode: parseSendQueues(table), untilMs })
    }
    return tables.get(path)!.byInode.get(fstatSync(fd).ino) ?? emptyQueue
  } catch (error) {
    // There is no such table, no right to read it, or no free descriptor.
    if ((error as NodeJS.ErrnoException).code === undefined) throw error
    return undefined
  }
}

/** The queues that are not empty, by the inode of their socket. */
export function parseSendQueues(table: string): Map<number, SendQueue> {
  const byInode = new Map<number, SendQueue>()
  for (const line of table.split("\n")) {
    const fields = line.trim().split(/ +/)
    const hex = (column: number): number => Number.parseInt(fields[column] ?? "", 16)
    const bytes = hex(columns.queues)
    if (!(bytes > 0)) continue
    const isRepeated = hex(columns.timer) === retransmissionTimer && hex(columns.retransmissions) > 0
    byInode.set(Number(fields[columns.inode]), { bytes, isRepeated })
  }
  return byInode
}
