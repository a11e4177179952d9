import assert from "node:assert/strict"
import { test } from "node:test"
import { ConnectionClosed } from "../../../core/net/wire-client.js"
import { inBrokerWorld } from "../../../programs/node/fixtures/broker-world.js"
import { standardAuthorizer } from "../../../core/config/security.js"
import { errorByCode } from "../../../core/protocol/errors.js"
import { describeLogDirs } from "../../../core/protocol/messages/describe-log-dirs.js"
import { findCoordinator } from "../../../core/protocol/messages/find-coordinator.js"
import { initProducerId } from "../../../core/protocol/messages/init-producer-id.js"
import { introduceNode } from "../../../core/protocol/messages/introduce-node.js"
import { offsetCommit } from "../../../core/protocol/messages/offset-commit.js"
import { brokerHandlers, controllerHandlers, offeredApis } from "../api/index.js"
import { errorCodesIn, sampleRequest, sampleRequests, versionsOf } from "./fixtures/sample-requests.js"
import { brokerRules, controllerRules } from "./request-rules.js"

test("every handler has a rule", () => {
  const missing = [
    ...brokerHandlers().filter(({ api }) => !brokerRules.has(api)),
    ...controllerHandlers().filter(({ api }) => !controllerRules.has(api)),
  ]
  assert.deepEqual(
    missing.map(({ api }) => api.name),
    [],
  )
})

/** Without a name in the request, they respond with what the sender may see. */
const listing =
  /^(ApiVersions|Metadata|ListGroups|ListTransactions|DescribeTopicPartitions|DescribeCluster|DescribeLoad)$/
const refusal = /AUTHORIZATION_FAILED|ILLEGAL_SASL_STATE|DELEGATION_TOKEN_REQUEST_NOT_ALLOWED/

test("no API in any version serves a principal without ACLs or tells it a name", () =>
  inBrokerWorld(
    async (t) => {
      const { address } = t.node
      const settings = {
        listeners: `PLAINTEXT://${address}:9092,CONTROLLER://${address}:9093`,
        "controller.quorum.voters": `1@${address}:9093`,
        "delegation.token.secret.key": "key",
      }
      await t.start(settings)
      const resources = {
        topic: "hidden-t",
        topicId: await t.createTopic("hidden-t"),
        group: "hidden-g",
        transactionalId: "hidden-x",
      }
      for (const keyType of [0, 1])
        await t.client.send(findCoordinator, 3, sampleRequest(findCoordinator, 3, resources, { keyType }))
      await t.passTime(1000)
      const values = { memberId: "", generationIdOrMemberEpoch: -1, transactionTimeoutMs: 1000 }
      for (const api of [offsetCommit, initProducerId])
        assert.deepEqual(errorCodesIn(await t.client.send(api, 2, sampleRequest(api, 2, resources, values))), [0])
      await t.restart({ ...settings, "authorizer.class.name": standardAuthorizer })
      await t.passTime(1000)
      const listeners = [
        ["broker", 9092, offeredApis()],
        ["controller", 9093, controllerHandlers().map(({ api }) => api)],
      ] as const
      const served = new Set<string>()
      for (const [listener, port, apis] of listeners)
        for (const api of apis)
          for (const version of versionsOf(api))
            for (const request of sampleRequests(api, version, resources, listener)) {
              const client = await t.connect(port)
              const response = await client
                .send(api, version, request)
                .catch((error) => assert.ok(error instanceof ConnectionClosed, error))
              client.close()
              const [asks, tells] = [request, response ?? {}].map((each) => JSON.stringify(each).includes("hidden"))
              const isRefused = errorCodesIn(response).some((code) => refusal.test(errorByCode(code)?.name ?? ""))
              // These have no field for the error.
              const isEmpty = api === introduceNode ? response === undefined : api === describeLogDirs && !tells
              if ((tells && !asks) || !(isRefused || isEmpty || (listing.test(api.name) && !asks)))
                served.add(`${api.name} at the ${listener}: ${JSON.stringify(response)}`)
            }
      assert.deepEqual([...served], [])
      assert.deepEqual(
        t.world.logLines.filter(({ level }) => level === "error"),
        [],
      )
    },
    { notStarted: true },
  ))
