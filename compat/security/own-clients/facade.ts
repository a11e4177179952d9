/** Runs the same logins and ACL calls with kafkajs and with `ottla/compat/kafkajs`, and compares the results. */
import assert from "node:assert/strict"
import { createRequire } from "node:module"
import { join } from "node:path"
import { setTimeout } from "node:timers/promises"
import * as facade from "../../../src/client/kafkajs/index.js"
import { npmPackages } from "../../work.js"
import { root, type SecuredKafka, unsignedToken } from "./secured-kafka.js"

const customPlain: facade.Mechanism = {
  mechanism: "plain",
  authenticationProvider: ({ saslAuthenticate }) => ({
    async authenticate() {
      const text = `\0${root.username}\0${root.password}`
      const request = { encode: () => Buffer.from([0, 0, 0, text.length, ...Buffer.from(text)]) }
      const response = { decode: (raw: Buffer) => raw, parse: (raw: Buffer) => raw.toString("hex") }
      assert.equal(await saslAuthenticate({ request, response }), "00000000")
    },
  }),
}

const resource = { resourceType: 2, resourceName: "facade", resourcePatternType: 4 }
const acl: facade.AclEntry = { ...resource, principal: "User:bob", host: "*", operation: 3, permissionType: 3 }
const filter: facade.AclFilter = { ...resource, resourcePatternType: 1, operation: 1, permissionType: 1 }
/** Kafka's broker applies a change after the controller has responded. */
const attemptsMax = 100

async function resultsOf({ Kafka }: typeof facade, { addresses, ca, certificate }: SecuredKafka): Promise<unknown[]> {
  const results: unknown[] = []
  const run = async (
    config: Partial<facade.KafkaConfig>,
    use = async (_: facade.Admin): Promise<unknown> => "connected",
  ) => {
    const common = {
      brokers: [addresses.SASL_SSL],
      ssl: { ca: [ca] },
      logLevel: 0,
      connectionTimeout: 10_000,
      retry: { retries: 0 },
    }
    // kafkajs changes the object `sasl`.
    const admin = new Kafka({ ...common, ...config, sasl: config.sasl && { ...config.sasl } }).admin()
    results.push(
      await admin
        .connect()
        .then(() => use(admin))
        .catch(({ name, type, retriable }) => ({ name, type, retriable })),
    )
    await admin.disconnect()
  }
  const sasl = { mechanism: "scram-sha-256", ...root } as const
  for (const mechanism of ["plain", "scram-sha-256", "scram-sha-512"] as const)
    await run({ sasl: { mechanism, ...root } as facade.SASLOptions })
  await run({ sasl: { mechanism: "oauthbearer", oauthBearerProvider: async () => ({ value: unsignedToken() }) } })
  await run({ sasl: customPlain })
  await run({ brokers: [addresses.SSL], ssl: { ca, cert: [certificate.cert], key: [{ pem: certificate.key }] } })
  assert.deepEqual(new Set(results), new Set(["connected"]))
  await run({ sasl: { ...sasl, password: "wrong" } })
  await run({ sasl: { ...sasl, password: undefined as never } })
  await run({ sasl, ssl: true })
  await run({ sasl: { mechanism: "aws", authorizationIdentity: "a", accessKeyId: "b", secretAccessKey: "c" } })
  await run({ sasl, ssl: false, brokers: [addresses.PLAINTEXT] })
  await run({ sasl }, (admin) => admin.createAcls({ acl: [acl] }))
  await run({ sasl }, async (admin) => {
    for (let attempt = 0; attempt < attemptsMax && (await admin.describeAcls(filter)).resources.length === 0; attempt++)
      await setTimeout(20)
    return admin.describeAcls(filter)
  })
  await run({ sasl }, (admin) => admin.deleteAcls({ filters: [filter] }))
  await run({ sasl }, (admin) => admin.createAcls({ acl: [] }))
  await run({ sasl }, (admin) => admin.describeAcls({ ...filter, operation: 99 as never }))
  const alice = { sasl: { ...sasl, username: "alice", password: "pä,=ß" } }
  await run(alice, (admin) => admin.createAcls({ acl: [acl] }))
  await run(alice, (admin) => admin.describeAcls(filter))
  await run(alice, (admin) => admin.deleteAcls({ filters: [filter] }))
  await run(alice, (admin) => admin.fetchTopicOffsets("logins"))
  return results
}

/** Needs the user that `checkClient` has created. */
export async function checkFacade(kafka: SecuredKafka): Promise<string> {
  const directory = await npmPackages("npm", ["kafkajs@2.2.4", "@platformatic/kafka@2.20.0"])
  const expected = await resultsOf(createRequire(join(directory, "package.json"))("kafkajs"), kafka)
  assert.deepEqual(await resultsOf(facade, kafka), expected)
  return `${expected.length} results as kafkajs`
}
