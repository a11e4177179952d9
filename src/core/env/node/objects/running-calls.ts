/** Gives each call of a store one signal, which ends it when the caller aborts it or the store is closed. */
import { Bag } from "../../../base/bag.js"
import { ObjectStoreError } from "../../objects.js"

export interface Call {
  /** The store and the operation, for messages. */
  readonly what: string
  /** Its reason is the error `closed`. */
  readonly signal: AbortSignal
}

export class RunningCalls {
  readonly #ends = new Bag<() => void>()
  #isClosed = false

  constructor(private readonly storeName: string) {}

  /** `AbortSignal.any` is not used: it costs many times more than a listener, and keeps the reason of the caller. */
  async run<T>(operation: string, signal: AbortSignal | undefined, body: (call: Call) => Promise<T>): Promise<T> {
    const what = `${this.storeName}: ${operation}`
    const controller = new AbortController()
    const end = (): void => controller.abort(new ObjectStoreError("closed", `${what}: the call was cancelled`))
    if (this.#isClosed || signal?.aborted) end()
    controller.signal.throwIfAborted()
    const entry = this.#ends.add(end)
    signal?.addEventListener("abort", end)
    try {
      return await body({ what, signal: controller.signal })
    } finally {
      this.#ends.remove(entry)
      signal?.removeEventListener("abort", end)
    }
  }

  close(): void {
    this.#isClosed = true
    this.#ends.each((end) => end())
  }
}
