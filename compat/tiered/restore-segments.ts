/**
 * `npm run compat -- restore-segments`: restores 10,000 segments that the release 67cfb06 has written to MinIO, from
 * the bucket alone. A proxy checks the ranges that are downloaded.
 */
import { once } from "node:events"
import { connect, createServer } from "node:net"
import { setTimeout as sleep } from "node:timers/promises"
import { makeBatch } from "../../verify/harness/make-batch.js"
import { Client } from "../../src/client/index.js"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import { eventually } from "../../verify/harness/until.js"
import { WireClient } from "../../verify/harness/wire-client.js"
import type { Check } from "../check.js"
import { Machines } from "../cluster/machines.js"
import { expect, expectEqual, freePort } from "../work.js"
import { S3Server } from "./s3-servers.js"
import { succeeded } from "./succeeded.js"
import { buildRelease, importFrom, releases } from "../../verify/promises/releases.js"

const segments = 10_000
const partitions = 20
const recordBytes = 1000
const restoreMsMax = 30_000

/** Resolves when the leaders know all segments. Returns the name of the only topic. */
async function allRemote(client: Client): Promise<string> {
  const admin = client.admin()
  const topic = (await admin.listTopics()).find(({ name }) => !name.startsWith("_"))!.name
  const check = async (): Promise<void> => {
    await sleep(200)
    const logs = succeeded(
      await admin.describeRemoteLogs(Array.from({ length: partitions }, (_, partition) => ({ topic, partition }))),
    )
    expectEqual(
      logs.reduce((sum, { remote }) => sum + (remote?.segments ?? 0), 0),
      segments,
      "remote segments",
    )
  }
  await eventually("all segments are remote", check, { withinMs: 900_000 })
  return topic
}

async function fill(s3: S3Server): Promise<void> {
  const settings = { ...s3.brokerSettings(), "remote.log.manager.task.interval.ms": "1000" }
  const root = await buildRelease(releases[1]!)
  const released = await importFrom<{ Client: typeof Client }>(root, "dist/client.mjs")
  const broker = await BrokerProcess.start({ program: `${root}/dist/ottla.js`, settings })
  const wire = await WireClient.connect({ host: "127.0.0.1", port: broker.port })
  await wire.createTopic("t", partitions, {
    "remote.storage.enable": "true",
    "internal.segment.bytes": "1500",
    "local.retention.bytes": "0",
  })
  const write = async (_: unknown, partition: number): Promise<void> => {
    for (let left = segments / partitions; left > 0; left--)
      await eventually("a write", () => wire.append("t", partition, makeBatch(1, recordBytes)))
  }
  await Promise.all(Array.from({ length: partitions }, write))
  wire.close()
  await using client = new released.Client({
    bootstrap: broker.bootstrap,
    logger: { info() {}, warn() {}, error() {} },
  })
  await allRemote(client)
  await broker.kill()
}

/** Counts the requests for segments, and those of them that begin in the records. */
async function countingProxy(s3: S3Server): Promise<{ port: number; requests: number; forRecords: number }> {
  const counts = { port: await freePort(), requests: 0, forRecords: 0 }
  const server = createServer({ noDelay: true }, (inner) => {
    const outer = connect({ host: "127.0.0.1", port: s3.port, noDelay: true })
    inner.on("data", (bytes) => {
      const request = bytes.toString("latin1")
      if (!/^GET [^ ?]*\.seg /.test(request)) return
      counts.requests++
      // A broker reads one byte to learn whether the store has an object.
      if (/^range: bytes=0-0\r/im.test(request)) return
      if (Number(/^range: bytes=(\d+)/im.exec(request)?.[1] ?? 0) < recordBytes) counts.forRecords++
    })
    inner.pipe(outer).pipe(inner)
    inner.on("error", () => outer.destroy())
    outer.on("error", () => inner.destroy())
  })
  await once(server.listen(counts.port, "127.0.0.1").unref(), "listening")
  return counts
}

export const restoreSegments: Check = {
  name: "restore-segments",
  about: "a bucket of 67cfb06 with 10,000 segments and no backup",
  needsBroker: false,
  async run() {
    const [machines, s3] = [await Machines.prepare(), await S3Server.start("minio")]
    await fill(s3)
    const proxy = await countingProxy(s3)
    const own = {
      "node.id": 1,
      "log.dirs": machines.dataOf(1),
      listeners: `PLAINTEXT://127.0.0.1:${machines.port(1, 2)}`,
    }
    machines.configure(
      1,
      Object.entries({ ...own, ...s3.brokerSettings(proxy.port) }).map((setting) => setting.join("=")),
    )
    const beganMs = performance.now()
    const commands = `ottla cluster restore --config /etc/ottla/1.properties --from s3://events
systemctl start ottla@1
until ottla cluster recover; do sleep 0.2; done`
    await machines.sh("the restore", machines.adapt(commands))
    await using client = new Client({ bootstrap: machines.bootstrap, logger: {} })
    const topic = await allRemote(client)
    const tookMs = performance.now() - beganMs
    const note = `${segments} segments in ${(tookMs / 1000).toFixed(1)} s; ${proxy.forRecords} of ${proxy.requests} downloads had records`
    const isWithoutRecords = proxy.forRecords === 0
    let records = 0
    for await (const _ of client.consumer({ topics: [topic], from: "earliest", until: "latest" })) records++
    await machines.sh("the end", "systemctl stop ottla@1")
    expectEqual(records, segments, "records")
    expect(isWithoutRecords && proxy.forRecords > 0 && tookMs <= restoreMsMax, note)
    return `${note}; ${records} records are readable`
  },
}
