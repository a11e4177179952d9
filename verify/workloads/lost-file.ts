/**
 * Removes or damages one file of a stopped node, and starts the node again.
 *
 * The node may repair itself, or refuse with a message. If it refuses to start, or the only replica of a partition
 * stays offline, the file is put back, as an operator would do. So afterwards no record may be missing.
 */
import type { MirrorSite } from "../../src/programs/node/fixtures/mirror-site.js"
import { electLeaders } from "../../src/core/protocol/messages/elect-leaders.js"
import type { SeededRandom } from "../../src/core/sim/random.js"
import { replaceFile } from "../../src/broker/storage/files/checkpoint-files.js"
import { parseFolderName } from "../../src/broker/storage/directory/folder-names.js"
import { folderOf } from "../../src/broker/storage/log/log-common.js"

export interface FileLoss {
  readonly stop: "clean" | "kill"
  /** Gets the paths of all files. Undefined: the node only restarts. */
  readonly choose: (paths: readonly string[]) => string | undefined
  /** The file gets this content instead of being removed. */
  readonly damage?: (content: Buffer) => Buffer
}

export interface LostFile {
  readonly path: string | undefined
  /** The message with which the node or a log has refused. */
  readonly refusal: string | undefined
}

const fileBytesMax = 1 << 30

/** The path without offsets, ids and partition numbers. */
export const kindOfFile = (path: string): string => path.replace(/[\da-f]{16,}|\d+/g, "N")

/** Each kind of file has the same chance. All nodes of the site must run, and its replicas must be in sync. */
export function loseAnyFile(site: MirrorSite, id: number, random: SeededRandom): Promise<LostFile> {
  const stop = random.pick(["clean", "kill"] as const)
  // These can be the only copy of records. The start reports their loss.
  const isOnlyCopy = (path: string): boolean =>
    site.brokerIds.length === 1 && stop === "kill" && /\.(journal|log)$/.test(path)
  const choose = (paths: readonly string[]): string => {
    const kind = random.pick([...new Set(paths.filter((path) => !isOnlyCopy(path)).map(kindOfFile))])
    return random.pick(paths.filter((path) => kindOfFile(path) === kind))
  }
  return loseFile(site, id, { stop, choose })
}

export async function loseFile(site: MirrorSite, id: number, { stop, choose, damage }: FileLoss): Promise<LostFile> {
  const machine = site.machines.get(id)!
  const halt = async (isClean: boolean): Promise<void> => {
    if (isClean) await site.nodes.get(id)?.stop()
    site.crash(id)
    machine.restart()
  }
  await halt(stop === "clean")
  const files: string[] = []
  for (const each of machine.disk.paths())
    if ((await machine.env.disk.stat(each))?.isDirectory === false) files.push(each)
  const path = choose(files.sort())
  if (path === undefined) return { path, refusal: await refusalOfStart(site, id) }
  const [folder, name] = [path.slice(0, path.lastIndexOf("/")), path.slice(path.lastIndexOf("/") + 1)]
  const content = await machine.env.disk.readFile(path, fileBytesMax)
  machine.env.log.log("info", "the simulator takes a file away", { path, stop })
  if (damage === undefined) await machine.env.disk.unlink(path)
  else await replaceFile(machine.env.disk, folder, name, damage(content))
  await machine.env.disk.syncDirectory(folder)
  const refusal = await refusalOfStart(site, id)
  if (refusal !== undefined) {
    await halt(true)
    await replaceFile(machine.env.disk, folder, name, content)
    await site.start(id)
  }
  await electOnlyReplicas(site, id)
  return { path, refusal }
}

async function refusalOfStart(site: MirrorSite, id: number): Promise<string | undefined> {
  const before = new Set(site.world.logLines)
  try {
    await site.start(id)
  } catch (error) {
    if (error instanceof Error && error.name === "StartError") return error.message
    throw error
  }
  const offline = site.world.logLines.find(
    (line) => !before.has(line) && line.message.startsWith("a log cannot be opened"),
  )
  const { topic = "", partition = 0 } = parseFolderName(folderOf(String(offline?.fields?.path))) ?? {}
  const isOnlyReplica = site.image.topics.get(topic)?.partitions[partition]?.replicas.length === 1
  return isOnlyReplica ? String(offline?.fields?.reason) : undefined
}

/** Does what `ottla cluster recover` does after the loss of a journal. */
async function electOnlyReplicas(site: MirrorSite, id: number): Promise<void> {
  for (const { name: topic, partitions } of site.image.topics.values())
    for (const [index, { leader, replicas }] of partitions.entries())
      if (leader === -1 && replicas.every((each) => each === id))
        await site.askAny(electLeaders, {
          electionType: 1,
          topicPartitions: [{ topic, partitions: [index] }],
          timeoutMs: 3000,
        })
}
