/** Reads and writes bench/results.json. Each write also renews the pages that show its figures. */
import { spawnSync } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { version } from "../src/services/gateway/version.js"
import type { ReportTitle } from "./outdated.js"
import { pagesOf, type Store } from "./pages.js"
import type { Occasion, Results } from "./report.js"

const fileOf = (root: string): string => join(root, "bench", "results.json")

export const readStore = (root: string): Store => JSON.parse(readFileSync(fileOf(root), "utf8")) as Store

export function occasionOn(machine: string): Occasion {
  const commit = spawnSync("git", ["rev-parse", "--short", "HEAD"], { encoding: "utf8" }).stdout?.trim()
  return { version, ...(commit && { commit }), date: new Date().toISOString().slice(0, 10), machine }
}

const round = (_key: string, value: unknown): unknown =>
  typeof value === "number" ? Number(value.toPrecision(6)) : value

/** A spread is in one line, as the formatter writes it. */
const encode = (store: Store): string =>
  `${JSON.stringify(store, round, 2).replace(/"spread": \[\s+(\S+,)\s+(\S+)\s+\]/g, '"spread": [$1 $2]')}\n`

function add(root: string, { figures, reports }: Store): void {
  const before = readStore(root)
  const merged = { figures: { ...before.figures, ...figures }, reports: { ...before.reports, ...reports } }
  writeFileSync(fileOf(root), encode(merged))
  // From the rounded figures, so that `--page-only` writes the same pages.
  const pages = pagesOf(readStore(root), version, (path) => readFileSync(join(root, path), "utf8"))
  for (const [path, text] of pages.texts) writeFileSync(join(root, path), text)
}

/** Replaces the figures with these ids. */
export const storeFigures = (root: string, figures: Results): void => add(root, { figures, reports: {} })

/** Replaces the report with this title. `figures`: those of its numbers that other pages show. */
export const storeReport = (root: string, title: ReportTitle, text: string, figures: Results = {}): void =>
  add(root, { figures, reports: { [title]: { version, lines: text.trim().split("\n") } } })
