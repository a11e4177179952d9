import assert from "node:assert/strict"
import { test } from "node:test"
import { loadServerConfig } from "../../core/config/server-config.js"
import { announcedAddress } from "./announced-address.js"

const cases: readonly [rule: string, listener: string, quorum: string, announced: string, advertised?: string][] = [
  ["the advertised host comes first", ":9093", "1@a:9093", "b:9093", "b:9093"],
  ["an advertised listener without a host uses the entry", ":9093", "1@a:9093", "a:9093", ":9093"],
  ["the entry may have a mapped port", "0.0.0.0:9093", "1@a:19093", "a:19093"],
  ["the name in the entry replaces an IP address", "10.0.0.1:9093", "1@a:9093", "a:9093"],
  ["a voter that moved to another port announces it", "10.0.0.1:9094", "1@a:9093", "10.0.0.1:9094"],
  ["a voter that moved to another host announces it", "b:9093", "1@a:9093", "b:9093"],
  ["a wildcard in the entry is not used", "[::0]:9093", "1@0.0.0.0:9093", "vm:9093"],
  ["a single voter at localhost stays reachable", ":9093", "1@localhost:9093", "vm:9093"],
  ["voters on one machine need no host name", ":9093", "1@localhost:9093,2@localhost:9094", "localhost:9093"],
  ["a bootstrap server adds the domain", "0.0.0.0:9093", "vm2.example:9093,vm.example:9093", "vm.example:9093"],
]
for (const [rule, listener, quorum, announced, advertised] of cases) {
  test(`the address of a controller: ${rule}`, () => {
    const { config, errors } = loadServerConfig({
      overrides: {
        "process.roles": "controller",
        listeners: `CONTROLLER://${listener}`,
        [quorum.includes("@") ? "controller.quorum.voters" : "controller.quorum.bootstrap.servers"]: quorum,
        ...(advertised !== undefined && { "advertised.listeners": `CONTROLLER://${advertised}` }),
      },
    })
    assert.deepEqual(errors, [])
    const { host, port } = announcedAddress(config!, config!.listeners.listeners[0]!, "vm")
    assert.equal(`${host}:${port}`, announced)
  })
}
