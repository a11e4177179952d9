/**
 * Keeps the idle instances of a codec, so that the next batch reuses their memory.
 *
 * Invariant: an instance has one user at a time. A nested call or a second stream gets another instance. An instance
 * that is not given back is left to the garbage collector.
 */

/** Memory that the idle instances of one pool may have together. */
export const keptBytesMax = 32 << 20

export interface Pooled {
  readonly memoryBytes: number
  /** The state of the instance is unknown after a failure. */
  readonly isBroken: boolean
}

export class Pool<Instance extends Pooled> {
  readonly #idle: Instance[] = []
  #keptBytes = 0

  constructor(private readonly create: () => Instance) {}

  take(): Instance {
    const instance = this.#idle.pop()
    if (instance === undefined) return this.create()
    this.#keptBytes -= instance.memoryBytes
    return instance
  }

  giveBack(instance: Instance): void {
    if (instance.isBroken || this.#keptBytes + instance.memoryBytes > keptBytesMax) return
    this.#keptBytes += instance.memoryBytes
    this.#idle.push(instance)
  }
}
