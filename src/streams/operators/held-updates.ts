/** Holds the last record of each key in a buffer store, for `suppress` and `debounce`. */
import type { Binary } from "../binary.js"
import type { BinaryCodec } from "../codecs.js"
import { type Message, message, type Step } from "../engine/step.js"
import type { StoreSpec } from "../plan/graph.js"
import { type BufferStore, bufferTimeOf } from "../stores/buffer-store.js"
import { decodeHeld, encodeHeld, withoutSource, withSource } from "../stores/held-record.js"

export interface BufferSettings {
  readonly store: StoreSpec<BufferStore>
  readonly keys: BinaryCodec
  readonly values: BinaryCodec
}

/** The version of Java's format. */
const changelogHeaders = [{ key: "v", value: Uint8Array.of(3) }]
/** Memory for remembering that a key has changed, beside its bytes. */
const changedKeyBytes = 60

export class HeldUpdates {
  readonly store: BufferStore
  /** The changelog gets the last state of these keys at the next flush. */
  readonly #changed = new Map<Binary, number>()

  constructor(
    private readonly step: Step,
    private readonly settings: BufferSettings,
  ) {
    this.store = step.task.store(settings.store)
    step.task.caches.push(() => {
      for (const [key, timestamp] of this.#changed) {
        const stored = this.store.get(key)
        const held = stored !== undefined && step.task.hasDeadLetters ? withoutSource(stored) : stored
        this.store.log(this.store.idOf(key), held ?? null, timestamp, held === undefined ? [] : changelogHeaders)
      }
      this.#changed.clear()
    })
  }

  #write(key: Binary, held: Binary | null, timestamp: number): void {
    this.store.write(this.store.idOf(key), held, timestamp)
    if (!this.#changed.has(key)) this.step.task.cachedBytes += changedKeyBytes + key.length
    this.#changed.set(key, timestamp)
  }

  #encoded(value: unknown): Binary | null {
    return value === null ? null : this.settings.values.encode(value)
  }

  #decoded(value: Binary | null): unknown {
    return value === null ? null : this.settings.values.decode(value)
  }

  /** `keepsPlace`: a key that is held already keeps its time. */
  hold(update: Message, time: number, keepsPlace: boolean): void {
    const key = this.settings.keys.encode(update.key)
    const earlier = this.store.get(key)
    const old = this.#encoded(update.old)
    const values = {
      prior: earlier === undefined ? old : decodeHeld(earlier).prior,
      old,
      value: this.#encoded(update.value),
    }
    const bufferTime = earlier !== undefined && keepsPlace ? bufferTimeOf(earlier) : time
    const { record, hasDeadLetters } = this.step.task
    const held = encodeHeld(update, record, values, bufferTime)
    this.store.check(this.store.idOf(key), held, update.timestamp)
    this.#write(key, hasDeadLetters ? withSource(held, record) : held, update.timestamp)
  }

  /**
   * Sends the oldest records while `isDue`. Their old value is the one that was last sent, so that a regrouping
   * subtracts what it has added.
   */
  release(isDue: (time: number) => boolean, sendsDeletes: boolean): void {
    const { step } = this
    for (let next = this.store.oldest(); next !== undefined && isDue(next.time); next = this.store.oldest()) {
      const { key: id } = next
      const { origin, prior, value } = decodeHeld(this.store.get(id)!)
      const key = this.settings.keys.decode(id)
      this.store.watched(key, () => {
        this.#write(id, null, origin.timestamp)
        if (value === null && !sendsDeletes) return
        const update = message(key, this.#decoded(value), origin.timestamp, origin.headers, this.#decoded(prior))
        step.resume(origin.offset < 0n ? undefined : origin, () => step.forward(update))
      })
    }
  }
}
