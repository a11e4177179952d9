import assert from "node:assert/strict"
import { once } from "node:events"
import { writeFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import { after, before, test } from "node:test"
import { createAuthority, issueCertificate } from "../../../core/security/tls/issue-certificates.js"
import { type Ran, RunningBroker, runOttla } from "../../cli/fixtures/command.js"
import { freePort } from "../../../../verify/harness/free-port.js"

// These tests have their own folder of profiles.
delete process.env.OTTLA_PROFILE

const broker = new RunningBroker()
const url = `https://127.0.0.1:${await freePort()}`

function file(name: string, text: string): string {
  writeFileSync(join(broker.directory, name), text)
  return join(broker.directory, name)
}

const ottla = (line: string, input = "", env = {}): Promise<Ran> =>
  runOttla(line.split(" "), {
    input,
    env: { XDG_CONFIG_HOME: broker.directory, OTTLA_BOOTSTRAP: broker.bootstrap, ...env },
  })

before(async () => {
  const subject = { name: "node", hosts: ["127.0.0.1"], nowMs: Date.now(), days: 1 }
  const authority = await createAuthority({ ...subject, name: "ca" })
  const { key, cert } = await issueCertificate(authority, subject)
  await broker.start(
    "listeners=SASL_SSL://127.0.0.1:0",
    "inter.broker.listener.name=SASL_SSL",
    `ottla.http.listeners=${url}`,
    `ssl.keystore.location=${file("node.pem", key + cert)}`,
    "sasl.enabled.mechanisms=SCRAM-SHA-512",
    "ottla.initial.users=SCRAM-SHA-512=[name=admin,password=secret];SCRAM-SHA-512=[name=ann,password=secret]",
    "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512",
    'sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="secret";',
    `ssl.truststore.location=${file("ca.pem", authority.cert)}`,
    "super.users=User:admin",
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  )
  for (const user of ["admin", "ann"]) {
    const properties = [
      ...["security.protocol=SASL_SSL", `ssl.ca.location=${file("ca.pem", authority.cert)}`],
      ...["sasl.mechanism=SCRAM-SHA-512", `sasl.username=${user}`, "sasl.password=secret"],
    ]
    const config = file("client.properties", properties.join("\n"))
    const set = await ottla(`profile set ${user} -b ${broker.bootstrap} --registry ${url} --command-config ${config}`)
    assert.equal(set.err, "")
  }
  assert.equal((await ottla("profile use admin")).err, "")
})
after(() => broker.stop())

test("a profile logs in to its registry over TLS, and ACLs of subjects decide what it may do", async () => {
  assert.equal((await ottla("acl allow ann --producer --subject orders*")).err, "")
  const register = (subject: string) => ottla(`schema register ${subject} - --type avro --profile ann`, '"int"')
  assert.deepEqual(await register("orders-value").then(({ code, err }) => [code, err]), [0, ""])
  assert.match((await register("payments-value")).err, /denied operation Write on Subject: payments-value/)
  assert.match((await ottla("acl list --subject orders-value")).out, /^User:ann +allow +write +subject +orders\* /m)
  assert.equal((await ottla("__complete -- schema get ord")).out, "orders-value\n")
  assert.match(
    (await ottla("acl delete --subject orders* -y")).out,
    /^deleted: allow User:ann to read subject orders\*$/m,
  )
})

test("credentials reach another address only if it is in the same command line as the profile", async (t) => {
  const logins: (string | undefined)[] = []
  const other = createServer(({ headers }, response) => {
    logins.push(headers.authorization)
    response.writeHead(401).end()
  })
  t.after(() => other.close())
  await once(other.listen(0, "127.0.0.1"), "listening")
  const address = `http://127.0.0.1:${(other.address() as AddressInfo).port}`
  assert.match((await ottla(`schema list --registry ${address}`)).err, /needs a login\. Credentials are sent only to/)
  await ottla("schema list", "", { OTTLA_REGISTRY: address })
  await ottla(`schema list --registry ${address},${url}`, "", { OTTLA_PROFILE: "admin" })
  await ottla(`schema list --registry ${address} --profile ann`)
  assert.deepEqual(logins, [undefined, undefined, undefined, `Basic ${btoa("ann:secret")}`])
})
