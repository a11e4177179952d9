/**
 * The state of a machine and its process that disk and network need: whether the machine has power and the process
 * runs.
 *
 * Only `node.ts` changes this state.
 */
import type { Owner } from "./scheduler.js"

/** One process of a node. After its death none of its callbacks runs, and none of its promises settles. */
export class Incarnation implements Owner {
  alive = true
  pausedUntilNs = 0
  /** Called after each turn of the process's event loop. */
  turned: (() => void) | undefined
  constructor(
    readonly name: string,
    readonly number: number,
  ) {}
}

export interface Machine {
  readonly name: string
  readonly address: string
  powered: boolean
  incarnation: Incarnation
}
