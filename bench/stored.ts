/** Reads and writes bench/results.json, and the pages that show its figures. */
import { spawnSync } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { withSection, writeSection } from "../verify/harness/page.js"
import { besideText } from "./beside/section.js"
import { writeMissionPage } from "./mission/pages.js"
import { speedText } from "./readme.js"
import { encodeResults, type Occasion, type Results, resultsText } from "./report.js"
import { writeSummary } from "./summary.js"

const fileOf = (root: string): string => join(root, "bench", "results.json")

export const readResults = (root: string): Results => JSON.parse(readFileSync(fileOf(root), "utf8")) as Results

export function occasionOn(machine: string): Occasion {
  const commit = spawnSync("git", ["rev-parse", "--short", "HEAD"], { encoding: "utf8" }).stdout?.trim()
  return { ...(commit && { commit }), date: new Date().toISOString().slice(0, 10), machine }
}

/** `skipped`: what the run could not measure, with the reasons. */
export function storeResults(root: string, measured: Results, skipped: ReadonlyMap<string, string> = new Map()): void {
  writeFileSync(fileOf(root), encodeResults(measured))
  // From the rounded figures, so that `--page-only` writes the same pages.
  const results = readResults(root)
  writeSection(root, "Broker", resultsText(results, skipped))
  writeSection(root, "Beside other work", besideText(results))
  writeMissionPage(root, results)
  writeSummary(root, results)
  const [readme, speed] = [join(root, "README.md"), speedText(results)]
  if (speed !== undefined) writeFileSync(readme, withSection(readFileSync(readme, "utf8"), "Speed", speed))
}
