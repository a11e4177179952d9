/**
 * Shows the progress of long work on a terminal: amount, rate and remaining time.
 *
 * The line is rewritten regularly and removed at the end. In a pipe or a log there is no such line.
 */
import type { Clock } from "../../core/env/env.js"
import { durationText, sizeText } from "../command/text.js"

/** Time between two updates of the line. */
const writeIntervalMs = 250
/** Shorter work shows no line. */
const quietMs = 500

export interface Watched {
  readonly isTTY?: boolean
  readonly columns?: number
  write(text: string): unknown
}

export type Unit = "bytes" | "records"

export class Progress {
  readonly #beganMs: number
  #writtenMs: number
  #isShown = false

  /** `total`: undefined if unknown. */
  constructor(
    private readonly clock: Clock,
    private readonly unit: Unit,
    private readonly total: number | undefined,
    private readonly terminal: Watched,
  ) {
    this.#beganMs = clock.monotonicMs()
    this.#writtenMs = this.#beganMs + quietMs - writeIntervalMs
  }

  /** Reports the amount that is done. Cheap enough to call for each record. */
  reached(done: number): void {
    if (this.terminal.isTTY !== true) return
    const nowMs = this.clock.monotonicMs()
    if (nowMs - this.#writtenMs < writeIntervalMs) return
    this.#writtenMs = nowMs
    const text = progressText(this.unit, done, this.total, nowMs - this.#beganMs)
    this.#isShown = true
    this.terminal.write(`\r${text.slice(0, (this.terminal.columns || 80) - 1)}\x1b[K`)
  }

  /** Removes the line, because other output follows or the work has ended. */
  clear(): void {
    if (this.#isShown) this.terminal.write("\r\x1b[K")
    this.#isShown = false
  }
}

const countText = (unit: Unit, count: number): string =>
  unit === "bytes" ? sizeText(Math.round(count)) : Math.round(count).toLocaleString("en-US")

/** 45 %, 450,000 of 1,000,000 records, 56,000/s, 10.0s left */
export function progressText(unit: Unit, done: number, total: number | undefined, tookMs: number): string {
  const perSecond = (done * 1000) / Math.max(1, tookMs)
  const name = unit === "bytes" ? "" : ` ${unit}`
  const rate =
    perSecond >= 1 || done === 0 ? `${countText(unit, perSecond)}/s` : `${countText(unit, perSecond * 60)}/min`
  if (total === undefined) return `${countText(unit, done)}${name}, ${rate}`
  const percent = total === 0 ? 100 : Math.floor((done * 100) / total)
  const left = done === 0 ? "" : `, ${durationText((Math.max(0, total - done) * 1000) / perSecond)} left`
  return `${percent} %, ${countText(unit, done)} of ${countText(unit, total)}${name}, ${rate}${left}`
}
