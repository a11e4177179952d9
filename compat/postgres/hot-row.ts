/**
 * Freezes a worker whose transaction has the row that all jobs change. The other worker then waits for that row, so it
 * cannot take the frozen one's job. It must end that transaction when the group has removed its owner.
 */
import { fileURLToPath } from "node:url"
import { Client } from "../../src/client/index.js"
import { RunningTool } from "../../verify/harness/running-tool.js"
import type { Check } from "../check.js"
import { start } from "../work.js"
import { PostgresServer } from "./server.js"

const program = fileURLToPath(new URL("./counter.js", import.meta.url))
/** Two sessions of a share group. */
const recoveryMsMax = 90_000
const lookEveryMs = 1000

export const postgresHotRow: Check = {
  name: "postgres-hot-row",
  about: "a frozen worker has the row that all jobs need",
  async run({ bootstrap, topic: named }) {
    const topic = named("hot-row")
    await using server = await PostgresServer.start()
    await using client = new Client({ bootstrap })
    await server.rows("CREATE TABLE counter AS SELECT 0 AS jobs")
    const workers: RunningTool[] = []
    const addJobAndWorker = async (...args: string[]): Promise<RunningTool> => {
      await client.producer().send({ topic, value: "job" })
      workers.push(new RunningTool("worker", start(process.execPath, [program, bootstrap, server.url, topic, ...args])))
      return workers.at(-1)!
    }
    try {
      await (await addJobAndWorker("freezes")).printed(/frozen/)
      const isDone = async (): Promise<boolean> => (await server.rows("TABLE counter"))[0]!.jobs === workers.length
      await (await addJobAndWorker()).until("both jobs are counted", isDone, recoveryMsMax, lookEveryMs)
    } finally {
      await Promise.all(workers.map((worker) => worker.kill()))
    }
    return undefined
  },
}
