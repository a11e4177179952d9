/**
 * `npm run check -- golden FILE [NAME...]`: runs cases with the answers of Java's Kafka Streams, and prints the
 * differences.
 */
import { readFileSync } from "node:fs"
import { resolve } from "node:path"
import { decodeText } from "../../src/core/base/text-encoding.js"
import type { GoldenCase } from "./cases.js"
import { runCase } from "./run-case.js"

function casesIn(file: string): GoldenCase[] {
  const cases: unknown = JSON.parse(decodeText(readFileSync(resolve(process.env.INIT_CWD ?? ".", file))))
  if (!Array.isArray(cases) || !cases.every((each) => Array.isArray(each?.topology) && Array.isArray(each.inputs)))
    throw new Error("it is not a list of cases with `topology` and `inputs`")
  const unanswered = cases.find((each) => each.outputs === undefined && each.refused === undefined)
  if (unanswered !== undefined) throw new Error(`the case ${unanswered.name} has neither \`outputs\` nor \`refused\``)
  return cases
}

const [file, ...names] = process.argv.slice(2)
let cases: GoldenCase[] = []
try {
  if (file === undefined) throw new Error("no file is named. Usage: npm run check -- golden FILE [NAME...]")
  cases = casesIn(file).filter(({ name }) => names.length === 0 || names.includes(name))
  if (cases.length === 0) throw new Error("it has no such case")
} catch (error) {
  console.error(`golden: ${file ?? "FILE"}: ${(error as Error).message}`)
  process.exit(2)
}

const started = performance.now()
const counts = { equal: 0, quirk: 0, different: 0 }
for (const golden of cases) {
  const differences = await runCase(golden, { skipsMissingKeys: true }).catch((error: unknown) => [
    { part: "error", java: undefined, ottla: (error as Error).stack },
  ])
  const isQuirk = golden.quirk !== undefined && differences.every(({ part }) => part !== "error" && part !== "refused")
  counts[differences.length === 0 ? "equal" : isQuirk ? "quirk" : "different"]++
  if (differences.length === 0) continue
  console.log(`${golden.name}: ${isQuirk ? `differs from a defect of Java. ${golden.quirk}` : "different"}`)
  for (const { part, java, ottla } of differences)
    if (!isQuirk || part !== "internal")
      console.log(`  ${part}\n    Java:  ${JSON.stringify(java)}\n    Ottla: ${JSON.stringify(ottla)}`)
}
const seconds = ((performance.now() - started) / 1000).toFixed(1)
console.log(
  `${cases.length} cases in ${seconds} s: ${counts.equal} equal, ${counts.quirk} differ where Java has a defect, ${counts.different} different`,
)
process.exitCode = counts.different === 0 ? 0 : 1
