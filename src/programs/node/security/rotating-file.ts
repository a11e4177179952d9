/**
 * Appends lines to a file of limited size. A full file is renamed to `NAME.1`, and replaces the earlier one.
 *
 * The file is opened for each write, so other programs can move it away. Lines that cannot be written are counted and
 * reported in the node's log.
 */
import { dirname } from "node:path"
import { DiskError, type Env } from "../../../core/env/env.js"

/** Lines that wait for a slow disk. */
export const waitingBytesMax = 64 << 20
const complaintIntervalMs = 10_000
const lineFeed = Buffer.from("\n")

export class RotatingFile {
  readonly #waiting: Buffer[] = []
  #waitingBytes = 0
  #writing: Promise<void> | undefined
  #lostLines = 0
  #complainedMs = Number.NEGATIVE_INFINITY

  constructor(
    private readonly env: Env,
    private readonly path: string,
    /** Of both files together. */
    private readonly bytesMax: number,
  ) {}

  append(line: string): void {
    if (this.#waitingBytes > waitingBytesMax) {
      this.#lost(1, "the disk is too slow")
      return
    }
    const bytes = Buffer.from(line)
    this.#waiting.push(bytes)
    this.#waitingBytes += bytes.length
    this.#writing ??= this.#writeAll()
  }

  /** Resolves when no line waits. */
  async written(): Promise<void> {
    await this.#writing
  }

  async #writeAll(): Promise<void> {
    while (this.#waiting.length > 0) {
      try {
        if (!(await this.#writeSome())) await this.env.disk.rename(this.path, `${this.path}.1`)
      } catch (error) {
        if (!(error instanceof DiskError)) throw error
        this.#lost(this.#waiting.splice(0).length, error.message)
        this.#waitingBytes = 0
      }
    }
    this.#writing = undefined
  }

  /** Returns false if the file is full. */
  async #writeSome(): Promise<boolean> {
    const file = await this.env.disk.open(this.path, { create: true })
    try {
      const size = await file.size()
      let [count, bytes] = [0, 0]
      for (const { length } of this.#waiting) {
        if (size + bytes > 0 && size + bytes + length >= this.bytesMax / 2) break
        count++
        bytes += length
      }
      if (count === 0) return false
      // A crash can leave an incomplete line, which must not damage the next one.
      const last = Buffer.from(lineFeed)
      if (size > 0) await file.read(last, 0, 1, size - 1)
      const lines = Buffer.concat(this.#waiting.slice(0, count))
      await file.write(last.equals(lineFeed) ? [lines] : [lineFeed, lines], size)
      await file.sync()
      if (size === 0) await this.env.disk.syncDirectory(dirname(this.path))
      this.#waiting.splice(0, count)
      this.#waitingBytes -= bytes
      return true
    } finally {
      await file.close()
    }
  }

  #lost(lines: number, reason: string): void {
    this.#lostLines += lines
    const nowMs = this.env.clock.monotonicMs()
    if (nowMs - this.#complainedMs < complaintIntervalMs) return
    this.#complainedMs = nowMs
    this.env.log.log("error", "lines of the audit log are lost", { path: this.path, total: this.#lostLines, reason })
  }
}
