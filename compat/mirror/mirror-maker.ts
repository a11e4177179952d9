/**
 * Runs MirrorMaker 2 into and out of Ottla, lets a translated mirror take over from it, and kills the runner of a
 * mirror from Ottla into Apache Kafka.
 */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { isDeepStrictEqual } from "node:util"
import { offsetSyncOf } from "../../src/services/mirror/translated/mirror-maker.js"
import type { Check } from "../check.js"
import { earlierConnectClassPath, javaOptions, startKafkaTool } from "../kafka.js"
import type { RunningTool } from "../../verify/harness/running-tool.js"
import { expect, expectEqual, freePort, repository, runOk, temporaryDirectory } from "../work.js"
import { numbered, type Site } from "./steps.js"
import { committed, contents, startRunner, withKafkaAndOttla } from "./translated-steps.js"

const factors = ["", "checkpoints.topic.", "heartbeats.topic.", "offset-syncs.topic."]
const stores = ["offset.storage.", "status.storage.", "config.storage."]
const kills = 2

async function startMirrorMaker(kafka: Site, ottla: Site): Promise<RunningTool> {
  const settings = {
    clusters: "kafka,ottla",
    "kafka.bootstrap.servers": kafka.bootstrap,
    "ottla.bootstrap.servers": ottla.bootstrap,
    ...{ "kafka->ottla.enabled": true, "kafka->ottla.topics": "orders" },
    ...{ "ottla->kafka.enabled": true, "ottla->kafka.topics": "replies" },
    ...Object.fromEntries([...factors, ...stores].map((name) => [`${name}replication.factor`, 1])),
    ...{ "offset.storage.partitions": 2, "status.storage.partitions": 1, "plugin.discovery": "service_load" },
    ...{ "emit.checkpoints.interval.seconds": 1, "sync.group.offsets.interval.seconds": 1 },
    "sync.group.offsets.enabled": true,
  }
  const file = join(temporaryDirectory("mirror-maker"), "mm2.properties")
  writeFileSync(
    file,
    Object.entries(settings)
      .map(([name, value]) => `${name}=${value}\n`)
      .join(""),
  )
  return startKafkaTool("connect-mirror-maker", [file])
}

const isCopied = (from: Site, topic: string, to: Site, name: string) => async (): Promise<boolean> =>
  isDeepStrictEqual(await contents(from, topic), await contents(to, name))

async function commit(site: Site, groupId: string, topic: string, offset: number): Promise<void> {
  const [result] = await site.admin.alterGroupOffsets(groupId, [{ topic, partition: 0, offset: BigInt(offset) }])
  if (result!.error !== undefined) throw result!.error
}

const offsetOf = async ({ admin }: Site, groupId: string, topic: string): Promise<number> =>
  Number((await admin.listGroupOffsets(groupId)).find((each) => each.topic === topic)?.offset ?? -1)

const unread = async (site: Site, topic: string, offset: number): Promise<string[]> =>
  (await committed(site, topic))[0]!.filter((each) => each.offset >= offset).map(({ content }) => content)

async function takeOver(kafka: Site, ottla: Site): Promise<void> {
  await Promise.all([kafka.createTopic("orders", 2), ottla.createTopic("replies", 2)])
  await Promise.all([kafka.send("orders", numbered("first", 500)), ottla.send("replies", numbered("reply", 500))])
  await Promise.all([commit(kafka, "billing", "orders", 150), commit(ottla, "support", "replies", 150)])
  const mirrorMaker = await startMirrorMaker(kafka, ottla)
  await mirrorMaker.until("it has copied into Ottla", isCopied(kafka, "orders", ottla, "kafka.orders"), 90_000)
  await mirrorMaker.until("it has copied out of Ottla", isCopied(ottla, "replies", kafka, "ottla.replies"))
  await mirrorMaker.until("it has a group in Ottla", async () => (await offsetOf(ottla, "billing", "kafka.orders")) > 0)
  await mirrorMaker.until(
    "it has a group in Kafka",
    async () => (await offsetOf(kafka, "support", "ottla.replies")) > 0,
  )

  const settings = ["naming=prefix", "target.alias=ottla", "takeover=wait", "groups.refresh.interval.ms=500"]
  const options = settings.flatMap((setting) => ["--set", `mirror.${setting}`])
  await ottla.mirror("create", "kafka", "--mode", "translated", "--source", kafka.bootstrap, ...options)
  const runner = startRunner(ottla, "kafka")
  const refusal = await ottla.mirror("start", "kafka", "--topic", "orders").then(String, String)
  expect(/MirrorMaker 2 is running/.test(refusal + runner.output), `start did not wait for MirrorMaker 2: ${refusal}`)
  await kafka.send("orders", numbered("second", 200))
  await Promise.all([mirrorMaker.stop(), sleep(300).then(() => kafka.send("orders", numbered("third", 200)))])
  for (const name of ["fourth", "fifth"]) {
    await kafka.send("orders", numbered(name, 100))
    await runner.until("it has continued", isCopied(kafka, "orders", ottla, "kafka.orders"))
  }
  const offset = (await committed(kafka, "orders"))[0]!.at(-7)!.offset
  await commit(kafka, "billing", "orders", offset)
  await ottla.mirror("promote", "kafka")
  await runner.stop()
  const classPath = ["-cp", await earlierConnectClassPath(), join(repository, "compat/mirror/ReadCheckpoints.java")]
  const read = await runOk("java", [...javaOptions, ...classPath, ottla.bootstrap, "kafka", "billing"])
  const translated = await offsetOf(ottla, "billing", "kafka.orders")
  expectEqual(read.trim().split("\n"), [`offset kafka.orders-0 ${translated}`, "heartbeats true"], "RemoteClusterUtils")
  expectEqual(await unread(ottla, "kafka.orders", translated), await unread(kafka, "orders", offset), "unread records")
}

/** Returns the number of records. */
async function killRunner(ottla: Site, kafka: Site): Promise<number> {
  await ottla.createTopic("events", 4)
  await kafka.mirror("create", "east", "--source", ottla.bootstrap)
  const address = `127.0.0.1:${await freePort()}`
  let runner = startRunner(kafka, "east")
  await kafka.mirror("start", "east", "--topic", "events")
  const producers = (["none", "gzip", "lz4", "zstd", "snappy"] as const).map((compression) =>
    ottla.client.producer({ compression, transactionalId: compression }),
  )
  let isSending = true
  const sending = (async () => {
    for (let round = 0; isSending; round++, await sleep(20)) {
      const transaction = await producers[round % producers.length]!.begin()
      const values = numbered(`round${round}`, round % 11 === 0 ? 2000 : 20)
      await transaction.sendAll(
        values.map((value) => ({ topic: "events", key: value, value, headers: { round: value } })),
      )
      await (round % 7 === 3 ? transaction.abort() : transaction.commit())
    }
  })()
  const end = async () => {
    const [found] = await kafka.admin.listOffsets([{ topic: "events", partition: 0 }])
    return found!.error === undefined ? found!.offset : 0n
  }
  for (let count = 0; count < kills; count++) {
    await runner.until("it runs", () => runner.output.includes("is running"))
    const before = await end()
    // A transaction is probably open at this moment.
    for (const endMs = Date.now() + 20_000; (await end()) === before;) expect(Date.now() < endMs, runner.output)
    await runner.kill()
    runner = startRunner(kafka, "east", "--metrics", address)
  }
  isSending = false
  await sending
  await runner.until("it has copied everything", isCopied(ottla, "events", kafka, "events"))
  const metrics = await (await fetch(`http://${address}/metrics`)).text()
  expect(metrics.includes('ottla_mirror_partitions{mirror="east",state="MIRRORING"} 4'), `the metrics: ${metrics}`)
  const source = await committed(ottla, "events")
  const offset = source[0]![source[0]!.length >> 1]!.offset
  await commit(ottla, "audit", "events", offset)
  await kafka.mirror("promote", "east")
  await runner.stop()
  const translated = await offsetOf(kafka, "audit", "events")
  expect(isDeepStrictEqual(await unread(kafka, "events", translated), await unread(ottla, "events", offset)), "unread")

  await using syncs = kafka.client.consumer({ topics: ["mm2-offset-syncs.east.internal"], until: "latest" })
  const copy = await committed(kafka, "events")
  for await (const { key, value } of syncs) {
    const { partition, upstream, downstream } = offsetSyncOf({ key: key!, value: value! })
    const at = (records: typeof source, wanted: number) => records[partition]!.findIndex((r) => r.offset === wanted)
    expect(at(source, upstream) >= 0 && at(source, upstream) === at(copy, downstream), `the sync of offset ${upstream}`)
  }
  return source.flat().length
}

export const mirrorMaker: Check = {
  name: "mirror-maker",
  about: "MirrorMaker 2 4.3.1, and translated mirrors",
  needsBroker: false,
  run: () =>
    withKafkaAndOttla(async (kafka, ottla) => {
      await takeOver(kafka, ottla)
      const records = await killRunner(ottla, kafka)
      return `both directions, take-over, checkpoints; ${records} records once into Apache Kafka with ${kills} kills`
    }),
}
