import assert from "node:assert/strict"
import { test } from "node:test"
import { BufferPool } from "../base/buffer-pool.js"
import { Reader } from "../base/reader.js"
import type { Connection, Network } from "../env/env.js"
import { apiVersions } from "../protocol/messages/api-versions.js"
import { fetch } from "../protocol/messages/fetch.js"
import { produce } from "../protocol/messages/produce.js"
import { decodeRequestHeader, encodeResponse } from "../protocol/request-header.js"
import type { SimulatedNode } from "../sim/node.js"
import { simulate, type World } from "../sim/world.js"
import { SharedReceiveBuffer } from "./frame-reader.js"
import { PeerConnection } from "./peer-connection.js"
import type { PeerError } from "./peer.js"
import { RequestMemory } from "./request-memory.js"
import type { InboundFrame } from "./server-connection.js"
import { Server } from "./server.js"

const limit = { timeoutMs: 120_000 }
const port = 7001

/** A server that answers ApiVersions at once, and other requests in order after `workMs`. */
class Scene {
  readonly server: SimulatedNode
  readonly peer: PeerConnection
  readonly opened: Connection[] = []
  readonly seen: string[] = []
  workMs = 0
  attempts = 0

  constructor(readonly world: World) {
    this.server = world.addNode("server")
    const { env } = world.addNode("asker")
    const connect: Network["connect"] = async (address, signal) => {
      this.attempts++
      const connection = await env.network.connect(address, signal)
      this.opened.push(connection)
      return connection
    }
    const options = { clientId: "asker", shared: new SharedReceiveBuffer(), pool: new BufferPool(0) }
    const address = { host: this.server.address, port }
    this.peer = new PeerConnection(address, { env: { ...env, network: { ...env.network, connect } }, ...options })
  }

  readonly handle = (frame: InboundFrame) => {
    const { api, apiVersion, correlationId } = decodeRequestHeader(new Reader(frame.bytes))
    this.seen.push(api!.name)
    const apiKeys = [apiVersions, produce, fetch].map(({ key, maxVersion }) => ({
      apiKey: key,
      minVersion: 0,
      maxVersion,
    }))
    const response = api === apiVersions ? { errorCode: 0, apiKeys } : { responses: [] }
    const reply = { payloads: encodeResponse(api!, apiVersion, correlationId, response as never) }
    return { reply: api === apiVersions ? reply : this.world.sleep(this.workMs).then(() => reply) }
  }

  write(bytes = 10): Promise<Outcome> {
    const topicData = [{ name: "t", partitionData: [{ index: 0, records: Buffer.alloc(bytes) }] }]
    return this.#outcome(this.peer.request(produce, { acks: -1, timeoutMs: 1, topicData } as never, limit))
  }

  read(maxWaitMs: number): Promise<Outcome> {
    return this.#outcome(
      this.peer.request(fetch, { maxWaitMs, minBytes: 1, topics: [], forgottenTopicsData: [] }, limit),
    )
  }

  async #outcome(asked: Promise<unknown>): Promise<Outcome> {
    const beganMs = this.world.nowMs
    const code = await asked.then(
      () => "answered",
      (error: PeerError) => error.code,
    )
    return { code, tookMs: this.world.nowMs - beganMs }
  }

  distance(roundTripMs: number): void {
    this.world.network.options.latencyNs = { least: roundTripMs * 500_000, spread: 1_000_000 }
  }
}

interface Outcome {
  readonly code: string
  readonly tookMs: number
}

async function inScene(story: (scene: Scene, world: World) => Promise<void>): Promise<void> {
  await simulate(1, async (world) => {
    const scene = new Scene(world)
    const sizes = { frameBytesMax: 1 << 20, inFlightBytesMax: 1 << 20, queuedReplyBytesMax: 1 << 20 }
    const limits = { pipelinedRequestsMax: 100, idleMs: 600_000, frameMs: 600_000, ...sizes }
    const server = new Server(scene.server.env, new BufferPool(0), new RequestMemory(1 << 22), limits, scene.handle)
    await server.listen({ host: scene.server.address, port })
    await story(scene, world)
    scene.peer.close()
  })
}

function assertEnds({ code, tookMs }: Outcome, wanted: string, withinMs: number): void {
  assert.equal(code, wanted)
  assert.ok(tookMs <= withinMs, `after ${tookMs} ms`)
}

test("a connection whose bytes are not acknowledged is replaced, and the next request finds the new one open", () =>
  inScene(async (scene, world) => {
    await scene.write()
    world.network.forgetConnections("asker")
    assertEnds(await scene.write(), "timed out", 700)
    assertEnds(await scene.write(), "answered", 5)
    assert.equal(scene.attempts, 2)
  }))

test("a dead connection is found while only a waiting fetch is outstanding", () =>
  inScene(async (scene, world) => {
    scene.workMs = 500
    const read = scene.read(500)
    await world.sleep(100)
    world.network.forgetConnections("asker")
    assertEnds(await read, "timed out", 1500)
  }))

test("a connection that dies during a long wait is found, with few pings", () =>
  inScene(async (scene, world) => {
    scene.workMs = 100_000
    const written = scene.write()
    await world.sleep(20_000)
    assert.ok(scene.opened[0]!.undeliveredBytes!() < 500, "the pings are few")
    world.network.forgetConnections("asker")
    assertEnds(await written, "timed out", 60_000)
  }))

test("an idle connection that a proxy has forgotten is replaced, although its bytes are acknowledged", () =>
  inScene(async (scene, world) => {
    await scene.write()
    await world.sleep(3000)
    for (const end of world.network.connections) end.pause()
    assertEnds(await scene.write(), "timed out", 3000)
    assertEnds(await scene.write(), "answered", 5)
  }))

test("a request of a replaced connection does not arrive after those of the new one", () =>
  inScene(async (scene, world) => {
    await scene.write()
    const ends = world.network.connections
    world.network.forgetConnections("asker")
    await scene.read(0)
    for (const end of ends) end.isForgotten = false
    await world.sleep(5000)
    assert.ok(!scene.seen.includes("Fetch"))
  }))

test("an idle connection to an old address of the peer is replaced, and a busy one ends its request", () =>
  inScene(async (scene, world) => {
    scene.workMs = 1000
    const first = scene.write()
    await world.sleep(100)
    Object.assign(scene.opened[0]!, { hasOldAddress: true })
    for (const { code } of await Promise.all([first, scene.write()])) assert.equal(code, "answered")
    await world.sleep(1)
    await scene.write()
    assert.equal(scene.attempts, 2)
  }))

test("an attempt to connect that is not accepted is repeated within a second, however long the fault has lasted", () =>
  inScene(async (scene, world) => {
    world.network.options.retransmitNs = 64e9
    world.network.cutLink("asker", "server")
    const written = scene.write()
    await world.sleep(40_000)
    world.network.heal()
    assertEnds(await written, "answered", 41_100)
  }))

test("attempts to connect end when no request waits", () =>
  inScene(async (scene, world) => {
    world.network.cutLink("asker", "server")
    await assert.rejects(scene.peer.reach(1000), { code: "timed out" })
    const { attempts } = scene
    await world.sleep(10_000)
    world.network.heal()
    await world.sleep(10_000)
    assert.deepEqual([scene.attempts, scene.opened.length], [attempts, 0])
  }))

const slowness: Readonly<Record<string, (scene: Scene, world: World) => Promise<Outcome>>> = {
  "a request that waits for a minute": (scene) => Object.assign(scene, { workMs: 60_000 }).write(),
  "a fetch that takes much longer than its wait": (scene) => Object.assign(scene, { workMs: 20_000 }).read(500),
  "a peer whose event loop stands still": (scene) => {
    scene.server.pause(5000)
    return scene.write()
  },
  "a peer whose event loop stands still after a pause": async (scene, world) => {
    await world.sleep(3000)
    scene.server.pause(5000)
    return scene.write()
  },
  "a peer that does not read a large upload": (scene) => {
    scene.server.pause(5000)
    return scene.write(900_000)
  },
  "a slow upload": (scene, world) => {
    Object.assign(world.network.options, { sendNsPerByte: 50_000, chunkBytesMax: 4096 })
    return scene.write(500_000)
  },
  "a slow peer at a distance of 300 ms": (scene) => {
    scene.distance(300)
    return Object.assign(scene, { workMs: 5000 }).write()
  },
  "a network that is away for three seconds": async (scene, world) => {
    world.network.cutLink("asker", "server")
    const written = scene.write()
    await world.sleep(3000)
    world.network.heal()
    return written
  },
}

for (const [name, ask] of Object.entries(slowness))
  test(`${name} keeps its connection`, () =>
    inScene(async (scene, world) => {
      await scene.write()
      assert.equal((await ask(scene, world)).code, "answered")
      await world.sleep(2000)
      const open = world.network.connections.filter(({ machine }) => machine.name === "asker")
      assert.ok(open.length === 1 && open[0] === scene.opened[0])
    }))

for (const roundTripMs of [60, 300, 6000])
  test(`the first attempt reaches a peer at a distance of ${roundTripMs} ms`, () =>
    inScene(async (scene) => {
      scene.distance(roundTripMs)
      assertEnds(await scene.write(), "answered", 3 * roundTripMs + 20)
    }))

test("fetches that end with their wait cause no pings", () =>
  inScene(async (scene) => {
    scene.workMs = 5000
    for (let count = 0; count < 3; count++) await scene.read(5000)
    assert.deepEqual(scene.seen, ["ApiVersions", "Fetch", "Fetch", "Fetch"])
  }))
