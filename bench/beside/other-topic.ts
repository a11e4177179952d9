/** Fills and changes the topic of the other work, and looks at its files. */
import { existsSync, readdirSync, readFileSync } from "node:fs"
import { readdir, readlink } from "node:fs/promises"
import { join } from "node:path"
import { incrementalAlterConfigs } from "../../src/core/protocol/messages/incremental-alter-configs.js"
import { until } from "../../verify/harness/until.js"
import { BrokerError } from "../../verify/harness/wire-client.js"
import { type Flood, type FloodOptions, prepareFlood } from "../ordinary/flood.js"
import { type Shape, shapeOf } from "../ordinary/shape.js"
import { type Site, scaled } from "./contract.js"

export const topic = "other"
export const recordBytes = 1000
/** At the scale 1. */
export const records = 800_000
/** Without compression, such a batch is just below the limit of 1 MB. */
const recordsPerBatch = 950
const topicResource = 2
const setOperation = 0

const floods = new Map<string, Flood>()

/** Prepares each load once, because that takes seconds. */
export function floodOf(shape: string, options: FloodOptions): Flood {
  const key = JSON.stringify([shape, options])
  if (!floods.has(key)) floods.set(key, prepareFlood(shapeOf(shape)!, topic, options))
  return floods.get(key)!
}

/** One producer with large batches. */
export const importOf = (codec: Shape["codec"], partitions: number, keys: number = 5000): Flood =>
  floodOf(`flood/${codec}/${partitions}/${recordsPerBatch}`, {
    connections: 1,
    batches: Math.ceil(keys / recordsPerBatch),
  })

/** Creates the topic with one partition, unless it exists, and fills it. Resolves with the number of records. */
export async function fill(
  { client, suite }: Site,
  configs: Record<string, string> = {},
  send: Flood = importOf("none", 1),
): Promise<number> {
  await client.createTopic(topic, 1, configs)
  const { port } = (await client.describe(topic)).partitions[0]!.leader!
  return (await send(port, { records: scaled(suite, records) })).records
}

export async function configure({ client }: Site, name: string, value: string): Promise<void> {
  const configs = [{ name, value, configOperation: setOperation }]
  const request = { resources: [{ resourceType: topicResource, resourceName: topic, configs }], validateOnly: false }
  const { errorCode } = (await client.request(incrementalAlterConfigs, 1, request)).responses[0]!
  if (errorCode !== 0) throw new BrokerError(`${name} is not set`, errorCode)
}

export const folderOf = ({ logDirectories }: Site): string => join(logDirectories[0]!, `${topic}-0`)

/** The names of the files with records in the first partition, also of deleted ones. */
export const segmentsOf = (site: Site): string[] => readdirSync(folderOf(site)).filter((name) => name.includes(".log"))

/** Waits until no broker has an open file of the topic without a name. Such a file still has its space. */
export async function untilFreed({ cluster, server }: Site): Promise<void> {
  for (const { pid } of cluster?.processes ?? [server])
    await until("the deleted files are closed", async () => {
      const descriptors = await readdir(`/proc/${pid}/fd`).catch((): string[] => [])
      const paths = await Promise.all(descriptors.map((fd) => readlink(`/proc/${pid}/fd/${fd}`).catch(() => "")))
      return !paths.some((path) => path.includes(`/${topic}-`) && path.endsWith("(deleted)"))
    })
}

/** The offset up to which the first partition is compacted. 0: it is not. */
export function cleanedTo(logDirectory: string, topic: string): number {
  const path = join(logDirectory, "cleaner-offset-checkpoint")
  if (!existsSync(path)) return 0
  const [, offset = "0"] = new RegExp(`^${topic} 0 (\\d+)$`, "m").exec(readFileSync(path, "utf8")) ?? []
  return Number(offset)
}
