/** Implements `Disk` for one process of a simulated node. `disk.ts` has the contents and the faults. */
import {
  type Disk,
  DiskError,
  type File,
  type FileStat,
  type FileSystem,
  type OpenOptions,
  type ShrinkableFile,
} from "../env/env.js"
import type { Attempt, DiskOperationKind, SimulatedDisk } from "./disk.js"
import { Inode } from "./inode.js"
import { Folder, parts, type Place } from "./names.js"
import { SimulatedFile, SimulatedFileSystem } from "./open-files.js"
import type { Owner } from "./scheduler.js"
import { WindowsRules } from "./windows-rules.js"

export class IncarnationDisk implements Disk {
  readonly #windows: WindowsRules | undefined

  constructor(
    readonly disk: SimulatedDisk,
    readonly owner: Owner,
  ) {
    this.#windows = disk.options.windows && new WindowsRules(disk.options.windows, disk.random)
  }

  get isInMemory(): boolean {
    return this.disk.options.isInMemory
  }

  #attempt<T>(kind: DiskOperationKind, path: string, run: () => T, more: Partial<Attempt<T>> = {}): Promise<T> {
    return this.disk.attempt(this.owner, {
      kind,
      path,
      latencyNs: this.disk.latencyNs(this.disk.options.latencyNs),
      run,
      ...more,
    })
  }

  #place(operation: string, path: string): Place {
    const place = this.disk.names.place(path)
    if (place === undefined) throw new DiskError("ENOENT", operation, path)
    return place
  }

  open(path: string, options: OpenOptions = {}): Promise<File> {
    return this.#open(path, options)
  }

  async openToShrink(path: string): Promise<ShrinkableFile | undefined> {
    return this.isInMemory ? undefined : this.#open(path, {})
  }

  #open(path: string, options: OpenOptions): Promise<SimulatedFile> {
    return this.#attempt("open", path, () => {
      const { disk } = this
      disk.checkHandles(path)
      const place = this.#place("open", path)
      let named = place.folder.cached.get(place.name)
      if (named instanceof Folder) throw new DiskError("EISDIR", "open", path)
      if (named !== undefined && options.exclusive) throw new DiskError("EEXIST", "open", path)
      if (named === undefined) {
        if (!options.create && !options.exclusive) throw new DiskError("ENOENT", "open", path)
        named = disk.names.newInode()
        named.modifiedMs = disk.clock.wallMs()
        disk.names.add(place, named)
      }
      disk.takeHandle(path)
      return new SimulatedFile(disk, this.owner, path, named, options.readOnly ?? false, this.#windows?.opened(named))
    })
  }

  readFile(path: string, maxBytes: number): Promise<Buffer> {
    return this.#attempt("readFile", path, () => {
      this.disk.checkHandles(path)
      const named = this.disk.names.find(path)
      if (named === undefined) throw new DiskError("ENOENT", "readFile", path)
      if (named instanceof Folder) throw new DiskError("EISDIR", "readFile", path)
      const fault = this.disk.faultOf("read", path, 0, named.size)
      if (fault !== undefined) throw new DiskError(fault, "readFile", path)
      if (named.unreadable.size > 0) throw new DiskError("EIO", "readFile", path)
      if (named.size > maxBytes) throw new DiskError("EFBIG", "readFile", path)
      return named.contents()
    })
  }

  list(path: string): Promise<string[]> {
    return this.#attempt("list", path, () => {
      this.disk.checkHandles(path)
      const named = this.disk.names.find(path)
      if (named === undefined) throw new DiskError("ENOENT", "list", path)
      if (named instanceof Inode) throw new DiskError("ENOTDIR", "list", path)
      return [...named.cached.keys()].sort()
    })
  }

  stat(path: string): Promise<FileStat | undefined> {
    return this.#attempt("stat", path, () => {
      const named = this.disk.names.find(path)
      if (named === undefined) return undefined
      const isDirectory = named instanceof Folder
      return { size: isDirectory ? 0 : named.size + named.allocatedBytes, isDirectory, modifiedMs: named.modifiedMs }
    })
  }

  makeDirectory(path: string): Promise<void> {
    return this.#attempt("makeDirectory", path, () => {
      const { names, clock } = this.disk
      let folder = names.root
      for (const name of parts(path)) {
        let next = folder.cached.get(name)
        if (next instanceof Inode) throw new DiskError("EEXIST", "makeDirectory", path)
        if (next === undefined) {
          next = names.newFolder()
          next.modifiedMs = clock.wallMs()
          names.add({ folder, name }, next)
        }
        folder = next
      }
    })
  }

  rename(from: string, to: string): Promise<void> {
    return this.#attempt("rename", from, () => {
      const source = this.#place("rename", from)
      const target = this.#place("rename", to)
      const named = source.folder.cached.get(source.name)
      if (named === undefined) throw new DiskError("ENOENT", "rename", from)
      const replaced = target.folder.cached.get(target.name)
      if (replaced === named) return
      if (named instanceof Folder && replaced instanceof Inode) throw new DiskError("ENOTDIR", "rename", to)
      if (named instanceof Inode && replaced instanceof Folder) throw new DiskError("EISDIR", "rename", to)
      if (replaced instanceof Folder && replaced.cached.size > 0) throw new DiskError("ENOTEMPTY", "rename", to)
      this.#windows?.checkRename(from, named, replaced)
      this.disk.names.rename(source, target)
    })
  }

  unlink(path: string): Promise<void> {
    return this.#attempt("unlink", path, () => {
      const place = this.#place("unlink", path)
      const named = place.folder.cached.get(place.name)
      if (named === undefined) throw new DiskError("ENOENT", "unlink", path)
      if (named instanceof Folder) throw new DiskError("EISDIR", "unlink", path)
      this.#windows?.checkRemoval("unlink", path, named)
      this.disk.names.remove(place)
    })
  }

  removeDirectory(path: string): Promise<void> {
    const removals = () => {
      const place = this.#place("removeDirectory", path)
      const named = place.folder.cached.get(place.name)
      if (named === undefined) throw new DiskError("ENOENT", "removeDirectory", path)
      if (named instanceof Inode) throw new DiskError("ENOTDIR", "removeDirectory", path)
      this.#windows?.checkRemoval("removeDirectory", path, named)
      const places: Place[] = []
      const walk = (folder: Folder) => {
        for (const [name, child] of folder.cached) {
          if (child instanceof Folder) walk(child)
          places.push({ folder, name })
        }
      }
      walk(named)
      places.push(place)
      return places
    }
    const remove = (places: readonly Place[]) => {
      for (const place of places) this.disk.names.remove(place)
    }
    return this.#attempt("removeDirectory", path, () => remove(removals()), {
      // One call of ours is several calls of the kernel: a crash can leave it half done.
      abandon: () => {
        const places = removals()
        remove(places.slice(0, this.disk.random.int(places.length + 1)))
      },
    })
  }

  syncDirectory(path: string): Promise<void> {
    const mark = this.disk.names.mark()
    return this.#attempt(
      "syncDirectory",
      path,
      () => {
        this.disk.checkHandles(path)
        const named = this.disk.names.find(path)
        if (named === undefined) throw new DiskError("ENOENT", "open", path)
        if (named instanceof Inode) throw new DiskError("ENOTDIR", "open", path)
        if (this.disk.syncFails(path)) throw new DiskError("EIO", "syncDirectory", path)
        this.disk.names.syncFolder(named, mark)
      },
      { latencyNs: this.disk.latencyNs(this.disk.options.syncLatencyNs) },
    )
  }

  readMedium(path: string, position: number, length: number): Promise<Buffer | undefined> {
    if (!this.disk.options.keepsUnwritten) return Promise.resolve(undefined)
    return this.#attempt("read", path, () => {
      this.disk.checkHandles(path)
      const named = this.disk.names.find(path)
      if (!(named instanceof Inode)) throw new DiskError("ENOENT", "read", path)
      const fault = this.disk.faultOf("read", path, position, position + length)
      if (fault !== undefined) throw new DiskError(fault, "read", path)
      if (named.hasUnreadable(position, position + length)) throw new DiskError("EIO", "read", path)
      return named.medium(position, position + length)
    })
  }

  openFileSystem(path: string): Promise<FileSystem | undefined> {
    const { disk } = this
    if (!disk.options.syncFileSystem) return Promise.resolve(undefined)
    return this.#attempt("open", path, () => {
      if (!(disk.names.find(path) instanceof Folder)) throw new DiskError("ENOENT", "open", path)
      disk.takeHandle(path)
      return new SimulatedFileSystem(disk, this.owner, path)
    })
  }

  lock(path: string): Promise<{ release(): Promise<void> }> {
    return this.#attempt("lock", path, () => {
      this.disk.checkHandles(path)
      const place = this.#place("lock", path)
      const named = place.folder.cached.get(place.name)
      if (named instanceof Folder) throw new DiskError("EISDIR", "lock", path)
      if (!this.disk.tryLock(path, this.owner)) {
        throw new DiskError("EWOULDBLOCK", `lock (held by ${this.disk.lockHolder(path)})`, path)
      }
      if (named === undefined) {
        const inode = this.disk.names.newInode()
        this.disk.names.add(place, inode)
      }
      return {
        release: () =>
          this.#attempt("lock", path, () => {
            this.disk.unlock(path)
          }),
      }
    })
  }

  allocate(path: string, bytes: number): Promise<void> {
    return this.#attempt("truncate", path, () => {
      const { disk } = this
      disk.checkHandles(path)
      const place = this.#place("allocate", path)
      const named = place.folder.cached.get(place.name) ?? disk.names.newInode()
      if (named instanceof Folder) throw new DiskError("EISDIR", "allocate", path)
      if (!place.folder.cached.has(place.name)) disk.names.add(place, named)
      const growth = disk.take(Math.max(0, bytes - named.allocatedBytes))
      named.allocatedBytes = Math.min(bytes, named.allocatedBytes + growth)
      if (named.allocatedBytes < bytes) throw new DiskError("ENOSPC", "allocate", path)
    })
  }

  freeBytes(path: string): Promise<{ free: number; total: number }> {
    return this.#attempt("freeBytes", path, () => {
      const total = this.disk.options.capacityBytes
      return { free: Math.max(0, total - this.disk.usedBytes), total }
    })
  }
}
