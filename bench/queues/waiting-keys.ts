/** Measures the memory and the fail-over gap of a queue with many waiting jobs, in a cluster of three nodes. */
import { setTimeout as sleep } from "node:timers/promises"
import { shareSettings } from "../../compat/share/setup.js"
import { succeeded } from "../../compat/upgrade/stage.js"
import { Client } from "../../src/client/index.js"
import { Cluster } from "../../verify/harness/cluster.js"
import { residentBytes } from "../../verify/harness/machine.js"
import { until } from "../../verify/harness/until.js"
import type { Job } from "./job-clients.js"
import { add, delayOf } from "./job-loads.js"

const topic = "jobs"
const readyJobMs = 20

/** With `priorities`, the jobs are ready and have 1,000 tenants. Otherwise they are unique and delayed. */
export async function waitingKeys(
  count: number,
  directory: string,
  priorities: boolean,
): Promise<{ growthMb: number; gapMs: number }> {
  await using cluster = await Cluster.create({ home: directory, settings: shareSettings })
  await cluster.start()
  await using client = new Client({ bootstrap: cluster.bootstrap, logger: {} })
  const [admin, producer, handled] = [client.admin(), client.producer(), new Set<string>()]
  succeeded(await admin.createTopics([{ name: topic, partitions: 1, replicationFactor: 3 }]))
  void client
    .queue({ group: "g", topics: [topic], from: "earliest", ...(priorities ? { priorities } : { unique: "last" }) })
    .run(({ key, value }) => (`${value}` === "now" ? handled.add(`${key}`) : sleep(readyJobMs)))
  const runNow = async (key: string): Promise<void> => {
    await producer.send({ topic, key, value: "now", priority: priorities ? -1 : undefined })
    await until(`the job ${key} has run`, () => handled.has(key))
  }
  await runNow("first")
  const { leader } = succeeded(await admin.describeTopics([topic]))[0]!.partitions[0]!
  const megabytes = (): number => (residentBytes(cluster.node(leader).process.pid) ?? Number.NaN) / 1e6
  const beforeMb = megabytes()
  const send = (jobs: readonly Job[]) =>
    producer.sendAll(jobs.map(({ delayMs, ...job }) => ({ topic, ...job, delay: delayMs })))
  await add({ add: send }, count, (index) =>
    priorities
      ? { tenant: `${Math.floor((1000 * index) / count)}` }
      : { key: `page-${index}`, delayMs: delayOf(index, count) },
  )
  await runNow("page-1")
  const [growthMb, killedMs] = [megabytes() - beforeMb, performance.now()]
  await cluster.node(leader).kill()
  await runNow("page-2")
  return { growthMb, gapMs: performance.now() - killedMs }
}
