import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors } from "../../core/protocol/errors.js"
import { inReplicationWorld, type ReplicationTest } from "./fixtures/replication-test.js"

const elect = (t: ReplicationTest, times: number) => {
  for (let time = 0; time < times; time++) t.controller.change("t", 0, { leader: 0 })
}

test("a leader never appends in a lower epoch than its log has: with metadata from an older copy it refuses to lead and reports why", () => {
  const lines: string[] = []
  return inReplicationWorld(
    async (t) => {
      await t.createTopic("t", { replicas: [0] })
      const older = t.controller.topic("t")
      elect(t, 5)
      await t.pass(20)
      await t.produceAll(3)
      // The metadata of the controllers is restored.
      t.controller.leaders.clear()
      t.controller.image = { ...t.controller.image, topics: t.controller.image.topics.set("t", older) }
      elect(t, 2)
      await t.pass(20)
      assert.equal((await t.produce("lower")).errorCode, Errors.NOT_LEADER_OR_FOLLOWER)
      assert.equal(t.log(0).logEndOffset, 3)
      assert.equal(lines.filter((line) => /later leader epoch.*restored.*ottla cluster restore/.test(line)).length, 1)
      elect(t, 4)
      await t.pass(20)
      assert.equal((await t.produce("higher")).errorCode, Errors.NONE)
    },
    { isUnclean: true, onLog: ({ message }) => lines.push(message) },
  )
})
