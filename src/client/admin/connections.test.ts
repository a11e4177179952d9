import assert from "node:assert/strict"
import { test } from "node:test"
import { Reader } from "../../core/base/reader.js"
import type { Env } from "../../core/env/env.js"
import { BufferPool } from "../../core/base/buffer-pool.js"
import { RequestMemory } from "../../core/net/request-memory.js"
import { Server } from "../../core/net/server.js"
import { apiVersions } from "../../core/protocol/messages/api-versions.js"
import { metadata } from "../../core/protocol/messages/metadata.js"
import { decodeRequestHeader, encodeResponse } from "../../core/protocol/request-header.js"
import { World } from "../../core/sim/world.js"
import { simulate } from "../../programs/testing/index.js"
import { ClientCore } from "../core.js"
import type { RequestEvent } from "../tracing/observer.js"
import { errorOf } from "./fixtures/admin-world.js"

test("admin requests do not wait for a produce request or a fetch request that the broker answers late", async () => {
  await simulate({ seed: 1, topics: { t: 1 } }, async ({ broker, client }) => {
    const shared = client()
    const producer = shared.producer()
    const consumer = shared.consumer({ topics: ["t"], from: "earliest", maxWait: 20_000 })
    await producer.send({ topic: "t", value: "first" })
    assert.equal((await consumer.poll()).length, 1)
    broker.faults.on({ api: "Produce", nth: 1 }, { delayMs: 12_000 })
    const sent = producer.send({ topic: "t", value: "second" })
    await broker.clock.advance(100)
    const beganMs = broker.clock.nowMs
    const admin = shared.admin()
    assert.equal((await admin.listTopics()).length, 1)
    assert.equal((await admin.describeLogDirs()).length, 1)
    assert.ok(broker.clock.nowMs - beganMs < 1_000, `the answers took ${broker.clock.nowMs - beganMs} ms`)
    await sent
  })
})

/** A broker that closes the connection after an unknown request, as Apache Kafka does. */
async function listenAsApacheKafka(env: Env, address: { readonly host: string; readonly port: number }): Promise<void> {
  const limits = {
    frameBytesMax: 1 << 20,
    pipelinedRequestsMax: 100,
    inFlightBytesMax: 1 << 20,
    queuedReplyBytesMax: 1 << 20,
    connectionsMax: 10,
    idleMs: 60_000,
    frameMs: 60_000,
  }
  const server = new Server(env, new BufferPool(0), new RequestMemory(1 << 20), limits, ({ bytes }) => {
    const { apiKey, apiVersion, correlationId } = decodeRequestHeader(new Reader(bytes))
    if (apiKey === apiVersions.key) {
      const apiKeys = [{ apiKey: metadata.key, minVersion: 12, maxVersion: 12 }]
      return { reply: { payloads: encodeResponse(apiVersions, apiVersion, correlationId, { errorCode: 0, apiKeys }) } }
    }
    if (apiKey !== metadata.key) return { reply: "close" }
    const answer = {
      brokers: [{ nodeId: 1, ...address, rack: null }],
      clusterId: "c",
      controllerId: 1,
      topics: [],
      errorCode: 0,
    }
    return { reply: { payloads: encodeResponse(metadata, apiVersion, correlationId, answer) } }
  })
  await server.listen(address)
}

test("requests that only Ottla's brokers support are traced like all others, and the error names a broker that does not support them", async () => {
  const world = new World(1)
  const server = world.addNode("server")
  const events: RequestEvent[] = []
  const request = { hasSubscribers: true, publish: (event: RequestEvent) => void events.push(event) }
  const unobserved = { hasSubscribers: false, publish: () => {} }
  await world.run(async () => {
    const address = { host: server.address, port: 9092 }
    await listenAsApacheKafka(server.env, address)
    const client = new ClientCore(
      world.addNode("client").env,
      { bootstrap: `${address.host}:${address.port}` },
      { request, send: unobserved, batch: unobserved },
    )
    const place = `${address.host}:9092`
    assert.equal(
      await errorOf(client.admin().readClusterMetadata()),
      `UNSUPPORTED_VERSION: ReadClusterMetadata: broker 1 at ${place} closed the connection: only Ottla's brokers answer this request. If it is one, it has stopped`,
    )
    assert.ok(events.some(({ api, address: at, error }) => api === "ReadClusterMetadata" && at === place && error))
    assert.equal((await client.admin().listTopics()).length, 0)
    await client.close()
  })
})
