/** Two workers share the jobs of a queue, and some jobs fail at first. Each acknowledged job must be done. */
import { until } from "../../../verify/harness/until.js"
import { byPartition, numbersBelow, patience, repeat, type Work } from "../work.js"

const topic = "jobs"
const partitions = 2
const workers = 2
/** One of this number of jobs fails in its first attempt. */
const failingJobs = 10n

export const queue: Work = {
  async start(context) {
    const { site, watch, wrote } = context
    await site.createTopic(topic, partitions)
    const client = await site.connect(await site.createUser(topic))
    const producer = client.producer()
    const acknowledged = new Set<string>()
    const done = new Set<string>()
    const counts = new Array<number>(partitions).fill(0)
    const stop = repeat(context, partitions, async (round, partition) => {
      const value = `${partition}/${round}`
      await producer.send({ topic, partition, value })
      acknowledged.add(value)
      wrote("producer", partition)
    })
    for (const _ of numbersBelow(workers)) {
      const worker = client.queue({ group: topic, topics: [topic], from: "earliest" })
      const running = worker.run(({ partition, offset, value }, { attempt }) => {
        if (attempt === 1 && offset % failingJobs === 0n) throw new Error("a planned failure")
        if (!done.has(String(value))) counts[partition]! += 1
        done.add(String(value))
      })
      void watch(running)
    }
    return {
      progress: () => byPartition("done jobs", counts),
      stop,
      async judge() {
        const open = (): string[] => [...acknowledged].filter((job) => !done.has(job))
        await until("all jobs are done", () => open().length === 0, { ...patience, state: () => open().join(" ") })
        await client.close()
        const violations = [...done].filter((job) => !acknowledged.has(job)).map((job) => `job ${job} was never sent`)
        return { summary: `${done.size} jobs done`, violations }
      },
    }
  },
}
