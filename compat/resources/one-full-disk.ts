/**
 * `npm run compat -- one-full-disk`: another program fills the disk of one of three nodes, and keeps it full.
 *
 * Producers with default settings must go on, the node must lose its roles, and `cluster health` must name the disk.
 */
import { readHealth } from "../../src/client/admin/placement/read-state.js"
import { Client } from "../../src/client/index.js"
import { until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { Cluster, nodeCount } from "../../verify/harness/cluster.js"
import { pause } from "../cluster/faults.js"
import { ClusterView } from "../cluster/view.js"
import { expect, expectEqual } from "../work.js"
import { SmallFileSystem } from "./small-file-system.js"

const topic = "orders"
const value = Buffer.alloc(20_000)
const sendPauseMs = 200
const takeAgainMs = 100
const gapMsMax = 2000
/** Records after the roles have moved. */
const laterRecords = 45

async function fillOne(cluster: Cluster, disks: readonly SmallFileSystem[], isController: boolean): Promise<string> {
  const view = new ClusterView(cluster.bootstrap)
  await view.ask((wire) => wire.createTopic(topic, nodeCount))
  await using client = new Client({ bootstrap: cluster.bootstrap, logger: {} })
  const producer = client.producer()
  const acknowledged: string[] = []
  let gapMs = 0
  let isOver = false
  const sending = Promise.all(
    disks.map(async (_, partition) => {
      for (let number = 0; !isOver; number++, await pause(sendPauseMs)) {
        const [key, sentMs] = [`${partition}/${number}`, Date.now()]
        await producer.send({ topic, partition, key, value })
        acknowledged.push(key)
        gapMs = Math.max(gapMs, Date.now() - sentMs)
      }
    }),
  )
  const goesOn = (count = acknowledged.length + laterRecords): Promise<unknown> =>
    Promise.race([sending, until("more records are acknowledged", () => acknowledged.length >= count)])
  await goesOn()

  const controller = await view.controller()
  const id = isController ? controller : (controller % nodeCount) + 1
  const other = cluster.node((id % nodeCount) + 1).process
  gapMs = 0
  const taking = setInterval(() => disks[id - 1]!.takeFreeSpace(), takeAgainMs)
  try {
    await new ClusterView(other.bootstrap).until(topic, `node ${id} has no role`, ({ isr }) => !isr.includes(id))
    await goesOn()
    isOver = true
    await sending
    await producer.send({ topic: "new", value })
    const { problems } = await readHealth(client.admin())
    const texts = problems.map(({ text }) => text).join("\n")
    expect(new RegExp(`node ${id}: .*full`).test(texts), `health does not name the disk: ${texts}`)
  } finally {
    isOver = true
    clearInterval(taking)
  }
  expect(gapMs <= gapMsMax, `a record has waited for ${gapMs} ms`)

  disks[id - 1]!.giveSpaceBack()
  await view.inSync(topic)
  await cluster.kill()
  await cluster.start()
  const read: string[] = []
  for await (const { key } of client.consumer({ topics: [topic], until: "latest" })) read.push(String(key))
  expectEqual(read.sort().join(), acknowledged.sort().join(), "the records after kill -9")
  return `longest send ${gapMs} ms, ${read.length} records, 0 lost`
}

async function inCluster(isController: boolean, settings: Record<string, string>): Promise<string> {
  const disks = await Promise.all(Array.from({ length: nodeCount }, () => SmallFileSystem.mount("tmpfs")))
  const cluster = await Cluster.create({ folders: disks.map(({ path }) => path), settings })
  try {
    await cluster.start()
    return await fillOne(cluster, disks, isController)
  } finally {
    await cluster.kill()
  }
}

export const oneFullDisk: Check = {
  name: "one-full-disk",
  about: "one of three nodes has a disk that stays full",
  needsBroker: false,
  run: async () =>
    [
      `active controller: ${await inCluster(true, {})}`,
      `other node: ${await inCluster(false, {})}`,
      `active controller without a reserve: ${await inCluster(true, { "ottla.log.dir.reserve.bytes": "0" })}`,
    ].join("; "),
}
