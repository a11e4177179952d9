/** `npm run check -- sql`: compares saved, push and pull queries with PostgreSQL, and prints the seeds that differ. */
import { parseArgs } from "node:util"
import { cpuMs } from "../harness/thread-cpu.js"
import { startPostgres } from "./postgres.js"
import { generateScenario } from "./scenario.js"
import { failuresOf, failureText, scenarioText } from "./seed.js"
import { allTraits, type Trait, traits } from "./traits.js"

const usage = `usage: npm run check -- sql [options]
  --seeds A-B     run all seeds from A to B (default 1-100)
  --seed N        run one seed, and print its records and statements
  --traits A,B    allow only these traits, or none
${allTraits.map((trait) => `    ${trait.padEnd(14)}${traits[trait]}`).join("\n")}`

interface Options {
  readonly first: number
  readonly last: number
  readonly allowed: readonly Trait[]
}

function readOptions(): Options {
  const text = { type: "string" } as const
  const { values } = parseArgs({ options: { seed: text, seeds: text, traits: text } })
  const range = /^(\d+)(?:-(\d+))?$/.exec(values.seed ?? values.seeds ?? "1-100")
  const [first, last] = [Number(range?.[1]), Number(range?.[2] ?? range?.[1])]
  if (!(first <= last)) throw new Error("the seeds must be a number, or a range such as 1-100")
  const allowed = values.traits === "none" ? [] : (values.traits?.split(",") ?? allTraits)
  const unknown = allowed.find((name) => !Object.hasOwn(traits, name))
  if (unknown !== undefined) throw new Error(`there is no trait ${unknown}`)
  return { first, last, allowed: allowed as Trait[] }
}

async function run({ first, last, allowed }: Options): Promise<number> {
  const db = await startPostgres()
  const startCpuMs = cpuMs()
  let failed = 0
  for (let seed = first; seed <= last; seed++) {
    const scenario = generateScenario(seed, allowed)
    if (first === last) console.log(scenarioText(scenario))
    const failures = await failuresOf(db, scenario)
    if (failures.length === 0) continue
    failed++
    console.log(failureText(scenario, failures, allowed))
  }
  const count = last - first + 1
  console.log(`${count} seeds, ${failed} failed (${Math.round((cpuMs() - startCpuMs) / count)} ms of CPU for a seed)`)
  await db.close()
  return failed
}

let options: Options
try {
  options = readOptions()
} catch (error) {
  console.error(`sql: ${(error as Error).message}\n${usage}`)
  process.exit(2)
}
process.exitCode = (await run(options)) === 0 ? 0 : 1
