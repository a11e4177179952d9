/**
 * `npm run compat -- full-disk full-disks full-disk-tiered`: producers and another program fill real file systems.
 *
 * Everything but producing must still work, also a start after kill -9, and each way to make room must let writes
 * continue without a restart.
 */
import { rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { Client } from "../../src/client/index.js"
import { FullDiskUser } from "../../src/programs/node/fixtures/full-disk-user.js"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import { until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { Cluster, nodeCount } from "../../verify/harness/cluster.js"
import { expect, temporaryDirectory } from "../work.js"
import { type FileSystemKind, SmallFileSystem } from "./small-file-system.js"

const settings = { "group.initial.rebalance.delay.ms": "0" }
/** The other program takes the free space so often. */
const takeAgainMs = 500
/** A disk that was full twice counts as full for 10 s more. Writes can wait that long for the roles to move. */
const refillTimeoutMs = 16_000

interface Site {
  readonly bootstrap: string
  readonly disks: readonly SmallFileSystem[]
  processes(): readonly BrokerProcess[]
  start(): Promise<void>
}

async function oneNode(kind: FileSystemKind, more: Record<string, string> = {}): Promise<Site> {
  const disk = await SmallFileSystem.mount(kind)
  let broker = await BrokerProcess.start({ dataDirectory: join(disk.path, "logs"), settings: { ...settings, ...more } })
  const start = async (): Promise<void> => {
    broker = await BrokerProcess.start(broker.options)
  }
  return { bootstrap: broker.bootstrap, disks: [disk], processes: () => [broker], start }
}

async function threeNodes(kind: FileSystemKind): Promise<Site> {
  const disks = await Promise.all(Array.from({ length: nodeCount }, () => SmallFileSystem.mount(kind)))
  const cluster = await Cluster.create({ folders: disks.map(({ path }) => path), settings })
  await cluster.start()
  const processes = (): BrokerProcess[] => cluster.nodes.map(({ process }) => process)
  return { bootstrap: cluster.bootstrap, disks, processes, start: () => cluster.start() }
}

async function secondsUntilWrites(user: FullDiskUser): Promise<string> {
  const beganMs = Date.now()
  await user.expectWrites()
  return `${((Date.now() - beganMs) / 1000).toFixed(1)} s`
}

async function expectHttpRefusal({ url }: BrokerProcess, topic: string): Promise<void> {
  const request = { method: "POST", headers: { "Content-Type": "application/json" }, body: '{"valueText":"a"}' }
  const response = await fetch(`${url}/topics/${topic}/messages`, request)
  const text = await response.text()
  expect(response.status >= 503 && text.includes("disk is full"), `the HTTP API answers ${response.status} ${text}`)
}

async function fillAndFree(site: Site): Promise<string> {
  await using client = new Client({ bootstrap: site.bootstrap, logger: {} })
  const user = new FullDiskUser(client)
  const takeFreeSpace = (): void => {
    for (const disk of site.disks) disk.takeFreeSpace()
  }
  await user.createTopic("first")
  await user.inTransaction(async () => {
    await user.fill()
    await until("all replicas are in sync", async () => {
      const [topic] = await client.admin().describeTopics([user.topic])
      return topic?.error === undefined && topic?.partitions.every(({ isr }) => isr.length === site.disks.length)
    })
    takeFreeSpace()
  })
  const taking = setInterval(takeFreeSpace, takeAgainMs)
  try {
    await user.readInGroup("first")
    await user.acceptInQueue("queue")
    await expectHttpRefusal(site.processes()[0]!, user.topic)
    for (const end of ["kill", "stop"] as const) {
      await Promise.all(site.processes().map((process) => process[end]()))
      takeFreeSpace()
      await site.start()
      await user.readInGroup(`after-${end}`)
    }
    // Retention waits for the jobs of a queue, and a full disk takes no dead letters.
    const [deleted] = await client.admin().deleteGroups(["queue"])
    expect(deleted?.error === undefined, `the queue is not deleted: ${deleted?.error?.message}`)
  } finally {
    clearInterval(taking)
  }
  const records = user.acknowledged.size
  const times: string[] = []
  for (const [way, makeRoom] of Object.entries(user.waysToMakeRoom)) {
    if (times.length > 0) await user.createTopic(`next-${times.length}`).then(() => user.fill(refillTimeoutMs))
    takeFreeSpace()
    await makeRoom()
    times.push(`${await secondsUntilWrites(user)} after ${way}`)
    for (const disk of site.disks) disk.giveSpaceBack()
  }
  // These records are only in the journal.
  await user.write(3)
  await Promise.all(site.processes().map((process) => process.kill()))
  takeFreeSpace()
  await site.start()
  await user.readInGroup("after-replay")
  return `${records} records, 0 lost, writes ${times.join(", ")}`
}

async function uploadAndFree(site: Site, repairStore: () => void): Promise<string> {
  await using client = new Client({ bootstrap: site.bootstrap, logger: {} })
  const user = new FullDiskUser(client)
  await user.createTopic("tiered", { "remote.storage.enable": "true", "local.retention.bytes": "2000000" })
  await user.fill()
  site.disks[0]!.takeFreeSpace()
  repairStore()
  const time = await secondsUntilWrites(user)
  await user.readInGroup("all")
  return `${user.acknowledged.size} records, 0 lost, writes ${time} after the repair of the store`
}

async function withSite(site: Site, steps: (site: Site) => Promise<string>): Promise<string> {
  try {
    return await steps(site)
  } catch (cause) {
    const lines = site.processes().map(({ lastLines }) => lastLines)
    throw new Error([(cause as Error).stack, ...lines].join("\n---\n"))
  } finally {
    for (const process of site.processes()) await process.kill()
  }
}

async function tiered(kind: FileSystemKind): Promise<string> {
  const home = temporaryDirectory("full-disk-store")
  const root = join(home, "store")
  // No upload succeeds while a file has the name of the folder.
  writeFileSync(root, "")
  const site = await oneNode(kind, {
    "metadata.log.dir": join(home, "metadata"),
    "remote.log.storage.system.enable": "true",
    "rsm.config.storage.root": root,
  })
  return withSite(site, () => uploadAndFree(site, () => rmSync(root)))
}

const check = (name: string, about: string, run: (kind: FileSystemKind) => Promise<string>): Check => ({
  name,
  about,
  needsBroker: false,
  run: async () => `tmpfs: ${await run("tmpfs")}; ext4: ${await run("ext4")}`,
})

export const fullDiskChecks: readonly Check[] = [
  check("full-disk", "one node with a full disk", async (kind) => withSite(await oneNode(kind), fillAndFree)),
  check("full-disks", "three nodes that all fill up", async (kind) => withSite(await threeNodes(kind), fillAndFree)),
  check("full-disk-tiered", "a disk that fills while the object store fails", tiered),
]
