import assert from "node:assert/strict"
import { test } from "node:test"
import { inBrokerWorld } from "../programs/node/fixtures/broker-world.js"
import { ClientCore } from "./core.js"
import { ConfigError } from "./errors.js"

test("a client closes everything that it has created and that is not closed yet", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
    for (let round = 0; round < 3; round++) {
      const made = [
        client.producer(),
        client.consumer({ topics: ["t"] }),
        client.consumer({ topics: ["t"], group: "g", from: "latest" }),
        client.consumer({ topics: ["t"], group: "g", groupProtocol: "consumer", from: "latest" }),
      ]
      assert.equal(client.openCount, 4)
      await t.passTime(100)
      await Promise.all(made.map((each) => each.close()))
      assert.equal(client.openCount, 0)
    }
    const left = client.consumer({ topics: ["t"] })
    await client.close()
    assert.equal(client.openCount, 0)
    await assert.rejects(left.poll(), { code: "CLOSED" })
  }))

test("a client that is closed while its producer is closing waits for the records of the producer", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
    const producer = client.producer({ linger: 10_000 })
    const sent = producer.send({ topic: "t", value: "last" })
    void producer.close()
    await client.close()
    assert.equal((await sent).offset, 0n)
  }))

test("an unknown option is refused with a list of the known ones", () =>
  inBrokerWorld(async (t) => {
    const refused = (make: () => unknown, message: RegExp) =>
      assert.throws(make, (error) => error instanceof ConfigError && message.test(error.message))
    refused(
      () => new ClientCore(t.clients.env, { brokers: ["elsewhere:9092"] } as object),
      /^brokers: a client has no such option. Its options are bootstrap, clientId/,
    )
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092`, clientId: undefined } as object)
    refused(() => client.producer({ lingers: 5 } as object), /^lingers: .* linger,/)
    refused(() => client.admin({ timeOut: 5 } as object), /^timeOut: .* timeout$/)
    refused(() => client.consumer({ topics: ["t"], groupID: "g" } as object), /^groupID: a consumer has no such option/)
    refused(
      () => client.consumer({ topics: ["t"], group: "g", partitions: [] } as object),
      /^partitions: a consumer of a group has no such option/,
    )
    await client.close()
  }))

test("all limits that Kafka's Java client accepts are accepted, including 0 and values that mean no limit", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    const none = 2 ** 63
    const bootstrap = `PLAINTEXT://${t.node.address}:9092,`
    for (const [times, bytes] of [
      [none, 2 ** 31 - 1],
      [Number.POSITIVE_INFINITY, none],
      [2 * 86_400_000, 100],
      [0, 0],
    ] as const) {
      const backoffs = { retryBackoff: times, maxRetryBackoff: times, metadataMaxAge: times }
      const client = new ClientCore(t.clients.env, { bootstrap, requestTimeout: Math.max(1_000, times), ...backoffs })
      const maxBlockMs = Math.max(1_000, times)
      const producer = client.producer({
        ...{ maxBlock: maxBlockMs, deliveryTimeout: Math.max(1_000, times), batchBytes: bytes, bufferBytes: bytes },
        ...{ maxRequestBytes: Math.max(100, bytes), maxInFlightRequests: 10 },
      })
      await producer.sendAll(["a", "b"].map((value) => ({ topic: "t", value })))
      const reads = { topics: ["t"], from: "earliest", maxBlock: maxBlockMs, minBytes: Math.min(bytes, 1) } as const
      const sizes = { maxBytes: bytes, maxPartitionBytes: bytes, bufferBytes: bytes }
      assert.ok((await client.consumer({ ...reads, ...sizes }).poll()).length > 0)
      const limits = { maxPollInterval: Math.max(1, times), autoCommitInterval: times }
      const group = client.consumer({ ...reads, ...limits, group: `${times}` })
      if (times > 0) assert.ok((await group.poll()).length > 0)
      await group.close()
      await client.close()
    }
  }))

test("an unsupported protocol in an address is refused by name", () =>
  inBrokerWorld(async (t) => {
    for (const [bootstrap, message] of [
      ["SSL://broker:9093", /^bootstrap: "SSL:\/\/broker:9093": this client does not support SSL, only PLAINTEXT$/],
      ["http://broker:8082", /does not support http/],
      ["PLAINTEXT://broker:port", /is not an address/],
      ["", /is not an address/],
      ["one;two:9092", /is not an address/],
      ["one two:9092", /is not an address/],
    ] as const)
      assert.throws(() => new ClientCore(t.clients.env, { bootstrap }), { name: "ConfigError", message })
  }))
