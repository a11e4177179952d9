/**
 * The check `security-data-directory`: ACLs, SCRAM users, delegation tokens and quotas stay in effect when Apache Kafka
 * continues with the data directory of Ottla, and the reverse. Each broker ends with SIGKILL.
 */
import assert from "node:assert/strict"
import { pbkdf2Sync } from "node:crypto"
import { join } from "node:path"
import { aclOf, everyAcl } from "../../src/broker/requests/access/fixtures/acl-text.js"
import { errorCodesIn } from "../../src/broker/requests/access/fixtures/sample-requests.js"
import { produceRequest } from "../../src/programs/node/fixtures/broker-world.js"
import { Errors } from "../../src/core/protocol/errors.js"
import { alterClientQuotas } from "../../src/core/protocol/messages/alter-client-quotas.js"
import { alterUserScramCredentials } from "../../src/core/protocol/messages/alter-user-scram-credentials.js"
import { createAcls } from "../../src/core/protocol/messages/create-acls.js"
import { createDelegationToken } from "../../src/core/protocol/messages/create-delegation-token.js"
import { createTopics } from "../../src/core/protocol/messages/create-topics.js"
import { deleteAcls } from "../../src/core/protocol/messages/delete-acls.js"
import { produce } from "../../src/core/protocol/messages/produce.js"
import type { PasswordOptions } from "../../src/core/security/sasl/logins.js"
import type { Check } from "../check.js"
import { kafkaVersion } from "../kafka.js"
import { replayJournalOf } from "../killed-directory.js"
import { temporaryDirectory } from "../work.js"
import { AclBroker, settled } from "./acl-broker.js"

const mechanism = "scram-sha-256"
const password = "secret"
const bytesPerSecond = 1000

interface Written {
  readonly user: string
  readonly logins: readonly PasswordOptions[]
}

async function write(broker: AclBroker, user: string): Promise<Written> {
  const admin = await broker.connect("admin")
  const topics = [{ name: `${user}-open`, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }]
  await settled(() => admin.request(createTopics, 7, { topics, timeoutMs: 10_000 }))
  const creations = [
    `allow write topic ${user}-*`,
    `deny all topic ${user}-closed 127.0.0.1`,
    "allow write topic revoked",
  ].map((text) => aclOf(user, text))
  await settled(() => admin.request(createAcls, 3, { creations }))
  await settled(() => admin.request(deleteAcls, 3, { filters: [{ ...everyAcl, resourceNameFilter: "revoked" }] }))
  const salt = Buffer.from(user)
  const upsertions = [
    {
      name: user,
      mechanism: 1,
      iterations: 4096,
      salt,
      saltedPassword: pbkdf2Sync(password, salt, 4096, 32, "sha256"),
    },
  ]
  await settled(() => admin.request(alterUserScramCredentials, 0, { deletions: [], upsertions }))
  const entries = [
    {
      entity: [{ entityType: "user", entityName: user }],
      ops: [{ key: "producer_byte_rate", value: bytesPerSecond, remove: false }],
    },
  ]
  await settled(() => admin.request(alterClientQuotas, 1, { entries, validateOnly: false }))
  const { tokenId, hmac } = await settled(() =>
    admin.request(createDelegationToken, 3, {
      ownerPrincipalType: "User",
      ownerPrincipalName: user,
      renewers: [],
      maxLifetimeMs: -1,
    }),
  )
  return {
    user,
    logins: [
      { mechanism, username: user, password },
      { mechanism, username: tokenId, password: hmac.toString("base64"), isDelegationToken: true },
    ],
  }
}

async function verify(broker: AclBroker, { user, logins }: Written): Promise<void> {
  for (const login of logins) {
    await assert.rejects(broker.connect({ ...login, password: "wrong" }), /refused/)
    const client = await broker.connect(login)
    const send = (topic: string) => client.request(produce, 12, produceRequest("x", { topic }))
    for (const topic of [`${user}-closed`, "revoked"])
      assert.deepEqual(errorCodesIn(await send(topic)), [Errors.TOPIC_AUTHORIZATION_FAILED], topic)
    await settled(() => send(`${user}-open`))
  }
  const client = await broker.connect(logins[0]!)
  const { throttleTimeMs } = await client.request(
    produce,
    12,
    produceRequest("x".repeat(100 * bytesPerSecond), { topic: `${user}-open` }),
  )
  assert.ok(throttleTimeMs > 0, `the quota of ${user} has no effect`)
}

export const securityDataDirectory: Check = {
  name: "security-data-directory",
  about: `Apache Kafka ${kafkaVersion}: ACLs, users, tokens and quotas in the same data directory`,
  needsBroker: false,
  async run() {
    const directory = join(temporaryDirectory("security-data"), "data")
    const written: Written[] = []
    for (const product of ["ottla", "kafka", "ottla"] as const) {
      // A new process of Kafka can register only when the session of the killed one has ended.
      const broker = await AclBroker.start(product, directory, [], {
        "broker.session.timeout.ms": "3000",
        "broker.heartbeat.interval.ms": "500",
      })
      try {
        for (const each of written) await verify(broker, each)
        if (written.length < 2) written.push(await write(broker, `user-of-${product}`))
      } finally {
        await broker.kill()
        await replayJournalOf(directory)
      }
    }
    return "Ottla to Kafka to Ottla"
  },
}
