import assert from "node:assert/strict"
import { test } from "node:test"
import { exposition } from "../../../core/observe/exposition.js"
import { alterClientQuotas } from "../../../core/protocol/messages/alter-client-quotas.js"
import { createAcls } from "../../../core/protocol/messages/create-acls.js"
import { describeConfigs } from "../../../core/protocol/messages/describe-configs.js"
import { incrementalAlterConfigs } from "../../../core/protocol/messages/incremental-alter-configs.js"
import type { BrokerWorld } from "../fixtures/broker-world.js"
import { auditLines, connectAs, inSecuredWorld, logIn, plain, scram, setUser } from "../fixtures/secured-world.js"
import { refusalsPerSenderMax, refusalWindowMs } from "./audit-log.js"

const configure = (t: BrokerWorld, name: string, value: string, validateOnly = false) =>
  t.client.send(incrementalAlterConfigs, 1, {
    resources: [{ resourceType: 4, resourceName: "1", configs: [{ name, value, configOperation: 0 }] }],
    validateOnly,
  })

test("each successful change has a line with principal and address, which survives a power cut", () =>
  inSecuredWorld(async (t) => {
    await t.createTopic("orders")
    await setUser(t.client, "carol", "password")
    await setUser(t.client, "weak", "password", 1)
    const acl = { principal: "User:carol", host: "*", resourceName: "orders" }
    await t.client.send(createAcls, 3, {
      creations: [{ ...acl, resourceType: 2, resourcePatternType: 3, operation: 3, permissionType: 3 }],
    })
    const quota = {
      entity: [{ entityType: "user", entityName: "carol" }],
      ops: [{ key: "producer_byte_rate", value: 1000, remove: false }],
    }
    await t.client.send(alterClientQuotas, 1, { entries: [quota], validateOnly: false })
    await configure(t, "log.retention.ms", "1", true)
    await configure(t, "log.retention.ms", "100000")
    await t.deleteTopic("orders")
    await t.deleteTopic("orders")
    await t.passTime(500)
    await t.loseUnsynced()
    const common = { node: 1, event: "changed", principal: "User:admin", address: t.clients.address, clientId: "test" }
    assert.deepEqual(
      (await auditLines(t, "changes")).map(({ time: _, ...line }) => line),
      [
        { api: "CreateTopics", topic: "orders", settings: [] },
        { api: "AlterUserScramCredentials", user: "carol", mechanism: "SCRAM-SHA-256", operation: "set" },
        {
          api: "CreateAcls",
          acl: { ...acl, resourceType: "topic", patternType: "literal", operation: "read", permission: "allow" },
        },
        { api: "AlterClientQuotas", entity: quota.entity, quotas: quota.ops },
        {
          api: "IncrementalAlterConfigs",
          resourceType: "broker",
          resourceName: "1",
          settings: [{ name: "log.retention.ms", operation: "set", value: "100000" }],
        },
        { api: "DeleteTopics", topic: "orders" },
      ].map((line) => ({ ...common, ...line })),
    )
  }))

test("no secret is in the audit log, the log, the metrics or DescribeConfigs", () =>
  inSecuredWorld(async (t) => {
    const name = "listener.name.plaintext.ssl.keystore.password"
    const responses = [
      await configure(t, name, "store-secret"),
      await configure(t, "listener.name.plaintext.plain.sasl.jaas.config", "jaas-secret"),
      await setUser(t.client, "carol", "carol-secret"),
      await logIn(t, await t.connect(), plain("bob", "wrong-secret")),
      await logIn(t, await t.connect(), scram("stranger")),
      await t.client.send(describeConfigs, 4, {
        resources: [{ resourceType: 4, resourceName: "1", configurationKeys: null }],
        includeSynonyms: true,
      }),
    ]
    const changes = await auditLines(t, "changes")
    for (const place of [responses, changes]) assert.ok(JSON.stringify(place).includes(name))
    const metrics = String(exposition(await t.broker.metrics()))
    assert.match(metrics, /ottla_logins_total\{.*"refused"\} 2/)
    assert.doesNotMatch(
      JSON.stringify([responses, changes, await auditLines(t, "refusals"), t.world.logLines, metrics]),
      /-secret/,
    )
  }))

test("repeated refusals are counted, and a name cannot forge a line or control a terminal", () =>
  inSecuredWorld(async (t) => {
    const [client, topic] = [await connectAs(t, plain("bob")), '"}\n\x1b[2J\x9b\u2028']
    for (let index = 0; index < 50; index++) await t.produce("x", { client, topic })
    await t.passTime(refusalWindowMs)
    assert.deepEqual(
      (await auditLines(t, "refusals")).map(({ resourceName, repeated }) => [resourceName, repeated]),
      [
        [topic, undefined],
        [topic, 49],
      ],
    )
    assert.match(String(await t.node.env.disk.readFile("/data/audit-1-refusals.jsonl", 1 << 20)), /^[ -~\n]*$/)
  }))

test("many refusals stay within the size limit, and remove no line about a change", () =>
  inSecuredWorld(
    async (t) => {
      await t.createTopic()
      const client = await connectAs(t, plain("bob"))
      for (let round = 0; round < 5; round++) {
        for (let index = 0; index < refusalsPerSenderMax + 20; index++)
          await t.produce("x", { client, topic: `t${index}` })
        await t.passTime(refusalWindowMs)
      }
      assert.equal((await auditLines(t, "refusals")).at(-1)!.count, 20)
      assert.equal((await auditLines(t, "changes")).length, 1)
      const { disk } = t.node.env
      const names = (await disk.list("/data")).filter((name) => name.includes("refusals"))
      assert.equal(names.length, 2)
      for (const name of names) assert.ok((await disk.stat(`/data/${name}`))!.size <= 65_536 / 4)
    },
    { "ottla.audit.log.bytes": "65536" },
  ))
