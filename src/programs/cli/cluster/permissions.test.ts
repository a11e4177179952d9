import assert from "node:assert/strict"
import { test } from "node:test"
import type { NewAcl } from "../../../client/admin/acls.js"
import { inAdminWorld } from "../../../client/admin/fixtures/admin-world.js"
import { ClientCore } from "../../../client/core.js"
import { BrokerError } from "../../../client/errors.js"
import { Errors } from "../../../core/protocol/errors.js"
import { findAllHanging } from "../transaction/hanging.js"
import { balance, drain } from "./change.js"
import { removeBroker } from "./members.js"
import { readState } from "../../../client/admin/placement/read-state.js"
import { brokers, health } from "./queries.js"

const settings = {
  listeners: "PLAINTEXT://10.0.0.1:9092,SASL_PLAINTEXT://10.0.0.1:9094",
  "sasl.enabled.mechanisms": "SCRAM-SHA-256",
}
const sasl = { mechanism: "scram-sha-256", username: "mon", password: "pw" } as const
const cluster = { principal: "User:mon", resourceType: "cluster", resourceName: "kafka-cluster" } as const
const topic = { principal: "User:mon", resourceType: "topic", resourceName: "t" } as const
const flags = { dryRun: true, concurrency: 1, timeout: 1, leadersOnly: false }

const permissions: Record<string, NewAcl> = {
  "Describe on the cluster": { ...cluster, operation: "describe" },
  "DescribeConfigs on the cluster": { ...cluster, operation: "describeConfigs" },
  "Describe on all topics": { ...topic, operation: "describe" },
  "DescribeConfigs on topic t": { ...topic, operation: "describeConfigs" },
}

for (const [name, acl] of Object.entries(permissions))
  for (const isOld of [false, true])
    test(`without ${name}, no command reports a state${isOld ? " of a broker before Kafka 4.1" : ""}`, () =>
      inAdminWorld(
        async (t, root) => {
          const { env } = t.clients
          await root.setUser({ name: sasl.username, password: sasl.password })
          await root.createAcls(
            Object.values(permissions).map((each) =>
              each.resourceType === "topic" ? { ...each, resourceName: "*" } : each,
            ),
          )
          const client = new ClientCore(env, { bootstrap: `${t.node.address}:9094`, sasl })
          const session = { admin: client.admin(), env, say: () => {} }
          if (isOld)
            Object.assign(session.admin, {
              listConfigResources: () => Promise.reject(new BrokerError(Errors.UNSUPPORTED_VERSION, "the list")),
            })
          assert.equal((await health(session)).exitCode, 0)
          await root.createAcls([{ ...acl, permission: "deny" }])
          for (const command of [health, brokers, balance, drain, removeBroker])
            await assert.rejects(command(session, flags, 1), { message: new RegExp(`lacks ${name},`) })
          await readState(session.admin, { acceptHidden: true })
          await client.close()
        },
        { settings },
      ))

test("ACLs neither hide a hanging transaction nor make a running one appear to hang", () =>
  inAdminWorld(
    async (t, root, core) => {
      await root.setUser({ name: sasl.username, password: sasl.password })
      await root.createAcls([{ ...cluster, operation: "all" }])
      const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9094`, sasl })
      const steps: [RegExp, NewAcl][] = [
        [/Describe on all topics/, { ...topic, resourceName: "*", operation: "describe" }],
        [/Read on topic/, { ...topic, resourceName: "*", operation: "read" }],
        [
          /all transactional ids/,
          { ...topic, resourceType: "transactionalId", resourceName: "*", operation: "describe" },
        ],
      ]
      await core.producer({ transactionalId: "running" }).transaction(async (transaction) => {
        await transaction.send({ topic: "t", value: "v" })
        for (const [missing, acl] of steps) {
          await assert.rejects(findAllHanging(client.admin()), missing)
          await root.createAcls([acl])
        }
        assert.deepEqual(await findAllHanging(client.admin()), [])
      })
      await client.close()
    },
    { settings },
  ))
