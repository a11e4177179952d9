/**
 * Runs the part `counts` of the regression check: it fails if a request needs more work than `baseline.json` says.
 *
 * The counts differ between versions of Node, so the file has a table for each major version.
 */
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { repository } from "../../../verify/harness/processes.js"
import { baselineOf, countLines, excesses } from "./baseline.js"
import type { CountTable } from "./columns.js"
import { measureCounts } from "./measure.js"

const baselineFile = join(repository, "bench", "regression", "counts", "baseline.json")
const runtime = `Node ${Number.parseInt(process.versions.node, 10)}`

interface Options {
  readonly build: string
  /** A new folder for the data, which the caller deletes. */
  readonly directory: string
  /** Replaces the stored counts of this version of Node. */
  readonly store: boolean
  say(line: string): void
}

/** Prints the table, and returns whether the check has passed. */
export async function checkCounts({ build, directory, store, say }: Options): Promise<boolean> {
  const baselines = JSON.parse(readFileSync(baselineFile, "utf8")) as Record<string, CountTable>
  const baseline = baselines[runtime] ?? {}
  say(`counting the work of requests on ${runtime}`)
  const counts = await measureCounts(build, directory)
  process.stdout.write(`${countLines(counts, baseline).join("\n")}\n`)
  if (store) {
    writeFileSync(baselineFile, `${JSON.stringify({ ...baselines, [runtime]: baselineOf(counts) }, null, 2)}\n`)
    say(`stored the counts of ${runtime}`)
    return true
  }
  if (!(runtime in baselines))
    say(`${runtime} has no stored counts, so nothing was compared; --store-counts stores them`)
  const tooHigh = excesses(counts, baseline)
  for (const line of tooHigh) say(`too much work: ${line}`)
  if (tooHigh.length > 0) say("if this work is intended, run the check with --store-counts")
  return tooHigh.length === 0
}
