import assert from "node:assert/strict"
import { test } from "node:test"
import { Reader } from "../../core/base/reader.js"
import { BufferPool } from "../../core/base/buffer-pool.js"
import { SharedReceiveBuffer } from "../../core/net/frame-reader.js"
import { PeerError } from "../../core/net/peer.js"
import { PeerConnection } from "../../core/net/peer-connection.js"
import { RequestMemory } from "../../core/net/request-memory.js"
import { Server } from "../../core/net/server.js"
import { alterPartition } from "../../core/protocol/messages/alter-partition.js"
import { apiVersions } from "../../core/protocol/messages/api-versions.js"
import { describeCluster } from "../../core/protocol/messages/describe-cluster.js"
import { decodeRequestHeader, encodeResponse } from "../../core/protocol/request-header.js"
import type { SimulatedNode } from "../../core/sim/node.js"
import { simulate } from "../../core/sim/world.js"
import { ControllerChannel } from "./controller-channel.js"

const limits = {
  frameBytesMax: 1 << 20,
  pipelinedRequestsMax: 100,
  inFlightBytesMax: 1 << 20,
  queuedReplyBytesMax: 1 << 20,
  connectionsMax: 10,
  idleMs: 60_000,
  frameMs: 60_000,
}

/** A controller that accepts DescribeCluster, and responds or stays silent. */
async function control(node: SimulatedNode, answers: boolean): Promise<void> {
  const server = new Server(node.env, new BufferPool(0), new RequestMemory(1 << 20), limits, ({ bytes }) => {
    const { apiKey, apiVersion, correlationId } = decodeRequestHeader(new Reader(bytes))
    if (apiKey === apiVersions.key) {
      const apiKeys = [{ apiKey: describeCluster.key, minVersion: 0, maxVersion: 0 }]
      return { reply: { payloads: encodeResponse(apiVersions, apiVersion, correlationId, { errorCode: 0, apiKeys }) } }
    }
    if (!answers) return { reply: new Promise<never>(() => {}) }
    const response = { errorCode: 0, errorMessage: null, controllerId: 1, clusterId: "one", brokers: [] }
    return { reply: { payloads: encodeResponse(describeCluster, apiVersion, correlationId, response) } }
  })
  await server.listen({ host: node.address, port: 9093 })
}

test("a request to a controller that lost power is repeated when it leads again in a new epoch", async () => {
  await simulate("a controller leads again", async (world) => {
    const [controller, broker] = [world.addNode("controller"), world.addNode("broker")]
    await control(controller, false)
    const { env } = broker
    const channel = new ControllerChannel({
      env,
      nodeId: 2,
      connect: (address) =>
        new PeerConnection(address, { env, clientId: "2", shared: new SharedReceiveBuffer(), pool: new BufferPool(0) }),
      local: undefined,
    })
    const address = { host: controller.address, port: 9093 }
    channel.onLeaderChanged({ leaderId: 1, epoch: 1, address })
    const anything = { includeClusterAuthorizedOperations: false, includeFencedBrokers: false }
    const asked = channel.request(describeCluster, anything, { timeoutMs: 60_000 })
    await world.sleep(100)
    controller.crash("power")
    controller.restart()
    await control(controller, true)
    const fromMs = world.nowMs
    channel.onLeaderChanged({ leaderId: 1, epoch: 2, address })
    assert.equal((await asked).clusterId, "one")
    assert.ok(world.nowMs - fromMs < 1000, `after ${world.nowMs - fromMs} ms`)
    channel.close()
  })
})

test("after an attempt without a response, the request for repetitions is sent", async () => {
  await simulate("a lost response", async (world) => {
    const marks: unknown[] = []
    const peer = {
      async request(_api: unknown, { isRepeated }: { isRepeated: boolean }) {
        if (marks.push(isRepeated) === 1) throw new PeerError("closed", "the connection was reset")
        return { response: { errorCode: 0 } }
      },
      close() {},
    }
    const { env } = world.addNode("broker")
    const channel = new ControllerChannel({ env, nodeId: 2, connect: () => peer as never, local: undefined })
    channel.onLeaderChanged({ leaderId: 1, epoch: 1, address: { host: "controller", port: 9093 } })
    const request = { brokerId: 2, topics: [], isRepeated: false }
    await channel.request(alterPartition, request, { timeoutMs: 1000, repeated: { ...request, isRepeated: true } })
    assert.deepEqual(marks, [false, true])
    channel.close()
  })
})
