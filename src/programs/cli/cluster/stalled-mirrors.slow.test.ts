import assert from "node:assert/strict"
import { test } from "node:test"
import { mirrorStallMsMax } from "../../../core/base/thresholds.js"
import { type Place, withTwoClusters } from "../../../services/mirror/translated/fixtures/two-clusters.js"
import type { Runner } from "../../../services/mirror/translated/runner.js"
import { health } from "./queries.js"

async function warnings({ admin, client }: Place): Promise<string> {
  const { text, exitCode } = await health({ admin, client, env: client.cluster.env, say() {} })
  assert.equal(exitCode, 0)
  return text.filter((line) => line.includes("mirror")).join()
}

const ofRunner = (runner: Runner): string => runner.conditions()[0]?.text ?? ""

test("health and the runner warn of a translated mirror whose source is gone, unless it is paused", () =>
  withTwoClusters(async (a, b, world) => {
    await a.create("t")
    const { runner } = await b.mirror("m", a)
    await world.sleep(2 * mirrorStallMsMax)
    a.cluster.crash(1)
    await world.sleep(mirrorStallMsMax - 10_000)
    assert.equal((await warnings(b)) + ofRunner(runner), "")
    await world.sleep(15_000)
    for (const text of [await warnings(b), ofRunner(runner)])
      assert.match(text, /the mirror m copies nothing for 1 partition: /)
    await b.mirrors.pause("m")
    assert.equal((await warnings(b)) + ofRunner(runner), "")
    await a.cluster.start()
    await b.mirrors.resume("m")
    await world.sleep(15_000)
    assert.equal((await warnings(b)) + ofRunner(runner), "")
  }))

test("health warns of a translated mirror without a runner", () =>
  withTwoClusters(async (a, b, world) => {
    await a.create("t")
    await b.define("m", a)
    assert.match(await warnings(b), /the mirror m has not begun to copy: no runner is alive/)
    const { runner, ended } = b.run("m")
    await b.mirrors.start("m")
    runner.stop()
    await ended
    await world.sleep(mirrorStallMsMax + 5000)
    assert.match(await warnings(b), /the mirror m copies nothing for 1 partition: no runner is alive/)
  }))
