/**
 * Stores which checks of `release` and `full` have failed or needed a second attempt. The file only grows, so it shows
 * over several releases which checks find faults and which are unstable.
 *
 * `npm run check` names the file in the variable `OTTLA_FAILURES`, the commit in `OTTLA_COMMIT` and the step in
 * `OTTLA_STEP`. Each line has the commit, the step, the outcome and the check, separated by tabs.
 */
import { appendFileSync } from "node:fs"

/** "repeated": the check has failed, and its runner has tried it again by itself. */
export type Outcome = "failed" | "repeated"

export class Failures {
  /** Without a file, nothing is stored. */
  constructor(
    private readonly file: string | undefined,
    private readonly commit: string = "",
    private readonly step: string = "",
  ) {}

  /** Removes the variable, because tests start runners that are meant to fail. */
  static ofThisStep(): Failures {
    const file = process.env.OTTLA_FAILURES
    delete process.env.OTTLA_FAILURES
    return new Failures(file, process.env.OTTLA_COMMIT, process.env.OTTLA_STEP)
  }

  add(outcome: Outcome, check: string): void {
    if (this.file !== undefined)
      appendFileSync(this.file, `${[this.commit, this.step, outcome, check.replace(/\s+/g, " ")].join("\t")}\n`)
  }
}
