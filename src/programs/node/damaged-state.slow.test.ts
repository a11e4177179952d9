import assert from "node:assert/strict"
import { batchesIn } from "../../core/protocol/record-batch.js"
import { recover } from "../cli/cluster/recover.js"
import { count, file, type Site, story, values } from "./fixtures/damaged-site.js"
import { ids, isWhole } from "./fixtures/loaded-cluster.js"
import { cut } from "./fixtures/watched-cluster.js"

const bytesAt = { baseOffset: 5, maxTimestamp: 37, markerType: 69 }
/** The replay of a journal would overwrite the damage in a smaller batch. */
const beyondJournal = "x".repeat(200_000)

function flip(site: Site, batch: number, byte: number): void {
  const { start } = [...batchesIn(site.stored(1))][batch]!
  site.t.of(1).machine.disk.flipBit(file, start + byte)
}

async function leadsAgain({ t, client }: Site): Promise<void> {
  await t.until("all are in sync", isWhole(t, 2))
  await t.until("node 1 leads", async () => {
    await client.admin().electLeaders()
    await t.passTime(500)
    return t.of(1).node!.image.topics.get("t")!.partitions[0]!.leader === 1 || undefined
  })
}

/** Adds an aborted record, its marker and more records. Returns all committed values. */
async function abortOne({ t, client }: Site): Promise<string[]> {
  const aborting = client.producer({ transactionalId: "x" }).transaction(async (open) => {
    await open.send({ topic: "t", value: "aborted" })
    throw new Error("abort")
  })
  await assert.rejects(aborting, /abort/)
  await t.passTime(500)
  const producer = client.producer()
  for (const value of values) await producer.send({ topic: "t", value })
  await t.passTime(22_000)
  return [...values, ...values]
}

const transactions = { more: { "transaction.state.log.num.partitions": "1" } }

story("a truncation does not take a changed abort marker for a commit", transactions, async (site, t) => {
  const committed = await abortOne(site)
  const producer = site.client.producer({ acks: 1, idempotent: false })
  flip(site, count + 1, bytesAt.markerType)
  const heal = cut(t, 1, ids)
  for (const value of ["lost", "lost"]) await producer.send({ topic: "t", value })
  await t.passTime(8000)
  heal()
  await leadsAgain(site)
  assert.deepEqual(await site.read(), committed)
})

story("a start after a kill does not take a changed abort marker for a commit", transactions, async (site, t) => {
  const committed = await abortOne(site)
  t.crash(1)
  flip(site, count + 1, bytesAt.markerType)
  await t.start(1, site.settings)
  await leadsAgain(site)
  assert.deepEqual(await site.read(), committed)
})

story("a start after a kill does not miss an abort behind a changed base offset", transactions, async (site, t) => {
  const committed = await abortOne(site)
  t.crash(1)
  flip(site, count - 1, bytesAt.baseOffset)
  await t.start(1, site.settings)
  await leadsAgain(site)
  assert.deepEqual(await site.read(), committed)
})

const checkpointsOften = { more: { "log.flush.offset.checkpoint.interval.ms": "5000" } }

story(
  "an idle replica whose last batch has changed at a kill is repaired in place",
  checkpointsOften,
  async (site, t) => {
    await site.client.producer().send({ topic: "t", value: beyondJournal })
    await t.passTime(11_000)
    site.written = site.stored(1)
    t.crash(1)
    flip(site, count, 100)
    await t.start(1, site.settings)
    await site.repaired()
    assert.ok(!t.hasLogged(/starts again from its leader/))
  },
)

story(
  "a changed timestamp that a start reads does not let young records expire",
  { more: { "log.retention.check.interval.ms": "1000" }, configs: { "retention.ms": "50000" } },
  async (site, t) => {
    await site.client.producer().send({ topic: "t", value: "young" })
    await t.stop(1)
    flip(site, count, bytesAt.maxTimestamp)
    await t.start(1, site.settings)
    await leadsAgain(site)
    await t.passTime(35_000)
    assert.deepEqual(await site.read(), [...values, "young"])
  },
)

story(
  "a start does not take a changed last offset of a compacted log for a gap",
  { configs: { "cleanup.policy": "compact" } },
  async (site, t) => {
    for (const id of [3, 2, 1]) await t.stop(id)
    flip(site, count - 1, bytesAt.baseOffset)
    await t.startAll(site.settings)
    assert.ok(t.hasLogged(/damaged at offset 29, .* base offset 65565 where 29 was expected/))
  },
)

story(
  "the last in-sync replica does not lead after its start has cut committed records",
  { configs: { "min.insync.replicas": "1" } },
  async (site, t) => {
    const admin = site.client.admin()
    await site.client.producer().send({ topic: "t", value: beyondJournal })
    await t.passTime(6000)
    await t.stop(3)
    await t.stop(2)
    t.crash(1)
    flip(site, count, 100)
    await t.startAll(site.settings)
    await t.passTime(3000)
    assert.match(await site.problems(), /ottla cluster recover/)
    await recover({ admin, env: t.clients.env, say() {} }, { dryRun: false, acceptMissing: false })
    assert.equal((await site.read()).length, count + 1)
  },
)
