/** Stores how the cases of each class have ended in its last run against Ottla. The manual shows the sums. */
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { version } from "../../src/services/gateway/version.js"
import { repository } from "../work.js"

const file = join(repository, "verify/results/kafka-suite.tsv")
const columns = ["passed", "difference", "internals", "kafka", "skipped", "failed"]

/** `verdicts` has the name of a column for each case. */
export function storeCounts(className: string, verdicts: readonly string[]): void {
  const stored = existsSync(file) ? readFileSync(file, "utf8").trim().split(/\r?\n/).slice(1) : []
  const counts = columns.map((column) => verdicts.filter((verdict) => verdict === column).length)
  const lines = [
    ...stored.filter((line) => !line.startsWith(`${className}\t`)),
    [className, version, ...counts].join("\t"),
  ]
  writeFileSync(file, `${[["class", "version", ...columns].join("\t"), ...lines.sort()].join("\n")}\n`)
}
