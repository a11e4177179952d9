import assert from "node:assert/strict"
import { test } from "node:test"
import {
  clockSkewMsMax,
  clockWindowMs,
  clockWindows,
  type ClockRecord,
  decodeClockRecord,
  encodeClockRecord,
  TrustedClock,
} from "./trusted-clock.js"

const startMs = 1_700_000_000_000
const dayMs = 86_400_000
const halfHourMs = clockWindowMs * clockWindows

/** A process on a machine whose wall clock is wrong by `skewMs`. */
class Process {
  monotonicMs = 0
  readonly clock: TrustedClock

  constructor(
    readonly beganMs: number,
    public skewMs = 0,
    record?: ClockRecord,
  ) {
    this.clock = new TrustedClock({ wallMs: () => this.wallMs, monotonicMs: () => this.monotonicMs }, record)
  }

  get trueMs(): number {
    return this.beganMs + this.monotonicMs
  }

  get wallMs(): number {
    return this.trueMs + this.skewMs
  }

  /**
   * Lets the time pass and reads the clock once a minute. Returns by how much the clock is ahead of the true time then.
   */
  passes(ms: number): number {
    for (const endMs = this.monotonicMs + ms; this.monotonicMs < endMs;) {
      this.monotonicMs = Math.min(endMs, this.monotonicMs + 60_000)
      this.clock.wallMs()
    }
    return this.clock.wallMs() - this.trueMs
  }
}

test("a large step forward counts after half an hour, and a small one at once", () => {
  const process = new Process(startMs)
  assert.equal(process.passes(dayMs), 0)
  process.skewMs = clockSkewMsMax
  assert.equal(process.passes(0), clockSkewMsMax)
  process.skewMs = 8 * dayMs
  assert.equal(process.passes(halfHourMs - clockWindowMs - 60_000), 0)
  assert.equal(process.passes(clockWindowMs + 120_000), 8 * dayMs)
})

test("a wrong clock that is corrected has no effect, in both directions", () => {
  for (const skewMs of [8 * dayMs, -8 * dayMs]) {
    const process = new Process(startMs)
    process.passes(halfHourMs)
    process.skewMs = skewMs
    assert.ok(process.passes(halfHourMs / 2) <= 0)
    process.skewMs = 0
    assert.ok(process.passes(60_000) <= 0)
    assert.equal(process.passes(halfHourMs), 0)
  }
})

test("a process that was paused for hours does not trust a clock that jumped meanwhile", () => {
  const process = new Process(startMs)
  process.passes(halfHourMs)
  process.monotonicMs += 5 * halfHourMs
  process.skewMs = 8 * dayMs
  assert.equal(process.clock.wallMs() - process.trueMs, 0)
})

test("a start continues with the record of the last process", () => {
  const before = new Process(startMs, 0)
  before.passes(halfHourMs)
  const record = decodeClockRecord(encodeClockRecord(before.clock.record()))!
  assert.deepEqual(record, before.clock.record())
  const soon = new Process(before.trueMs + 5000, 0, record)
  assert.equal(soon.passes(0), 0)
  const wrong = new Process(before.trueMs + 5000, 8 * dayMs, record)
  assert.ok(wrong.passes(600_000) <= 0)
  const late = new Process(before.trueMs + 10 * dayMs, 0, record)
  assert.equal(late.passes(60_000), -10 * dayMs)
  assert.equal(late.passes(halfHourMs), 0)
})

test("processes that run only for minutes trust the clock after some time, too", () => {
  let record = new Process(startMs).clock.record()
  for (let day = 1; day <= 30; day++) {
    const process = new Process(startMs + day * dayMs, 0, record)
    const aheadMs = process.passes(120_000)
    assert.ok(aheadMs <= 0 && aheadMs >= -20 * dayMs, `day ${day}: ${aheadMs / dayMs}`)
    record = process.clock.record()
  }
})

test("if most brokers' clocks are behind this one, their time counts", () => {
  const process = new Process(startMs, 8 * dayMs)
  assert.equal(process.passes(halfHourMs), 8 * dayMs)
  process.clock.isAheadBy(8 * dayMs)
  assert.equal(process.passes(0), 0)
  // A new controller does not know the other clocks yet.
  process.clock.isAheadBy(0)
  assert.equal(process.passes(clockWindowMs), 0)
  process.clock.isAheadBy(-dayMs)
  assert.equal(process.passes(0), 8 * dayMs)
})

test("a text that is no clock record is ignored", () => {
  const text = encodeClockRecord({ wallMs: [startMs], lastedMs: 5 }).toString()
  assert.deepEqual(decodeClockRecord(Buffer.from(text)), { wallMs: [startMs], lastedMs: 5 })
  for (const wrong of ["", text.slice(0, -3), text.replace("0", "1"), text.replace("[", "[-"), `${text}x`])
    assert.equal(decodeClockRecord(Buffer.from(wrong)), undefined, wrong)
})
