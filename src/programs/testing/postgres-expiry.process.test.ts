import assert from "node:assert/strict"
import { after, test } from "node:test"
import { postgresSite, startDatabase } from "./fixtures/postgres-site.js"

type Site = Awaited<ReturnType<typeof postgresSite>>

const db = await startDatabase()
after(() => db.close())

/** The topic "a" keeps its records. */
async function lastingSite(): Promise<Site> {
  const t = await postgresSite(db)
  const changes = [{ name: "retention.ms", value: "-1" }]
  await t.client.admin().incrementalAlterConfigs([{ type: "topic", name: "a", changes }])
  return t
}

/** The database has the real clock, so its times move back. */
async function pass(t: Site, days: number): Promise<void> {
  await db.exec(`UPDATE ottla_handled SET expires_at = expires_at - interval '${days} days';
    UPDATE ottla_relay SET leased_until = leased_until - interval '${days} days'`)
  await t.broker.clock.advance(`${days} days`)
}

function startOnce(t: Site) {
  const consumer = t.client.consumer({ group: "g", topics: ["a"], from: "earliest" })
  void consumer.run(t.store.once(({ value }, tx) => tx.query("INSERT INTO effects (name) VALUES ($1)", [`${value}`])))
  return consumer
}

async function effectsAfter(t: Site, value: string): Promise<string> {
  await t.send("a", value)
  await t.sent("a")
  await t.broker.until.is("its effect", async () => (await t.effects()).includes(value), { timeout: "2m" })
  return (await t.effects()).join()
}

for (const days of [2, 8, 40]) {
  test(`after ${days} idle days, the relay and once continue`, async () => {
    await using t = await lastingSite()
    void t.store.relay().run()
    startOnce(t)
    await effectsAfter(t, "1")
    await pass(t, days)
    assert.equal(await effectsAfter(t, "2"), "1,2")
  })

  test(`after a stop of ${days} days, the relay repeats no committed batch, and once no record`, async () => {
    await using t = await lastingSite()
    const relay = t.disturbed((text) => text.startsWith("WITH sent") && Promise.reject(new Error("away"))).relay()
    void relay.run()
    const consumer = startOnce(t)
    await t.send("a", "1")
    await t.broker.until.is("its effect", async () => (await t.effects()).length > 0, { timeout: "2m" })
    await Promise.all([relay.close(), consumer.close(), t.broker.clock.advance("2s")])
    assert.deepEqual(await t.column("SELECT topic FROM ottla_outbox"), ["a"])
    await pass(t, days)
    void t.store.relay().run()
    startOnce(t)
    assert.equal(await effectsAfter(t, "2"), "1,2")
    assert.deepEqual(await t.sent("a"), ["1", "2"])
  })
}
