/** Writes and checks the data of jobs that exists since 8227850: schedules, and the rules of queues. */
import { expectEqual } from "../work.js"
import { receive } from "./broker-data.js"
import { type DataKind, type Stage, waitFor } from "./stage.js"

/** Each topic gets a schedule with this name. */
const schedulesOf =
  (name: string, topics: readonly string[]): DataKind =>
  async (old) => {
    await Promise.all(topics.map((topic) => old.createTopic(topic)))
    // The rule has one tick in a year, soon after the release has stored the schedule. So the upgrade misses it.
    const dueMs = 1000 * Math.ceil(Date.now() / 1000 + 60)
    const due = new Date(dueMs)
    const fields = [
      due.getUTCSeconds(),
      due.getUTCMinutes(),
      due.getUTCHours(),
      due.getUTCDate(),
      due.getUTCMonth() + 1,
    ]
    async function runUntil(stage: Stage, topic: string, time: "nextTickMs" | "lastTickMs"): Promise<void> {
      // A client runs only one schedule of a name.
      await using client = stage.connect({ bootstrap: stage.cluster.bootstrap })
      await using schedule = client.schedule({ name, cron: `${fields.join(" ")} *`, topic, value: "tick" })
      await Promise.race([
        schedule.run(),
        waitFor(`the schedule has its ${time}`, () => schedule.status[time] === dueMs),
      ])
    }
    await Promise.all(topics.map((topic) => runUntil(old, topic, "nextTickMs")))
    return async (now) => {
      await waitFor("the time of the tick has passed", () => Date.now() > dueMs)
      for (const topic of topics) {
        await runUntil(now, topic, "lastTickMs")
        await now.expectValues(topic, ["tick"])
      }
    }
  }

const queueRules: DataKind = async (old) => {
  const config = { group: "ruled", topics: ["rules"], from: "earliest" } as const
  await old.createTopic("rules")
  await old.send("rules", ["done"])
  {
    await using worker = old.client.queue({ ...config, unique: "last", limit: { concurrency: 1 } })
    await (await receive(worker, 1))[0]!.accept()
  }
  await old.command("queue", "pause", config.group)
  await old.send("rules", ["replaced", "last"])
  await old.producer.send({ topic: "rules", key: "other", value: "waits" })
  return async (now) => {
    await using silent = now.client.queue(config)
    const refusal = await silent.ready().then(() => "", String)
    expectEqual(refusal.includes('has stored unique: "last"'), true, "the refusal of a worker without unique")
    await using worker = now.client.queue({ ...config, unique: "last" })
    const poll = async (): Promise<number> => (await worker.receive({ max: 1, wait: "3s" })).length
    expectEqual(await poll(), 0, "jobs during the pause")
    await now.command("queue", "resume", config.group)
    for (const value of ["last", "waits"]) {
      const [job] = await receive(worker, 1)
      expectEqual(String(job!.record.value), value, "the next job")
      expectEqual(await poll(), 0, "jobs above the limit")
      await job!.accept()
    }
  }
}

export const jobData: Readonly<Record<string, DataKind>> = {
  schedules: schedulesOf("yearly", ["ticks"]),
  "rules of queues": queueRules,
}

/** Since 0078915, schedules with one name and different topics each have their own state. */
export const schedulesByTopic: DataKind = schedulesOf("twice", ["ticks-a", "ticks-b"])
