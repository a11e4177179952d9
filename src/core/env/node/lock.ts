/**
 * The lock of a data directory, which allows only one process. It ends with its process, even after a kill.
 *
 * Several locks are taken together, so that all other programs detect at least one: brokers with and without the
 * foreign-function package, in other containers with the same volume, or with another path of the folder; Apache Kafka;
 * and earlier versions. The kernel ends all of them with the process. The lock file remains and has no meaning by
 * itself, as in Kafka.
 *
 * Linux: an open file description lock, which conflicts with the fcntl lock of a JVM and needs the package, and a
 * listening socket next to the file (`lock-socket.ts`), which does not need it.
 *
 * macOS and Windows: the file is opened with a lock, which holds for every spelling of its path.
 *
 * All systems but macOS: also a socket whose name is derived from the path. Without the package, earlier versions check
 * only this lock. On macOS it would be a file in TMPDIR, whose path can be too long for a socket.
 */
import { createHash } from "node:crypto"
import * as fs from "node:fs"
import * as net from "node:net"
import { tmpdir } from "node:os"
import { join, resolve as absolute } from "node:path"
import { DiskError } from "../env.js"
import { call } from "./file.js"
import { isHeldByLockFile, isLockedByFcntl } from "./foreign-locks.js"
import { answers, closed, LockSocket } from "./lock-socket.js"
import type { Native } from "./native.js"

interface Lock {
  release(): Promise<void>
}

const holderCharactersMax = 20
/** The flags that lock a file as it is opened, and the error if it is locked. Node has no names for them. */
const lockingOpens: Partial<Record<NodeJS.Platform, { readonly flags: number; readonly heldCode: string }>> = {
  // O_EXLOCK and O_NONBLOCK.
  darwin: { flags: 0x20 | 0x4, heldCode: "EAGAIN" },
  // UV_FS_O_EXLOCK of libuv: the file is not shared.
  win32: { flags: 0x10000000, heldCode: "EBUSY" },
}

export async function lockDirectory(path: string, native: Native | undefined): Promise<Lock> {
  const fd = await openLocked(path)
  const ends: (() => Promise<void>)[] = [
    () => call<void>("close", path, (done) => fs.close(fd, (error) => done(error, undefined))),
  ]
  const release = async () => {
    for (const end of ends.splice(0).reverse()) await end()
  }
  try {
    const holder = readHolder(fd)
    if (native !== undefined ? !native.lockFile(fd) : isLockedByFcntl(fd)) throw held(path, holder)
    if (process.platform === "linux") {
      const socket = await LockSocket.take(path)
      if (socket === "held" || isHeldByLockFile(fd, holder)) throw held(path, holder)
      if (socket !== undefined) ends.push(() => socket.release())
      const named = await listenByName(path)
      if (named !== undefined) ends.push(() => closed(named))
      // The file system does not support sockets, so only the socket with the derived name is used.
      else if (socket === undefined && native === undefined) throw held(path, holder)
    } else if (process.platform !== "darwin") {
      const named = await listenByName(path)
      if (named === undefined) throw held(path, holder)
      ends.push(() => closed(named))
    }
    await writeHolder(fd, path)
    return { release }
  } catch (error) {
    await release()
    throw error
  }
}

async function openLocked(path: string): Promise<number> {
  const { O_RDWR, O_CREAT } = fs.constants
  const locking = lockingOpens[process.platform]
  const flags = O_RDWR | O_CREAT | (locking?.flags ?? 0)
  try {
    return await call<number>("lock", path, (done) => fs.open(path, flags, 0o644, done))
  } catch (error) {
    if (error instanceof DiskError && error.code === locking?.heldCode) throw held(path, undefined)
    throw error
  }
}

/** Overwrites the old id, which needs no new block. The locks also work without the id. */
async function writeHolder(fd: number, path: string): Promise<void> {
  const text = `${process.pid}\n`
  try {
    await call<number>("lock", path, (done) => fs.write(fd, text, 0, "latin1", done))
    await call<void>("lock", path, (done) => fs.ftruncate(fd, text.length, (error) => done(error, undefined)))
  } catch (error) {
    if (!(error instanceof DiskError) || (error.code !== "ENOSPC" && error.code !== "EDQUOT")) throw error
  }
}

/** Id of the process that has locked the file last. It may have ended, or be an id of another container. */
function readHolder(fd: number): number | undefined {
  const text = Buffer.alloc(holderCharactersMax)
  const count = fs.readSync(fd, text, 0, text.length, 0)
  const pid = text.toString("latin1", 0, count).trim()
  return /^\d+$/.test(pid) ? Number(pid) : undefined
}

const held = (path: string, holder: number | undefined): DiskError =>
  new DiskError("EWOULDBLOCK", holder === undefined ? "lock" : `lock (held by process ${holder})`, path)

/**
 * Opens a listening socket whose name is derived from the path. Undefined: another process listens there. Without the
 * package, earlier versions check only this lock.
 */
async function listenByName(path: string): Promise<net.Server | undefined> {
  const digest = createHash("sha256").update(absolute(path)).digest("hex").slice(0, 32)
  const { platform } = process
  const name =
    platform === "linux"
      ? `\0ottla-lock-${digest}`
      : platform === "win32"
        ? `\\\\.\\pipe\\ottla-lock-${digest}`
        : join(tmpdir(), `ottla-${digest}.lock`)
  for (let attempt = 0; attempt < 2; attempt++) {
    const server = net.createServer((socket) => void socket.destroy())
    const code = await new Promise<string | undefined>((settled) => {
      server.once("error", (error: NodeJS.ErrnoException) => settled(error.code ?? "EIO"))
      server.listen(name, () => settled(undefined))
    })
    if (code === undefined) {
      server.unref()
      return server
    }
    if (code !== "EADDRINUSE") throw new DiskError(code, "lock", path)
    // A socket file remains after its process was killed, but connections to it are refused.
    if (name.startsWith("\0") || platform === "win32" || (await answers(name))) return undefined
    fs.rmSync(name, { force: true })
  }
  return undefined
}
