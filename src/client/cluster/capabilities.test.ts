import assert from "node:assert/strict"
import { test } from "node:test"
import { describeCluster } from "../../core/protocol/messages/describe-cluster.js"
import { inThreeNodes } from "../admin/fixtures/admin-world.js"
import { capabilityQuestion } from "./capabilities.js"

test("a broker tells that it is Ottla, also in the fields that clients of 0.6 read", () =>
  inThreeNodes(async (_, admin) => {
    assert.equal((await admin.capabilities()).isOttla, true)
    const answer = await admin.cluster.askAny(describeCluster, capabilityQuestion)
    assert.deepEqual([answer.describesLoad, answer.describesConditions, answer.hasQueues], [true, true, true])
  }))
