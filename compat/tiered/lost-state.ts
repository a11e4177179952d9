/** Checks with three brokers that neither a missing local file nor an empty mount point loses tiered records. */
import { mkdirSync, readdirSync, renameSync, rmSync } from "node:fs"
import { join } from "node:path"
import { Client } from "../../src/client/index.js"
import { eventually } from "../../verify/harness/until.js"
import { Cluster } from "../../verify/harness/cluster.js"
import { ClusterView } from "../cluster/view.js"
import { expect, expectEqual, repository, runOk, temporaryDirectory } from "../work.js"
import { readAll } from "./readers.js"
import { succeeded } from "./succeeded.js"

const topic = "events"
const recordsPerStep = 1000

class Site {
  #written = 0

  constructor(
    readonly cluster: Cluster,
    readonly client: Client,
    readonly root: string,
  ) {}

  get files(): string[] {
    return readdirSync(this.root, { recursive: true, encoding: "utf8" }).filter((name) => /\.(seg|json)$/.test(name))
  }

  async write(): Promise<void> {
    const records = Array.from({ length: recordsPerStep }, () => ({ topic, value: String(this.#written++) }))
    await this.client.producer().sendAll(records)
  }

  allRemote(): Promise<void> {
    return eventually("all records are only in the store", async () => {
      const [log] = succeeded(await this.client.admin().describeRemoteLogs([{ topic, partition: 0 }]))
      expectEqual(Number(log!.localStartOffset), this.#written, "the local start")
    })
  }

  async readAll(): Promise<string> {
    const { length } = await readAll(this.client, topic, "read_uncommitted")
    expectEqual(length, this.#written, "records")
    return `${length} of ${this.#written} records read`
  }

  async expectRefusal(): Promise<void> {
    for (const words of [`topic tier ${topic}`, "cluster health"])
      await eventually(`${words} names the problem`, async () => {
        const command = [join(repository, "dist/ottla.js"), ...words.split(" "), "--bootstrap", this.cluster.bootstrap]
        const output = await runOk(process.execPath, command).catch(String)
        expect(/is not the store of this cluster.*mount the store/.test(output), output)
      })
  }
}

async function withSite(story: (site: Site) => Promise<string>): Promise<string> {
  const folder = temporaryDirectory("lost-state")
  const root = join(folder, "store")
  const cluster = await Cluster.create({
    home: folder,
    settings: {
      "ottla.http.listeners": "",
      "remote.log.storage.system.enable": "true",
      "rsm.config.storage.root": root,
      "remote.log.manager.task.interval.ms": "200",
      "ottla.remote.delete.delay.ms": "500",
      "rlmm.config.remote.log.metadata.topic.num.partitions": "3",
    },
  })
  await cluster.start()
  const client = new Client({ bootstrap: cluster.bootstrap, logger: { info() {}, warn() {}, error() {} } })
  try {
    const configs = { "remote.storage.enable": "true", "retention.ms": "-1", "local.retention.ms": "1000" }
    succeeded(await client.admin().createTopics([{ name: topic, partitions: 1, configs }]))
    const site = new Site(cluster, client, root)
    await site.write()
    await site.allRemote()
    return await story(site)
  } finally {
    await client.close()
    await cluster.kill()
  }
}

export const checkLostLocalStart = (): Promise<string> =>
  withSite(async (site) => {
    const { cluster, client, files } = site
    const view = new ClusterView(cluster.bootstrap)
    const follower = cluster.node(((await view.inSync(topic))[0]!.leader % 3) + 1)
    const [folder, name] = [join(follower.directory, `${topic}-0`), "local-start-checkpoint"]
    await eventually("the follower removes its copies", async () => expect(readdirSync(folder).includes(name), name))
    await follower.stop()
    rmSync(join(folder, name))
    await follower.start()
    const replicas = [...new Set([follower.id, 1, 2, 3])]
    succeeded(await client.admin().alterPartitionReassignments([{ topic, partition: 0, replicas }]))
    await eventually("the follower leads", async () => {
      await view.electPreferred()
      expectEqual((await view.inSync(topic))[0]!.leader, follower.id, "the leader")
    })
    await site.write()
    await site.allRemote()
    expect(follower.output.includes(`${name} is missing`), "the broker has not reported the file")
    const kept = files.filter((file) => site.files.includes(file))
    expectEqual(kept, files, "objects")
    return `${await site.readAll()}, ${kept.length} of ${files.length} objects kept`
  })

export const checkEmptyMountPoint = (): Promise<string> =>
  withSite(async (site) => {
    const { cluster, root } = site
    const marker = site.files.find((name) => name.endsWith("store.json"))!
    renameSync(root, `${root}.away`)
    mkdirSync(root)
    await site.write()
    await site.expectRefusal()
    await cluster.kill()
    // Versions without markers leave neither file.
    rmSync(join(`${root}.away`, marker))
    for (const { directory } of cluster.nodes) rmSync(join(directory, "remote-store"), { force: true })
    await cluster.start()
    await site.write()
    await site.expectRefusal()
    expectEqual(site.files, [], "files in the mount point")
    renameSync(`${root}.away`, root)
    await site.allRemote()
    expect(site.files.includes(marker), "the store has no marker")
    return `0 files in the empty mount point, a store without a marker adopted, ${await site.readAll()}`
  })
