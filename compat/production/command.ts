/** `npm run compat -- production`: installs the programs, and runs `rehearsal.ts` in namespaces of its own. */
import { randomInt } from "node:crypto"
import { once } from "node:events"
import { mkdirSync, rmSync } from "node:fs"
import { join } from "node:path"
import { buildRelease, lastRelease } from "../../verify/promises/releases.js"
import { pythonWith } from "../clients/kafka-python.js"
import { installPacked } from "../clients/packed.js"
import { positive } from "../options.js"
import { installPostgres } from "../postgres/server.js"
import { SeededRandom } from "../random.js"
import { pathOf, runOk, temporaryDirectory, workDirectory } from "../work.js"
import { needIsolation, startIsolated } from "./isolation.js"
import type { Programs } from "./site.js"
import { buildSlowSyncs } from "./slow-disk.js"
import { namedSteps, orderedSteps, type StepName } from "./steps.js"

export interface Plan {
  readonly seed: number
  readonly steps: readonly StepName[]
  readonly programs: Programs
  /** Gets the output of all nodes, commands and clients. */
  readonly logFile: string
}

export async function production(options: Readonly<Record<string, string>>): Promise<boolean> {
  const seed = positive(options, "seed", randomInt(1, 1_000_000))
  const steps = options.steps === undefined ? orderedSteps(new SeededRandom(seed)) : namedSteps(options.steps)
  needIsolation()
  for (const program of ["nginx", "haproxy"]) await pathOf(program, `/usr/sbin/${program}`)
  const shop = temporaryDirectory("shop")
  const current = join(shop, "node_modules", "ottla")
  const [release, python, slowSyncs] = await Promise.all([
    steps.includes("upgrade") ? buildRelease(lastRelease) : undefined,
    pythonWith("confluent_kafka", "confluent-kafka==2.16.2"),
    buildSlowSyncs(),
    installPacked("examples/shop", shop),
    installPostgres(),
  ])
  await runOk("npm", ["run", "build"], { cwd: shop })
  const logFile = join(workDirectory, `production-${seed}.log`)
  mkdirSync(workDirectory, { recursive: true })
  rmSync(logFile, { force: true })
  const plan: Plan = { seed, steps, logFile, programs: { current, first: release ?? current, shop, python, slowSyncs } }
  const child = startIsolated("production/rehearsal.js", plan, { stdio: ["ignore", "inherit", "inherit"] })
  const [code] = await once(child, "exit")
  return code === 0
}
