import assert from "node:assert/strict"
import { after, before, test } from "node:test"
import { RunningBroker } from "./fixtures/command.js"

const broker = new RunningBroker()
before(() => broker.start())
after(() => broker.stop())

test("the commands for records print JSON with --output json, as all others do", async () => {
  await broker.run(["topic", "create", "t"])
  const json = ["--output", "json"]
  assert.equal(JSON.parse((await broker.run(["produce", "t", ...json], "a\n")).out).offset, 0)
  const { out } = await broker.run(["cat", "t", "-f", "json"])
  for (const words of [
    ["cat", "t"],
    ["consume", "t", "-o", "earliest", "-e"],
  ])
    assert.deepEqual(await broker.run([...words, ...json]), { code: 0, out, err: "" })
  const both = await broker.run(["tail", "t", "-f", "%k", ...json])
  assert.deepEqual([both.code, /either --output json or --format/.test(both.err)], [2, true])
})

test("--output json is suggested only where it exists", async () => {
  assert.match((await broker.run(["cat", "t", "--json"])).err, /did you mean --output json\?/)
  assert.match((await broker.run(["queue", "pause", "q", "--json"])).err, /this command prints no data as JSON/)
})
