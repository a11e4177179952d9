/** Records how transactions ended, and checks that a reader of committed records finds each one whole or not at all. */
import { addFinding, type Findings } from "../ledger.js"

export const recordsPerTransaction = 3

/** An open transaction is aborted after a crash. One that is committing can end either way. */
export type Outcome = "open" | "committing" | "committed" | "aborted"

export class TransactionLedger {
  /** By the number of the transaction. */
  readonly outcomes: Outcome[] = []

  /** `read`: the number of the transaction of each committed record. What a reader has found once must not change. */
  verify(read: readonly number[], findings: Findings): void {
    const counts = this.outcomes.map(() => 0)
    for (const number of read) {
      if (number in counts) counts[number]!++
      else addFinding(findings, "foreign", 1, `transaction ${number} was never begun`)
    }
    for (const [number, count] of counts.entries()) {
      if (this.outcomes[number] === "committing") this.outcomes[number] = count > 0 ? "committed" : "aborted"
      const outcome = this.outcomes[number]
      const missing = (outcome === "committed" ? recordsPerTransaction : 0) - count
      if (missing !== 0)
        addFinding(
          findings,
          missing > 0 ? "lost" : "returned",
          Math.abs(missing),
          `transaction ${number} was ${outcome}, but has ${count} committed records`,
        )
    }
  }
}
