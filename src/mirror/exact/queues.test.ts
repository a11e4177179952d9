import assert from "node:assert/strict"
import { test } from "node:test"
import { type Place, withTwoClusters } from "../translated/fixtures/two-clusters.js"
import { all } from "../translated/side.js"
import { loadMirrorLinks } from "./links.js"

const settings = {
  "share.coordinator.state.topic.num.partitions": "1",
  "log.retention.check.interval.ms": "100",
  "log.initial.task.delay.ms": "0",
  "log.cleaner.backoff.ms": "100",
}
const jobs = ["1", "2", "3", "4"]
const policies = {
  retention: { "retention.ms": "1000" },
  compaction: { "cleanup.policy": "compact", "segment.ms": "1000", "min.cleanable.dirty.ratio": "0" },
}

async function startMirror(a: Place, b: Place): Promise<void> {
  const { mirrors } = b.admin
  const own = { "bootstrap.servers": a.cluster.bootstrap, "mirror.groups.refresh.interval.ms": "2000" }
  await mirrors.create({ name: "m", settings: own })
  await mirrors.start("m")
}

async function addJobs(a: Place): Promise<void> {
  {
    await using queue = a.client.queue({ group: "q", topics: ["t"] })
    await queue.receive({ max: 1, wait: 10_000 })
  }
  await using producer = a.client.producer()
  for (const value of jobs.slice(0, -1)) {
    await producer.send({ topic: "t", key: "k", value })
    await a.world.sleep(2000)
  }
}

const ends: Record<string, (a: Place, b: Place) => Promise<unknown>> = {
  "the source has finished them": (a) =>
    a.admin.alterShareGroupOffsets("q", [{ topic: "t", partition: 0, offset: 4n }]),
  "the source deletes the queue": (a) => a.admin.deleteGroups(["q"]),
  "the queue is deleted after a fail-over": async (_, b) => {
    await b.admin.mirrors.stop("m")
    await b.world.sleep(10_000)
    assert.deepEqual(await b.values("t"), jobs)
    all(await b.admin.deleteGroups(["q"]))
  },
}

for (const [policy, configs] of Object.entries(policies))
  for (const [index, [name, end]] of Object.entries(ends).entries())
    test(`${policy} in a copy waits for jobs until ${name}`, async () => {
      await loadMirrorLinks()
      await withTwoClusters(
        async (a, b) => {
          all(await a.admin.createTopics([{ name: "t", partitions: 1, configs }]))
          for (const step of index === 0 ? [startMirror, addJobs] : [addJobs, startMirror]) await step(a, b)
          await b.world.sleep(10_000)
          // A first copy is one segment, and compaction needs a later one.
          await a.client.producer().send({ topic: "t", key: "k", value: jobs.at(-1)! })
          await b.world.sleep(10_000)
          assert.deepEqual([await a.values("t"), await b.values("t")], [jobs, jobs])
          await end(a, b)
          await b.eventually(async () => assert.ok(!(await b.values("t")).includes("1")))
        },
        { settings },
      )
    })
