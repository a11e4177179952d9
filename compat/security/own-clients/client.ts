/** Uses `ottla/client` with a secured Apache Kafka: logins, refusals, new sessions and missing ACLs. */
import assert from "node:assert/strict"
import { subscribe, unsubscribe } from "node:diagnostics_channel"
import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { failedPermissionCases, permissionCaseCount } from "../../../src/client/fixtures/permission-cases.js"
import { Client, type ClientOptions, type RequestEvent, type SaslOptions } from "../../../src/client/index.js"
import { root, type SecuredKafka, sessionMs, unsignedToken } from "./secured-kafka.js"

const scram = { mechanism: "scram-sha-512", ...root } as const
const record = { topic: "logins", value: "v" }

async function withClient<T>(options: ClientOptions, use: (client: Client) => Promise<T>): Promise<T> {
  const client = new Client({ ...options, logger: {} })
  return use(client).finally(() => client.close())
}

export async function checkClient(kafka: SecuredKafka): Promise<string> {
  const { addresses, ca, certificate, file } = kafka
  const login = (sasl?: SaslOptions): ClientOptions => ({ bootstrap: addresses.SASL_SSL, tls: { ca }, sasl })
  const token = await withClient(login(scram), async (client) => {
    const created = await client.admin().createDelegationToken()
    await client.admin().setUser({ name: "alice", password: "pä,=ß" })
    const alice = () => new Client({ ...login({ ...scram, username: "alice", password: "pä,=ß" }), logger: {} })
    assert.deepEqual(await failedPermissionCases(client, "User:alice", alice), [])
    return created
  })
  const provider = createServer((_, response) => response.end(JSON.stringify({ access_token: unsignedToken() })))
  await once(provider.listen(0, "127.0.0.1").unref(), "listening")
  const tokenEndpoint = `http://127.0.0.1:${(provider.address() as AddressInfo).port}/token`
  const accepted: ClientOptions[] = [
    { bootstrap: addresses.SSL, tls: { ca, ...certificate } },
    { ...login(scram), tls: { rejectUnauthorized: false, maxVersion: "TLSv1.2" } },
    { ...login(scram), tls: { ca, servername: "other", checkServerIdentity: () => undefined } },
    login({ mechanism: "plain", ...root }),
    login({ mechanism: "scram-sha-256", ...root }),
    login({ ...scram, username: token.tokenId, password: token.hmac, isDelegationToken: true }),
    login({ mechanism: "oauthbearer", token: async () => unsignedToken(), extensions: { pool: "a" } }),
    login({ mechanism: "oauthbearer", tokenFile: file("token", `${unsignedToken()}\n`) }),
    login({ mechanism: "oauthbearer", tokenEndpoint, clientId: "app", clientSecret: "secret" }),
  ]
  for (const options of accepted) await withClient(options, (client) => client.producer().send(record))
  provider.close()
  const refused: [ClientOptions, RegExp][] = [
    [login({ ...scram, password: "wrong" }), /^Auth.*invalid credentials/],
    [login({ mechanism: "plain", ...root, password: "wrong" }), /^Auth.*Invalid username or password/],
    [login({ mechanism: "oauthbearer", token: unsignedToken(-600) }), /^Auth.*invalid_token/],
    [login({ mechanism: "OTHER", begin: () => ({ next: () => undefined }) }), /^Auth.*it offers .*SCRAM-SHA-256/],
    [login(), /^Auth.*requires a SASL login/],
    [{ ...login(scram), tls: false }, /^Auth.*requires TLS/],
    [{ ...login(scram), tls: true }, /^Auth.*(trust|authority)/],
    [{ ...login(scram), tls: { ca, servername: "other" } }, /^Auth.*other/],
    [{ ...login(scram), tls: { ca, checkServerIdentity: () => new Error("not pinned") } }, /^Auth.*not pinned/],
    [{ bootstrap: addresses.SSL, tls: { ca } }, /^Auth.*certificate/],
    [{ bootstrap: addresses.PLAINTEXT, sasl: scram }, /^Auth.*does not use SASL/],
    [{ bootstrap: addresses.PLAINTEXT, tls: { ca } }, /does not use TLS/],
  ]
  for (const [options, cause] of refused)
    await assert.rejects(
      withClient(options, (client) => client.admin().listTopics()),
      cause,
    )
  const requests = await checkSessions(kafka)
  return `${accepted.length} logins, ${refused.length} refusals, ${permissionCaseCount} sets of ACLs, ${requests} requests in 3 sessions`
}

/** Returns the number of requests, none of which may fail. */
function checkSessions({ addresses }: SecuredKafka): Promise<number> {
  return withClient({ bootstrap: addresses.BRIEF, sasl: scram }, async (client) => {
    const errors: (Error | undefined)[] = []
    const listener = (event: unknown) => void errors.push((event as RequestEvent).error)
    subscribe("ottla:client:request", listener)
    const producer = client.producer()
    for (const endMs = Date.now() + 2.2 * sessionMs; Date.now() < endMs;) await producer.send(record)
    unsubscribe("ottla:client:request", listener)
    assert.deepEqual(errors.filter(Boolean), [])
    return errors.length
  })
}
