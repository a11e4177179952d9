import assert from "node:assert/strict"
import { generateKeyPairSync, sign } from "node:crypto"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { after, type TestContext, test } from "node:test"
import { isLong } from "../../../verify/harness/series.js"
import { readyLine, startOttla } from "../../../verify/harness/broker-process.js"
import { hangMs } from "../../../verify/harness/until.js"
import { createAuthority, issueCertificate } from "../../core/security/tls/issue-certificates.js"
import { runOttla, runProgram } from "./fixtures/command.js"
import { freePort } from "../../../verify/harness/free-port.js"

const directory = mkdtempSync(join(tmpdir(), "ottla-https-"))
after(() => rmSync(directory, { recursive: true, force: true }))
const file = (name: string, text: string): string => {
  writeFileSync(join(directory, name), text)
  return join(directory, name)
}

const subject = { name: "node", hosts: ["127.0.0.1"], nowMs: Date.now(), days: 1 }
const authority = await createAuthority({ ...subject, name: "ca" })
const { key, cert } = await issueCertificate(authority, subject)
const ca = file("ca.pem", authority.cert)
const provider = generateKeyPairSync("rsa", { modulusLength: 2048 })

function bearer(sub: string, lifeSeconds: number): string[] {
  const iat = Math.floor(Date.now() / 1000)
  const text = [{ alg: "RS256" }, { sub, iat, exp: iat + lifeSeconds }]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".")
  return ["--oauth2-bearer", `${text}.${sign("sha256", Buffer.from(text), provider.privateKey).toString("base64url")}`]
}

const node = (name: string, ...settings: string[]): string[] => [
  ...["server", "start"],
  ...[
    `log.dirs=${directory}/${name}`,
    "listeners=SASL_SSL://127.0.0.1:0",
    "inter.broker.listener.name=SASL_SSL",
    "ottla.http.listeners=https://127.0.0.1:0",
    `ssl.keystore.location=${file("node.pem", key + cert)}`,
    "sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER",
    `sasl.oauthbearer.jwks.endpoint.url=file://${file("keys.json", JSON.stringify({ keys: [provider.publicKey.export({ format: "jwk" })] }))}`,
    "ottla.initial.users=SCRAM-SHA-512=[name=admin,password=secret]",
    "super.users=User:admin",
    "offsets.topic.num.partitions=1",
    "offsets.topic.replication.factor=1",
    ...settings,
  ].flatMap((each) => ["--set", each]),
]

async function start(t: TestContext, args: string[]) {
  const server = startOttla(args)
  t.after(() => server.kill())
  const [line] = await server.printed(readyLine)
  return { url: /https?:[^,]+/.exec(line)![0], broker: /[\d.]+:\d+/.exec(line)![0], server }
}

/** Returns the body and the status, or the error. */
async function curl(...args: string[]): Promise<string> {
  const { out, err } = await runProgram("curl", [
    "-sS",
    "--noproxy",
    "*",
    "--cacert",
    ca,
    "-w",
    " %{http_code}",
    ...args,
  ])
  return out + err
}
const json = (body: object) => ["-H", "content-type: application/json", "-d", JSON.stringify(body)]
const admin = ["--user", "admin:secret"]

async function checkLogins(url: string): Promise<void> {
  const store = (...login: string[]) => curl(`${url}/topics/t/messages`, ...json({ valueText: "v" }), ...login)
  assert.match(await store(...admin), /"offset".* 200$/)
  assert.match(await store(...bearer("admin", 600)), / 200$/)
  assert.match(await store(...bearer("other", 600)), / 403$/)
  const forged = ["--oauth2-bearer", `${bearer("admin", 600)[1]!.slice(0, -8)}AAAAAAAA`]
  for (const login of [[], ["--user", "admin:wrong"], bearer("admin", -1), forged])
    assert.match(await store(...login), / 401$/)
  assert.match(await curl(`${url}/readyz`), / 200$/)
  assert.match(await curl(url.replace("https", "http")), /this port uses TLS.* 400$/)
}

test("a single node and a separate gateway accept passwords and tokens over TLS", async (t) => {
  const { url, broker } = await start(t, node("single"))
  await checkLogins(url)
  const properties = `security.protocol=SASL_SSL\nssl.truststore.location=${ca}\nsasl.mechanism=SCRAM-SHA-512\nsasl.username=admin\nsasl.password=secret\n`
  const gateway = [
    "gateway",
    "-b",
    broker,
    "--listen",
    "127.0.0.1:0",
    "--command-config",
    file("client.properties", properties),
  ]
  await checkLogins(
    (await start(t, [...gateway, "--tls-cert", file("cert.pem", cert), "--tls-key", file("key.pem", key)])).url,
  )
  assert.match(await curl(`${(await start(t, [...gateway, "--shared-login"])).url}/topics/t`), / 200$/)
})

test("ottla query reaches a server with TLS and a login, and checks its certificate", async (t) => {
  const { url, broker } = await start(t, node("query"))
  const query = (...trust: string[]) => {
    const login = ["sasl.mechanism=SCRAM-SHA-512", "sasl.username=admin", "sasl.password=secret"]
    const properties = file("query.properties", ["security.protocol=SASL_SSL", ...login, ...trust].join("\n"))
    const flags = ["-b", broker, "--server", url, "--command-config", properties]
    return runOttla(["query", ...flags, "SHOW PROPERTIES"])
  }
  const { code, out, err } = await query(`ssl.truststore.location=${ca}`)
  assert.deepEqual([code, out.includes("ottla.cluster.id")], [0, true], err)
  assert.match((await query()).err, /certificate.*Give its CA/)
})

if (isLong)
  test("with two brokers, a consumer continues after the renewal of its token and of the certificate", {
    timeout: hangMs,
  }, async (t) => {
    const controller = `127.0.0.1:${await freePort()}`
    const settings = node(
      "two",
      `listeners=SASL_SSL://127.0.0.1:0,SSL://127.0.0.1:0,CONTROLLER://${controller}`,
      "listener.security.protocol.map=SASL_SSL:SASL_SSL,SSL:SSL,CONTROLLER:SSL",
      "controller.listener.names=CONTROLLER",
      `controller.quorum.voters=1@${controller}`,
      "inter.broker.listener.name=SSL",
      "ssl.client.auth=required",
      `ssl.truststore.location=${ca}`,
      `listener.name.http.ssl.keystore.location=${file("http.pem", key + cert)}`,
      "num.partitions=2",
    )
    const { url, server } = await start(t, [...settings, "--brokers", "2"])
    await checkLogins(url)
    assert.match(await curl(`${url}/metrics`, ...admin), /node="1001",topic="t"/)
    assert.doesNotMatch(await curl(`${url}/metrics`, ...bearer("other", 600)), /topic=|directory=/)
    assert.match(await curl(url, "--tls-max", "1.2", "--ciphers", "ECDHE-ECDSA-AES128-SHA"), /handshake failure/)
    assert.match(
      await curl(`${url}/consumers/g/subscribe`, ...json({ topics: ["t"] }), ...bearer("admin", 600)),
      / 200$/,
    )
    const next = await createAuthority({ ...subject, name: "next" })
    const renewed = await issueCertificate(next, subject)
    file("http.pem", renewed.key + renewed.cert)
    await server.printed(/the new TLS files or settings are in use/)
    assert.match(
      await curl(
        `${url}/consumers/g/poll?timeout_ms=20000`,
        "--cacert",
        file("next.pem", next.cert),
        ...bearer("admin", 900),
      ),
      /"offset":0.* 200$/,
    )
  })

if (isLong)
  test("a stream ends when its token expires, and a consumer continues with the next token", async (t) => {
    const { url } = await start(t, node("expiry"))
    const store = () => curl(`${url}/topics/t/messages`, ...json({ valueText: "v" }), ...admin)
    const poll = (login: string[]) => curl(`${url}/consumers/g/poll?timeout_ms=20000`, ...login)
    await store()
    // The coordinator starts before the short life of the token begins.
    await curl(`${url}/groups/g`, ...admin)
    await curl(`${url}/consumers/g/subscribe`, ...json({ topics: ["t"], hold: false }), ...bearer("admin", 4))
    assert.match(await poll(bearer("admin", 4)), /"offset":0/)
    assert.match(
      await curl(`${url}/topics/t/stream`, "--max-time", "15", ...bearer("admin", 4)),
      /event: error\n.*"status":401/,
    )
    await store()
    assert.match(await poll(bearer("admin", 600)), /"offset":1/)
  })

test("an address for other machines needs TLS and an identity of the node", async () => {
  const refusal = async (...settings: string[]) =>
    (await runProgram(process.execPath, ["dist/ottla.js", ...node("refused", ...settings)])).err
  assert.match(await refusal("ottla.http.listeners=https://0.0.0.0:0"), /this node has no identity/)
  const login = [
    "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512",
    'sasl.jaas.config=ScramLoginModule required username="admin" password="secret";',
  ]
  assert.match(await refusal("ottla.http.listeners=http://0.0.0.0:0", ...login), /passwords would not be encrypted/)
})
