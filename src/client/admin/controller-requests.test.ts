import assert from "node:assert/strict"
import { test } from "node:test"
import type { Api } from "../../core/protocol/message.js"
import { Errors } from "../../core/protocol/errors.js"
import { World } from "../../core/sim/world.js"
import type { Cluster } from "../cluster/cluster.js"
import { Routing } from "../cluster/routing.js"
import { createTopics, deleteTopics } from "./topics.js"

/**
 * Three brokers with ZooKeeper, as in Apache Kafka up to 3.9. They refuse requests that only the controller can carry
 * out.
 */
class OldCluster {
  controllerId = 2
  readonly brokerIds = [1, 2, 3]
  readonly asked: string[] = []
  readonly options = { requestTimeoutMs: 1000, retryBackoffMs: 10, retryBackoffMaxMs: 10 }
  /** The next Metadata response contains the controller of before the last election. */
  staleControllerId: number | undefined

  learn(): void {}

  async askAny(): Promise<unknown> {
    const controllerId = this.staleControllerId ?? this.controllerId
    this.staleControllerId = undefined
    return { controllerId, brokers: [], topics: [] }
  }

  async ask(nodeId: number, { name }: Api, request: { topics: { name: string }[] }): Promise<unknown> {
    this.asked.push(`${name} ${nodeId}`)
    const errorCode = nodeId === this.controllerId ? Errors.NONE : Errors.NOT_CONTROLLER
    const topics = request.topics.map((topic) => ({ name: topic.name, errorCode, errorMessage: null, topicId: "" }))
    return { topics, responses: topics }
  }
}

test("requests for the controller are sent to the current controller, also after an election", async () => {
  const world = new World(1)
  const { env } = world.addNode("clients")
  await world.run(async () => {
    const cluster = new OldCluster()
    const routing = new Routing(env, cluster as unknown as Cluster, 10_000)
    const created = await createTopics(routing, [{ name: "a" }, { name: "b" }])
    assert.deepEqual(
      created.map(({ error }) => error),
      [undefined, undefined],
    )
    cluster.staleControllerId = 2
    cluster.controllerId = 3
    assert.equal((await deleteTopics(routing, ["a"]))[0]!.error, undefined)
    assert.deepEqual(cluster.asked, ["CreateTopics 2", "DeleteTopics 2", "DeleteTopics 3"])
  })
})
