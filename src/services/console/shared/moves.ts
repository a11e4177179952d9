/** Defines the calls for moves of replicas. */
import type { Call, Nothing } from "./calls.js"
import type { Place } from "./groups.js"

/** Partitions that one action begins to move. The commands move as many at the same time. */
export const startedMovesMax = 50

export interface RunningMove extends Place {
  readonly replicas: readonly number[]
  readonly adding: readonly number[]
  readonly removing: readonly number[]
  readonly isr: readonly number[]
}

export interface PlannedMove extends Place {
  readonly before: readonly number[]
  readonly replicas: readonly number[]
}

export type MoveGoal =
  | { readonly kind: "balance" }
  | { readonly kind: "drain"; readonly broker: number }
  | { readonly kind: "topic"; readonly topic: string; readonly to: readonly number[] }

export interface MoveCalls {
  /** Null: the user may not describe the cluster. */
  "moves.list": Call<Nothing, { readonly rows: readonly RunningMove[]; readonly mayChange: boolean } | null>
  "moves.plan": Call<MoveGoal, readonly PlannedMove[]>
  /** Cordons the broker `drained`, and returns the line that says so. */
  "moves.start": Call<{ readonly moves: readonly PlannedMove[]; readonly drained?: number | undefined }, string | null>
  /** Returns their number. */
  "moves.cancel": Call<{ readonly topic?: string | undefined }, number>
}
