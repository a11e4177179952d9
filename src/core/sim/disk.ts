/**
 * Simulates the disk of one machine: its contents, its delays and its faults.
 *
 * Fault model:
 * - A crash of the process (kill -9) keeps the page cache, so that all completed writes are still there. Calls in
 *   flight may or may not have happened; of a write in flight, any prefix may have.
 * - A power cut loses data that was not synced. Each 4 KiB page is independently kept, dropped or torn by 512 B
 *   sectors, in no order. A file that grew may have any size in between, with zeros (or garbage) in the missing part. A
 *   truncation may be undone. Names that were created, renamed or removed without a sync of their folder may appear or
 *   not; each rename is atomic. The kernel may write any page to the disk early.
 * - A failed sync behaves as on ext4: it returns EIO once, and all pages count as clean, although some are not on the
 *   disk. Reads return the new bytes, also in the next process, until the cache is dropped; then they return the old
 *   bytes. A second sync succeeds without writing the lost pages. If the program writes the same bytes again before it,
 *   they reach the disk, but not in newly allocated blocks: these stay lost. Each descriptor reports a failed write
 *   once (`write-errors.ts`).
 * - Reads and writes may fail by range, space and handles may run out, calls may be slow, and bits may flip silently.
 * - A page may become unreadable until it is written again.
 *
 * There are no other faults: synced data is lost only by `flipBit`, `zero` and `makeUnreadable`. A file whose name is
 * not synced is lost with its name. A sync of the file system covers data and names.
 */
import { invariant } from "../base/assert.js"
import { DiskError } from "../env/env.js"
import type { MachineClock } from "./clock.js"
import { Inode, pageBytes, type PowerCut, type SyncSnapshot } from "./inode.js"
import { Folder, Names, parts } from "./names.js"
import type { SeededRandom } from "./random.js"
import type { Owner, Scheduler } from "./scheduler.js"
import type { WindowsOptions } from "./windows-rules.js"
import { WriteErrors } from "./write-errors.js"

export interface DiskOptions {
  /** A call takes between `least` and `least + spread`, and sometimes `slowFactor` times as long. */
  latencyNs: { least: number; spread: number }
  syncLatencyNs: { least: number; spread: number }
  /** Additional time of a sync for each byte of the pages that it writes. */
  syncNsPerByte: number
  slowChance: number
  slowFactor: number
  /** Chance per write that the kernel writes one dirty page of the file to the disk. */
  writeBackChance: number
  syncErrorChance: number
  readErrorChance: number
  writeErrorChance: number
  capacityBytes: number
  openFilesMax: number
  /** False: simulates a file system that cannot be synced as a whole, or does not report errors of such a sync. */
  syncFileSystem: boolean
  /**
   * True, as on ext4: a new page that the disk refused stays lost when it is written again, and programs can read the
   * data on the disk. False: neither.
   */
  keepsUnwritten: boolean
  /** See `Disk.isInMemory`. */
  isInMemory: boolean
  windows?: WindowsOptions | undefined
}

export const defaultDiskOptions: DiskOptions = {
  latencyNs: { least: 5_000, spread: 50_000 },
  syncLatencyNs: { least: 100_000, spread: 400_000 },
  syncNsPerByte: 0,
  slowChance: 0,
  slowFactor: 100,
  writeBackChance: 0.1,
  syncErrorChance: 0,
  readErrorChance: 0,
  writeErrorChance: 0,
  capacityBytes: 1 << 30,
  openFilesMax: 4096,
  syncFileSystem: true,
  keepsUnwritten: true,
  isInMemory: false,
}

export type DiskOperationKind =
  | "open"
  | "read"
  | "write"
  | "sync"
  | "truncate"
  | "close"
  | "readFile"
  | "list"
  | "stat"
  | "makeDirectory"
  | "rename"
  | "unlink"
  | "removeDirectory"
  | "syncDirectory"
  | "syncFileSystem"
  | "lock"
  | "freeBytes"

export interface DiskOperation {
  /** Counts from 1 since the machine was created. */
  readonly number: number
  readonly kind: DiskOperationKind
  readonly path: string
}

/**
 * The effect of a test on one operation: an error with this code, or a crash before or after the operation. Undefined:
 * the operation runs normally.
 */
export type Interception = { error: string } | { crash: "kill" | "power"; when: "before" | "after" } | undefined

interface FailingRange {
  readonly path: string
  readonly kind: "read" | "write"
  readonly from: number
  readonly to: number
  readonly code: string
}

export type Attempt<T> = {
  kind: DiskOperationKind
  path: string
  latencyNs: number
  payload?: number
  run: () => T
  /**
   * Applies the part of the operation that may have happened when the node dies while it is in flight. Default: all or
   * nothing.
   */
  abandon?: () => void
  fail?: () => void
}

/** The disk of a machine. It survives the processes of the node. */
export class SimulatedDisk {
  names = new Names()
  readonly options: DiskOptions
  /** Called before every operation. Tests use it to inject errors and crashes at every point. */
  intercept: ((operation: DiskOperation) => Interception) | undefined
  /** Set by the node of this machine. */
  crashNode: ((how: "kill" | "power") => void) | undefined
  operationCount = 0
  openFiles = 0
  /** The files that are open, without file systems. */
  readonly descriptors = new Set<{ readonly inode: Inode }>()
  /** Write errors of all files since the machine has power. */
  writeErrors = new WriteErrors()
  /** An upper limit of `usedBytes`. */
  #usedBytesMost = 0
  #failing: FailingRange[] = []
  #hungUntilNs = 0
  #busyUntilNs = 0
  #failNextSync: string[] = []
  readonly #labels = new Map<string, Map<DiskOperationKind, string>>()
  readonly #inFlight = new Set<() => void>()
  readonly #locks = new Map<string, Owner>()

  constructor(
    readonly scheduler: Scheduler,
    readonly clock: MachineClock,
    readonly random: SeededRandom,
    options: Partial<DiskOptions> = {},
  ) {
    this.options = { ...defaultDiskOptions, ...options }
  }

  // Faults and changes from outside the node.

  /** The process died. The page cache remains. */
  kill(): void {
    const abandoned = [...this.#inFlight]
    this.#inFlight.clear()
    this.#busyUntilNs = 0
    for (const abandon of abandoned) abandon()
    this.#locks.clear()
    this.openFiles = 0
    this.descriptors.clear()
  }

  /** Without `how`, the chances are drawn, from keeping all pages to dropping all. */
  powerCut(how: Partial<PowerCut> & { keepNames?: number } = {}): void {
    this.kill()
    const keep = how.keep ?? this.random.pick([0, 0.5, 0.9, 1])
    const cut: PowerCut = {
      keep,
      tear: how.tear ?? this.random.pick([0, 0.5, 1]),
      garbage: how.garbage ?? this.random.pick([0, 0, 0.5]),
    }
    this.names.powerCut(this.random, how.keepNames ?? this.random.pick([0, 0.5, 0.9, 1]))
    for (const inode of this.names.inodes()) inode.powerCut(this.random, cut)
    this.writeErrors = new WriteErrors()
    this.#usedBytesMost = this.usedBytes
  }

  /** The next sync that covers this file fails once, with the effects of ext4. */
  failNextSync(path: string): void {
    this.#failNextSync.push(normal(path))
  }

  /** Reads or writes that touch the range fail until `heal`. */
  failRange(path: string, kind: "read" | "write", from = 0, to = Number.POSITIVE_INFINITY, code = "EIO"): void {
    this.#failing.push({ path: normal(path), kind, from, to, code })
  }

  /** From now on, no disk call completes before this number of milliseconds has passed. */
  hang(ms: number): void {
    this.#hungUntilNs = this.scheduler.nowNs + ms * 1e6
  }

  /** Replaces the disk by an empty one. Only allowed while the machine has no power. */
  replaceWithEmpty(): void {
    this.replaceWith(new Names())
  }

  /** Replaces the contents of the disk. Only allowed while nothing runs on the machine. */
  replaceWith(names: Names): void {
    this.names = names
    this.#usedBytesMost = this.usedBytes
  }

  /** Swaps the disks of two machines. Only allowed while both have no power. */
  swapWith(other: SimulatedDisk): void {
    const { names } = this
    this.names = other.names
    other.names = names
    this.#usedBytesMost = this.usedBytes
    other.#usedBytesMost = other.usedBytes
  }

  /** The time at which all calls so far are complete. Calls that started while the disk was slow stay slow. */
  get busyUntilMs(): number {
    return this.#busyUntilNs / 1e6
  }

  heal(): void {
    this.#failing = []
    this.#hungUntilNs = 0
    this.#failNextSync = []
    this.options.syncErrorChance = 0
    this.options.readErrorChance = 0
    this.options.writeErrorChance = 0
    this.options.slowChance = 0
  }

  /** Drops the page cache. */
  evict(): void {
    for (const inode of this.names.inodes()) inode.evict()
  }

  flipBit(path: string, position: number, bit = 0): void {
    this.#inode(path).corrupt(position, (byte) => byte ^ (1 << bit))
  }

  /** Reads of the page with this byte fail, and so do writes of a part of it, until all of it is written. */
  makeUnreadable(path: string, position: number): void {
    this.#inode(path).unreadable.add(Math.floor(position / pageBytes))
  }

  zero(path: string, from: number, to: number): void {
    const inode = this.#inode(path)
    for (let at = from; at < to; at++) inode.corrupt(at, () => 0)
  }

  /** The contents that programs would read, for checkers. Undefined if the file does not exist. */
  peek(path: string): Buffer | undefined {
    const named = this.names.find(path)
    return named instanceof Inode ? named.contents() : undefined
  }

  /** Paths of all files, sorted. */
  paths(): string[] {
    const walk = (folder: Folder, prefix: string): string[] =>
      [...folder.cached].flatMap(([name, named]) =>
        named instanceof Folder ? walk(named, `${prefix}${name}/`) : [`${prefix}${name}`],
      )
    return walk(this.names.root, "/").sort()
  }

  get usedBytes(): number {
    let used = 0
    for (const inode of this.names.inodes()) used += inode.size + inode.allocatedBytes
    return used
  }

  /**
   * Returns how many of `wanted` more bytes fit on the disk. Counts the used bytes exactly only when space is short,
   * because this visits every file.
   */
  take(wanted: number): number {
    const { capacityBytes } = this.options
    if (this.#usedBytesMost + wanted > capacityBytes) this.#usedBytesMost = this.usedBytes
    const taken = Math.min(wanted, Math.max(0, capacityBytes - this.#usedBytesMost))
    this.#usedBytesMost += taken
    return taken
  }

  #inode(path: string): Inode {
    const named = this.names.find(path)
    invariant(named instanceof Inode, `the test uses a file that does not exist: ${path}`)
    return named
  }

  // Operations of the node's processes.

  latencyNs(range: { least: number; spread: number }): number {
    const usual = range.least + this.random.int(range.spread + 1)
    return this.random.chance(this.options.slowChance) ? usual * this.options.slowFactor : usual
  }

  syncNs(snapshots: readonly SyncSnapshot[]): number {
    const pages = snapshots.reduce((sum, { pages }) => sum + pages.length, 0)
    return this.latencyNs(this.options.syncLatencyNs) + Math.ceil(pages * pageBytes * this.options.syncNsPerByte)
  }

  /** Every call that opens a file or a folder needs a handle, even if only briefly. */
  checkHandles(path: string): void {
    if (this.openFiles >= this.options.openFilesMax) throw new DiskError("EMFILE", "open", path)
  }

  takeHandle(path: string): void {
    this.checkHandles(path)
    this.openFiles += 1
  }

  /** Returns the error for a read or write if a range, chance or test requires one. */
  faultOf(kind: "read" | "write", path: string, from: number, to: number): string | undefined {
    if (this.#failing.length > 0) {
      const name = normal(path)
      const range = this.#failing.find((f) => f.kind === kind && f.path === name && f.from < to && from < f.to)
      if (range !== undefined) return range.code
    }
    const chance = kind === "read" ? this.options.readErrorChance : this.options.writeErrorChance
    return this.random.chance(chance) ? "EIO" : undefined
  }

  /** The disk refuses the pages that a sync has to write. */
  refuse(inode: Inode, snapshot: SyncSnapshot): void {
    if (inode.failSync(snapshot, this.random, this.options.keepsUnwritten)) this.writeErrors.note()
  }

  syncFails(path: string): boolean {
    const at = this.#failNextSync.length === 0 ? -1 : this.#failNextSync.indexOf(normal(path))
    if (at >= 0) this.#failNextSync.splice(at, 1)
    return at >= 0 || this.random.chance(this.options.syncErrorChance)
  }

  tryLock(path: string, owner: Owner): boolean {
    const name = normal(path)
    if (this.#locks.has(name)) return false
    this.#locks.set(name, owner)
    return true
  }

  unlock(path: string): void {
    this.#locks.delete(normal(path))
  }

  lockHolder(path: string): string | undefined {
    return this.#locks.get(normal(path))?.name
  }

  /**
   * Returns the same string object for each operation on each path: the trace would have to hash a new string again.
   */
  #label(kind: DiskOperationKind, path: string): string {
    let labels = this.#labels.get(path)
    if (labels === undefined) this.#labels.set(path, (labels = new Map()))
    let label = labels.get(kind)
    if (label === undefined) labels.set(kind, (label = `disk ${kind} ${path}`))
    return label
  }

  attempt<T>(owner: Owner, attempt: Attempt<T>): Promise<T> {
    if (!owner.alive) return new Promise(() => {})
    const { kind, path } = attempt
    const operation = { number: ++this.operationCount, kind, path }
    const interception = this.intercept?.(operation)
    this.scheduler.note(owner.name, this.#label(kind, path), attempt.payload)
    if (interception !== undefined && "crash" in interception) {
      if (interception.when === "after") {
        try {
          attempt.run()
        } catch {
          // The operation failed, but its process has ended, so that the error is not returned.
        }
      }
      this.crashNode?.(interception.crash)
      return new Promise(() => {})
    }
    return new Promise<T>((resolve, reject) => {
      const abandon = () => {
        try {
          if (attempt.abandon !== undefined) attempt.abandon()
          else if (this.random.chance(0.5)) attempt.run()
        } catch {
          // As above.
        }
      }
      this.#inFlight.add(abandon)
      const hungNs = Math.max(0, this.#hungUntilNs - this.scheduler.nowNs)
      this.#busyUntilNs = Math.max(this.#busyUntilNs, this.scheduler.nowNs + hungNs + attempt.latencyNs)
      this.scheduler.after(hungNs + attempt.latencyNs, owner, this.#label(kind, "done"), () => {
        this.#inFlight.delete(abandon)
        try {
          if (interception !== undefined) {
            attempt.fail?.()
            throw new DiskError(interception.error, kind, path)
          }
          resolve(attempt.run())
        } catch (error) {
          if (error instanceof DiskError) reject(error)
          else throw error
        }
      })
    })
  }
}

const normal = (path: string) => parts(path).join("/")
