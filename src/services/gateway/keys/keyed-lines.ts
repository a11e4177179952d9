/**
 * Stores the lines of a body with an Idempotency-Key while they arrive. Lines that arrive during a round share the
 * next one. The key does not expire while the body is open.
 */
import type { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import { TimeoutError } from "../../../client/errors.js"
import type { ProducerRecord } from "../../../client/producer-record.js"
import { keyLifeMs } from "../../../core/protocol/key-table.js"
import type { Env, Timer } from "../../../core/env/env.js"
import { type Deferred, deferred, within } from "../../../core/env/waiting.js"
import { otherBody } from "../../../core/http/idempotency.js"
import { tooMany } from "../../../core/http/problem.js"
import type { RecordInput } from "../records/payload.js"
import type { LineStore } from "../records/produce-lines.js"
import type { Place } from "../records/produce-results.js"
import { expected, inDoubt } from "./key-history.js"
import type { KeyedSend } from "./keyed-send.js"

/** Lines of one body. */
export const keyedLinesMax = 300_000
/** Size of the lines without a result. */
const pendingBytesMax = 8 << 20
/** How long a line of an open batch waits for the next line. */
const restOfBatchMs = 10_000

interface Line {
  readonly index: number
  readonly digest: number
  readonly input: RecordInput
  settle(result: Place | Error): void
}

export class KeyedLines implements LineStore {
  readonly #arrived: Line[] = []
  #arrival: Deferred | undefined
  #pendingBytes = 0
  #isWorking = false
  #renewal: Timer

  constructor(
    private readonly env: Env,
    private readonly send: KeyedSend,
    private readonly prepare: (input: RecordInput) => Promise<ProducerRecord>,
  ) {
    this.#renewal = this.#renewAfter(0)
  }

  get headers(): Readonly<Record<string, string>> {
    return this.send.history.headers
  }

  get isFull(): boolean {
    return this.#pendingBytes >= pendingBytesMax
  }

  store(input: RecordInput, index: number, line: Buffer): Promise<Place> {
    if (index >= keyedLinesMax)
      throw tooMany("lines with an Idempotency-Key", keyedLinesMax, "send fewer lines with each key, or omit the key")
    const digest = createHash("sha256").update(line).digest().readUInt32BE()
    this.#pendingBytes += line.length
    return new Promise((resolve, reject) => {
      const settle = (result: Place | Error): void => {
        this.#pendingBytes -= line.length
        if (result instanceof Error) reject(result)
        else resolve(result)
      }
      this.#arrived.push({ index, digest, input, settle })
      this.#arrival?.resolve()
      if (this.#isWorking) return
      this.#isWorking = true
      this.env.timers.soon(() => void this.#work())
    })
  }

  end(): void {
    this.#renewal.cancel()
    this.#renew()
  }

  /** Never rejects: a defect becomes the result of the lines. */
  async #work(): Promise<void> {
    const { send } = this
    let lines: Line[] = []
    try {
      while (this.#arrived.length + send.pending.size > 0) {
        lines = this.#arrived.splice(0)
        for (const line of lines) await this.#add(line)
        await send.run()
        if (send.pending.size > 0 && this.#arrived.length === 0) await this.#awaitRestOfBatch()
      }
    } catch (error) {
      for (const { settle } of [...lines, ...send.pending.values(), ...this.#arrived.splice(0)]) settle(error as Error)
      send.pending.clear()
      this.#pendingBytes = 0
    }
    this.#isWorking = false
  }

  /** A stored line is not encoded again, because its schema may have changed. */
  async #add({ index, digest, input, settle }: Line): Promise<void> {
    const { history, pending } = this.send
    const known = history.isOtherLine(index, digest) ? otherBody() : history.placeOf(index, input.timestamp)
    if (known !== undefined) return settle(known)
    try {
      pending.set(index, { record: await this.prepare(input), digest, settle })
    } catch (error) {
      settle(history.batchOf(index) === undefined ? expected(error) : inDoubt(error))
    }
  }

  async #awaitRestOfBatch(): Promise<void> {
    const { send } = this
    this.#arrival = deferred()
    await within(this.env.timers, restOfBatchMs, this.#arrival.promise)
    if (this.#arrived.length > 0) return
    const error = new TimeoutError("an earlier request has sent this line together with lines that are missing now")
    for (const index of send.pending.keys()) if (send.history.batchOf(index) !== undefined) send.fail(index, error)
  }

  #renewAfter(delayMs: number): Timer {
    return this.env.timers.after(delayMs, () => {
      this.#renewal = this.#renewAfter(keyLifeMs / 10)
      this.#renew()
    })
  }

  #renew(): void {
    this.send.history.renew().catch((error: unknown) => {
      this.env.log.log("debug", "an Idempotency-Key was not renewed", { reason: String(error) })
    })
  }
}
