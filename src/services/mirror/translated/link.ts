/** What the tasks of a runner share, from its claim of the mirror until an error or its end. */
import type { Env } from "../../../core/env/env.js"
import type { Pauses } from "../../../core/env/waiting.js"
import type { Copy, Obstacle } from "./copy.js"
import type { Definition, Registry } from "./registry.js"
import type { Settings } from "./settings.js"
import type { Side } from "./side.js"
import type { Skipped } from "./stored-state.js"

export interface Counters {
  bytes: number
  errors: number
}

export interface Link {
  readonly env: Env
  readonly definition: Definition
  readonly settings: Settings
  readonly source: Side
  readonly destination: Side
  readonly registry: Registry
  readonly lifetime: Pauses
  /** By the key of their progress. */
  readonly copies: Map<string, Copy>
  /** By the task that reports it. */
  readonly skipped: Record<"topic" | "group" | "setting", Skipped>
  readonly counters: Counters
  obstacleOf(key: string): Obstacle
}

/** The copies whose topics still belong to the mirror. */
export const activeCopies = ({ copies }: Link): Copy[] =>
  [...copies.values()].filter(({ progress, isChecked }) => isChecked && progress.state !== "STOPPED")
