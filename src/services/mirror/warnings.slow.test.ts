import assert from "node:assert/strict"
import { test } from "node:test"
import { withTwoClusters } from "./translated/fixtures/two-clusters.js"
import { mirrorsWithProblems } from "./warnings.js"

test("the list of mirrors has the problem of one whose source is gone", () =>
  withTwoClusters(async (a, b, world) => {
    await a.create("t")
    await b.mirror("m", a)
    const problem = async () => (await mirrorsWithProblems(b))[0]!.problem
    await world.sleep(10_000)
    assert.equal(await problem(), null)
    a.cluster.crash(1)
    await world.sleep(45_000)
    assert.notEqual(await problem(), null)
  }))
