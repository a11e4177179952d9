/** Removes repeated records of a stream: `deduplicate` keeps the first one, `debounce` the last one. */
import { sized } from "../binary.js"
import type { BinaryCodec } from "../codecs.js"
import { defaultCodec } from "../default-codec.js"
import type { Processor, Step } from "../engine/step.js"
import type { Windows } from "../stores/window-store.js"
import type { Mapper } from "./functions.js"
import { type BufferSettings, HeldUpdates } from "./held-updates.js"

/** The store has an empty entry for each record that was passed on. */
export function deduplicate(
  step: Step,
  seen: Windows,
  keys: BinaryCodec,
  withinMs: number,
  by: Mapper | undefined,
): Processor {
  return (record) => {
    const { key, value, timestamp } = record
    const id = by === undefined ? "" : by(value, key)
    if (id === null || (by === undefined && key === null)) return step.forward(record)
    const identity = sized(key === null ? null : keys.encode(key)) + defaultCodec.binary.encode(id)
    for (const _ of seen.ofKey(identity, Math.max(timestamp - withinMs, seen.keptFrom), timestamp + withinMs))
      return step.counts.drop("duplicate")
    seen.store(seen.idIn(identity, timestamp), "", timestamp)
    step.forward(record)
  }
}

/** By the wall clock, a record is sent at most this much too late. */
const checkMsMax = 100

export function debounce(step: Step, settings: BufferSettings, waitMs: number, clock: "wall" | "stream"): Processor {
  const { task } = step
  const held = new HeldUpdates(step, settings)
  const time = task.savedTime("required", `${settings.store.name}#`)
  const release = (now: number): void => held.release((since) => since <= now - waitMs, true)
  const advance = (to: number): void => {
    time.value = Math.max(time.value, to)
    release(time.value)
  }
  task.delays.push({ step, ms: () => waitMs })
  if (clock === "stream") task.idleListeners.push({ step, advance })
  else {
    const intervalMs = Math.max(1, Math.min(checkMsMax, Math.floor(waitMs / 10)))
    task.schedules.wall.push({ step, intervalMs, next: { value: task.host.wallMs() }, run: release })
  }
  return (record) => {
    if (record.key === null) return step.forward(record)
    if (clock === "stream") advance(record.timestamp)
    held.hold(record, clock === "stream" ? time.value : Math.floor(task.host.wallMs()), false)
  }
}
