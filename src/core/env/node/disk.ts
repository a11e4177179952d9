/**
 * Implements `Disk` (`env.ts`) with the files and folders of the operating system.
 *
 * Open files are in `file.ts`, the lock of a directory is in `lock.ts`. Every error is a `DiskError` with the system's
 * name of the error.
 */
import * as fs from "node:fs"
import { dirname } from "node:path"
import {
  type Disk,
  DiskError,
  type File,
  type FileStat,
  type FileSystem,
  mediumBlockBytes,
  mediumReadBytesMax,
  type OpenOptions,
  type ShrinkableFile,
} from "../env.js"
import { syncFolder } from "../windows/folder-sync.js"
import { allocate } from "./allocation.js"
import { directWriteFlags } from "./direct-writes.js"
import { call, diskError, NodeFile } from "./file.js"
import { lockDirectory } from "./lock.js"
import { type Native, reportsErrorsBySyncfs } from "./native.js"

function statOpen(fd: number, path: string): fs.Stats {
  try {
    return fs.fstatSync(fd)
  } catch (error) {
    throw diskError(error, "stat", path)
  }
}

/**
 * Btrfs and ZFS. Their direct reads may return data from memory. They write to new blocks each time, so writing again
 * helps.
 */
const readsDirectlyFromCache = new Set([0x9123683e, 0x2fc12fc1])
/** Alignment of memory from malloc. */
const memoryStepBytes = 16
/** Ext4 and XFS. Network and overlay file systems do not know all users of a file. */
const shrinkingFileSystems = new Set([0xef53, 0x58465342])
/** With larger pages, a group of pages can exceed `shrinkUnitBytes`. */
const shrinkingPageBytes = 4096

export class NodeDisk implements Disk {
  /** Memory for direct reads with the offset at which it is aligned. It has the largest size that was needed so far. */
  readonly #directTargets: { readonly memory: Buffer; offset: number }[] = []

  constructor(readonly native: Native | undefined) {}

  async open(path: string, options: OpenOptions = {}): Promise<File> {
    const { O_RDONLY, O_RDWR, O_CREAT, O_EXCL } = fs.constants
    let flags = options.readOnly ? O_RDONLY : O_RDWR
    if (options.create || options.exclusive) flags |= O_CREAT
    if (options.exclusive) flags |= O_EXCL
    const fd = await call<number>("open", path, (done) => fs.open(path, flags, 0o644, done))
    if (options.syncedBlocks) return this.#forSyncedBlocks(new NodeFile(path, fd))
    if (options.readOnly) {
      // A folder can be opened for reading, but it is not a file.
      const stat = await call<fs.Stats>("open", path, (done) => fs.fstat(fd, done))
      if (stat.isDirectory()) {
        await call<void>("close", path, (done) => fs.close(fd, (error) => done(error, undefined)))
        throw new DiskError("EISDIR", "open", path)
      }
    }
    return new NodeFile(path, fd, this.native)
  }

  /** Opens the file again for direct writes. Some options of a mount forbid them, and then the file stays as it is. */
  async #forSyncedBlocks(file: NodeFile): Promise<File> {
    const { path } = file
    const flags = await directWriteFlags(dirname(path))
    if (flags === 0) return file
    const fd = await new Promise<number | undefined>((resolve) =>
      fs.open(path, fs.constants.O_WRONLY | flags, (error, opened) => resolve(error ? undefined : opened)),
    )
    if (fd === undefined) return file
    await file.close()
    return new NodeFile(path, fd, undefined, "direct")
  }

  async readFile(path: string, maxBytes: number): Promise<Buffer> {
    const fd = await call<number>("open", path, (done) => fs.open(path, fs.constants.O_RDONLY, done))
    // For a file that is only read, these calls do not wait for the disk. A thread would cost ten times as much, and a
    // start reads thousands of files.
    const file = new NodeFile(path, fd, this.native, "read once")
    try {
      const stat = statOpen(fd, path)
      // A folder can be opened for reading, but it is not a file.
      if (stat.isDirectory()) throw new DiskError("EISDIR", "open", path)
      const { size } = stat
      if (size > maxBytes) throw new DiskError("EFBIG", "readFile", path)
      const bytes = Buffer.allocUnsafe(size)
      const count = await file.read(bytes, 0, size, 0)
      return bytes.subarray(0, count)
    } finally {
      await file.close()
    }
  }

  async list(path: string): Promise<string[]> {
    const names = await call<string[]>("list", path, (done) => fs.readdir(path, done))
    return names.sort()
  }

  async stat(path: string): Promise<FileStat | undefined> {
    try {
      const stat = await call<fs.Stats>("stat", path, (done) => fs.stat(path, done))
      const isDirectory = stat.isDirectory()
      return { size: isDirectory ? 0 : stat.size, isDirectory, modifiedMs: stat.mtimeMs }
    } catch (error) {
      if (error instanceof DiskError && (error.code === "ENOENT" || error.code === "ENOTDIR")) return undefined
      throw error
    }
  }

  async makeDirectory(path: string): Promise<void> {
    const make = () => call<void>("makeDirectory", path, (done) => fs.mkdir(path, (error) => done(error, undefined)))
    try {
      // Usually only the last folder is missing, and one call creates it.
      return await make()
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      const parent = dirname(path)
      if (error.code !== "ENOENT" || parent === path) return this.#expectDirectory(path, error)
      // Node's `recursive` is not used, because it never ends if the parent exists and the system still returns ENOENT,
      // as in /proc.
      if ((await this.stat(parent)) === undefined) await this.makeDirectory(parent)
    }
    // Another process may have created it in the meantime.
    await make().catch((error: DiskError) => this.#expectDirectory(path, error))
  }

  async #expectDirectory(path: string, error: DiskError): Promise<void> {
    if (!(await this.stat(path))?.isDirectory) throw error
  }

  rename(from: string, to: string): Promise<void> {
    return call<void>("rename", from, (done) => fs.rename(from, to, (error) => done(error, undefined)))
  }

  async unlink(path: string): Promise<void> {
    try {
      await call<void>("unlink", path, (done) => fs.unlink(path, (error) => done(error, undefined)))
    } catch (error) {
      // macOS returns EPERM.
      if (error instanceof DiskError && error.code === "EPERM" && (await this.stat(path))?.isDirectory)
        throw new DiskError("EISDIR", "unlink", path, error)
      throw error
    }
  }

  async removeDirectory(path: string): Promise<void> {
    const stat = await this.stat(path)
    if (stat === undefined) throw new DiskError("ENOENT", "removeDirectory", path)
    if (!stat.isDirectory) throw new DiskError("ENOTDIR", "removeDirectory", path)
    await call<void>("removeDirectory", path, (done) =>
      fs.rm(path, { recursive: true }, (error) => done(error, undefined)),
    )
  }

  async syncDirectory(path: string): Promise<void> {
    if (process.platform === "win32") return syncFolder(() => this.open(path))
    const fd = await this.#openDirectory(path)
    try {
      await call<void>("syncDirectory", path, (done) => fs.fsync(fd, (error) => done(error, undefined)))
    } finally {
      await call<void>("close", path, (done) => fs.close(fd, (error) => done(error, undefined)))
    }
  }

  #openDirectory(path: string): Promise<number> {
    const flags = fs.constants.O_RDONLY | fs.constants.O_DIRECTORY
    return call<number>("open", path, (done) => fs.open(path, flags, done))
  }

  async readMedium(path: string, position: number, length: number, spare?: Buffer): Promise<Buffer | undefined> {
    const { O_DIRECT, O_RDONLY } = fs.constants
    if (O_DIRECT === undefined || length === 0) return undefined
    const { type } = await call<fs.StatsFs>("stat", path, (done) => fs.statfs(path, done))
    if (readsDirectlyFromCache.has(type >>> 0)) return undefined
    let fd: number
    try {
      fd = await call<number>("open", path, (done) => fs.open(path, O_RDONLY | O_DIRECT, done))
    } catch (error) {
      if (error instanceof DiskError && error.code === "EINVAL") return undefined
      throw error
    }
    const target = this.#directTargets.pop() ?? {
      memory: Buffer.allocUnsafeSlow(mediumReadBytesMax + mediumBlockBytes),
      offset: 0,
    }
    try {
      // The memory must be aligned too, but its address is not known. One of the offsets is correct.
      for (; target.offset < mediumBlockBytes; target.offset += memoryStepBytes) {
        const { memory, offset } = target
        const count = await new Promise<number | undefined>((resolve, reject) =>
          fs.read(fd, memory, offset, length, position, (error, bytes) => {
            if (error?.code === "EINVAL") resolve(undefined)
            else if (error) reject(diskError(error, "read", path))
            else resolve(bytes)
          }),
        )
        if (count === undefined) continue
        const bytes = spare?.subarray(0, count) ?? Buffer.allocUnsafe(count)
        memory.copy(bytes, 0, offset, offset + count)
        this.#directTargets.push(target)
        return bytes
      }
      return undefined
    } finally {
      await call<void>("close", path, (done) => fs.close(fd, (error) => done(error, undefined)))
    }
  }

  async openFileSystem(path: string): Promise<FileSystem | undefined> {
    const syncfs = this.native?.syncfs
    if (syncfs === undefined) return undefined
    const { type } = await call<fs.StatsFs>("stat", path, (done) => fs.statfs(path, done))
    if (!reportsErrorsBySyncfs(type)) return undefined
    const fd = await this.#openDirectory(path)
    return {
      // The error number is in another thread and cannot be read. In any case, a write has failed.
      sync: () =>
        call<void>("syncFileSystem", path, (done) =>
          syncfs(fd, (ok) => done(ok ? undefined : { code: "EIO" }, undefined)),
        ),
      close: () => call<void>("close", path, (done) => fs.close(fd, (error) => done(error, undefined))),
    }
  }

  lock(path: string): Promise<{ release(): Promise<void> }> {
    return lockDirectory(path, this.native)
  }

  allocate(path: string, bytes: number): Promise<void> {
    return allocate(path, bytes, this.native)
  }

  async openToShrink(path: string): Promise<ShrinkableFile | undefined> {
    if (this.native?.pageBytes !== shrinkingPageBytes) return undefined
    const { type } = await call<fs.StatsFs>("stat", path, (done) => fs.statfs(path, done))
    const folder = await call<fs.Stats>("stat", path, (done) => fs.lstat(dirname(path), done))
    if (!shrinkingFileSystems.has(type >>> 0) || folder.isSymbolicLink()) return undefined
    const fd = await call<number>("open", path, (done) => fs.open(path, fs.constants.O_RDWR, done))
    return new NodeFile(path, fd, this.native)
  }

  async freeBytes(path: string): Promise<{ free: number; total: number }> {
    const existing = (await this.stat(path)) === undefined ? dirname(path) : path
    const stat = await call<fs.StatsFs>("freeBytes", path, (done) => fs.statfs(existing, done))
    // Blocks are counted in `frsize`. In a container's bind mount on a Mac, `bsize` is 256 times as large.
    const unitBytes = stat.frsize || stat.bsize
    return { free: stat.bavail * unitBytes, total: stat.blocks * unitBytes }
  }
}
