import assert from "node:assert/strict"
import { test } from "node:test"
import { everyNth, isLong } from "../../../../verify/harness/series.js"
import { Place, withTwoClusters } from "../translated/fixtures/two-clusters.js"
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

async function startMirror(a: Place, b: Place, more = {}): Promise<void> {
  const { mirrors } = b.admin
  const own = { "bootstrap.servers": a.cluster.bootstrap, "mirror.groups.refresh.interval.ms": "2000" }
  await mirrors.create({ name: "m", settings: { ...own, ...more } })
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

for (const [policy, configs] of everyNth(2, Object.entries(policies)))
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

test("the copy of a copy waits for jobs until the first source has finished them", async () => {
  await loadMirrorLinks()
  await withTwoClusters(
    async (a, b, world) => {
      const c = new Place(world, "c", 1, settings)
      await c.cluster.start()
      await a.create("t", 1, policies.retention)
      await addJobs(a)
      await startMirror(a, b)
      await b.has("t", jobs.slice(0, -1))
      await startMirror(b, c)
      await world.sleep(20_000)
      assert.deepEqual(await c.values("t"), jobs.slice(0, -1))
      await a.admin.alterShareGroupOffsets("q", [{ topic: "t", partition: 0, offset: 3n }])
      await c.has("t", [])
    },
    { settings },
  )
})

if (isLong)
  test("a copy waits for the jobs of a queue whose coordinator is down when the mirror starts", async () => {
    await loadMirrorLinks()
    await withTwoClusters(
      async (a, b, world) => {
        await a.create("t", 1, policies.retention)
        await addJobs(a)
        const leaderOf = async (name: string) => all(await a.admin.describeTopics([name]))[0]!.partitions[0]!.leader
        const [coordinator, leader] = [await leaderOf("__consumer_offsets"), await leaderOf("t")]
        assert.notEqual(coordinator, leader)
        await a.cluster.stop(coordinator)
        await startMirror(a, b)
        await world.sleep(60_000)
        assert.deepEqual(await b.values("t"), jobs.slice(0, -1))
      },
      { settings, sourceBrokers: 3, sourceSettings: { "offsets.topic.replication.factor": "1" } },
    )
  })

for (const hasOther of everyNth(2, [false, true]))
  test(`after a fail-over, a further copy keeps jobs until their queue is deleted, ${hasOther ? "beside" : "without"} another queue`, async () => {
    await loadMirrorLinks()
    await withTwoClusters(
      async (a, b, world) => {
        const c = new Place(world, "c", 1, settings)
        await c.cluster.start()
        await a.create("t", 1, policies.retention)
        await addJobs(a)
        await startMirror(a, b)
        await world.sleep(10_000)
        await startMirror(b, c)
        await b.admin.mirrors.stop("m")
        await world.sleep(20_000)
        assert.deepEqual(await c.values("t"), jobs.slice(0, -1))
        if (hasOther) await b.client.queue({ group: "other", topics: ["t"], from: "latest" }).receive({ wait: 10_000 })
        all(await b.admin.deleteGroups(["q"]))
        await c.has("t", [])
        if (!hasOther)
          await assert.rejects(b.client.producer().send({ topic: "t", value: "v", delay: "1h" }), /before its time/)
      },
      { settings },
    )
  })

test("a mirror reports a topic whose queue it cannot see", async () => {
  await loadMirrorLinks()
  await withTwoClusters(
    async (a, b, world) => {
      await a.create("t", 1, policies.retention)
      await addJobs(a)
      await startMirror(a, b, { "mirror.groups.exclude": "q" })
      await world.sleep(10_000)
      assert.match(
        JSON.stringify((await b.admin.mirrors.describe("m")).skipped),
        /ottla.keeps.jobs of t.*unfinished jobs/,
      )
    },
    { settings },
  )
})
