/**
 * Watches the free space of a log directory, keeps its reserve, and decides which appends are refused.
 *
 * Between two measurements it subtracts the accepted bytes, so that a fast producer is refused in time. `rules.ts` has
 * the limits, and `decisions.ts` applies them to a measurement. Without a reserve, appends are refused only after the
 * disk has refused a write. Invariant: only `#resume` ends a refusal, and only after a measurement.
 */
import { Slots } from "../../../core/base/slots.js"
import { DiskError, type Env, mediumBlockBytes, type Timer } from "../../../core/env/env.js"
import { metaPropertiesFile, reserveFile } from "../files/checkpoint-files.js"
import { isHandleShortage, isLackOfSpace } from "../files/resource-errors.js"
import {
  type Assessment,
  assess,
  lowestAcceptedRank,
  lowestResumedRank,
  nextCheckBytes,
  reserveChange,
  type ReserveSettings,
  withoutReserve,
} from "./decisions.js"
import { repeatingDisk } from "./repeating-disk.js"
import { orUndefined, Reserve } from "./reserve.js"
import { keptShare, type Rank, ranks, roomLimits } from "./rules.js"

/** Intervals of the measurements: while something is missing, and otherwise. */
const lookAgainMs = { soon: 1000, usual: 5000 } as const
/** After a refused write, records of users need this space in addition to that of the write. */
const freeBytesMin = 1024 * 1024
/** Tries of an operation that finds no space. The reserve frees its bytes and one block, then 2, 4 and more blocks. */
const triesMax = 20
/** The reserve also frees one block for each other operation that waits for its turn, up to this number. */
const waitingBlocksMax = 32

const diskIsFull = "the disk is full"

export interface SpaceUser {
  /** Accepted bytes that no segment has yet. */
  unwrittenBytes(): number
  /** Called after each measurement while `lacksSpace` is true. */
  whileFull(): void
}

export class DiskSpace {
  /** The environment for all files of the directory. Its disk uses the reserve. */
  readonly env: Env
  /** Why appends are refused, for clients. */
  reason = diskIsFull

  readonly #reserve: Reserve
  /** Operations are repeated one at a time. Otherwise they take the space that was freed for another. */
  readonly #repetitions = new Slots(1)
  #repeatedCount = 0
  #user: SpaceUser | undefined
  /** The result of the last measurement. */
  #assessed: Assessment = withoutReserve(0, 0)
  /** Appends of lower ranks are refused. */
  #lowestRank: number = ranks.producer
  /** The room of the last measurement, without what has been used since. */
  #roomBytes = 0
  /** Since the last measurement began. */
  #acceptedBytes = 0
  /** With less room than this, `accepted` looks at the limits. */
  #checkBelowBytes = Number.NEGATIVE_INFINITY
  /** Size of a write that the disk has refused, until there is room for it. */
  #wantedBytes: number | undefined
  #hasAllocated = false
  #timer: Timer | undefined
  #isLooking = false

  private constructor(
    private readonly plain: Env,
    private readonly path: string,
    private readonly settings: ReserveSettings,
  ) {
    this.#reserve = new Reserve(plain.disk, `${path}/${reserveFile}`)
    const disk = repeatingDisk(plain.disk, (file, run, buffers) => this.#withRoom(file, run, buffers))
    this.env = this.#canReserve ? { ...plain, disk } : plain
  }

  /** The caller has locked the directory. */
  static async open(env: Env, path: string, configuredBytes = -1, directories = 1): Promise<DiskSpace> {
    const settings = { configuredBytes: env.buggify?.("no reserve", 0.8) ? 0 : configuredBytes, directories }
    const space = new DiskSpace(env, path, settings)
    if (space.#canReserve) await space.#reserve.read()
    await space.#measure()
    return space
  }

  /** Begins the regular measurements. The first one creates the reserve, so a start does not wait for that. */
  watch(user: SpaceUser): void {
    this.#user = user
    if (this.#canReserve) this.#lookAfter(lookAgainMs.soon)
  }

  /** Resolves when the reserve does not change any more. */
  close(): Promise<void> {
    this.#user = undefined
    this.#timer?.cancel()
    return this.#reserve.close()
  }

  get #canReserve(): boolean {
    return this.plain.disk.allocate !== undefined && !this.plain.disk.isInMemory
  }

  /** As of the last measurement. */
  get freeBytes(): number {
    return this.#assessed.freeBytes
  }

  /** 0: the system does not tell. */
  get sizeBytes(): number {
    return this.#assessed.sizeBytes
  }

  get isAlmostFull(): boolean {
    return this.#assessed.isAlmostFull
  }

  /** The full size of the reserve. */
  get #targetBytes(): number {
    return this.#assessed.targetBytes
  }

  get reserveBytes(): number {
    return this.#reserve.heldBytes
  }

  /** Records of users are refused, and the reason is the space, not the limits of the process. */
  get lacksSpace(): boolean {
    return !this.takes(ranks.producer) && this.reason === diskIsFull
  }

  /** The disk is so full that writes take their space from the reserve. Writes that can wait should do so. */
  get isUsingReserve(): boolean {
    return this.lacksSpace && this.reserveBytes < this.#targetBytes
  }

  takes(rank: Rank): boolean {
    return rank >= this.#lowestRank
  }

  /** A log has accepted an append. */
  accepted(bytes: number): void {
    this.#acceptedBytes += bytes
    this.#roomBytes -= bytes
    if (this.#roomBytes >= this.#checkBelowBytes) return
    this.#applyLimits()
    this.#lookAfter(0)
  }

  get lacksMemory(): boolean {
    return this.reason === shortageOf("ENOMEM")
  }

  /** An operation has failed for lack of space, file handles or memory. */
  refused(error: DiskError, wantedBytes: number): void {
    const reason = isLackOfSpace(error) ? diskIsFull : shortageOf(error.code)
    this.#wantedBytes = Math.max(this.#wantedBytes ?? 0, wantedBytes)
    const hasReserve = isLackOfSpace(error) && this.reserveBytes > 0
    this.#refuseBelow(hasReserve ? ranks.coordinator : roomLimits.length, reason, error)
  }

  #withRoom<T>(path: string, run: () => Promise<T>, buffers: readonly Uint8Array[] = []): Promise<T> {
    return run().catch((error: unknown) => {
      if (!isLackOfSpace(error) || this.reserveBytes === 0) throw error
      const bytes = buffers.reduce((sum, { length }) => sum + length, 0)
      this.#repeatedCount++
      return this.#repetitions.run(() => this.#repeat(path, run, bytes)).finally(() => this.#repeatedCount--)
    })
  }

  /** Repeats an operation, and shrinks the reserve after each failure. The first try may find space left over. */
  async #repeat<T>(path: string, run: () => Promise<T>, writtenBytes: number): Promise<T> {
    const keptBytes = Math.floor(this.#targetBytes * keptShare(path.slice(this.path.length + 1)))
    for (let tries = 0; ; tries++) {
      try {
        return await run()
      } catch (error) {
        if (!isLackOfSpace(error) || tries === triesMax) throw error
        const bytes =
          writtenBytes + mediumBlockBytes * (2 ** tries + Math.min(this.#repeatedCount - 1, waitingBlocksMax))
        if (!(await this.#reserve.giveBack(bytes, keptBytes))) throw error
        // Records of users must not take the freed space.
        this.#wantedBytes ??= 0
        this.#refuseBelow(ranks.coordinator, diskIsFull, error)
        this.#roomBytes = Math.min(this.#roomBytes, this.reserveBytes + bytes)
        this.#applyLimits()
      }
    }
  }

  #refuseBelow(rank: number, reason: string, error?: DiskError): void {
    if (rank <= this.#lowestRank) return
    const wasFull = !this.takes(ranks.producer)
    const refused = rank > ranks.coordinator ? "records, offsets of groups and transactions" : "records"
    if (!wasFull || (rank > ranks.coordinator && this.takes(ranks.coordinator)))
      this.plain.log.log("error", `${reason}: ${refused} are refused until this ends`, {
        path: this.path,
        ...(error !== undefined && { error: error.message }),
      })
    this.#lowestRank = rank
    this.reason = reason
    if (!wasFull) this.#lookAfter(lookAgainMs.soon)
  }

  #applyLimits(): void {
    this.#refuseBelow(lowestAcceptedRank(this.#roomBytes, this.#targetBytes), diskIsFull)
    this.#checkBelowBytes = nextCheckBytes(this.#roomBytes, this.#targetBytes)
  }

  #lookAfter(delayMs: number): void {
    if (this.#isLooking || this.#user === undefined) return
    this.#timer?.cancel()
    this.#timer = this.plain.timers.after(delayMs, () => void this.#look())
  }

  async #look(): Promise<void> {
    this.#isLooking = true
    if ((await this.#hasDescriptor()) && (await this.#measure())) {
      await this.#fillReserve()
      await this.#resume()
    }
    this.#isLooking = false
    const isFull = !this.takes(ranks.producer)
    if (this.lacksSpace) this.#user?.whileFull()
    if (isFull || this.isAlmostFull || this.reserveBytes < this.#targetBytes) this.#lookAfter(lookAgainMs.soon)
    else if (this.#canReserve) this.#lookAfter(lookAgainMs.usual)
  }

  /** A node whose files are open would not notice that it accepts no connections, and would keep its roles. */
  async #hasDescriptor(): Promise<boolean> {
    try {
      const file = await this.plain.disk.open(`${this.path}/${metaPropertiesFile}`, { readOnly: true })
      await file.close()
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      if (isHandleShortage(error)) this.refused(error, 0)
      return !isHandleShortage(error)
    }
    return true
  }

  /**
   * Measures the disk and applies the limits. False: the system does not tell. A failing disk is noticed by the writes
   * that must succeed.
   */
  async #measure(): Promise<boolean> {
    this.#acceptedBytes = 0
    const unwrittenBytes = this.#user?.unwrittenBytes() ?? 0
    const measured = await orUndefined(this.plain.disk.freeBytes(this.path))
    if (measured === undefined) return false
    const { free: freeBytes, total: sizeBytes } = measured
    const pendingBytes = unwrittenBytes + this.#acceptedBytes
    const measurement = { freeBytes, sizeBytes, reserveBytes: this.reserveBytes, pendingBytes }
    this.#assessed = this.#canReserve
      ? assess(measurement, this.settings, this.isAlmostFull)
      : withoutReserve(freeBytes, sizeBytes)
    this.#roomBytes = this.#assessed.roomBytes
    this.#applyLimits()
    return true
  }

  async #fillReserve(): Promise<void> {
    const bytes = reserveChange(this.#assessed, this.reserveBytes, this.settings)
    // A copy of the directory may have the file without its blocks.
    if (bytes === 0 && (this.#hasAllocated || this.reserveBytes === 0)) return
    this.#hasAllocated = true
    if (await this.#reserve.change(bytes)) this.#assessed = { ...this.#assessed, freeBytes: this.freeBytes - bytes }
  }

  async #resume(): Promise<void> {
    if (this.takes(ranks.producer)) return
    if (this.#wantedBytes !== undefined && (await this.#hasRoomFor(this.#wantedBytes + freeBytesMin)))
      this.#wantedBytes = undefined
    let rank = lowestResumedRank(this.#roomBytes, this.#targetBytes)
    if (this.#wantedBytes !== undefined)
      rank = this.lacksSpace && this.reserveBytes > 0 ? Math.max(rank, ranks.coordinator) : this.#lowestRank
    else if (rank > ranks.producer) this.reason = diskIsFull
    this.#lowestRank = Math.min(this.#lowestRank, rank)
    if (!this.takes(ranks.producer)) return
    const fields = { path: this.path, free: this.freeBytes }
    this.plain.log.log("info", "the log directory has room again: appends are accepted", fields)
  }

  /** Takes the space for a moment, because the free space does not show a quota. */
  async #hasRoomFor(bytes: number): Promise<boolean> {
    if (this.freeBytes < bytes) return false
    if (this.#targetBytes === 0) return true
    const before = this.reserveBytes
    const hasRoom = await this.#reserve.change(bytes)
    if (this.reserveBytes > before) await this.#reserve.change(before - this.reserveBytes)
    return hasRoom
  }
}

const shortageOf = (code: string): string =>
  `the broker has too ${code === "ENOMEM" ? "little memory" : "few file descriptors"} (${code})`
