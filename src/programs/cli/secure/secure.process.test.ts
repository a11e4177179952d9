import assert from "node:assert/strict"
import { X509Certificate } from "node:crypto"
import {
  appendFileSync,
  chmodSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { after, test } from "node:test"
import { loadServerConfig } from "../../../core/config/server-config.js"
import { runOttla, runProgram } from "../fixtures/command.js"
import { settingsOf, withSettings } from "./node-settings.js"
import { addressesOf, planNodes } from "./nodes.js"

const root = mkdtempSync(join(tmpdir(), "ottla-secure-"))
after(() => rmSync(root, { recursive: true }))
const folder = join(root, "my cluster")
const security = (...args: string[]) => runOttla(["security", ...args])
const read = (name: string): string => readFileSync(join(folder, name), "utf8")
const modeOf = (name: string): number => statSync(join(folder, name)).mode & 0o777
const created = await security("init", "--hosts", "a.test, a.test,[2001:db8::1]:7000,192.0.2.1", "--out", folder)

test("the settings of first and further nodes are valid, and each listener authenticates", async () => {
  const added = await security("add-node", "b.test", "--dir", folder)
  assert.match(added.out, /object store.*node-5.server\.properties.*cd node-5 .* on b\.test/s)
  for (const id of [1, 2, 3, 4, 5]) {
    const { config, errors, warnings } = loadServerConfig({
      properties: read(`node-${id}/server.properties`),
      overrides: {},
    })
    assert.deepEqual([...errors, ...warnings], [])
    assert.ok([...config!.security.listeners.values()].every(({ authenticates }) => authenticates))
    assert.ok(read(`node-${id}/server.properties`).includes(`delegation.token.secret.key=${read("token.key")}`))
    assert.equal(config!.quorum.voters.length, 3)
  }
})

/** A new folder with three nodes, and the settings of a node in it. */
async function threeNodes(name: string) {
  const dir = join(root, name)
  await security("init", "--hosts", "a.test,b.test,c.test", "--out", dir)
  const fileOf = (id: number): string => join(dir, `node-${id}/server.properties`)
  const settings = (id: number) => {
    const properties = readFileSync(fileOf(id), "utf8")
    assert.deepEqual(loadServerConfig({ properties }).errors, [])
    return settingsOf(properties)
  }
  return { dir, fileOf, settings, run: (...args: string[]) => security(...args, "--dir", dir) }
}

test("a new node gets the settings on which the others agree, and the command names those that it cannot know", async () => {
  const { fileOf, settings, run } = await threeNodes("inherit")
  for (const id of [1, 2, 3]) {
    const without = withSettings(readFileSync(fileOf(id), "utf8"), new Map([["min.insync.replicas", undefined]]))
    writeFileSync(fileOf(id), `${without}log.retention.hours=\\\n  5\nbroker.rack=r\nnum.partitions=${id}\n`)
  }
  const { out } = await run("add-node", "d.test")
  assert.match(
    out,
    /other nodes: ottla\.balancer\.enable, log\.retention\.hours\.\n.*check them in .*: broker\.rack, num\.partitions\./,
  )
  const names = ["log.retention.hours", "broker.rack", "num.partitions", "min.insync.replicas", "ottla.initial.users"]
  assert.deepEqual(
    names.map((name) => settings(4).get(name)),
    ["5", undefined, undefined, undefined, undefined],
  )
  for (const id of [1, 2, 3, 4]) rmSync(fileOf(id))
  assert.match((await run("add-node", "e.test")).out, /files of the other nodes are not in/)
})

test("all files have the same voters after controllers are added and removed, and keep their other lines", async () => {
  const { dir, fileOf, settings, run } = await threeNodes("voters")
  appendFileSync(fileOf(1), "# mine\n")
  await run("add-node", "d.test")
  await run("add-node", "e.test", "--controller")
  await run("make-controller", "4")
  await run("remove-node", "2")
  for (const id of [1, 3, 4, 5]) {
    assert.equal(
      settings(id).get("controller.quorum.voters"),
      "1@a.test:9093,3@c.test:9093,4@d.test:9093,5@e.test:9093",
    )
    for (const name of ["process.roles", "default.replication.factor", "ottla.initial.users"])
      assert.equal(settings(id).get(name), settings(1).get(name))
  }
  assert.match(readFileSync(fileOf(1), "utf8"), /\n# mine\n$/)
  assert.doesNotMatch(readFileSync(join(dir, "admin.properties"), "utf8") + (await run("renew")).out, /b\.test/)
  assert.match((await run("make-controller", "4")).err, /is a controller already/)
  assert.equal((await run("remove-node", "2")).code, 3)
  for (const id of ["3", "4", "5"]) await run("remove-node", id)
  assert.match((await run("remove-node", "1")).err, /is the only controller/)
})

test("only the owner can read secrets, and only admin.properties has the password", () => {
  for (const name of ["ca.key", "token.key", "admin.properties", "node-1/node.pem", "node-1/server.properties"])
    assert.equal(modeOf(name), 0o600)
  const password = /password="(\w{32})"/.exec(read("admin.properties"))![1]!
  assert.ok(!(created.out + created.err + read("node-1/server.properties")).includes(password))
  assert.ok(created.out.includes(`--command-config '${folder}/admin.properties'`))
})

test("existing files are not overwritten", async () => {
  assert.equal((await security("add-client", "zoë", "--dir", folder)).code, 0)
  const before = read("ca.key") + read("client-zoë/client.pem")
  assert.match((await security("init", "--out", folder)).err, /is not empty/)
  assert.match((await security("add-client", "zoë", "--dir", folder)).err, /is not empty/)
  assert.equal(read("ca.key") + read("client-zoë/client.pem"), before)
})

test("a renewal changes the key, keeps names and permissions, and needs no folders of nodes", async () => {
  const before = new X509Certificate(read("node-3/node.pem"))
  chmodSync(join(folder, "node-3/node.pem"), 0o640)
  rmSync(join(folder, "node-2"), { recursive: true })
  assert.equal((await security("renew", "--dir", folder)).code, 0)
  const renewed = new X509Certificate(read("node-3/node.pem"))
  assert.ok(!renewed.publicKey.equals(before.publicKey) && renewed.checkIP("2001:db8::1"))
  assert.ok(renewed.verify(new X509Certificate(read("ca.pem")).publicKey))
  assert.equal(modeOf("node-3/node.pem"), 0o640)
  assert.deepEqual(readdirSync(join(folder, "node-2")), ["node.pem"])
})

test("a certificate is valid for 825 days and no longer, which is the limit of Apple's systems", () => {
  const { validFrom, validTo } = new X509Certificate(read("node-1/node.pem"))
  assert.equal((Date.parse(validTo) - Date.parse(validFrom)) / 86_400_000, 825)
})

test("a wrong argument creates nothing", async () => {
  const out = join(root, "other")
  assert.equal((await security("init", "--hosts", "a,b\nsuper.users=x", "--out", out)).code, 2)
  assert.equal((await security("renew", "--dir", out)).code, 3)
  assert.ok(!existsSync(out))
  for (const name of ["ottla-node", "../x"]) assert.equal((await security("add-client", name, "--dir", folder)).code, 2)
})

test("nodes on one host get different ports", () => {
  assert.equal(addressesOf(planNodes("localhost,127.0.0.1,::1"), "CLIENT"), "localhost:9092,127.0.0.1:9192,[::1]:9292")
  for (const hosts of ["a:9092,a:9094", "a,localhost", "a,", "0.0.0.0", "a:65535"])
    assert.throws(() => planNodes(hosts), { name: "UsageError" })
})

test("a command that needs the folder of a node names that folder", async () => {
  for (const command of [
    ["server", "start"],
    ["cluster", "restore"],
  ]) {
    const args = ["dist/ottla.js", ...command, "--config", join(folder, "node-1/server.properties")]
    assert.match((await runProgram(process.execPath, args)).err, /relative paths.*run the command in .*node-1,/)
  }
})
