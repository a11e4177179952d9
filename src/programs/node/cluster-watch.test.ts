import assert from "node:assert/strict"
import { test } from "node:test"
import type { MetadataImage } from "../../broker/metadata/image.js"
import { inThreeNodes } from "../../client/admin/fixtures/admin-world.js"
import { exposition } from "../../core/observe/exposition.js"
import { differentClocks, noVoterToSpare } from "./cluster-watch.js"

test("a quorum that cannot spare a voter is reported if the cluster has three machines", () => {
  const warnings = (voters: number[], ...machines: (string | null)[]) => {
    const brokers = new Map(machines.map((machineId, index) => [index + 1, { brokerId: index + 1, machineId }]))
    return noVoterToSpare({ brokers } as unknown as MetadataImage, voters)
      .map(({ level, text, remedy }) => `${level}: ${text}. ${remedy}`)
      .join()
  }
  assert.equal(warnings([1], null) + warnings([1, 2], null, null) + warnings([1, 2, 3], null, null, null, null), "")
  assert.equal(warnings([1], "a", "a", "a", "a"), "")
  assert.match(warnings([1, 2], null, null, null), /^near: .* only 2 voters \(1, 2\).*ottla cluster add-controller/)
  assert.match(warnings([9], null, null), /only 1 voter \(9\)/)
})

test("brokers whose clocks differ are reported with the difference, without judging which is wrong", () => {
  const warnings = (...aheadMs: number[]) =>
    differentClocks(aheadMs.map((ms, index) => ({ brokerId: index + 1, aheadMs: ms })))[0]?.text ?? ""
  assert.equal(warnings() + warnings(0) + warnings(0, 59_000, 10), "")
  assert.match(
    warnings(5, 3 * 3_600_000, 0),
    /^the clocks of brokers differ: broker 2 is 3 h ahead of brokers 1, 3\. Which of them is right is unknown/,
  )
  assert.match(warnings(7_200_000, 0, 3_600_000), /: broker 3 is 1 h, broker 1 is 2 h ahead of broker 2\./)
  for (const delayMs of [-400, -1, 1, 400]) assert.match(warnings(0, 3_600_000 + delayMs), /broker 2 is 1 h ahead/)
})

test("the metrics name the fenced brokers and the silent voters", () =>
  inThreeNodes(async (t) => {
    const absent = async (...ids: number[]) => {
      const series = await Promise.all(ids.map((id) => t.of(id).node!.metrics()))
      return String(exposition(series.flat())).match(/(?<=^ottla_node_absent\{node="\d",).*(?=\} 1$)/gm) ?? []
    }
    await t.passTime(1000)
    assert.deepEqual(await absent(1, 2, 3), [])
    t.crash(3)
    await t.passTime(10_000)
    assert.deepEqual(await absent(1, 2), ['role="broker",id="3"', 'role="voter",id="3"'])
  }))
