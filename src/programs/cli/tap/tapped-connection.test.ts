import assert from "node:assert/strict"
import { test } from "node:test"
import type { Connection, Payload, Receiver } from "../../../core/env/env.js"
import { createNodeEnv } from "../../../core/env/node/index.js"
import type { Api } from "../../../core/protocol/message.js"
import { apiVersions } from "../../../core/protocol/messages/api-versions.js"
import { findCoordinator } from "../../../core/protocol/messages/find-coordinator.js"
import { heartbeat } from "../../../core/protocol/messages/heartbeat.js"
import { incrementalAlterConfigs } from "../../../core/protocol/messages/incremental-alter-configs.js"
import { metadata } from "../../../core/protocol/messages/metadata.js"
import { produce } from "../../../core/protocol/messages/produce.js"
import { saslAuthenticate } from "../../../core/protocol/messages/sasl-authenticate.js"
import { saslHandshake } from "../../../core/protocol/messages/sasl-handshake.js"
import { buildBatch } from "../../../core/protocol/record-batch.js"
import { encodeRequest, encodeResponse } from "../../../core/protocol/request-header.js"
import type { Exchange } from "./exchange.js"
import { TopicNames } from "./facts.js"
import { queuedBytesMax, type Tap, TappedConnection } from "./tapped-connection.js"

/** A connection of the tap, controlled by the test. */
class Wire implements Connection {
  readonly remoteAddress = "10.0.0.9"
  readonly remotePort = 1
  readonly localPort = 2
  readonly sent: Buffer[] = []
  queuedBytes = 0
  isPaused = false
  isEnded = false
  receiver!: Receiver
  #sentRun: (() => void) | undefined

  receive(receiver: Receiver): void {
    this.receiver = receiver
  }
  pause(): void {
    this.isPaused = true
  }
  resume(): void {
    this.isPaused = false
  }
  send(payloads: readonly Payload[], sent?: () => void): void {
    this.sent.push(Buffer.concat(payloads as Buffer[]))
    this.#sentRun = sent
  }
  end(): void {
    this.isEnded = true
  }
  destroy(): void {
    this.isEnded = true
  }

  comes(...parts: readonly Uint8Array[]): void {
    const bytes = Buffer.concat(parts)
    for (let at = 0; at < bytes.length;) {
      const target = this.receiver.buffer()
      const count = Math.min(target.length, bytes.length - at)
      target.set(bytes.subarray(at, at + count))
      this.receiver.received(count)
      at += count
    }
  }
  drain(): void {
    this.queuedBytes = 0
    this.#sentRun?.()
  }
}

function tapped(localOf: Tap["localOf"] = () => Promise.resolve(undefined)) {
  const [client, broker] = [new Wire(), new Wire()]
  const exchanges: Exchange[] = []
  const lines: string[] = []
  const tap: Tap = {
    env: createNodeEnv(),
    topicNames: new TopicNames(),
    withMessages: true,
    withRecords: true,
    receiveBuffer: Buffer.alloc(100),
    localOf,
    onExchange: (exchange) => exchanges.push(exchange),
    say: (line) => lines.push(line),
  }
  new TappedConnection(tap, client, broker, { host: "kafka", port: 9092 }, () => {})
  return { client, broker, exchanges, lines }
}

/** Fields that `message` does not contain have their default values. */
const request = (api: Api, version: number, correlationId: number, message: object) =>
  Buffer.concat(encodeRequest(api, version, correlationId, "me", api.request.create(message)) as Buffer[])
const answer = (api: Api, version: number, correlationId: number, message: object) =>
  Buffer.concat(encodeResponse(api, version, correlationId, api.response.create(message)) as Buffer[])
const turn = () => new Promise<void>((resolve) => setImmediate(resolve))

const beat = { groupId: "g", generationId: 1, memberId: "m" }
const named = (nodeId: number, port: number) => ({ nodeId, host: "kafka", port })

test("unchanged messages are passed on byte for byte, however the stream is split", () => {
  const { client, broker, exchanges } = tapped()
  const frames = [request(heartbeat, 4, 1, beat), request(heartbeat, 4, 2, beat)]
  for (const byte of Buffer.concat(frames)) client.comes(Buffer.of(byte))
  assert.deepEqual(broker.sent, frames)
  const answers = [answer(heartbeat, 4, 1, { errorCode: 0 }), answer(heartbeat, 4, 2, { errorCode: 27 })]
  broker.comes(...answers)
  assert.deepEqual(client.sent, answers)
  assert.deepEqual(
    exchanges.map(({ api, version, clientId, groupIds, errors }) => ({ api, version, clientId, groupIds, errors })),
    [
      { api: "Heartbeat", version: 4, clientId: "me", groupIds: ["g"], errors: [] },
      { api: "Heartbeat", version: 4, clientId: "me", groupIds: ["g"], errors: ["REBALANCE_IN_PROGRESS"] },
    ],
  )
})

test("broker addresses in a response are replaced by the tap's ports, and later responses wait until these ports are open", async () => {
  let open = () => {}
  const ready = new Promise<void>((resolve) => {
    open = resolve
  })
  const { client, broker } = tapped(async ({ port }) => {
    await ready
    return port === 3 ? undefined : { host: "127.0.0.1", port: port + 10_000 }
  })
  client.comes(request(metadata, 13, 1, {}), request(heartbeat, 4, 2, beat))
  broker.comes(answer(metadata, 13, 1, { brokers: [named(1, 1), named(2, 2), named(3, 3)] }))
  const beaten = answer(heartbeat, 4, 2, { errorCode: 0 })
  broker.comes(beaten)
  assert.deepEqual([client.sent.length, broker.isPaused], [0, true])
  open()
  await turn()
  const brokers = [
    { nodeId: 1, host: "127.0.0.1", port: 10_001 },
    { nodeId: 2, host: "127.0.0.1", port: 10_002 },
    named(3, 3),
  ]
  assert.deepEqual(client.sent, [answer(metadata, 13, 1, { brokers }), beaten])
  assert.equal(broker.isPaused, false)
})

test("a response that reports no coordinator is passed on unchanged", async () => {
  const { client, broker } = tapped(() => assert.fail("nobody is named"))
  client.comes(request(findCoordinator, 3, 1, { key: "g" }))
  const none = answer(findCoordinator, 3, 1, { errorCode: 15, nodeId: -1, host: "", port: -1 })
  broker.comes(none)
  await turn()
  assert.deepEqual(client.sent, [none])
})

test("versions that could contain broker addresses in unknown fields are not offered to clients, others are", () => {
  const { client, broker } = tapped()
  client.comes(request(apiVersions, 3, 1, { clientSoftwareName: "x", clientSoftwareVersion: "1" }))
  const offer = (maxMetadata: number) =>
    answer(apiVersions, 3, 1, {
      errorCode: 0,
      apiKeys: [
        { apiKey: metadata.key, minVersion: 0, maxVersion: maxMetadata },
        { apiKey: heartbeat.key, minVersion: 0, maxVersion: 99 },
      ],
    })
  broker.comes(offer(99))
  assert.deepEqual(client.sent, [offer(metadata.maxVersion)])
})

test("a response in version 0 is decoded if the broker does not support the requested version of ApiVersions", () => {
  const { client, broker, exchanges } = tapped()
  const asked = request(apiVersions, 4, 1, { clientSoftwareName: "x", clientSoftwareVersion: "1" })
  asked.writeInt16BE(9, 6)
  client.comes(asked)
  const refused = answer(apiVersions, 0, 1, { errorCode: 35 })
  broker.comes(refused)
  assert.deepEqual(client.sent, [refused])
  assert.deepEqual(exchanges[0]!.errors, ["UNSUPPORTED_VERSION"])
})

test("messages that cannot be decoded are passed on and reported: an unknown API, a damaged request, a response without a request", () => {
  const { client, broker, exchanges } = tapped()
  const unknown = request(heartbeat, 4, 1, beat)
  unknown.writeInt16BE(999, 4)
  const damaged = request(heartbeat, 4, 2, beat).fill(255, 20)
  client.comes(unknown, damaged)
  assert.deepEqual(broker.sent, [unknown, damaged])
  const answers = [1, 2, 3].map((id) => answer(heartbeat, 4, id, { errorCode: 0 }))
  broker.comes(...answers)
  assert.deepEqual(client.sent, answers)
  assert.deepEqual(
    exchanges.map(({ api, outcome, unread }) => `${api}, ${outcome}: ${unread?.replace(/malformed.*/, "malformed")}`),
    [
      "(API 999), answered: ottla does not know this API",
      "Heartbeat, answered: the request is malformed",
      "(no request), unasked: undefined",
    ],
  )
})

test("a Produce request with acks=0 is reported at once, and the next response belongs to the next request", () => {
  const { client, broker, exchanges } = tapped()
  const records = buildBatch({ records: [{ key: Buffer.from("k"), value: Buffer.from("v") }] })
  const topicData = [{ name: "t", partitionData: [{ index: 0, records }] }]
  client.comes(request(produce, 12, 1, { acks: 0, timeoutMs: 1, topicData }), request(heartbeat, 4, 2, beat))
  assert.deepEqual([exchanges[0]!.outcome, exchanges[0]!.partitions[0]!.records], ["unanswered", 1])
  broker.comes(answer(heartbeat, 4, 2, { errorCode: 0 }))
  assert.deepEqual([exchanges[1]!.api, exchanges[1]!.outcome], ["Heartbeat", "answered"])
})

test("records of a Produce request are reported with the offsets from the response", () => {
  const { client, broker, exchanges } = tapped()
  const records = buildBatch({ records: [{ value: Buffer.from("a") }, { value: Buffer.from("é".repeat(200)) }] })
  const topicData = [{ name: "t", partitionData: [{ index: 3, records }] }]
  client.comes(request(produce, 12, 1, { acks: -1, timeoutMs: 1, topicData }))
  const partitionResponses = [{ index: 3, errorCode: 0, baseOffset: 40 }]
  broker.comes(answer(produce, 12, 1, { responses: [{ name: "t", partitionResponses }] }))
  const [first, second] = exchanges[0]!.records!
  assert.deepEqual([first!.offset, first!.value, second!.offset, second!.value], [40, "a", 41, "é".repeat(100)])
  assert.equal(second!.valueBytes, 400)
})

test("passwords and tokens are never reported, whichever message contains them", () => {
  const { client, broker, exchanges } = tapped()
  const answers = [answer(saslHandshake, 0, 1, { errorCode: 0, mechanisms: ["PLAIN"] }), Buffer.alloc(4)]
  client.comes(request(saslHandshake, 0, 1, { mechanism: "PLAIN" }))
  broker.comes(answers[0]!)
  const token = Buffer.from("\0\0\0\x0d\0ann\0hunter22")
  client.comes(token)
  broker.comes(answers[1]!)
  client.comes(request(saslAuthenticate, 2, 2, { authBytes: Buffer.from("\0ann\0hunter22") }))
  const success = { errorCode: 0, errorMessage: null, authBytes: Buffer.from("hunter22") }
  broker.comes(answer(saslAuthenticate, 2, 2, success))
  const configs = [{ name: "sasl.jaas.config", configOperation: 0, value: "hunter22" }]
  const resources = [{ resourceType: 4, resourceName: "1", configs }]
  client.comes(request(incrementalAlterConfigs, 1, 3, { resources, validateOnly: false }))
  broker.comes(answer(incrementalAlterConfigs, 1, 3, { responses: [] }))
  assert.deepEqual(broker.sent[1], token)
  assert.deepEqual(
    exchanges.map(({ api, outcome }) => `${api} ${outcome}`),
    ["SaslHandshake", "(SASL token)", "SaslAuthenticate", "IncrementalAlterConfigs"].map((api) => `${api} answered`),
  )
  assert.doesNotMatch(JSON.stringify(exchanges), new RegExp(`hunter22|${Buffer.from("hunter22").toString("base64")}`))
})

test("a stream that does not have Kafka's protocol is passed on unread in both directions", () => {
  const { client, broker, exchanges, lines } = tapped()
  const hello = Buffer.from("160301020001000001fc0303", "hex")
  client.comes(hello.subarray(0, 3))
  client.comes(hello.subarray(3))
  client.comes(Buffer.from("more"))
  broker.comes(hello)
  assert.equal(
    Buffer.concat(broker.sent).toString("hex"),
    `${hello.toString("hex")}${Buffer.from("more").toString("hex")}`,
  )
  assert.deepEqual(client.sent, [hello])
  assert.deepEqual([exchanges.length, lines.length], [0, 1])
})

test("while one side does not accept data, the other side is not read", () => {
  const { client, broker } = tapped()
  client.comes(request(heartbeat, 4, 1, beat))
  client.queuedBytes = queuedBytesMax + 1
  broker.comes(answer(heartbeat, 4, 1, { errorCode: 0 }))
  assert.equal(broker.isPaused, true)
  client.drain()
  assert.equal(broker.isPaused, false)
  broker.queuedBytes = queuedBytesMax + 1
  client.comes(request(heartbeat, 4, 2, beat))
  assert.equal(client.isPaused, true)
  broker.drain()
  assert.equal(client.isPaused, false)
})

test("when one side ends, the other side is ended too, and requests without a response are reported as lost", () => {
  const { client, broker, exchanges } = tapped()
  client.comes(request(heartbeat, 4, 1, beat))
  client.receiver.ended()
  assert.deepEqual([broker.isEnded, client.isEnded], [true, false])
  broker.receiver.closed()
  assert.deepEqual([client.isEnded, exchanges[0]!.outcome], [true, "lost"])
})
