/** Programs that use the types of kafkajs. The check of the types compiles them, and the tests run them. */
import assert from "node:assert/strict"
import { test } from "node:test"
import { inWorld } from "./fixtures/stage.js"
import { type Assigner, KafkaJSSASLAuthenticationError, type PartitionAssigner, PartitionAssigners } from "./index.js"

test("PartitionAssigner is also the type of a function that returns an Assigner, as in kafkajs", () =>
  inWorld(async ({ kafka }) => {
    const wrapped: string[] = []
    const wrap =
      (factory: PartitionAssigner): PartitionAssigner =>
      (parts) => {
        const inner: Assigner = factory(parts)
        wrapped.push(inner.name)
        return { name: "own", version: inner.version, assign: (group) => inner.assign(group), protocol: inner.protocol }
      }
    kafka.consumer({ groupId: "g", partitionAssigners: [wrap(PartitionAssigners.roundRobin)] })
    assert.deepEqual(wrapped, ["RoundRobinAssigner"])
  }))

test("KafkaJSSASLAuthenticationError takes a cause or options", () => {
  const cause = new Error("wrong password")
  const direct = new KafkaJSSASLAuthenticationError("refused", cause)
  assert.deepEqual([direct.cause, direct.retriable], [cause, false])
  const withOptions = new KafkaJSSASLAuthenticationError("refused", { cause, retriable: true })
  assert.deepEqual([withOptions.cause, withOptions.retriable], [cause, true])
})
