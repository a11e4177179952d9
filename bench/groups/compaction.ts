/**
 * Measures log compaction: the CPU and time to compact a partition, and how long other records wait meanwhile.
 *
 * The partition is filled first and becomes compacted after that. It is done when the cleaner's checkpoint, which both
 * systems write in the same format, has reached the last segment. That one is never compacted.
 */
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"
import { Client } from "../../src/client/index.js"
import { until } from "../../verify/harness/until.js"
import { alternate, type Context, onFreshServer } from "../context.js"
import { cpuSeconds, settleDisk } from "../../verify/harness/machine.js"
import { inPhase } from "../measure.js"
import { host } from "../systems.js"
import { runTask } from "../transactions/tasks.js"

const topic = "compacted"
const recordBytes = 235
const versionsOfKey = 4
const doneMsMax = 1_800_000
const lookAgainMs = 50

export async function compaction(context: Context): Promise<void> {
  const { samples, quick, processes } = context
  const keys = quick ? 1_000_000 : 10_000_000
  await alternate(context, "compact", (system) =>
    onFreshServer(context, system, async ({ port, pid }, connection, logDirectory) => {
      await connection.createTopic(topic, 1, { "segment.bytes": `${256 << 20}` })
      await connection.createTopic("other", 1)
      await runTask(processes, { task: "fill-keys", port, topic, records: keys * versionsOfKey, keys, recordBytes })
      settleDisk()
      const probe = { task: "probe", port, topic: "other", seconds: quick ? 2 : 10 } as const
      await runTask(processes, probe)
      const calm = await runTask(processes, probe)
      const folder = join(logDirectory, `${topic}-0`)
      const logs = readdirSync(folder).filter((name) => name.endsWith(".log"))
      const lastOffset = Math.max(...logs.map((name) => Number.parseInt(name, 10)))
      const bytes = logs.reduce((sum, name) => sum + statSync(join(folder, name)).size, 0)
      await compactFromNowOn(port)
      const reached = (isSo: () => boolean): Promise<boolean> =>
        until("the partition is compacted", isSo, { withinMs: doneMsMax, everyMs: lookAgainMs })
      await reached(
        () => readdirSync(folder).some((name) => name.endsWith(".cleaned")) || cleanedTo(logDirectory, topic) > 0,
      )
      const [startedMs, cpuBefore] = [performance.now(), cpuSeconds(pid)]
      const busy = runTask(processes, probe)
      await inPhase(context, { row: "compact", bytes }, () =>
        reached(() => cleanedTo(logDirectory, topic) >= lastOffset),
      )
      samples.add("compact/time", system.name, performance.now() - startedMs)
      const cpu = cpuBefore === undefined ? undefined : cpuSeconds(pid)! - cpuBefore
      samples.add("compact/cpu", system.name, cpu === undefined ? undefined : cpu / (bytes / 1e9))
      samples.add("compact/p99", system.name, (await busy).p99Ms! / calm.p99Ms!)
    }),
  )
}

async function compactFromNowOn(port: number): Promise<void> {
  const client = new Client({ bootstrap: `${host}:${port}`, logger: {} })
  const changes = [
    { name: "cleanup.policy", value: "compact" },
    { name: "min.cleanable.dirty.ratio", value: "0.01" },
  ]
  await client.admin().incrementalAlterConfigs([{ type: "topic", name: topic, changes }])
  await client.close()
}

/** The offset up to which the first partition is compacted. 0: it is not. */
export function cleanedTo(logDirectory: string, topic: string): number {
  const path = join(logDirectory, "cleaner-offset-checkpoint")
  if (!existsSync(path)) return 0
  const [, offset = "0"] = new RegExp(`^${topic} 0 (\\d+)$`, "m").exec(readFileSync(path, "utf8")) ?? []
  return Number(offset)
}
