import assert from "node:assert/strict"
import { test } from "node:test"
import { ConnectionError } from "../errors.js"
import { errorOf, inAdminWorld } from "./fixtures/admin-world.js"

test("the first call of an admin client waits for a broker that starts later", () =>
  inAdminWorld(async (t, admin) => {
    await t.broker.stop()
    const created = admin.createTopics([{ name: "new" }])
    const outcome = errorOf(created)
    await t.passTime(30_000)
    await t.start()
    assert.deepEqual([await outcome, (await created)[0]!.error], ["done", undefined])
  }))

test("without a broker, each kind of call throws a ConnectionError when its timeout is over", () =>
  inAdminWorld(async (t, _, client) => {
    await t.broker.stop()
    const admin = client.admin({ timeout: "5s" })
    for (const call of [
      () => admin.createTopics([{ name: "new" }]),
      () => admin.describeTopics(),
      () => admin.describeCluster(),
      () => admin.listGroups(),
      () => admin.groupLag("g"),
      () => admin.listOffsets([{ topic: "t", partition: 0 }]),
      () => admin.describeConfigs([{ type: "broker", name: "1" }]),
      () => admin.describeLogDirs(),
      () => admin.mirrors.list(),
    ]) {
      const beganMs = t.world.nowMs
      await assert.rejects(call(), (error) => error instanceof ConnectionError && /nothing listens/.test(error.message))
      const tookMs = t.world.nowMs - beganMs
      assert.ok(tookMs >= 4000 && tookMs < 5100, `${call} took ${tookMs} ms`)
    }
  }))

test("a signal and the close of the client end the wait for a broker", () =>
  inAdminWorld(async (t, admin, client) => {
    await t.broker.stop()
    const stop = new AbortController()
    const aborted = assert.rejects(admin.listTopics({ signal: stop.signal }), { name: "AbortError" })
    const closed = errorOf(admin.listTopics())
    await t.passTime(3000)
    stop.abort()
    await Promise.all([aborted, client.close()])
    assert.match(await closed, /^CLOSED/)
  }))
