/**
 * Tells a consumer that the response to one of its polls is lost.
 *
 * The signal of a forwarded poll outlives its consumer. It refers only to this object, which `close` empties.
 */
export class LostResponses {
  #giveBacks: WeakMap<AbortSignal, () => void> | undefined = new WeakMap()

  on(lost: AbortSignal, giveBack: () => void): void {
    this.#giveBacks?.set(lost, giveBack)
    lost.addEventListener("abort", () => this.#giveBacks?.get(lost)?.())
  }

  close(): void {
    this.#giveBacks = undefined
  }
}
