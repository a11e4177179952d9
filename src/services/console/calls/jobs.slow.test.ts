import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../../client/core.js"
import { type ConsoleCaller, inConsoleWorld } from "../fixtures/console-world.js"

const withResults = (story: (c: ConsoleCaller, client: ClientCore) => Promise<void>) =>
  inConsoleWorld(
    async (c) => {
      const { t } = c.g
      await t.createTopic()
      await using client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
      const queue = client.queue({ group: "q", topics: ["t"], unique: "first", results: true })
      const handler = ({ key }: { key: Buffer | null }) =>
        `${key}` === "bad" ? Promise.reject("no good") : { pages: 3 }
      void queue.run(handler, { retry: { attempts: 1 } })
      await queue.ready()
      await story(c, client)
    },
    { settings: { "offsets.topic.num.partitions": "1", "share.coordinator.state.topic.num.partitions": "1" } },
  )

test("a job is found by its key, with its result or its error", () =>
  withResults(async (c, client) => {
    const jobs = [{ key: "good" }, { key: "bad" }, { key: "late", notBefore: 4e12 }]
    await client.producer().sendAll(jobs.map((job) => ({ topic: "t", value: "", ...job })))
    await c.g.t.passTime(3_000)
    const find = (key: string) => c.call("jobs.find", { group: "q", topic: "t", key })
    assert.deepEqual(await Promise.all(["good", "bad", "late", "other"].map(find)), [
      { state: "done", attempts: 1, result: { form: "json", text: '{"pages":3}' } },
      { state: "failed", attempts: 1, reason: "no good" },
      { state: "delayed", attempts: 0, notBefore: 4e12 },
      { state: "unknown" },
    ])
  }))

test("the results of a queue are internal, but a user's topic with such a name is not", () =>
  withResults(async (c) => {
    await c.g.t.createTopic("exam.results")
    const own = (await c.call("topics.list", {})).topics.filter(({ isInternal }) => !isInternal)
    assert.deepEqual(own.map(({ name }) => name).sort(), ["exam.results", "q.dead-letters", "t"])
    assert.equal((await c.call("cluster.describe", {})).topics, 3)
  }))
