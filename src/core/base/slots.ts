/** Limits how many asynchronous tasks run at the same time. The others wait in the order of their arrival. */
export class Slots {
  #free: number
  readonly #waiting: (() => void)[] = []

  constructor(count: number) {
    this.#free = count
  }

  get hasFree(): boolean {
    return this.#free > 0
  }

  get waiting(): number {
    return this.#waiting.length
  }

  async run<T>(task: () => Promise<T>): Promise<T> {
    if (!this.#takeFree()) await this.#turn()
    try {
      return await task()
    } finally {
      this.#give()
    }
  }

  /** For a task of `run`: another task gets its slot during `wait`. */
  async aside<T>(wait: () => Promise<T>): Promise<T> {
    this.#give()
    try {
      return await wait()
    } finally {
      if (!this.#takeFree()) await this.#turn()
    }
  }

  #takeFree(): boolean {
    if (this.#free <= 0) return false
    this.#free--
    return true
  }

  #turn(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve))
  }

  #give(): void {
    const next = this.#waiting.shift()
    if (next === undefined) this.#free++
    else next()
  }
}
