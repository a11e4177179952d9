/** Defines what lists show of a schedule. It imports nothing, because the console's web app uses it too. */

export interface ListedSchedule {
  readonly name: string
  readonly cron: string
  readonly timeZone: string
  readonly topic: string
  /** The planned time of the last record. Null: there was none. */
  readonly lastMs: number | null
  readonly nextMs: number
}

/** A tick that is this late shows that no instance runs the schedule. */
export const overdueMs = 60_000
