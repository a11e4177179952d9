import assert from "node:assert/strict"
import { test } from "node:test"
import { Reader } from "../base/reader.js"
import type { Env } from "../env/env.js"
import { apiVersions } from "../protocol/messages/api-versions.js"
import { describeCluster } from "../protocol/messages/describe-cluster.js"
import { fetch } from "../protocol/messages/fetch.js"
import { produce } from "../protocol/messages/produce.js"
import { decodeRequestHeader, encodeResponse } from "../protocol/request-header.js"
import type { SimulatedNode } from "../sim/node.js"
import { simulate, type World } from "../sim/world.js"
import { BufferPool } from "../base/buffer-pool.js"
import { SharedReceiveBuffer } from "./frame-reader.js"
import { PeerConnection } from "./peer-connection.js"
import type { PeerError } from "./peer.js"
import { RequestMemory } from "./request-memory.js"
import { Server } from "./server.js"
import type { InboundFrame } from "./server-connection.js"

const timeoutMs = 1000
const anything = { includeClusterAuthorizedOperations: false, includeFencedBrokers: false }

interface Scene {
  readonly server: SimulatedNode
  readonly peer: PeerConnection
  /** Requests that have reached the server, with their versions. */
  readonly seen: string[]
  /** The response to DescribeCluster. Undefined: no response. */
  answer: { clusterId: string; throttleTimeMs?: number } | undefined
  /** It refuses ApiVersions above version 2. */
  isOld?: boolean
}

/** A server that supports ApiVersions, DescribeCluster in version 0, and Produce without a response. */
async function scene(world: World, env = world.addNode("asker").env): Promise<Scene> {
  const server = world.addNode("server")
  const seen: string[] = []
  const set: Scene = {
    server,
    seen,
    answer: { clusterId: "one" },
    peer: new PeerConnection(
      { host: server.address, port: 9093 },
      { env, clientId: "asker", shared: new SharedReceiveBuffer(), pool: new BufferPool(0) },
    ),
  }
  const handle = (frame: InboundFrame) => {
    const reader = new Reader(frame.bytes)
    const { apiKey, apiVersion, correlationId } = decodeRequestHeader(reader)
    seen.push(`${apiKey} v${apiVersion}`)
    if (apiKey === apiVersions.key && set.isOld === true && apiVersion > 2)
      return { reply: { payloads: encodeResponse(apiVersions, 0, correlationId, { errorCode: 35, apiKeys: [] }) } }
    if (apiKey === apiVersions.key) {
      const apiKeys = [
        { apiKey: produce.key, minVersion: 3, maxVersion: 3 },
        { apiKey: describeCluster.key, minVersion: 0, maxVersion: 0 },
      ]
      return { reply: { payloads: encodeResponse(apiVersions, apiVersion, correlationId, { errorCode: 0, apiKeys }) } }
    }
    if (apiKey === produce.key) return { reply: "none" as const }
    if (set.answer === undefined) return { reply: new Promise<never>(() => {}) }
    const response = { errorCode: 0, errorMessage: null, controllerId: 1, brokers: [], ...set.answer }
    return { reply: { payloads: encodeResponse(describeCluster, apiVersion, correlationId, response) } }
  }
  await listen(server, handle)
  return set
}

async function listen(node: SimulatedNode, handle: ConstructorParameters<typeof Server>[4]): Promise<void> {
  const limits = {
    frameBytesMax: 1 << 20,
    pipelinedRequestsMax: 100,
    inFlightBytesMax: 1 << 20,
    queuedReplyBytesMax: 1 << 20,
    connectionsMax: 10,
    idleMs: 60_000,
    frameMs: 60_000,
  }
  const server = new Server(node.env, new BufferPool(0), new RequestMemory(1 << 20), limits, handle)
  await server.listen({ host: node.address, port: 9093 })
}

const codeOf = (asked: Promise<unknown>): Promise<string> =>
  asked.then(
    () => "answered",
    (error: PeerError) => error.code,
  )

test("a broker from before Apache Kafka 2.4 is asked for its versions again, in the oldest form", async () => {
  await simulate("old", async (world) => {
    const { peer, seen } = Object.assign(await scene(world), { isOld: true })
    await peer.request(describeCluster, anything, { timeoutMs })
    assert.deepEqual(seen, ["18 v3", "18 v0", "60 v0"])
  })
})

test("a request has the highest version that both sides support, and the versions are requested once", async () => {
  await simulate("versions", async (world) => {
    const { peer, seen } = await scene(world)
    const answers = await Promise.all([1, 2].map(() => peer.request(describeCluster, anything, { timeoutMs })))
    assert.deepEqual(
      answers.map(({ response, version }) => [response.clusterId, version]),
      [
        ["one", 0],
        ["one", 0],
      ],
    )
    assert.deepEqual(seen, ["18 v3", "60 v0", "60 v0"])
    assert.equal(
      await codeOf(
        peer.request(fetch, { maxWaitMs: 0, minBytes: 0, topics: [], forgottenTopicsData: [] }, { timeoutMs }),
      ),
      "unsupported",
    )
  })
})

test("a request is not sent before an earlier one that waited for the connection", async () => {
  for (let microtasks = 0; microtasks < 20; microtasks++)
    await simulate("overtaking", async (world) => {
      const { env } = world.addNode("asker")
      let onFirstAnswer: (() => void) | undefined
      const after: Env["timers"]["after"] = (delayMs, run) => {
        const timer = env.timers.after(delayMs, run)
        return {
          cancel: () => {
            timer.cancel()
            onFirstAnswer?.()
            onFirstAnswer = undefined
          },
        }
      }
      const { peer, seen } = await scene(world, { ...env, timers: { after, soon: (run) => env.timers.soon(run) } })
      const posted = new Promise<void>((resolve) => {
        onFirstAnswer = async () => {
          for (let i = 0; i < microtasks; i++) await undefined
          const produced = { transactionalId: null, acks: 0, timeoutMs, topicData: [] }
          resolve(peer.post(produce, produced, { timeoutMs, ended: () => {} }))
        }
      })
      await Promise.all([peer.request(describeCluster, anything, { timeoutMs }), posted])
      await world.sleep(10)
      assert.deepEqual(seen, ["18 v3", "60 v0", "0 v3"], `after ${microtasks} microtasks`)
    })
})

test("a process that has ended and a silent machine cause different errors, and the next request reaches a new process", async () => {
  await simulate("gone", async (world) => {
    const set = await scene(world)
    await set.peer.request(describeCluster, anything, { timeoutMs })
    set.answer = undefined
    const onItsWay = codeOf(set.peer.request(describeCluster, anything, { timeoutMs }))
    await world.sleep(50)
    set.server.crash("kill")
    assert.equal(await onItsWay, "closed")
    assert.equal(await codeOf(set.peer.request(describeCluster, anything, { timeoutMs })), "refused")
    set.server.restart()
    await listen(set.server, (frame) => {
      const { apiKey, apiVersion, correlationId } = decodeRequestHeader(new Reader(frame.bytes))
      assert.equal(apiKey, apiVersions.key)
      return {
        reply: { payloads: encodeResponse(apiVersions, apiVersion, correlationId, { errorCode: 0, apiKeys: [] }) },
      }
    })
    assert.equal(await codeOf(set.peer.request(describeCluster, anything, { timeoutMs })), "unsupported")
  })
})

test("a request without a response fails after its timeout, together with all others on the connection", async () => {
  await simulate("silent", async (world) => {
    const set = await scene(world)
    set.answer = undefined
    const began = world.nowMs
    const [first, second] = [10_000, timeoutMs].map((each) =>
      codeOf(set.peer.request(describeCluster, anything, { timeoutMs: each })),
    )
    assert.equal(await second, "timed out")
    assert.equal(await first, "timed out")
    assert.ok(world.nowMs - began < timeoutMs + 100)
    set.answer = { clusterId: "two" }
    assert.equal((await set.peer.request(describeCluster, anything, { timeoutMs })).response.clusterId, "two")
  })
})

test("after close, current and later requests fail immediately", async () => {
  await simulate("closing", async (world) => {
    const set = await scene(world)
    set.answer = undefined
    const asked = codeOf(set.peer.request(describeCluster, anything, { timeoutMs }))
    await world.sleep(100)
    set.peer.close()
    assert.equal(await asked, "closed")
    assert.equal(await codeOf(set.peer.request(describeCluster, anything, { timeoutMs })), "closed")
  })
})

test("a request without a response is finished when it is sent, other responses keep their order, and the end of the connection is reported", async () => {
  await simulate("posting", async (world) => {
    const set = await scene(world)
    let ends = 0
    const options = { timeoutMs, ended: () => void ends++ }
    const produced = { transactionalId: null, acks: 0, timeoutMs, topicData: [] }
    assert.equal(await codeOf(set.peer.post(produce, produced, options)), "answered")
    const [, asked] = await Promise.all([
      set.peer.post(produce, produced, options),
      set.peer.request(describeCluster, anything, { timeoutMs }),
      set.peer.post(produce, produced, options),
    ])
    assert.equal(asked.response.clusterId, "one")
    assert.deepEqual(set.seen, ["18 v3", "0 v3", "0 v3", "60 v0", "0 v3"])
    assert.equal(ends, 0)
    set.server.crash("kill")
    await world.sleep(50)
    assert.equal(ends, 1)
    assert.equal(await codeOf(set.peer.post(produce, produced, options)), "refused")
    set.peer.close()
    assert.equal(await codeOf(set.peer.post(produce, produced, options)), "closed")
    assert.equal(ends, 1)
  })
})

test("if the peer throttles the connection (KIP-219), nothing is sent until then, and requests that are read later have their full timeout", async () => {
  await simulate("quota", async (world) => {
    const server = world.addNode("server")
    const arrivedMs: number[] = []
    let isOver = false
    // Like Kafka's broker: it responds immediately and does not read from the connection until the throttle time is
    // over.
    await listen(server, (frame) => {
      const { apiKey, apiVersion, correlationId } = decodeRequestHeader(new Reader(frame.bytes))
      if (apiKey === apiVersions.key) {
        const apiKeys = [{ apiKey: describeCluster.key, minVersion: 0, maxVersion: 0 }]
        const answer = { errorCode: 0, apiKeys }
        return { reply: { payloads: encodeResponse(apiVersions, apiVersion, correlationId, answer) } }
      }
      arrivedMs.push(Math.round(world.nowMs - beganMs))
      const throttleTimeMs = arrivedMs.length === 1 ? 5_000 : 0
      const answer = {
        throttleTimeMs,
        errorCode: 0,
        errorMessage: null,
        controllerId: 1,
        clusterId: "one",
        brokers: [],
      }
      const payloads = encodeResponse(describeCluster, apiVersion, correlationId, answer)
      if (arrivedMs.length !== 2) return { reply: { payloads } }
      return { reply: world.sleep(5_500).then(() => ({ payloads })) }
    })
    const peer = new PeerConnection(
      { host: server.address, port: 9093 },
      {
        env: world.addNode("asker").env,
        clientId: "asker",
        shared: new SharedReceiveBuffer(),
        pool: new BufferPool(0),
      },
    )
    const beganMs = world.nowMs
    const ask = () => peer.request(describeCluster, anything, { timeoutMs }).then(() => (isOver = true))
    const onTheirWay = [ask(), ask()]
    await onTheirWay[0]
    isOver = false
    const later = [ask(), ask()]
    await world.sleep(4_900)
    assert.equal(isOver, false)
    assert.equal(arrivedMs.length, 2)
    await Promise.all([...onTheirWay, ...later])
    assert.ok(arrivedMs[2]! >= 5_000, String(arrivedMs))
  })
})
