import assert from "node:assert/strict"
import { test } from "node:test"
import { standardAuthorizer } from "./security.js"
import { type LoadedConfig, loadServerConfig } from "./server-config.js"

const load = (...lines: string[]): LoadedConfig => loadServerConfig({ properties: lines.join("\n") })
const errorsOf = (...lines: string[]): string => load(...lines).errors.join("\n")

const onlyBroker = "process.roles=broker\ncontroller.quorum.voters=9@a:9093"
const onlyController = "process.roles=controller\nlisteners=CONTROLLER://:9093"

test("an authorizer that is not available is refused, unless it would allow everything to all clients", () => {
  const authorizer = "authorizer.class.name=kafka.security.authorizer.AclAuthorizer"
  for (const layout of ["", onlyBroker, onlyController])
    assert.match(errorsOf(layout, authorizer), /^authorizer\.class\.name: .*StandardAuthorizer/)
  for (const open of ["super.users=User:ANONYMOUS", "allow.everyone.if.no.acl.found=true"]) {
    assert.equal(errorsOf(authorizer, open), "")
    assert.match(load(authorizer, open).warnings.join(), /not available/)
    // It decides on requests that brokers forward for their users.
    assert.match(errorsOf(onlyController, authorizer, open), /^authorizer\.class\.name/)
  }
})

test("a principal builder is refused on a PLAINTEXT listener if ACLs depend on it", () => {
  const builder = "principal.builder.class=com.example.Builder"
  assert.match(errorsOf(builder, `authorizer.class.name=${standardAuthorizer}`), /^principal\.builder\.class: /)
  assert.equal(errorsOf(builder), "")
})

test("brokers never replicate without the TLS or the login of security.inter.broker.protocol", () => {
  const wanted = "security.inter.broker.protocol=SSL"
  const both = "listeners=PLAINTEXT://:1,SSL://:2"
  for (const listeners of ["listeners=PLAINTEXT://:1", `${both}\ninter.broker.listener.name=PLAINTEXT`]) {
    assert.match(errorsOf(onlyBroker, listeners, wanted), /^security\.inter\.broker\.protocol is SSL, but .*PLAINTEXT/)
    assert.match(load(listeners, wanted).warnings.join(), /^security\.inter\.broker\.protocol/, "a single node starts")
  }
  assert.equal(load(onlyBroker, both, wanted).config?.security.links.broker.protocol, "SSL")
  assert.equal(errorsOf(onlyController, "controller.quorum.bootstrap.servers=a:9093", wanted), "")
  assert.equal(errorsOf(onlyBroker, "listeners=SSL://:1", "security.inter.broker.protocol=PLAINTEXT"), "")
})

test("brokers use the listener with the name of their protocol, unless only its own machine can reach it", () => {
  const listenerOf = (listeners: string): string | undefined =>
    load(`listeners=${listeners}`, "listener.security.protocol.map=A:PLAINTEXT,PLAINTEXT:PLAINTEXT").config?.listeners
      .interBrokerListenerName
  assert.equal(listenerOf("A://localhost:1,PLAINTEXT://kafka:2"), "PLAINTEXT")
  assert.equal(listenerOf("A://outside:1,PLAINTEXT://kafka:2"), "PLAINTEXT")
  assert.equal(listenerOf("A://localhost:1,PLAINTEXT://localhost:2"), "PLAINTEXT")
  assert.equal(listenerOf("A://kafka:1,PLAINTEXT://localhost:2"), "A")
})

test("a setting for a listener that no node can have is reported", () => {
  const warningsOf = (name: string): string =>
    load("listeners=SSL://:1", `listener.name.${name}.ssl.client.auth=required`, "super.users=User:a").warnings.join()
  for (const name of ["sssl", "sasl.ssl"]) assert.match(warningsOf(name), /has no effect, because .*SASL_SSL/)
  for (const name of ["ssl", "sasl_ssl", "controller"]) assert.doesNotMatch(warningsOf(name), /no effect/)
})
