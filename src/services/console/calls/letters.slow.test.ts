import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../../client/core.js"
import { type ConsoleCaller, inConsoleWorld } from "../fixtures/console-world.js"

const source = { group: "q", topic: "q.dead-letters" }

interface World {
  readonly c: ConsoleCaller
  readonly client: ClientCore
  /** Sends jobs, and lets a worker reject them with their values as reasons. */
  fail(...values: string[]): Promise<void>
}

const inWorld = (story: (world: World) => Promise<void>, rules = {}) =>
  inConsoleWorld(
    async (c) => {
      const { t } = c.g
      await t.createTopic("t")
      const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
      const fail = async (...values: string[]) => {
        await client.producer().sendAll(values.map((value) => ({ topic: "t", value })))
        const queue = client.queue({ group: "q", topics: ["t"], ...rules })
        const working = queue.run(({ value }) => Promise.reject(new Error(String(value))), { retry: { attempts: 1 } })
        await t.passTime(10_000)
        await queue.close()
        await working
      }
      await story({ c, client, fail })
      await client.close()
    },
    {
      settings: {
        "offsets.topic.num.partitions": "1",
        "share.coordinator.state.topic.num.partitions": "1",
        "transaction.state.log.num.partitions": "1",
      },
    },
  )

const open = async (c: ConsoleCaller) =>
  (await c.call("letters.list", { group: "q" })).rows!.map(({ message }) => message)

test("a letter that arrives after the preview is not sent back", () =>
  inWorld(async ({ c, fail }) => {
    await fail("a", "b")
    const { shown, result } = await c.confirm("letters.redrive", source, () => fail("late"))
    assert.deepEqual([shown.state.counts.sent, shown.state.appendedTo, result?.sent], [2, [], 2])
    assert.deepEqual(await open(c), ["Error: late"])
  }))

test("a letter that another user has closed since the preview is neither dropped nor sent back", () =>
  inWorld(async ({ c, client, fail }) => {
    await fail("a", "b", "c")
    const letters = client.deadLetters({ group: "q" })
    const drop = await c.confirm("letters.drop", { ...source, id: "0:0" }, () => letters.redrive({ ids: ["0:0"] }))
    assert.equal(drop.shown.letter?.origin.topic, "t")
    assert.match(drop.outdated!.obstacle!, /already/)
    const { outdated } = await c.confirm("letters.redrive", source, () => letters.drop({ ids: ["0:1"] }))
    assert.deepEqual(outdated?.state.ids, ["0:2"])
  }))

test("the preview of a queue with a limit names the topic in which other groups get the records again", () =>
  inWorld(
    async ({ c, fail }) => {
      await fail("a")
      assert.deepEqual((await c.preview("letters.redrive", source)).state.appendedTo, ["t"])
    },
    { limit: { concurrency: 1 } },
  ))

test("the group with the progress of redrives is labelled, and its offsets cannot be moved", () =>
  inWorld(async ({ c, fail }) => {
    await fail("a", "b")
    await c.act("letters.redrive", { ...source, id: "0:0" })
    const listed = (await c.call("groups.list", {})).rows.find(({ id }) => id === "q.redrive")!
    assert.deepEqual(listed.reason, { title: "Progress of redrives", tone: null })
    const { status, text } = await c.attempt("groups.moveOffsets", { group: "q.redrive", to: { kind: "latest" } })
    assert.deepEqual([status, /dead letters of q/.test(text), (await open(c)).length], [409, true, 1])
  }))

for (const [where, remove] of Object.entries({
  "the console": (c: ConsoleCaller) => c.act("groups.delete", { group: "q" }),
  "the HTTP API": (c: ConsoleCaller) => c.g.request("DELETE", "/groups/q"),
}))
  test(`${where} deletes a queue with its retry topic, so that a new one runs each job once`, () =>
    inWorld(async ({ c, client, fail }) => {
      await fail("a")
      await c.act("letters.redrive", source)
      await remove(c)
      const jobs: string[] = []
      void client.queue({ group: "q", topics: ["t"] }).run(({ value }) => void jobs.push(String(value)))
      await c.g.t.passTime(15_000)
      assert.deepEqual(jobs, ["a"])
    }))

test("a long reason keeps its first and its last line, and says what it lacks", () =>
  inWorld(async ({ c, fail }) => {
    await fail(`Traceback\n${"  File x\n".repeat(70)}KeyError: total`)
    assert.match((await open(c))[0]!, /^Error: Traceback.*\(162 more characters\).*KeyError: total$/s)
  }))

test("the preview of a deletion names open dead letters and unfinished jobs", () =>
  inWorld(async ({ c, client, fail }) => {
    await fail("a", "b")
    const unfinishedIn = async (name: string) =>
      (await c.preview("topics.deleteRecords", { name, before: { kind: "latest" } })).unfinished.join()
    assert.match(await unfinishedIn(source.topic), /^The group q has 2 open dead letters in this topic[^,]*$/)
    assert.equal(await unfinishedIn("t"), "")
    await client.producer().send({ topic: "t", value: "new" })
    assert.match(await unfinishedIn("t"), /^The queue q has not finished up to 1 job of these/)
  }))

test("a dead letter has its key, and for the filter and the export all of it", () =>
  inWorld(async ({ c, client, fail }) => {
    const key = "k".repeat(1000)
    await client.producer().send({ topic: "t", key, value: "v" })
    await fail()
    const [letter] = (await c.call("letters.list", { group: "q", isComplete: true })).rows!
    assert.deepEqual([letter!.key?.text, letter!.whole!.key], [key.slice(0, 400), key])
  }))
