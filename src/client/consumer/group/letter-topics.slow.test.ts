import assert from "node:assert/strict"
import { test } from "node:test"
import { exposition } from "../../../core/observe/exposition.js"
import type { BrokerWorld } from "../../../programs/node/fixtures/broker-world.js"
import { inSecuredWorld, plain } from "../../../programs/node/fixtures/secured-world.js"
import { ClientCore } from "../../core.js"
import type { ClientOptions } from "../../options/options.js"
import type { FailureOptions } from "./failed-records.js"

const settings = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "auto.create.topics.enable": "true",
  "message.max.bytes": "2000",
  "offsets.topic.num.partitions": "1",
}

const clientOf = (t: BrokerWorld, user: string, options: ClientOptions = {}): ClientCore =>
  new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092`, sasl: plain(user), ...options })

const failAll = (client: ClientCore, deadLetterTopic: Required<FailureOptions>["deadLetterTopic"]): Promise<void> =>
  client.consumer({ group: "g", topics: ["t"], until: "latest" }).run(() => assert.fail("no"), { deadLetterTopic })

for (const topic of ["g.dead-letters", "failed", () => "failed"])
  test(`the new dead-letter topic ${topic} accepts what its source accepts, and the broker counts its letters`, () =>
    inSecuredWorld(async (t) => {
      await t.createTopic("t", 1, { "max.message.bytes": "20000" })
      await using client = clientOf(t, "admin")
      const value = Buffer.from(Array.from({ length: 19_000 }, () => t.clients.env.random.int(256)))
      await client.producer().send({ topic: "t", value })
      await failAll(client, topic)
      const name = typeof topic === "string" ? topic : topic()
      const lines = String(exposition(await t.broker.metrics())).match(/^ottla_topic_dead_letters_total.*/gm)
      assert.deepEqual(lines, [`ottla_topic_dead_letters_total{node="1",topic="${name}"} 1`])
    }, settings))

for (const exists of [true, false])
  test(`a consumer needs no right on settings, and ${exists ? "only Write" : "Create"} on the dead-letter topic`, () =>
    inSecuredWorld(async (t) => {
      for (const name of exists ? ["t", "failed"] : ["t"]) await t.createTopic(name)
      await t.produce("bad", { topic: "t" })
      await using owner = clientOf(t, "admin")
      const rights = [
        { operation: "read", resourceType: "group", resourceName: "g" },
        { operation: "read", resourceType: "topic", resourceName: "t" },
        { operation: "write", resourceType: "topic", resourceName: "failed" },
        { operation: exists ? "describe" : "create", resourceType: "topic", resourceName: "failed" },
      ] as const
      await owner.admin().createAcls(rights.map((each) => ({ ...each, principal: "User:bob" })))
      const warnings: string[] = []
      await using bob = clientOf(t, "bob", { logger: { warn: (line) => void warnings.push(line) } })
      await failAll(bob, "failed")
      assert.equal(await owner.deadLetters({ group: "g", deadLetterTopic: "failed" }).count(), 1)
      assert.match(warnings.join(), /Name their topic g\.dead-letters, or allow AlterConfigs/)
    }, settings))

test("without allowAutoTopicCreation, a consumer creates no dead-letter topic", () =>
  inSecuredWorld(async (t) => {
    await t.createTopic("t")
    await t.produce("bad", { topic: "t" })
    await using client = clientOf(t, "admin", { allowAutoTopicCreation: false })
    await assert.rejects(failAll(client, "failed"), /the dead-letter topic failed has not acknowledged/)
  }, settings))
