import assert from "node:assert/strict"
import { renameSync, writeFileSync } from "node:fs"
import { after, before, test } from "node:test"
import { eventually } from "../../../../verify/harness/until.js"
import { type Ran, RunningBroker } from "../fixtures/command.js"
import { jsonKeys } from "../json-schema.js"

const broker = new RunningBroker()
const root = `${broker.directory}/tier`
before(() =>
  broker.start(
    "ottla.http.listeners=",
    "remote.log.storage.system.enable=true",
    `rsm.config.storage.root=${root}`,
    "remote.log.manager.task.interval.ms=20",
    "log.retention.check.interval.ms=20",
    "rlmm.config.remote.log.metadata.topic.num.partitions=1",
  ),
)
after(() => broker.stop())

function tierUntil(isReached: (ran: Ran) => boolean): Promise<Ran> {
  return eventually("the expected state of the topic", async () => {
    const ran = await broker.run(["topic", "tier", "events"])
    assert.ok(isReached(ran), ran.out + ran.err)
    return ran
  })
}

test("topic tier shows what is stored where, and why copying fails; switching off needs a confirmation", async () => {
  assert.equal((await broker.run(["topic", "tier", "events"])).code, 3)
  await broker.shell("ottla topic create events -c local.retention.bytes=0; seq 10 | ottla produce events")
  assert.match((await tierUntil(() => true)).out, /^topic events is not tiered; .*\n.*\n0 +1 +none +0 +0 B +0-9 /)

  writeFileSync(root, "")
  await broker.shell("ottla topic alter events -c remote.storage.enable=true")
  const failing = await tierUntil(
    ({ code, out, err }) => code === 1 && err.includes("not a directory") && !out.includes("?"),
  )
  assert.match(failing.err, /partition events-0: .*not a directory/)
  assert.match(failing.out, /^topic events: 0 B in .*tier, (\d+ B) on the disks of the leaders, \1 to copy\n/)
  const health = await broker.run(["cluster", "health"])
  assert.match(health.out, /warning: node 1: tiered storage fails for events: .*not a directory.*\nhealthy/)

  renameSync(root, `${root}.file`)
  const copied = await tierUntil(({ code, out }) => code === 0 && /\n0 +1 +0-9 +1 +\d+ B +none +0 B +0 B\n/.test(out))
  assert.match(copied.out, /^topic events: [1-9]\d* B in /)
  const [row] = JSON.parse((await broker.run(["topic", "tier", "events", "-o", "json"])).out)
  assert.deepEqual(Object.keys(row), jsonKeys["topic tier"])
  assert.deepEqual([row.localStartOffset, row.remote.endOffset], [10, 10])

  const off = ["remote.storage.enable=false", "remote.log.delete.on.disable=true"]
  const alter = ["topic", "alter", "events", ...off.flatMap((each) => ["-c", each])]
  for (const { code, err } of await Promise.all([
    broker.run(alter),
    broker.run(["config", "set", "topic/events", ...off]),
  ]))
    assert.deepEqual([code, /only in the object store.*add --yes/.test(err)], [2, true])
  assert.match((await broker.run([...alter, "--yes"])).out, /remote\.storage\.enable: true -> false/)
})
