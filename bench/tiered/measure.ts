/** Measures one broker with one store. Each run writes a plain topic and a tiered one, and reads the tiered one. */
import { join } from "node:path"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import type { S3Server } from "../../compat/tiered/s3-servers.js"
import { succeeded } from "../../compat/tiered/succeeded.js"
import { expect } from "../../compat/work.js"
import { Client as Ottla } from "../../src/client/index.js"
import { listAll } from "../../src/core/env/objects.conformance.js"
import type { ListedObject, ObjectStore } from "../../src/core/env/objects.js"
import { cpuSeconds } from "../../verify/harness/machine.js"
import { eventually } from "../../verify/harness/until.js"
import { WireClient } from "../../verify/harness/wire-client.js"
import { fetchRange, produceFast, produceSteadily, readObjects, timedMs } from "./loads.js"

export const segmentBytes = 64 << 20
export const steadyMbPerSecond = 50
/** Between two looks of `eventually`. */
const idleCpuSecondsMax = 0.005

export interface Sizes {
  readonly runs: number
  readonly fastBytes: number
  readonly steadyMs: number
}

export type FigureName = "produce" | "cpu" | "storeCpu" | "copied" | "p99" | "read" | "readCpu" | "first"
/** The samples of each figure: with tiered storage, and of the reference. */
export type Figures = Record<FigureName, { readonly tiered: number[]; readonly plain: number[] }>

/** The server, a proxy in front of it, or a program that discards the objects. */
export interface Endpoint {
  readonly port: number
  /** Of the process that takes the objects. */
  readonly pid: number
  readonly keepsObjects: boolean
}

export async function measure(server: S3Server, endpoint: Endpoint, folder: string, sizes: Sizes): Promise<Figures> {
  const { port } = endpoint
  const broker = await BrokerProcess.start({
    dataDirectory: join(folder, String(port)),
    settings: {
      ...server.brokerSettings(port),
      "ottla.http.listeners": "",
      "remote.log.manager.task.interval.ms": "100",
      "log.retention.check.interval.ms": "200",
      "log.segment.bytes": String(segmentBytes),
      "log.segment.delete.delay.ms": "0",
      "ottla.remote.delete.delay.ms": "0",
      "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
    },
  })
  await using ottla = new Ottla({ bootstrap: broker.bootstrap })
  const client = await WireClient.connect({ host: "127.0.0.1", port: broker.port }, { reuseFrames: true })
  const store = server.open(server.settings(port))
  const warmUp = new Runs(endpoint, broker, ottla, client, store)
  await warmUp.run({ ...sizes, fastBytes: 1.5 * segmentBytes, steadyMs: 100 }, "warm-up", true)
  const runs = new Runs(endpoint, broker, ottla, client, store)
  for (let run = 0; run < sizes.runs; run++)
    for (const isTiered of run % 2 === 0 ? [false, true] : [true, false]) await runs.run(sizes, `${run}`, isTiered)
  client.close()
  store.close()
  await broker.kill()
  return runs.figures
}

const samples = () => ({ tiered: [], plain: [] })

class Runs {
  readonly figures: Figures = {
    produce: samples(),
    cpu: samples(),
    storeCpu: samples(),
    copied: samples(),
    p99: samples(),
    read: samples(),
    readCpu: samples(),
    first: samples(),
  }

  constructor(
    private readonly endpoint: Endpoint,
    private readonly broker: BrokerProcess,
    private readonly ottla: Ottla,
    private readonly client: WireClient,
    private readonly store: ObjectStore,
  ) {}

  async run({ fastBytes, steadyMs }: Sizes, name: string, isTiered: boolean): Promise<void> {
    const { client, figures, store } = this
    const side = isTiered ? "tiered" : "plain"
    const isRead = isTiered && this.endpoint.keepsObjects
    await this.#withTopic(`fast-${side}-${name}`, isTiered, async (topic) => {
      const pids = { cpu: this.broker.pid, storeCpu: this.endpoint.pid }
      const before = { cpu: cpuSeconds(pids.cpu) ?? Number.NaN, storeCpu: cpuSeconds(pids.storeCpu) ?? Number.NaN }
      figures.produce[side].push(await produceFast(client, topic, fastBytes))
      if (isTiered) figures.copied.tiered.push((100 * (await this.#describe(topic)).remote!.bytes) / fastBytes)
      if (isTiered) await this.#copied(topic)
      for (const figure of ["cpu", "storeCpu"] as const)
        figures[figure][side].push(((cpuSeconds(pids[figure]) ?? Number.NaN) - before[figure]) / (fastBytes / 1e9))
      if (!isRead) return
      const end = await this.#onlyRemote(topic)
      figures.read.plain.push(await readObjects(store, await segmentsIn(store)))
      const [startMs, startCpu] = [performance.now(), cpuSeconds(pids.cpu) ?? Number.NaN]
      const bytes = await fetchRange(client, topic, 0, end)
      figures.read.tiered.push(bytes / (performance.now() - startMs) / 1000)
      figures.readCpu.tiered.push(((cpuSeconds(pids.cpu) ?? Number.NaN) - startCpu) / (bytes / 1e9))
    })
    await this.#withTopic(`steady-${side}-${name}`, isTiered, async (topic) => {
      figures.p99[side].push(await produceSteadily(client, topic, steadyMbPerSecond, steadyMs))
      if (!isRead) return
      let end = await this.#onlyRemote(topic)
      const objects = await segmentsIn(store)
      // One record from the middle of each object, backwards, so that no read finds data that another has read ahead.
      for (const { key, bytes } of objects.reverse()) {
        const start = Number(/\/(\d{20})-/.exec(key)![1])
        const offset = Math.floor((start + end) / 2)
        end = start
        figures.first.plain.push(await timedMs(() => store.get(key, bytes >> 1, Buffer.alloc(1000))))
        figures.first.tiered.push(await timedMs(() => fetchRange(client, topic, offset, offset + 1)))
        await this.#idle()
      }
    })
  }

  async #withTopic(topic: string, isTiered: boolean, work: (topic: string) => Promise<void>): Promise<void> {
    await this.client.createTopic(topic, 1, { "remote.storage.enable": String(isTiered) })
    await this.#copied(topic)
    await work(topic)
    succeeded(await this.ottla.admin().deleteTopics([topic]))
    await eventually("the bucket is empty", async () => expect((await segmentsIn(this.store)).length === 0, "objects"))
    await this.#idle()
  }

  /** Waits until the broker has ended its work in the background: deleting files, or reading ahead. */
  #idle(): Promise<void> {
    let before = Number.NEGATIVE_INFINITY
    const expectIdle = async (): Promise<void> => {
      const [earlier, now] = [before, cpuSeconds(this.broker.pid) ?? 0]
      before = now
      expect(now - earlier < idleCpuSecondsMax, `it has used ${now - earlier} s of CPU since the last look`)
    }
    return eventually("the broker is idle", expectIdle, { everyMs: 100 })
  }

  async #describe(topic: string) {
    return succeeded(await this.ottla.admin().describeRemoteLogs([{ topic, partition: 0 }]))[0]!
  }

  #copied(topic: string) {
    return eventually(`${topic} is copied`, async () => {
      const { remote, problem } = await this.#describe(topic)
      expect(remote?.copyLagSegments === 0, `${remote?.copyLagSegments} segments are left; ${problem}`)
      return remote
    })
  }

  /** Removes all records from the disk. Resolves with their end. */
  async #onlyRemote(topic: string): Promise<number> {
    const changes = [{ name: "local.retention.bytes", value: "0" }]
    succeeded(await this.ottla.admin().incrementalAlterConfigs([{ type: "topic", name: topic, changes }]))
    const end = await eventually(`${topic} has left the disk`, async () => {
      const { localStartOffset, endOffset } = await this.#describe(topic)
      expect(localStartOffset === endOffset, `its offsets ${localStartOffset} to ${endOffset} are local`)
      return Number(endOffset)
    })
    await this.#idle()
    return end
  }
}

async function segmentsIn(store: ObjectStore): Promise<ListedObject[]> {
  return (await listAll(store, "")).filter(({ key }) => key.endsWith(".seg"))
}
