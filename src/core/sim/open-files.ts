/** Implements the open files and file systems of a simulated disk. */
import { invariant } from "../base/assert.js"
import { crc32c } from "../base/crc32c.js"
import { DiskError, type File, type FileSystem, type ShrinkableFile } from "../env/env.js"
import type { Attempt, DiskOperationKind, SimulatedDisk } from "./disk.js"
import type { Inode, SyncSnapshot } from "./inode.js"
import type { Owner } from "./scheduler.js"
import { ErrorReports } from "./write-errors.js"

export class SimulatedFileSystem implements FileSystem {
  readonly #errors: ErrorReports
  #isSyncing = false

  constructor(
    readonly disk: SimulatedDisk,
    readonly owner: Owner,
    readonly path: string,
  ) {
    this.#errors = new ErrorReports(disk.writeErrors)
  }

  sync(): Promise<void> {
    invariant(!this.#isSyncing, "only one call at a time can sync a file system")
    this.#isSyncing = true
    const { disk, path } = this
    const mark = disk.names.mark()
    const inodes = [...disk.names.inodes()].filter((inode) => inode.dirtyPages > 0)
    const snapshots = inodes.map((inode) => inode.beginSync())
    const refuse = () => inodes.forEach((inode, i) => void disk.refuse(inode, snapshots[i]!))
    return disk.attempt(this.owner, {
      kind: "syncFileSystem",
      path,
      latencyNs: disk.syncNs(snapshots),
      run: () => {
        this.#isSyncing = false
        const refused = disk.syncFails(path)
        if (refused) refuse()
        else {
          inodes.forEach((inode, i) => void inode.finishSync(snapshots[i]!))
          disk.names.syncAll(mark)
        }
        if (this.#errors.take() || refused) throw new DiskError("EIO", "syncFileSystem", path)
      },
      abandon: () => {},
      fail: () => {
        this.#isSyncing = false
        refuse()
        this.#errors.take()
      },
    })
  }

  close(): Promise<void> {
    const { disk, owner, path } = this
    return disk.attempt(owner, {
      kind: "close",
      path,
      latencyNs: disk.latencyNs(disk.options.latencyNs),
      run: () => {
        disk.openFiles -= 1
      },
      abandon: () => {},
    })
  }
}

export class SimulatedFile implements File, ShrinkableFile {
  readonly #errors: ErrorReports
  #closed = false

  constructor(
    readonly disk: SimulatedDisk,
    readonly owner: Owner,
    readonly path: string,
    readonly inode: Inode,
    readonly readOnly: boolean,
    private readonly onClosed?: () => void,
  ) {
    this.#errors = new ErrorReports(inode.writeErrors)
    disk.descriptors.add(this)
  }

  #attempt<T>(kind: DiskOperationKind, run: () => T, more: Partial<Attempt<T>> = {}): Promise<T> {
    return this.disk.attempt(this.owner, {
      kind,
      path: this.path,
      latencyNs: this.disk.latencyNs(this.disk.options.latencyNs),
      run: () => {
        if (this.#closed) throw new DiskError("EBADF", kind, this.path)
        return run()
      },
      ...more,
    })
  }

  read(target: Uint8Array, offset: number, length: number, position: number): Promise<number> {
    return this.#attempt(
      "read",
      () => {
        const fault = this.disk.faultOf("read", this.path, position, position + length)
        if (fault !== undefined) throw new DiskError(fault, "read", this.path)
        if (
          this.inode.hasUnreadable(position, Math.min(position + length, this.inode.size)) &&
          position < this.inode.size
        )
          throw new DiskError("EIO", "read", this.path)
        return this.inode.read(target, offset, Math.min(length, target.length - offset), position)
      },
      { payload: position, abandon: () => {} },
    )
  }

  write(buffers: readonly Uint8Array[], position: number): Promise<void> {
    let length = 0
    let hash = position | 0
    for (const bytes of buffers) {
      length += bytes.length
      hash = Math.imul(hash ^ crc32c(bytes), 0x01000193)
    }
    const apply = (count: number) => {
      this.inode.modifiedMs = this.disk.clock.wallMs()
      let at = position
      for (const bytes of buffers) {
        const part = bytes.subarray(0, Math.max(0, position + count - at))
        this.inode.write(part, at)
        at += part.length
      }
      if (this.disk.random.chance(this.disk.options.writeBackChance)) this.inode.writeBackOne(this.disk.random)
    }
    const applyPart = () => apply(this.disk.random.int(length + 1))
    return this.#attempt(
      "write",
      () => {
        if (this.readOnly) throw new DiskError("EBADF", "write", this.path)
        let now = position | 0
        for (const bytes of buffers) now = Math.imul(now ^ crc32c(bytes), 0x01000193)
        invariant(now === hash, `${this.path}: a buffer changed while its write was in flight`)
        const fault = this.disk.faultOf("write", this.path, position, position + length)
        if (fault !== undefined) {
          applyPart()
          throw new DiskError(fault, "write", this.path)
        }
        // The kernel reads a page before it changes a part of it.
        const end = position + length
        if (this.inode.hasUnreadable(position, position) || this.inode.hasUnreadable(end, end))
          throw new DiskError("EIO", "write", this.path)
        const growth = Math.max(0, position + length - this.inode.size)
        const lacking = growth - this.disk.take(growth)
        if (lacking > 0) {
          apply(Math.max(0, length - lacking))
          throw new DiskError("ENOSPC", "write", this.path)
        }
        apply(length)
      },
      { payload: hash, abandon: applyPart, fail: applyPart },
    )
  }

  writeAndSync(buffers: readonly Uint8Array[], position: number): Promise<void> {
    return this.write(buffers, position).then(() => this.sync())
  }

  sync(): Promise<void> {
    const snapshot: SyncSnapshot = this.inode.beginSync()
    const fail = () => {
      this.disk.refuse(this.inode, snapshot)
      this.#errors.take()
    }
    return this.#attempt(
      "sync",
      () => {
        const refused = this.disk.syncFails(this.path)
        if (refused) this.disk.refuse(this.inode, snapshot)
        else this.inode.finishSync(snapshot)
        if (this.#errors.take() || refused) throw new DiskError("EIO", "sync", this.path)
      },
      { latencyNs: this.disk.syncNs([snapshot]), abandon: () => {}, fail },
    )
  }

  truncate(size: number): Promise<void> {
    return this.#attempt(
      "truncate",
      () => {
        if (this.readOnly) throw new DiskError("EINVAL", "truncate", this.path)
        this.inode.modifiedMs = this.disk.clock.wallMs()
        this.inode.truncate(size)
      },
      { payload: size },
    )
  }

  size(): Promise<number> {
    return this.#attempt("stat", () => this.inode.size)
  }

  isOnlyReference(): Promise<boolean> {
    return this.#attempt("stat", () => {
      const isShared = [...this.disk.descriptors].some((other) => other !== this && other.inode === this.inode)
      return !isShared && ![...this.disk.names.inodes()].includes(this.inode)
    })
  }

  close(): Promise<void> {
    return this.#attempt(
      "close",
      () => {
        this.#closed = true
        this.onClosed?.()
        this.disk.descriptors.delete(this)
        this.disk.openFiles -= 1
      },
      { abandon: () => {} },
    )
  }
}
