import assert from "node:assert/strict"
import { test } from "node:test"
import { loadServerConfig } from "../../core/config/server-config.js"
import { ownAddressesOf } from "./own-addresses.js"

test("a port that is mapped for clients does not take the connections to a controller with the same address", () => {
  const broker = `process.roles=broker
    node.id=2
    controller.listener.names=CONTROLLER
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT
    listeners=PLAINTEXT://:19092,HOST://:9092
    advertised.listeners=PLAINTEXT://ottla:19092,HOST://localhost:9093`
  for (const quorum of ["voters=1@localhost:9093", "bootstrap.servers=localhost:9093"]) {
    const { config } = loadServerConfig({ properties: `${broker}\ncontroller.quorum.${quorum}` })
    assert.deepEqual(
      ownAddressesOf(config!).map(({ bound }) => bound.port),
      [19092],
    )
  }
})
