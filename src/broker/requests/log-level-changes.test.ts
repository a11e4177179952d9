import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../client/core.js"
import { Errors } from "../../core/protocol/errors.js"
import type { RequestInputOf } from "../../core/protocol/message.js"
import { createAcls } from "../../core/protocol/messages/create-acls.js"
import { describeConfigs } from "../../core/protocol/messages/describe-configs.js"
import { incrementalAlterConfigs } from "../../core/protocol/messages/incremental-alter-configs.js"
import { Operation, PatternType, Permission, ResourceType } from "../../core/security/acl.js"
import {
  type ClusterWorld,
  clientPort,
  controllerPort,
  inClusterWorld,
} from "../../programs/node/fixtures/cluster-world.js"
import { auditLines, connectAs, inSecuredWorld, plain } from "../../programs/node/fixtures/secured-world.js"

type Resource = RequestInputOf<typeof incrementalAlterConfigs>["resources"][number]

const logger = (id: number | string, value: string | null, name = "root", configOperation = 0): Resource => ({
  resourceType: 8,
  resourceName: String(id),
  configs: [{ name, configOperation, value }],
})

const broker = 4
const portOf = (id: number): { port: number } => ({ port: id === broker ? clientPort : controllerPort })

const withSeparateControllers = (story: (t: ClusterWorld) => Promise<void>): Promise<void> =>
  inClusterWorld([1, 2, 3, broker], async (t) => {
    const quorum = { "controller.quorum.voters": t.voters([1, 2, 3]), "controller.listener.names": "CONTROLLER" }
    await Promise.all([
      t.startAll({ ...quorum, "process.roles": "controller" }, [1, 2, 3]),
      t.start(broker, { ...quorum, "process.roles": "broker" }),
    ])
    await story(t)
  })

async function alter(t: ClusterWorld, id: number, resources: Resource[], validateOnly = false): Promise<number[]> {
  const { responses } = await t.ask(id, incrementalAlterConfigs, { resources, validateOnly }, portOf(id))
  return responses.map(({ errorCode }) => errorCode)
}

async function loggersOf(t: ClusterWorld, id: number): Promise<string> {
  const resources = [{ resourceType: 8, resourceName: String(id), configurationKeys: null }]
  const { results } = await t.ask(id, describeConfigs, { resources, includeSynonyms: true }, portOf(id))
  return results[0]!.configs.map(({ name, value, configSource }) => `${name}=${value} from ${configSource}`).join()
}

test("each node changes its own log level, also without an active controller", () =>
  withSeparateControllers(async (t) => {
    const levels = ["TRACE", "WARN", "FATAL", "ERROR"]
    for (const [at, level] of levels.entries()) assert.deepEqual(await alter(t, at + 1, [logger(at + 1, level)]), [0])
    for (const [at, level] of levels.entries()) assert.equal(await loggersOf(t, at + 1), `root=${level} from 6`)
    for (const id of [1, 2]) t.crash(id)
    for (const id of [3, broker]) {
      assert.deepEqual(await alter(t, id, [logger(id, "INFO")]), [Errors.NONE])
      assert.equal(await loggersOf(t, id), "root=INFO from 6")
    }
  }))

test("an admin client with the address of a controller changes its log level", () =>
  withSeparateControllers(async (t) => {
    const client = new ClientCore(t.clients.env, { bootstrap: t.controllerServer(2) })
    const resource = { type: "broker-logger", name: "2" } as const
    await client.admin().incrementalAlterConfigs([{ ...resource, changes: [{ name: "root", value: "WARN" }] }])
    const [described] = await client.admin().describeConfigs([resource])
    assert.equal(described!.error ?? described!.configs[0]!.value, "WARN")
    await client.close()
  }))

test("a refused or only validated change leaves the log level, and other changes of the request are done", () =>
  withSeparateControllers(async (t) => {
    const { NONE, INVALID_CONFIG, INVALID_REQUEST } = Errors
    for (const id of [1, broker]) {
      await alter(t, id, [logger(id, "WARN")])
      const debug = logger(id, "DEBUG")
      const refused: [Resource, number][] = [
        [logger(id, "debug"), INVALID_CONFIG],
        [logger(id, "DEBUG", "kafka.server"), INVALID_CONFIG],
        [{ ...debug, configs: [...debug.configs, ...logger(id, "DEBUG", "other").configs] }, INVALID_CONFIG],
        [{ ...debug, configs: [...debug.configs, ...debug.configs] }, INVALID_REQUEST],
        [logger(id, null), INVALID_REQUEST],
        ...[1, 2, 3, 9].map((operation): [Resource, number] => [
          logger(id, "INFO", "root", operation),
          INVALID_REQUEST,
        ]),
        ...[2, "", "x"].map((name): [Resource, number] => [logger(name, "DEBUG"), INVALID_REQUEST]),
      ]
      for (const [resource, errorCode] of refused)
        assert.deepEqual(await alter(t, id, [resource]), [errorCode], JSON.stringify(resource))
      assert.deepEqual(await alter(t, id, [debug, debug]), [INVALID_REQUEST, INVALID_REQUEST])
      assert.deepEqual(await alter(t, id, [debug], true), [NONE])
      assert.equal(await loggersOf(t, id), "root=WARN from 6")
    }
    const other = (value: string): Resource => ({ ...logger("", value, "log.retention.ms"), resourceType: 4 })
    assert.deepEqual(await alter(t, broker, [logger(broker, "LOUD"), other("1000000")]), [INVALID_CONFIG, NONE])
    assert.deepEqual(await alter(t, broker, [other("long"), logger(broker, "INFO")]), [INVALID_REQUEST, NONE])
  }))

test("a change of a broker's log level needs AlterConfigs on the cluster, and is in the audit log", () =>
  inSecuredWorld(
    async (t) => {
      const bob = await connectAs(t, plain("bob"))
      const change = async (): Promise<number> =>
        (await bob.send(incrementalAlterConfigs, 1, { resources: [logger(1, "ERROR")], validateOnly: false }))
          .responses[0]!.errorCode
      assert.equal(await change(), Errors.CLUSTER_AUTHORIZATION_FAILED)
      assert.notEqual(t.node.env.log.level, "ERROR")
      const acl = {
        principal: "User:bob",
        host: "*",
        resourceType: ResourceType.cluster,
        resourceName: "kafka-cluster",
        resourcePatternType: PatternType.literal,
        operation: Operation.alterConfigs,
        permissionType: Permission.allow,
      }
      await t.client.send(createAcls, 3, { creations: [acl] })
      assert.equal(await change(), Errors.NONE)
      assert.equal(t.node.env.log.level, "ERROR")
      const lines = (await auditLines(t, "changes")).filter(({ resourceType }) => resourceType === "brokerLogger")
      assert.deepEqual(
        lines.map(({ principal, settings }) => [principal, settings]),
        [["User:bob", [{ name: "root", operation: "set", value: "ERROR" }]]],
      )
    },
    { "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer" },
  ))
