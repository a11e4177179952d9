import assert from "node:assert/strict"
import { test } from "node:test"
import type { ResponseOf } from "../../../core/protocol/message.js"
import type { metadata } from "../../../core/protocol/messages/metadata.js"
import type { RequestContext, Services } from "../services.js"
import { metadataHandler } from "./metadata.js"

/** The brokers that broker 1 names in a cluster of two. */
function namedBrokers(fencedIds: readonly number[]): number[] {
  const endPoints = [{ name: "PLAINTEXT", host: "broker", port: 9092 }]
  const brokers = new Map([1, 2].map((id) => [id, { brokerId: id, fenced: fencedIds.includes(id), endPoints }]))
  const services = {
    nodeId: 1,
    replicas: { slowBrokers: new Set() },
    authorizer: { isUnrestricted: () => true },
    image: () => ({ brokers, topics: new Map() }),
    outdatedMetadata: { isOutdated: false },
    doubtfulLeaders: { settled: () => undefined },
  } as unknown as Services
  const context = { version: 12, listenerName: "PLAINTEXT" } as RequestContext
  const response = metadataHandler.handle(services, { topics: null } as never, context)
  return (response as unknown as ResponseOf<typeof metadata>).brokers.map(({ nodeId }) => nodeId)
}

test("Metadata names the unfenced brokers, or the broker itself if there are none", () => {
  assert.deepEqual(namedBrokers([]), [1, 2])
  assert.deepEqual(namedBrokers([1]), [2])
  assert.deepEqual(namedBrokers([1, 2]), [1])
})
