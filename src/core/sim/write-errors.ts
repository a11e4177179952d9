/**
 * Tracks failed writes of one file or one file system, and which descriptors have reported them.
 *
 * Follows Linux's `errseq_t`: if a write fails while a descriptor is open, this descriptor reports the error exactly
 * once. A descriptor that is opened after the error also reports it, unless another descriptor has reported it before
 * the opening.
 */
export class WriteErrors {
  #count = 0
  #isReported = true

  /** Records a failed write. */
  note(): void {
    if (this.#isReported) this.#count += 1
    this.#isReported = false
  }

  /** The position that a new descriptor stores. */
  get sinceNow(): number {
    return this.#isReported ? this.#count : this.#count - 1
  }

  /** Returns whether a descriptor with the position `since` has to report an error, and its next position. */
  check(since: number): { readonly since: number; readonly failed: boolean } {
    const failed = since !== this.#count
    if (failed) this.#isReported = true
    return { since: this.#count, failed }
  }
}

/** The write errors from the view of one descriptor. */
export class ErrorReports {
  #since: number

  constructor(private readonly errors: WriteErrors) {
    this.#since = errors.sinceNow
  }

  /** Returns whether there is an error that this descriptor has not reported, and marks it as reported. */
  take(): boolean {
    const { since, failed } = this.errors.check(this.#since)
    this.#since = since
    return failed
  }
}
