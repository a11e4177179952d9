/**
 * Measures how long writes wait when one of three nodes dies or becomes slow, with the trials of
 * `npm run compat -- partial`. Only Ottla is measured. Lost or wrong records are an error.
 */
import { runTrials } from "../../compat/partial/command.js"
import { endEverything, Skip } from "../../compat/work.js"
import type { Context } from "../context.js"
import { faultyNodes } from "../rows.js"

export async function faultyNode({ runs, samples, say }: Context): Promise<void> {
  const rows = Object.values(faultyNodes).flatMap(Object.keys).join(",")
  try {
    for (const [fault, outcomes] of await runTrials({ rows, runs: String(runs), jobs: "2" }, say))
      for (const outcome of outcomes) {
        if ("failure" in outcome) throw new Error(`faulty-node, ${fault}: ${outcome.failure}`)
        if (outcome.violations.length > 0) throw new Error(`faulty-node, ${fault}: ${outcome.violations[0]}`)
        samples.add(`faulty-node/${fault}`, "ottla", outcome.gapsMs.writers)
      }
  } catch (error) {
    if (!(error instanceof Skip)) throw error
    samples.skipped.set("faulty-node", error.message)
  } finally {
    endEverything()
  }
}
