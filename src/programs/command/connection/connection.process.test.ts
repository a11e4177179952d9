import assert from "node:assert/strict"
import { existsSync, statSync, writeFileSync } from "node:fs"
import { join, relative } from "node:path"
import { after, before, test } from "node:test"
import { startOttla } from "../../../../verify/harness/broker-process.js"
import { createAuthority, issueCertificate } from "../../../core/security/tls/issue-certificates.js"
import { RunningBroker, runOttla } from "../../cli/fixtures/command.js"
import { freePort } from "../../../../verify/harness/free-port.js"
import { jsonKeys } from "../../cli/json-schema.js"

// These tests have their own folder of profiles.
delete process.env.OTTLA_PROFILE

const broker = new RunningBroker()
let secured = ""

function file(name: string, text: string | Buffer): string {
  writeFileSync(join(broker.directory, name), text)
  return join(broker.directory, name)
}

const ottla = (line: string, input = "", env = {}) =>
  runOttla(line.split(" "), {
    input,
    env: { XDG_CONFIG_HOME: broker.directory, ...env },
  })

async function output(line: string, input = ""): Promise<string> {
  const { code, out, err } = await ottla(line, input)
  assert.equal(code, 0, err)
  return out
}

async function firstRow(command: keyof typeof jsonKeys, rest = ""): Promise<Record<string, string>> {
  const [row] = JSON.parse(await output(`${command} -o json ${rest}`.trim()))
  assert.deepEqual(Object.keys(row), jsonKeys[command])
  return row
}

/** With librdkafka's names and a relative path, as Windows saves it. */
function config(login: string): string {
  const ca = relative(".", join(broker.directory, "ca.pem"))
  const text = `\ufeffbootstrap.servers=${secured}\nsecurity.protocol=sasl_ssl \nssl.ca.location=${ca}\nsasl.mechanisms=SCRAM-SHA-512\n${login}`
  return `--command-config ${file("client.properties", Buffer.from(text.replaceAll("\n", "\r\n")))}`
}
const as = (user: string, password: string): string => config(`sasl.username=${user}\nsasl.password=${password}`)

before(async () => {
  const validity = { nowMs: Date.now(), days: 90 }
  const authority = await createAuthority({ name: "ca", ...validity })
  const { cert, key } = await issueCertificate(authority, { name: "broker", hosts: ["127.0.0.1"], ...validity })
  file("ca.pem", authority.cert)
  secured = `127.0.0.1:${await freePort()}`
  const server = file("server.properties", `log.dirs=${broker.directory}/data`)
  await output(`kafka storage format -c ${server} -t ${"B".repeat(21)}A -S SCRAM-SHA-512=[name=root,password=canary]`)
  await broker.start(
    `listeners=PLAINTEXT://127.0.0.1:0,SASL_SSL://${secured}`,
    `ssl.keystore.location=${file("broker.pem", key + cert)}`,
    "sasl.enabled.mechanisms=SCRAM-SHA-512",
    "super.users=User:root",
    "delegation.token.secret.key=key",
  )
  await output(`profile set main ${as("root", "canary")}`)
  await output("profile use main")
})
after(() => broker.stop())

test("a profile is private, and the default one is not used for other addresses", async () => {
  assert.equal(statSync((await firstRow("profile list")).path!).mode & 0o777, 0o600)
  assert.equal((await firstRow("user list", `-b ${secured}`)).name, "root")
  await output(`topic list -b ${broker.bootstrap}`)
  assert.match((await ottla("topic list", "", { OTTLA_PROFILE: "other" })).err, /there is no profile other/)
  assert.equal((await ottla("topic list --profile ../main")).code, 2)
})

test("a new user can do what its ACLs allow, with its current password", async () => {
  const old = (await firstRow("user create", "alice --generate")).password!
  await output("user password alice", "new one\r\n")
  await output("topic create orders")
  await firstRow("acl allow", "alice --producer --topic ord*")
  assert.equal((await firstRow("acl list", "--topic orders")).patternType, "prefixed")
  await output(`produce orders ${as("alice", "new one")}`, "one\n")
  assert.match((await ottla(`cat orders ${as("alice", "new one")}`)).err, /authoriz/i)
  assert.match((await ottla(`topic list ${as("alice", old)}`)).err, /refused the SCRAM-SHA-512 login/)
  assert.equal((await ottla("acl delete --topic orders --yes")).code, 3)
  assert.match(await output("acl delete alice --yes"), /deleted: allow User:alice to write topic ord\*/)
  await firstRow("user delete", "alice --yes")
})

test("the output of token create is a login until the token is expired", async () => {
  const login = config(await output("token create --lifetime 1h"))
  await output(`topic list ${login}`)
  await output(`token expire ${(await firstRow("token list")).tokenId}`)
  assert.equal((await ottla(`topic list ${login}`)).code, 1)
})

test("an error of kafka-configs.sh does not repeat the password", async () => {
  const { err } = await ottla(
    `kafka configs ${as("root", "wrong")} --alter --user a --add-config SCRAM-SHA-256=[password=canary]`,
  )
  assert.match(err, /SaslAuthenticationException/)
  assert.doesNotMatch(err, /canary/)
})

test("the tap uses TLS to the brokers, and prints neither a login nor a new password", async (t) => {
  const listen = `127.0.0.1:${await freePort()}`
  const tap = startOttla(`tap --messages -l ${listen} ${as("root", "canary")}`.split(" "))
  t.after(() => tap.kill())
  await tap.printed(/tap is ready/)
  const login = config("security.protocol=SASL_PLAINTEXT\nsasl.username=root\nsasl.password=canary")
  await output(`user create tapped --generate -b ${listen} ${login}`)
  await tap.stop()
  const text = tap.stdout
  for (const field of ["authBytes", "saltedPassword"]) {
    assert.match(text, new RegExp(field))
    assert.doesNotMatch(text, new RegExp(`${field}(?!\\W+hidden)`))
  }
})

test("a refusal names the missing permission, and a new ACL that seems incomplete gets a note", async () => {
  const { err } = await ottla("acl allow bbo --consumer --topic orders")
  assert.match(err, /also needs --consumer --group.*no SCRAM user bbo/s)
  await output("user create bob", "pw")
  assert.match((await ottla(`produce orders ${as("bob", "pw")}`, "one\n")).err, /Write to produce/)
  assert.match((await ottla(`acl list ${as("bob", "pw")}`)).err, /ACL on the cluster: Describe/)
})

test("only the owner can read a backup, and a refused backup leaves no folder", async () => {
  const folder = join(broker.directory, "backup")
  await output("user create carol", "pw")
  assert.match((await ottla(`cluster backup ${folder} ${as("carol", "pw")}`)).err, /lacks ClusterAction/)
  assert.ok(!existsSync(folder))
  const { file } = JSON.parse(await output(`cluster backup ${folder} -o json`))
  assert.deepEqual(
    [folder, join(folder, file)].map((path) => statSync(path).mode & 0o777),
    [0o700, 0o600],
  )
})
