import assert from "node:assert/strict"
import { test } from "node:test"
import { inBrokerWorld } from "./fixtures/broker-world.js"

test("a node logs once at its start which settings the cluster overrides", async () => {
  const lines: string[] = []
  const logged = () => lines.splice(0).filter((line) => line.includes("has no effect"))
  await inBrokerWorld(
    async (t) => {
      await t.start({ "min.insync.replicas": "1" })
      assert.deepEqual(logged(), [])
      await t.restart({ "min.insync.replicas": "2" })
      await t.createTopic()
      const [line, ...more] = logged()
      assert.match(line!, /min\.insync\.replicas=2 .*ottla config set broker min\.insync\.replicas=2/)
      assert.deepEqual(more, [])
      await t.alter(4, "", { "log.retention.ms": "1000" })
      await t.restart({ "log.retention.hours": "5" })
      assert.match(logged().join(), /log\.retention\.hours=5 .*config unset broker log\.retention\.ms/)
    },
    { notStarted: true, onLog: ({ level, message }) => level === "warn" && lines.push(message) },
  )
})
