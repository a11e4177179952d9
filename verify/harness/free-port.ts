/**
 * Chooses free ports of 127.0.0.1 for servers that start later and start again on the same port.
 *
 * No two running processes get the same port: a process owns a block of ports by listening on the first of them.
 * The ports are below those of outgoing connections (Linux: from 32768 on). Otherwise a client could use the port
 * while the server is stopped.
 */
import { randomInt } from "node:crypto"
import { once } from "node:events"
import { createServer, type Server } from "node:net"

const lowest = 20_000
const blockSize = 32
const blocks = 399

/** The ports of the newest block that were not returned yet. */
let unused: number[] = []

/** Undefined: the port is in use. */
async function listen(port: number): Promise<Server | undefined> {
  const server = createServer((socket) => socket.destroy()).listen(port, "127.0.0.1")
  try {
    await once(server, "listening")
    return server
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EADDRINUSE") return undefined
    throw error
  }
}

async function isFree(port: number): Promise<boolean> {
  const server = await listen(port)
  if (server !== undefined) await once(server.close(), "close")
  return server !== undefined
}

async function claimBlock(): Promise<number[]> {
  const first = randomInt(blocks)
  for (let step = 0; step < blocks; step++) {
    const port = lowest + ((first + step) % blocks) * blockSize
    const claim = await listen(port)
    if (claim === undefined) continue
    claim.unref()
    return Array.from({ length: blockSize - 1 }, (_, index) => port + 1 + index)
  }
  throw new Error(`no block of ports from ${lowest} on is free`)
}

/** Returns the first of `count` consecutive free ports. */
export async function freePortRange(count: number): Promise<number> {
  if (count >= blockSize) throw new RangeError(`a range has at most ${blockSize - 1} ports`)
  for (;;) {
    if (unused.length < count) unused = await claimBlock()
    const ports = unused.splice(0, count)
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) return ports[0]!
  }
}

export const freePort = (): Promise<number> => freePortRange(1)
