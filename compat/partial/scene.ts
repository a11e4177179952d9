/** Defines a row of the table, and what it can use during its trial. */
import type { Load } from "./load.js"
import type { Stage } from "./stage.js"

/** The three nodes by their roles. */
export interface Cast {
  readonly stage: Stage
  readonly faulty: number
  /** The active controller. If the faulty node has that role, any other node. */
  readonly second: number
  readonly third: number
}

export interface Scene extends Cast {
  readonly load: Load
  /** The compiled `delay-line.c`, if the row needs it. */
  readonly delayLine: string
  /** Resolves when the fault must end. */
  readonly over: Promise<void>
  lasts(): boolean
  /** Adds a remark to the table. */
  note(text: string): void
  violated(text: string): void
  /** In a control, this node may lose its roles from now on. Returns a function that ends the permission. */
  excuse(node: number): () => void
}

/** Causes the fault, and resolves when it has ended it. The trial removes the rules of `Links` afterwards. */
export type Fault = (scene: Scene) => Promise<unknown>

export interface Row {
  /** The cause is no fault. No node may lose a role, and there are no targets for gaps and writes. */
  readonly isControl?: boolean
  /** It keeps the cores busy, so it runs alone. Its nodes use the disk of this machine. */
  readonly isHeavy?: boolean
  readonly hasNoGapTarget?: boolean
  /** The time that passes before the fault shows. It is added to the length of the row. */
  readonly leadMs?: number
  readonly needs?: "host names" | "ext4" | "delay line"
  /** Runs before the load starts, and returns the fault. */
  prepare(cast: Cast): Fault | Promise<Fault>
}
