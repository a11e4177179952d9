import assert from "node:assert/strict"
import { test } from "node:test"
import { sessionStore, string, testTopology, topic, topology } from "../index.js"

const codecs = { key: string, value: string }
const [left, right, out] = [topic("left", codecs), topic("right", codecs), topic("out", codecs)]

for (const kind of ["stream", "table"])
  test(`filterNot of a ${kind} drops the matching records, and leftJoin keeps those without a partner`, async () => {
    const app = topology()
    const isUnwanted = (value: string | null): boolean => value === "unwanted"
    const joined = (a: unknown, b: unknown): string => `${a}+${b ?? "none"}`
    if (kind === "table") app.table(left).filterNot(isUnwanted).leftJoin(app.table(right), joined).to(out)
    else
      app
        .stream(left)
        .filterNot(isUnwanted)
        .repartition()
        .leftJoin(app.table(right), joined, { row: "current" })
        .to(out)
    const driver = await testTopology(app)
    await driver.send(right, { key: "a", value: "partner" })
    await driver.send(
      left,
      ["a", "unwanted", "b"].map((value) => ({ key: value, value })),
    )
    assert.deepEqual(
      (await driver.read(out)).flatMap(({ value }) => value ?? []),
      ["a+partner", "b+none"],
    )
  })

test("a session store finds the sessions that overlap a range, also after a restart", async () => {
  const sessions = sessionStore("sessions", { ...codecs, retention: "1h" })
  const app = topology()
  app.stream(left).process(
    (context) => ({
      process({ key, value, timestamp }) {
        context.store(sessions).put({ key: key!, start: timestamp, end: timestamp + 10 }, value)
      },
    }),
    { stores: [sessions] },
  )
  const driver = await testTopology(app)
  await driver.send(
    left,
    [100, 200].map((timestamp) => ({ key: "k", value: `at ${timestamp}`, timestamp })),
  )
  await driver.restart()
  assert.deepEqual(
    [...driver.store(sessions).fetch("k", { from: 105, to: 150 })].map(({ value }) => value),
    ["at 100"],
  )
})
