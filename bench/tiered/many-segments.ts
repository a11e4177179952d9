/**
 * Measures what 10,000 remote segments add to the start of a broker and to its memory.
 *
 * The segments are small. A start reads no object, and the metadata of a segment has the same size for 100 MB.
 */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import { succeeded } from "../../compat/tiered/succeeded.js"
import { expect, freePort } from "../../compat/work.js"
import { Client as Ottla } from "../../src/client/index.js"
import { eventually } from "../../verify/harness/until.js"
import { WireClient } from "../../verify/harness/wire-client.js"
import { makeBatch } from "../make-batch.js"
import { median } from "../../verify/harness/statistics.js"

export const manySegments = 10_000
const partitions = Array.from({ length: 20 }, (_, partition) => ({ topic: "t", partition }))

class Prepared {
  readonly startMs: number[] = []
  readonly megabytes: number[] = []

  constructor(
    private readonly folder: string,
    private readonly port: number,
    private readonly segments: number,
  ) {}

  #start(intervalMs: number): Promise<BrokerProcess> {
    const settings = {
      "ottla.http.listeners": "",
      "remote.log.storage.system.enable": "true",
      "rsm.config.storage.root": join(this.folder, "objects"),
      "remote.log.manager.task.interval.ms": String(intervalMs),
      "log.segment.delete.delay.ms": "0",
    }
    return BrokerProcess.start({ port: this.port, dataDirectory: join(this.folder, "data"), settings })
  }

  /** Resolves when the broker knows all segments, and has none of them on its disk. */
  async #allRemote(broker: BrokerProcess, lookMs: number): Promise<void> {
    await using ottla = new Ottla({ bootstrap: broker.bootstrap })
    for (const endMs = performance.now() + 600_000; ; await new Promise((resolve) => setTimeout(resolve, lookMs))) {
      const logs = succeeded(await ottla.admin().describeRemoteLogs(partitions))
      const isDone = logs.every(({ remote, localStartOffset, endOffset }) => remote && localStartOffset === endOffset)
      if (isDone && logs.reduce((sum, { remote }) => sum + remote!.segments, 0) === this.segments) return
      expect(performance.now() < endMs, "the segments are not copied")
    }
  }

  async fill(): Promise<void> {
    const broker = await this.#start(500)
    const client = await WireClient.connect({ host: "127.0.0.1", port: broker.port }, { reuseFrames: true })
    const settings = { "remote.storage.enable": "true", "internal.segment.bytes": "1500", "local.retention.bytes": "0" }
    await client.createTopic("t", partitions.length, settings)
    await Promise.all(
      partitions.map(async ({ partition }) => {
        for (let left = this.segments / partitions.length; left > 0; left--)
          await eventually("a write", () => client.append("t", partition, makeBatch(1, 1000)))
      }),
    )
    client.close()
    await this.#allRemote(broker, 500)
    await new Promise((resolve) => setTimeout(resolve, 1000))
    await broker.stop()
  }

  async measure(): Promise<void> {
    const beganMs = performance.now()
    const broker = await this.#start(30_000)
    await this.#allRemote(broker, 10)
    this.startMs.push(performance.now() - beganMs)
    this.megabytes.push(Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${broker.pid}/status`, "utf8"))![1]) / 1000)
    await broker.stop()
  }
}

/** The time until the broker knows all its segments, and its resident memory then, beside one segment per partition. */
export async function manySegmentsText(folder: string, runs: number): Promise<string> {
  const few = new Prepared(join(folder, "few"), await freePort(), partitions.length)
  const many = new Prepared(join(folder, "many"), await freePort(), manySegments)
  for (const each of [few, many]) await each.fill()
  for (let run = 0; run < runs; run++) for (const each of [few, many]) await each.measure()
  const added = (figure: "startMs" | "megabytes") => (median(many[figure])! - median(few[figure])!).toFixed(0)
  return `${manySegments.toLocaleString("en")} remote segments add ${added("startMs")} ms to the time until a starting broker knows all its segments, and ${added("megabytes")} MB to its resident memory. They are small, in a directory: a start reads no object, and the metadata of 1 TB in segments of 100 MB has the same size.`
}
