/**
 * Measures how long partitions are not read when a member joins or leaves a group, and returns the section of
 * bench/RESULTS.md.
 *
 * `rebalance-worker.ts` runs the members.
 */
import { rmSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { machineLine } from "../../verify/harness/machine.js"
import { WireClient } from "../../verify/harness/wire-client.js"
import type { Processes } from "../processes.js"
import { host, type System } from "../systems.js"

const libraries = ["ottla/client", "ottla/compat/kafkajs", "kafkajs"] as const
const partitions = 4
/** The middles of four equal parts of the default heartbeat interval. */
const phasesMs = [375, 1125, 1875, 2625] as const
const changes = { joinMs: "joins", leaveMs: "leaves" } as const
const worker = fileURLToPath(new URL("./rebalance-worker.js", import.meta.url))

type Pauses = Record<keyof typeof changes, number>

export interface RebalanceParts {
  readonly processes: Processes
  readonly work: string
  /** The folder in which kafkajs is installed. */
  readonly modules: string
  say(line: string): void
}

async function measure({ processes, work, modules, say }: RebalanceParts, given: System): Promise<Pauses[][]> {
  // This delay applies only to the first member of a group, which is not measured.
  const system = given.with({ settings: ["group.initial.rebalance.delay.ms=0"] })
  const directory = join(work, "clients-data", system.name)
  rmSync(directory, { recursive: true, force: true })
  await system.prepare(directory)
  const server = await system.start(directory)
  const admin = await WireClient.connect({ host, port: server.port })
  const run = async (library: string, topic: string, phaseMs: number): Promise<Pauses> => {
    await admin.createTopic(topic, partitions)
    const args = [worker, library, `${server.port}`, topic, `${partitions}`, `${phaseMs}`, modules]
    const line = (await processes.run(process.execPath, args)).split("\n").find((each) => each.startsWith('{"joinMs'))!
    say(`${system.title}: ${library}, ${topic}: ${line}`)
    return JSON.parse(line) as Pauses
  }
  try {
    await run(libraries[0], "warming", 0)
    const results = libraries.map((): Pauses[] => [])
    for (const phaseMs of phasesMs)
      for (const [index, library] of libraries.entries())
        results[index]!.push(await run(library, `phase-${phaseMs}-${index}`, phaseMs))
    return results
  } finally {
    admin.close()
    await server.kill()
    rmSync(directory, { recursive: true, force: true })
  }
}

function rows(broker: string, results: readonly (readonly Pauses[])[]): string[] {
  return (Object.keys(changes) as (keyof Pauses)[]).flatMap((change) => {
    const pausesMs = results.map((runs) => runs.map((run) => run[change]))
    const meansMs = pausesMs.map((each) => each.reduce((sum, ms) => sum + ms, 0) / each.length)
    return libraries.map((library, index) => {
      const ratio = meansMs[index]! / meansMs[libraries.indexOf("kafkajs")]!
      const ratioText = library === "kafkajs" ? "" : `${ratio.toFixed(2)} x`
      const each = pausesMs[index]!.map(Math.round).join(", ")
      return `| ${broker} | ${changes[change]} | ${library} | ${Math.round(meansMs[index]!)} | ${each} | ${ratioText} |`
    })
  })
}

export async function rebalanceSection(parts: RebalanceParts, systems: readonly System[]): Promise<string> {
  const lines = [
    "| broker | a member | client | time without records, mean, ms | in each phase, ms | ratio to kafkajs |",
    "|---|---|---|---:|---|---:|",
  ]
  for (const system of systems) lines.push(...rows(system.title, await measure(parts, system)))
  return `\`npm run bench -- clients --only rebalances\` measures the longest time in which a group gets no new record of a partition, when a second member joins and when it leaves. The members have default settings. Each of ${partitions} partitions gets a record every 10 ms. The clients run alternately; kafkajs has version 2.2.4.

A member learns about a rebalance from its next heartbeat, which all three clients send every 3 s. So each change is made ${phasesMs.join(", ")} ms after a heartbeat. After a join, the first member reads until its next heartbeat. After a leave, the partitions wait for that heartbeat, which takes 1,500 ms on average.

${machineLine(parts.work)}, ${new Date().toISOString().slice(0, 10)}. Differences below the time between two records are noise.

${lines.join("\n")}
`
}
