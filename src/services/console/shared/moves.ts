/** Defines the calls for moves of replicas. */
import type { Call, Nothing, Preview, Previewed } from "./calls.js"
import type { Place } from "./groups.js"

/** Of one action. The controller gets them all at once, so they end without the console. */
export const startedMovesMax = 20_000

export interface RunningMove extends Place {
  readonly replicas: readonly number[]
  readonly adding: readonly number[]
  readonly removing: readonly number[]
  readonly isr: readonly number[]
  /** Of its new replicas, as they will be and as they are. */
  readonly totalBytes: number
  readonly copiedBytes: number
}

export interface PlannedMove extends Place {
  readonly before: readonly number[]
  readonly replicas: readonly number[]
}

export type MoveGoal =
  | { readonly kind: "balance" }
  | { readonly kind: "drain"; readonly broker: number }
  | { readonly kind: "topic"; readonly topic: string; readonly to: readonly number[] }

export interface MovePlan {
  readonly moves: readonly PlannedMove[]
  /** The balancer is on, and undoes an uneven placement. */
  readonly isUndone: boolean
}

export interface CancelledMoves {
  /** `replicas` are those that the move would end with. */
  readonly moves: readonly (Place & { readonly replicas: readonly number[] })[]
  /** The cordoned brokers from which no other move takes replicas. */
  readonly drained: readonly number[]
  readonly hasBalancer: boolean
}

export interface RunningMoves {
  readonly rows: readonly RunningMove[]
  /** With the number of replicas that each still has. */
  readonly cordoned: readonly { readonly broker: number; readonly replicas: number }[]
  readonly mayChange: boolean
}

/** `notes` say what has happened to cordons. */
export interface MoveResult {
  readonly moves: number
  readonly notes: readonly string[]
}

export type MoveCalls = Previewed<"moves.start", MoveGoal, Preview<MovePlan>, MoveResult> &
  Previewed<
    "moves.cancel",
    { readonly topic?: string | undefined; readonly endsDrains: boolean },
    Preview<CancelledMoves>,
    MoveResult
  > & {
    /** Null: the user may not describe the cluster. */
    "moves.list": Call<Nothing, RunningMoves | null>
  }
