import assert from "node:assert/strict"
import { test } from "node:test"
import { Reader } from "../../core/base/reader.js"
import { inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { Errors } from "../../core/protocol/errors.js"
import type { Api } from "../../core/protocol/message.js"
import { envelope } from "../../core/protocol/messages/envelope.js"
import { listPartitionReassignments } from "../../core/protocol/messages/list-partition-reassignments.js"
import { vote } from "../../core/protocol/messages/vote.js"
import { decodeResponseHeader, encodeRequest } from "../../core/protocol/request-header.js"
import { decodeSender, encodeSender } from "./envelope-sender.js"

test("the principal, the address and the use of a token reach the controller", () => {
  for (const address of ["10.0.0.1", "::1", "2001:db8::ff00:42:8329"]) {
    const identity = { principal: 'User:CN=Zoë, "x":y', address, hasToken: true }
    assert.deepEqual(decodeSender(encodeSender({ ...identity, isNode: true })), identity)
  }
})

test("a controller applies the permissions of the client in an Envelope, and takes only APIs that brokers forward", () =>
  inBrokerWorld(
    async (t) => {
      const { address } = t.node
      await t.start({
        listeners: `PLAINTEXT://${address}:9092,CONTROLLER://${address}:9093`,
        "controller.quorum.voters": `1@${address}:9093`,
      })
      const client = await t.connect(9093)
      const errorOf = async (api: Api, fields = {}) => {
        const requestData = Buffer.concat(encodeRequest(api, 0, 1, null, api.request.create()) as Buffer[]).subarray(4)
        const { errorCode, responseData } = await client.send(envelope, 0, {
          requestData,
          ...encodeSender({ principal: "User:bob", address }),
          ...fields,
        })
        if (responseData === null) return errorCode
        const reader = new Reader(responseData)
        decodeResponseHeader(reader, api, 0)
        return api.response.read(reader, 0).errorCode
      }
      const api = listPartitionReassignments
      assert.equal(await errorOf(api), Errors.CLUSTER_AUTHORIZATION_FAILED)
      for (const requestPrincipal of [null, Buffer.of(0, 0, 9)])
        assert.equal(await errorOf(api, { requestPrincipal }), Errors.PRINCIPAL_DESERIALIZATION_FAILURE)
      assert.equal(await errorOf(api, { clientHostAddress: Buffer.of(1) }), Errors.INVALID_REQUEST)
      for (const other of [vote, envelope]) assert.equal(await errorOf(other), Errors.INVALID_REQUEST)
    },
    { notStarted: true },
  ))
