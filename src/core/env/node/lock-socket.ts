/**
 * Locks a folder on Linux with a listening socket in it.
 *
 * No foreign-function package is needed, only a file system that supports sockets. The socket belongs to the folder and
 * not to its path, and it can be reached from other containers and network namespaces. When its process ends, the file
 * remains, but the kernel refuses connections. Each process first listens on a socket with a random name, and then
 * tries to connect to all other sockets of the lock. So of two processes at least one detects the other.
 */
import { randomBytes } from "node:crypto"
import * as fs from "node:fs"
import * as net from "node:net"
import { basename, dirname } from "node:path"
import { call } from "./file.js"

const triesMax = 3
const pauseMs = { least: 10, spread: 50 } as const

export class LockSocket {
  private constructor(
    private readonly server: net.Server,
    private readonly folderFd: number,
  ) {}

  /**
   * `path` is the path of the lock file. Undefined: the file system does not support sockets. Rejects with DiskError.
   * Only for Linux.
   */
  static async take(path: string): Promise<LockSocket | "held" | undefined> {
    const folder = dirname(path)
    const prefix = `${basename(path)}-`
    const flags = fs.constants.O_RDONLY | fs.constants.O_DIRECTORY
    const fd = await call<number>("lock", folder, (done) => fs.open(folder, flags, done))
    // The path of a socket may have at most 107 bytes, and the path of the folder may be longer.
    const at = (name: string) => `/proc/self/fd/${fd}/${name}`
    for (let tries = 1; ; tries++) {
      const name = `${prefix}${randomBytes(6).toString("hex")}.socket`
      const server = await listen(at(name))
      if (server === undefined) {
        fs.closeSync(fd)
        return undefined
      }
      const others = fs
        .readdirSync(folder)
        .filter((other) => other.startsWith(prefix) && other.endsWith(".socket") && other !== name)
      let isHeld = false
      for (const other of others) {
        if (await answers(at(other))) isHeld = true
        else fs.rmSync(at(other), { force: true })
      }
      if (!isHeld) return new LockSocket(server, fd)
      await closed(server)
      if (tries === triesMax) {
        fs.closeSync(fd)
        return "held"
      }
      // The other process may be looking at the same time, and may have detected this one.
      await new Promise((resolve) => setTimeout(resolve, pauseMs.least + Math.random() * pauseMs.spread))
    }
  }

  async release(): Promise<void> {
    // Also removes the file of the socket.
    await closed(this.server)
    fs.closeSync(this.folderFd)
  }
}

export const closed = (server: net.Server): Promise<void> =>
  new Promise((resolve) => void server.close(() => resolve()))

async function listen(path: string): Promise<net.Server | undefined> {
  const server = net.createServer((socket) => void socket.destroy())
  const isListening = await new Promise<boolean>((settled) => {
    server.once("error", () => settled(false))
    server.listen(path, () => settled(true))
  })
  server.unref()
  return isListening ? server : undefined
}

/** Whether a process listens there. A socket without permission to connect counts as one. */
export function answers(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = net.connect(path)
    socket.once("connect", () => {
      socket.destroy()
      resolve(true)
    })
    socket.once("error", (error: NodeJS.ErrnoException) =>
      resolve(error.code !== "ECONNREFUSED" && error.code !== "ENOENT" && error.code !== "ENOTSOCK"),
    )
  })
}
