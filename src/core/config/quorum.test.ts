import assert from "node:assert/strict"
import { test } from "node:test"
import { loadServerConfig } from "./server-config.js"

const combined = `process.roles=broker,controller
node.id=2
listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093
controller.quorum.voters=3@c.example:9093,1@a.example:9093,2@[2001:db8::2]:9093`

const load = (text: string) => loadServerConfig({ properties: text })

test("voters are sorted by id, and may have names, addresses or IPv6 addresses", () => {
  const { config, errors } = load(combined)
  assert.deepEqual(errors, [])
  assert.deepEqual(config!.quorum, {
    voters: [
      { id: 1, host: "a.example", port: 9093 },
      { id: 2, host: "2001:db8::2", port: 9093 },
      { id: 3, host: "c.example", port: 9093 },
    ],
    bootstrapServers: [],
  })
})

test("a single node needs no quorum settings", () => {
  assert.deepEqual(load("").config!.quorum, { voters: [], bootstrapServers: [] })
})

test("contradicting settings are refused with the one to change", () => {
  const refused: [string, RegExp][] = [
    [`${combined.replace("node.id=2", "node.id=4")}`, /lists 1, 2, 3 but not this node \(node.id=4\)/],
    [
      `${combined.replace("process.roles=broker,controller", "process.roles=broker")}`,
      /lists node 2 as a voter, but process.roles=broker/,
    ],
    [
      `${combined.replace(",CONTROLLER://127.0.0.1:9093", "")}`,
      /listeners: other nodes must reach this controller; add .* CONTROLLER:\/\/127.0.0.1:9093/,
    ],
    [
      "process.roles=broker\nnode.id=7",
      /controller.quorum.voters: a node that is not a controller needs the addresses/,
    ],
    [
      `${combined.replace("process.roles=broker,controller", "process.roles=controller")}`,
      /may have controller listeners only/,
    ],
    [`${combined}\ncontroller.quorum.auto.join.enable=true`, /with controller.quorum.voters no node can join/],
    ["controller.quorum.voters=1@a:9093,1@b:9093", /1 is listed twice/],
    ["controller.quorum.voters=1@a:9093,2@a:9093", /two voters have the address a:9093/],
    ["controller.quorum.voters=a:9093", /a:9093 is not id@host:port/],
    ["controller.quorum.bootstrap.servers=a", /a is not host:port/],
  ]
  for (const [text, expected] of refused) {
    const { config, errors } = load(text)
    assert.equal(config, undefined, text)
    assert.match(errors.join("\n"), expected)
  }
})

test("a node may be only a controller, or a broker with bootstrap servers", () => {
  const controller = load(
    "process.roles=controller\nnode.id=1\nlisteners=CONTROLLER://127.0.0.1:9093\ncontroller.quorum.voters=1@127.0.0.1:9093",
  )
  assert.deepEqual(controller.errors, [])
  assert.deepEqual([controller.config!.isBroker, controller.config!.isController], [false, true])
  const broker = load("process.roles=broker\nnode.id=5\ncontroller.quorum.bootstrap.servers=127.0.0.1:9093")
  assert.deepEqual(broker.config!.quorum.bootstrapServers, [{ host: "127.0.0.1", port: 9093 }])
})
