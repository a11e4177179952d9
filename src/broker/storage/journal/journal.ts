/**
 * Writes the small appends of all logs of a log directory to the disk together, in rounds of one synced write.
 *
 * One round is written at a time, and the next one collects the appends that arrive meanwhile.
 * `docs/internals/architecture.md` has the design and the invariants J1 to J9.
 */
import { invariant } from "../../../core/base/assert.js"
import { DiskError } from "../../../core/env/env.js"
import { pause } from "../../../core/env/waiting.js"
import { isShortage } from "../files/resource-errors.js"
import type { Segment } from "../segment/segment.js"
import { Backlogs } from "./backlogs.js"
import type { JournaledLog, JournalHome, JournalLimits } from "./contract.js"
import { type JournalFile, JournalFiles } from "./files.js"
import { allSegments, firstRoundNumber, RoundBuilder } from "./format.js"
import { JournalSpace } from "./space.js"

/** A full disk can refuse a round if its file system never overwrites blocks, as Btrfs and ZFS. */
const writeAgainMs = 100

/** With so many bytes an idle journal does not wait for the end of the turn, so disk and processor work together. */
const earlyRoundBytes = 128 * 1024

const noBytes = new Uint8Array(0)

class OpenRound {
  readonly builder = new RoundBuilder()
  /** The logs with entries, each with the end of its records in `offsets`. */
  logs: JournaledLog[] = []
  offsets: number[] = []
  readonly cancellations: { resolve(): void; reject(error: unknown): void }[] = []
}

export class Journal {
  readonly backlogs: Backlogs
  readonly #files: JournalFiles
  readonly #space: JournalSpace
  #offers: JournaledLog[] = []
  #offeredBytes = 0
  #next = new OpenRound()
  /** The round that is being written, or was written last. */
  #previous = new OpenRound()
  #nextNumber = 0
  #writing: Promise<void> | undefined
  /** Monotonic time since when appends wait for a round or for room. -1: none do. */
  #waitingSinceMs = -1
  #admittedMs = 0
  #isComing = false
  #isStopped = false

  constructor(
    private readonly home: JournalHome,
    readonly limits: JournalLimits,
  ) {
    const wake = (): void => this.#wake()
    this.backlogs = new Backlogs(home.env, limits, wake)
    this.#files = new JournalFiles(home.env, home.path, limits)
    this.#space = new JournalSpace(home, this.#files, limits, {
      backlogs: this.backlogs,
      wake,
      written: () => this.#writing,
    })
  }

  /** The log has small appends. `admitted` follows once: at the end of this turn, or when there is room. */
  offer(log: JournaledLog): void {
    this.#offers.push(log)
    this.#wake()
    this.#offeredBytes += log.offeredBytes
    if (this.#offeredBytes < earlyRoundBytes || this.#writing !== undefined) return
    this.#offeredBytes = 0
    void Promise.resolve().then(() => this.#advance())
  }

  /** Copies the bytes into the next round. Only during `admitted`. */
  add(log: JournaledLog, segment: Segment, position: number, bytes: Buffer): void {
    const { folders } = this.#space
    let folder = folders.get(log.folder)
    if (folder === undefined) folders.set(log.folder, (folder = { name: Buffer.from(log.folder), log, lastRound: 0 }))
    this.#space.accepted(bytes.length)
    folder.log = log
    segment.writtenMs = this.#admittedMs
    folder.lastRound = segment.lastRound = this.#nextNumber
    this.#next.builder.add(folder.name, segment.baseOffset, position, bytes)
  }

  /**
   * Resolves when no replay will write the entries so far to these segments, or to any segment of the folder (J3). They
   * are synced, or the folder is gone. Rejects with DiskError.
   */
  async cancel(name: string, segments?: readonly Segment[]): Promise<void> {
    const { folders, retiredRound } = this.#space
    const folder = folders.get(name)
    const bases = segments?.filter(({ lastRound }) => lastRound > retiredRound).map(({ baseOffset }) => baseOffset)
    if (folder === undefined || bases?.length === 0) return
    if (this.#isStopped) throw this.#stoppedError()
    for (const baseOffset of bases ?? [allSegments]) this.#next.builder.add(folder.name, baseOffset, 0, noBytes)
    this.#wake()
    await new Promise<void>((resolve, reject) => this.#next.cancellations.push({ resolve, reject }))
    for (const segment of segments ?? []) segment.lastRound = -1
    if (segments === undefined && folders.get(name) === folder) folders.delete(name)
  }

  /** No folder on the disk has this name any more, so checkpoints do not wait for its log. */
  forget(name: string): void {
    const folder = this.#space.folders.get(name)
    if (folder !== undefined) folder.log = undefined
  }

  diskIsFull(): void {
    this.#space.trim()
    this.#wake()
  }

  /** How long appends have waited without the end of a round. */
  stalledMs(nowMs: number): number {
    return this.#waitingSinceMs < 0 ? 0 : nowMs - this.#waitingSinceMs
  }

  #wake(): void {
    if (this.#isComing || (this.#offers.length === 0 && this.#next.builder.isEmpty)) return
    this.#isComing = true
    this.home.env.timers.soon(this.#turnEnded)
  }

  readonly #turnEnded = (): void => {
    this.#isComing = false
    this.#advance()
  }

  #advance(): void {
    if (this.#offers.length > 0) this.#admit()
    if (this.#writing !== undefined || this.#isStopped) return
    if (!this.#next.builder.isEmpty) this.#beginRound()
    else if (this.#offers.length === 0) this.#waitingSinceMs = -1
    else if (this.#waitingSinceMs < 0) this.#waitingSinceMs = this.home.env.clock.monotonicMs()
  }

  #admit(): void {
    const offers = this.#offers
    this.#offers = []
    this.#offeredBytes = 0
    this.#admittedMs = this.home.env.clock.monotonicMs()
    this.#space.measure()
    for (let index = 0; index < offers.length; index++) {
      const log = offers[index]!
      const isAdmitted = this.#decide(log.offeredBytes)
      if (isAdmitted === "later") {
        this.#offers = offers.slice(index).concat(this.#offers)
        return
      }
      log.admitted(isAdmitted)
      if (!isAdmitted) continue
      this.#next.logs.push(log)
      this.#next.offsets.push(log.journaledOffset)
    }
  }

  #decide(bytes: number): boolean | "later" {
    if (bytes === 0 || this.#isStopped || this.home.full || this.#space.isDiskAlmostFull) return false
    if (this.backlogs.isFull) return "later"
    const { builder } = this.#next
    if (builder.bytes + bytes <= Math.min(this.limits.roundBytesMax, this.#files.roomBytes)) return true
    if (!builder.isEmpty) return "later"
    // With a spare file, these appends alone are too large.
    if (this.#files.hasSpare || !this.#space.makeRoom()) return false
    // The first file needs four syncs, and a segment only one.
    return this.#nextNumber > 0 && "later"
  }

  #beginRound(): void {
    invariant(this.#writing === undefined, "the journal writes one round at a time")
    const round = this.#next
    this.#next = this.#previous
    this.#previous = round
    const target = this.#files.fileFor(round.builder.bytes)
    const { position } = target
    target.lastRound = this.#nextNumber++
    const bytes = round.builder.finish(target.id, firstRoundNumber + target.lastRound)
    target.position += bytes.length
    this.home.writePath.awaits(bytes.length)
    this.#writing = this.#write(target, bytes, position)
    this.#space.used(position === 0)
  }

  #write(target: JournalFile, bytes: Buffer, position: number): Promise<void> {
    const { clock, timers } = this.home.env
    this.#waitingSinceMs = clock.monotonicMs()
    return target.file.writeAndSync([bytes], position).then(this.#roundEnded, async (error: unknown) => {
      this.#refuseCancellations(error)
      this.home.reportFailure(error)
      if (isShortage(error)) await pause(timers, writeAgainMs)
      if (!this.#isStopped) return this.#write(target, bytes, position)
    })
  }

  readonly #roundEnded = (): void => {
    const round = this.#previous
    const { logs, offsets } = round
    round.logs = []
    round.offsets = []
    this.home.synced(this.#waitingSinceMs)
    this.#waitingSinceMs = -1
    this.#writing = undefined
    if (round.cancellations.length > 0) for (const { resolve } of round.cancellations.splice(0)) resolve()
    // The disk works on the next round while the responses of this one are sent.
    this.#advance()
    for (let index = 0; index < logs.length; index++) logs[index]!.journaledTo(offsets[index]!)
  }

  #refuseCancellations(error: unknown): void {
    for (const round of [this.#previous, this.#next])
      for (const { reject } of round.cancellations.splice(0)) reject(error)
  }

  #stoppedError(): DiskError {
    return new DiskError("EIO", "write to the stopped journal of", this.home.path)
  }

  /** Begins no further round. The files stay for the next start. */
  stop(): void {
    this.#isStopped = true
    this.backlogs.stop()
    void this.#space.stop()
    this.#refuseCancellations(this.#stoppedError())
  }

  /** The logs are closed. Removes the journal, or resolves with false if a start must replay it. */
  async close(): Promise<boolean> {
    const hasFailed = this.#isStopped
    this.stop()
    await Promise.all([this.#space.stop(), this.#writing])
    const isEmpty = !hasFailed && (await this.#space.syncLogs())
    await this.#files.close(isEmpty)
    return isEmpty || this.#nextNumber === 0
  }
}
