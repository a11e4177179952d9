import assert from "node:assert/strict"
import { test } from "node:test"
import { host, rawServer } from "../../net/fixtures/real-sockets.js"
import { simulate, type World } from "../../sim/world.js"
import { type Addresses, HostAddresses, knownHostsMax, quickLookupMs } from "./host-addresses.js"
import { NodeNetwork } from "./network.js"
import { NodeTimers } from "./timers.js"

async function inWorld(story: (world: World) => Promise<void>): Promise<void> {
  await simulate(1, story)
}

const at = (address: string): Addresses => [{ address, family: 4 }]

function resolverIn(world: World) {
  const resolver = { address: "10.0.0.1", tookMs: 1, code: "", lookups: 0 }
  const hosts = new HostAddresses(world.addNode("a").env.timers, async () => {
    resolver.lookups++
    await world.sleep(resolver.tookMs)
    if (resolver.code !== "") throw Object.assign(new Error(resolver.code), { code: resolver.code })
    return at(resolver.address)
  })
  return { resolver, hosts }
}

test("a quick lookup gives a changed address at once", () =>
  inWorld(async (world) => {
    const { resolver, hosts } = resolverIn(world)
    await hosts.find("n")
    resolver.address = "10.0.0.2"
    assert.deepEqual(await hosts.find("n"), { addresses: at("10.0.0.2") })
  }))

test("during a slow lookup the last address is used, and afterwards the new one", () =>
  inWorld(async (world) => {
    const { resolver, hosts } = resolverIn(world)
    hosts.prepare("n")
    await world.sleep(10)
    Object.assign(resolver, { address: "10.0.0.2", tookMs: 3000 })
    const beganMs = world.nowMs
    const { addresses, newer } = await hosts.find("n")
    await hosts.find("n")
    assert.ok(world.nowMs - beganMs < 2 * quickLookupMs)
    assert.deepEqual([addresses, await newer], [at("10.0.0.1"), at("10.0.0.2")])
    assert.deepEqual((await hosts.find("n")).addresses, at("10.0.0.2"))
  }))

test("all who need a new name share one slow lookup", () =>
  inWorld(async (world) => {
    const { resolver, hosts } = resolverIn(world)
    resolver.tookMs = 3000
    await Promise.all([0, 500, 2500].map((ms) => world.sleep(ms).then(() => hosts.find("n"))))
    assert.equal(resolver.lookups, 1)
  }))

test("a lookup that fails leaves the address, whatever its error is", () =>
  inWorld(async (world) => {
    const { resolver, hosts } = resolverIn(world)
    await hosts.find("n")
    resolver.code = "EAI_AGAIN"
    assert.deepEqual((await hosts.find("n")).addresses, at("10.0.0.1"))
    resolver.code = "ENOTFOUND"
    assert.deepEqual((await hosts.find("n")).addresses, at("10.0.0.1"))
    await assert.rejects(hosts.find("unknown"), { code: "ENOTFOUND" })
  }))

test("the number of known names is limited", () =>
  inWorld(async (world) => {
    const { resolver, hosts } = resolverIn(world)
    for (let number = 0; number <= knownHostsMax; number++) await hosts.find(`n${number}`)
    resolver.code = "EAI_AGAIN"
    await hosts.find("n1")
    await assert.rejects(hosts.find("n0"), { code: "EAI_AGAIN" })
  }))

test("a connection to the last address learns that the name has another one, although the old one accepts", async () => {
  const server = await rawServer("plain")
  let result = Promise.resolve(at(host))
  const hosts = new HostAddresses(new NodeTimers(true), () => result)
  await hosts.find("node.test")
  let answer!: (addresses: Addresses) => void
  result = new Promise((resolve) => (answer = resolve))
  const network = new NodeNetwork(undefined, { log() {} }, undefined, hosts)
  const connection = await network.connect({ host: "node.test", port: server.port })
  assert.equal(connection.hasOldAddress, false)
  answer(at("127.0.0.2"))
  await new Promise(setImmediate)
  assert.equal(connection.hasOldAddress, true)
  connection.destroy()
  server.close()
})

test("an attempt that is given up during its lookup fails", async () => {
  const hosts = new HostAddresses(new NodeTimers(), () => new Promise(() => {}))
  const network = new NodeNetwork(undefined, { log() {} }, undefined, hosts)
  const attempt = new AbortController()
  const connecting = network.connect({ host: "node.test", port: 7001 }, attempt.signal)
  attempt.abort()
  await assert.rejects(connecting, { code: "ECANCELED" })
})
