/** Checks that no two topics share a folder, and that all brokers of a machine keep their records in `log.dirs`. */
import { spawnSync } from "node:child_process"
import { mkdirSync, readdirSync, renameSync } from "node:fs"
import { join } from "node:path"
import { brokerPortStride } from "../../src/core/config/node-brokers.js"
import { type BrokerOptions, ownProgram } from "../../verify/harness/broker-process.js"
import { plainNetwork } from "../../verify/harness/cluster-network.js"
import { Cluster } from "../../verify/harness/cluster.js"
import { freePortRange } from "../../verify/harness/free-port.js"
import { voterSettings } from "../../verify/harness/kafka-process.js"
import { buildRelease, releases } from "../../verify/promises/releases.js"
import type { Check } from "../check.js"
import { startKafka } from "../kafka.js"
import { atEnd, expect, expectEqual, onPath, run, runOk, Skip, temporaryDirectory } from "../work.js"
import { onOneAndThree, Site } from "./site.js"

/** This driver also lists all names in lower case. */
async function mountIgnoringCase(): Promise<string> {
  if (!onPath("lowntfs-3g")) throw new Skip("ntfs-3g is missing")
  const home = temporaryDirectory("case")
  const [image, folder] = [join(home, "image"), join(home, "folder")]
  mkdirSync(folder)
  await runOk("truncate", ["-s", "2G", image])
  await runOk("mkntfs", ["-F", "-f", image])
  const { code, stderr } = await run("lowntfs-3g", ["-o", "ignore_case", image, folder])
  if (code !== 0) throw new Skip(`a file system cannot be mounted: ${stderr}`)
  atEnd(() => spawnSync("umount", ["-l", folder]))
  return folder
}

async function twoSpellings(site: Site): Promise<string> {
  const producer = site.client().producer()
  for (const round of [1, 2]) {
    await producer.send({ topic: "Orders", value: `A${round}` })
    const result = await producer.send({ topic: "orders", value: `b${round}` }).then(() => "stored", String)
    expect(/letter case/.test(result), `a record for orders: ${result}`)
  }
  await site.killAndStart()
  expectEqual(await site.values("Orders"), ["A1", "A2"], "Orders")
  return "2 of 2 records for orders refused, Orders has A1 A2 after kill -9"
}

/** Machines with the directory `data` in a folder of their own. */
class Machines {
  #options: BrokerOptions = {}

  private constructor(readonly cluster: Cluster) {}

  static async of(count: number): Promise<Machines> {
    const network = await plainNetwork(count, () => freePortRange(brokerPortStride + 1))
    // With one replica, a broker that lacks its folder lacks records.
    const settings = { "default.replication.factor": "1" }
    const machines: Machines = new Machines(
      await Cluster.create({ count, network, settings, optionsOf: () => machines.#options }),
    )
    return machines
  }

  /** A path on the first machine. */
  path(name: string): string {
    return join(this.cluster.node(1).folder, name)
  }

  async run(brokers: number, steps: (site: Site) => Promise<unknown>, program?: string): Promise<void> {
    this.#options = { program, flags: ["--brokers", String(brokers)] }
    await new Site(this.cluster).run(steps, this.cluster.nodes.length === 1 ? "stop" : undefined)
  }
}

const inside = "data/__cluster_metadata-1001"

const write =
  (topic: string) =>
  async (site: Site): Promise<void> => {
    const client = site.client()
    await client.admin().createTopics([{ name: topic, partitions: 10 }])
    await client
      .producer()
      .sendAll(Array.from({ length: 100 }, (_, index) => ({ topic, partition: index % 10, value: "v" })))
  }

const read =
  (...topics: string[]) =>
  async (site: Site): Promise<void> => {
    for (const topic of topics) expectEqual((await site.values(topic)).length, 100, `records of ${topic}`)
  }

async function moreBrokers(count: number): Promise<string> {
  const machines = await Machines.of(count)
  await machines.run(1, write("before"))
  await machines.run(2, write("after"))
  for (const { folder } of machines.cluster.nodes) expectEqual(readdirSync(folder), ["data"], "folders of a machine")
  await machines.run(2, read("before", "after"))
  if (count > 1) return "200 of 200 records in log.dirs"
  const refusal = await machines.run(1, read()).then(() => "started", String)
  expect(/has partitions of broker 1001/.test(refusal), `a start with one broker: ${refusal}`)
  await machines.run(2, ({ bootstrap }) =>
    runOk(process.execPath, [ownProgram, "cluster", "drain", "1001", "--bootstrap-server", bootstrap]),
  )
  await machines.run(1, read("before", "after"))
  return "200 of 200 records in log.dirs, also with one broker after a drain"
}

async function inKafka(machines: Machines): Promise<void> {
  const { cluster } = machines
  const own = cluster.node(1).address
  const settings = voterSettings(own.port, cluster.network.controllerListener(1).bind.port)
  const first = await startKafka(machines.path("data"), settings, { port: own.port, isForOttla: true })
  const port = own.port + brokerPortStride
  const listeners = `PLAINTEXT://127.0.0.1:${port}`
  const ofSecond = {
    ...settings,
    "node.id": "1001",
    "process.roles": "broker",
    listeners,
    "advertised.listeners": listeners,
  }
  const second = await startKafka(machines.path(inside), ofSecond, { port })
  const site = new Site(cluster)
  await read("old")(site).finally(() => site.end())
  for (const kafka of [second, first]) await kafka.stop()
}

async function earlierFolders(): Promise<string> {
  const machines = await Machines.of(1)
  await machines.run(2, write("old"), join(await buildRelease(releases[1]!), "dist/ottla.js"))
  await machines.run(2, (site) => site.nodes[0]!.printed(/outside log\.dirs/).then(() => read("old")(site)))
  renameSync(machines.path("data-1001"), machines.path(inside))
  await machines.run(2, read("old"))
  await inKafka(machines)
  renameSync(machines.path(inside), machines.path("lost"))
  await machines.run(2, async ({ nodes, bootstrap }) => {
    await nodes[0]!.printed(/broker 1001 has started without log directories/)
    const { code, stdout } = await run(process.execPath, [
      ownProgram,
      "cluster",
      "health",
      "--bootstrap-server",
      bootstrap,
    ])
    expect(code !== 0 && /leader/.test(stdout), `health without the folder: ${stdout}`)
  })
  return "100 of 100 records of the release beside log.dirs, after the move, and in Apache Kafka; log and health report a lost folder"
}

async function letterCase(): Promise<string> {
  const folder = await mountIgnoringCase()
  return onOneAndThree(async (count) =>
    new Site(await Cluster.create({ count, home: join(folder, `${count}`) })).run(twoSpellings),
  )
}

export const folderChecks: readonly Check[] = [
  { name: "folders-letter-case", about: "NTFS that ignores case", needsBroker: false, run: letterCase },
  { name: "folders-of-brokers", about: "--brokers", needsBroker: false, run: () => onOneAndThree(moreBrokers) },
  { name: "folders-of-release", about: "--brokers with earlier data", needsBroker: false, run: earlierFolders },
]
