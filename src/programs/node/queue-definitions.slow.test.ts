import assert from "node:assert/strict"
import { createHash } from "node:crypto"
import { sleep, until } from "../../client/queue/fixtures/scenarios.js"
import { type QueueSite, queueStory as story } from "./fixtures/queue-site.js"

const letters = "q.dead-letters"

/** Releases the jobs until the broker has given them up. */
async function exhaust(t: QueueSite): Promise<void> {
  await using queue = t.queue()
  for (;;) {
    const jobs = await queue.receive({ max: 10, wait: 3000 })
    if (jobs.length === 0) return
    await Promise.all(jobs.map((job) => job.release()))
  }
}

story(
  "workers that start together add to the definition, which ends with the group",
  { topics: { b: 1, c: 1 } },
  async (t) => {
    await Promise.all(
      ["q", "b", "c"].map((topic, at) => t.define({ topics: [topic] }, { retry: { attempts: 3 - at } })),
    )
    const settings = await t.settings("group")
    for (const topic of "qbc") assert.ok(settings["ottla.queue.topics"]!.split(",").includes(topic))
    assert.deepEqual([settings["ottla.queue.attempts"], settings["share.isolation.level"]], ["3", "read_committed"])
    await t.admin.deleteShareGroupOffsets("q", ["b"])
    assert.equal((await t.settings("topic", "b"))["ottla.keeps.jobs"], undefined)
    assert.equal((await t.settings("topic", "c"))["ottla.keeps.jobs"], "true")
    await t.admin.deleteGroups(["q"])
    assert.doesNotMatch(Object.keys(await t.settings("group")).join(), /ottla/)
  },
)

story("a new queue keeps the isolation level that the program has chosen", {}, async (t) => {
  await t.define({ isolationLevel: "read_uncommitted" })
  await t.define()
  assert.equal((await t.settings("group"))["share.isolation.level"], "read_uncommitted")
})

story("a running worker stores a missing definition again", {}, async (t) => {
  await t.work()
  await t.configure({ "ottla.queue.topics": "" })
  assert.equal((await t.settings("topic"))["ottla.keeps.jobs"], undefined)
  await sleep(61_000)
  assert.equal((await t.settings("topic"))["ottla.keeps.jobs"], "true")
})

for (const when of ["a worker runs", "no worker runs"])
  story(`a queue reads partitions from their start that are created while ${when}`, {}, async (t) => {
    await t.send("before")
    let queue = await t.work({ from: "latest" })
    const step = async (value: string, partition: number, change: () => Promise<unknown>): Promise<void> => {
      if (when === "no worker runs") await queue.close()
      await change()
      await t.send({ value, partition })
      if (when === "no worker runs") queue = await t.work({ from: "latest" })
      await until(() => t.done.includes(value))
    }
    await step("added", 1, () => t.admin.createPartitions([{ name: "q", count: 2 }]))
    await step("again", 0, () => t.admin.deleteTopics(["q"]).then(() => t.admin.createTopics([{ name: "q" }])))
    assert.deepEqual(t.done, ["added", "again"])
  })

story("all free workers share the jobs of one partition among four", { partitions: 4 }, async (t) => {
  const done = [0, 0, 0, 0]
  for (const index of done.keys()) void t.queue().run(() => sleep(500).then(() => done[index]!++), { concurrency: 1 })
  await sleep(12_000)
  await t.send(...Array.from({ length: 20 }, () => ({ value: "job", partition: 2 })))
  await sleep(2900)
  assert.deepEqual(done, [5, 5, 5, 5])
})

const durable = {
  "retention.ms": "-1",
  "min.insync.replicas": "2",
  "ottla.flush.policy": "flush",
  "cleanup.policy": "delete",
}
const weak = {
  "default.replication.factor": "1",
  "min.insync.replicas": "1",
  "log.cleanup.policy": "compact",
  "ottla.flush.policy": "replicated",
}

for (const creator of ["a worker", "the broker"])
  story(
    `${creator} creates the dead-letter topic as durable as its source, and all leaders store letters there`,
    { brokers: 3, partitions: 3, configs: durable, settings: weak },
    async (t) => {
      if (creator === "a worker") await t.define()
      await t.send(...[0, 1, 2].map((partition) => ({ value: String(partition), partition })))
      await exhaust(t)
      const found = (await t.deadLetters.peek()).map(({ origin }) => origin.partition)
      assert.deepEqual(found.sort(), [0, 1, 2])
      const settings = await t.settings("topic", letters)
      assert.deepEqual({ ...settings, ...durable }, settings)
      assert.equal((await t.broker.topics()).find(({ name }) => name === letters)!.partitions[0]!.replicas.length, 3)
    },
  )

story(
  "a worker warns of a weaker dead-letter topic, where only a job that does not fit waits for its letter",
  { topics: { [letters]: { configs: { "max.message.bytes": 1000 } } } },
  async (t) => {
    const lines: string[] = []
    await using client = t.simulated.client({
      logger: { warn: (...line: unknown[]) => lines.push(JSON.stringify(line)) },
    })
    void client.queue({ group: "q", topics: ["q"] }).run(() => {})
    await sleep(1000)
    await client.close()
    assert.match(lines.join(), /less safe.*max.message.bytes=1000|max.message.bytes=1000.*less safe/)
    await t.send("a", { value: createHash("shake128", { outputLength: 300_000 }).digest() }, "b".repeat(5000))
    await exhaust(t)
    await sleep(30_000)
    assert.deepEqual((await t.values(letters)).sort(), ["a", "b".repeat(5000)])
    const changes = [{ name: "max.message.bytes", value: "400000" }]
    await t.admin.incrementalAlterConfigs([{ type: "topic", name: letters, changes }])
    await sleep(30_000)
    assert.deepEqual(
      (await t.broker.records(letters)).slice(2).map(({ value }) => value?.length),
      [300_000],
    )
  },
)
