import assert from "node:assert/strict"
import { test } from "node:test"
import type { Admin } from "../../client/admin/admin.js"
import { comparisonRequest } from "../../client/admin/mirror-gate.js"
import type { Mirrors } from "../../client/admin/mirror-types.js"
import { compareClusters } from "./compare/compare.js"
import { bothKinds, setSettings } from "./fixtures/both-kinds.js"
import { copyingSubject } from "./fixtures/copying-subject.js"
import { readShareOffsets } from "./group-offsets.js"
import { type Place, withTwoClusters } from "./translated/fixtures/two-clusters.js"
import { all } from "./translated/side.js"

const quick = { quietMs: 0 }
const jobs = ["1", "2", "3"]
const settings = { "share.coordinator.state.topic.num.partitions": "1" }

/** A worker takes all waiting jobs, finishes those that are named, and stops. Returns the jobs that it has got. */
async function work({ client }: Place, finished: readonly string[]): Promise<string[]> {
  await using queue = client.queue({ group: "q", topics: ["t"] })
  await queue.ready()
  const deliveries = await queue.receive({ max: 10, wait: 10_000 })
  for (const each of deliveries) await (finished.includes(String(each.record.value)) ? each.accept() : each.release())
  return deliveries.map(({ record }) => String(record.value))
}

for (const { kind, start } of bothKinds) {
  const rule = (name: string, story: (a: Place, b: Place, mirrors: Mirrors) => Promise<void>) =>
    test(`${kind} ${name}`, () =>
      withTwoClusters(
        async (a, b) => {
          await a.create("t", 1, { "retention.ms": "-1" })
          await a.send("t", jobs)
          await story(a, b, (await start(a, b)).mirrors)
        },
        { settings },
      ))

  rule("is not promoted while a finished job follows an unfinished one", async (a, b, mirrors) => {
    await work(a, ["1", "3"])
    await assert.rejects(mirrors.promote("m", quick), /group q: 1 finished job .*t-0.*workers finish.*--accept group$/)
    await work(a, jobs)
    await mirrors.promote("m", quick)
    await b.send("t", ["4"])
    assert.deepEqual(await work(b, []), ["4"])
  })

  rule("is not promoted while workers in the source can finish jobs", async (a, b, mirrors) => {
    await work(a, ["1"])
    {
      await using queue = a.client.queue({ group: "q", topics: ["t"] })
      await queue.receive({ wait: 10_000 })
      await assert.rejects(mirrors.promote("m", quick), /group q: .*Stop its workers/)
    }
    await mirrors.promote("m", quick)
    assert.deepEqual(await work(b, []), ["2", "3"])
  })
}

/** A source that reports this for the queue "q", as Apache Kafka can. */
function reporting({ admin }: Place, report: () => { offset: bigint; lag: bigint }, isOttla = false): Admin {
  const own: Partial<Admin> = {
    capabilities: async () => ({ ...(await admin.capabilities()), isOttla }),
    listOffsetsOfShareGroups: async (ids) =>
      ids.map((groupId) => ({ groupId, offsets: [{ topic: "t", partition: 0, leaderEpoch: 0, ...report() }] })),
  }
  return new Proxy(admin, { get: (_, name: keyof Admin) => own[name] ?? admin[name] })
}

test("a start offset that is behind counts as the end only if no job before this end is unfinished", () =>
  withTwoClusters(async (a) => {
    await a.create("t")
    await a.send("t", jobs)
    const offsetWith = async (...lags: bigint[]): Promise<unknown> => {
      const source = reporting(a, () => ({ offset: 1n, lag: lags.shift()! }))
      const [group] = await readShareOffsets(source, ["q"])
      return group!.error ?? group!.offsets[0]!.offset
    }
    assert.deepEqual([await offsetWith(0n, 0n), await offsetWith(0n, 1n), await offsetWith(-1n)], [3n, 1n, 1n])
  }))

test("the start offset of Ottla counts although its lag is 0, as after a fail-back has cut the log", () =>
  withTwoClusters(async (a) => {
    await a.create("t")
    await a.send("t", jobs)
    const site = reporting(a, () => ({ offset: 1n, lag: 0n }), true)
    const [group] = await readShareOffsets(site, ["q"])
    assert.equal(group!.error ?? group!.offsets[0]!.offset, 1n)
  }))

test("a queue does not move while its source does not report which jobs are left", () =>
  withTwoClusters(
    async (a, b) => {
      for (const place of [a, b]) {
        await place.create("t")
        await place.send("t", jobs)
      }
      all(await a.admin.alterShareGroupOffsets("q", [{ topic: "t", partition: 0, offset: 1n }]))
      const harmWith = async (offset: bigint): Promise<string> => {
        const subject = copyingSubject(
          reporting(a, () => ({ offset, lag: -1n })),
          b.admin,
        )
        const { differences } = await compareClusters(async () => subject, comparisonRequest("promotionDryRun", {}))
        return differences.flatMap(({ isHarmful, text }) => (isHarmful ? [text] : [])).join()
      }
      assert.match(await harmWith(-1n), /could skip jobs/)
      await setSettings(b, "group", "q", { "share.auto.offset.reset": "earliest" })
      assert.equal(await harmWith(-1n), "")
      all(await b.admin.alterShareGroupOffsets("q", [{ topic: "t", partition: 0, offset: 1n }]))
      assert.match(await harmWith(1n), /does not report which jobs.*--to-latest/)
    },
    { settings },
  ))
