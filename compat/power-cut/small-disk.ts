/**
 * `npm run compat -- small-disk`: a disk refuses writes under load, the broker is restarted, and then the page cache is
 * lost, as in a power failure.
 *
 * The disk reports more space than it can store: it is an ext4 file system in a sparse file on a small tmpfs. After a
 * write error, Linux still returns data from the page cache that is not on the disk. A broker that trusts this data
 * loses the records that it acknowledges next. `--overlay yes` adds an overlayfs, as in a container without a volume.
 * It is skipped where loop devices are not allowed.
 */
import { spawnSync } from "node:child_process"
import { mkdirSync } from "node:fs"
import { join } from "node:path"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import { WireClient } from "../../verify/harness/wire-client.js"
import { type Findings, isClean, noFindings, VerifiedUpTo } from "../ledger.js"
import { createLedgers, Load } from "../load.js"
import { positive } from "../options.js"
import { atEnd, freePort, onPath, runOk, Skip, temporaryDirectory } from "../work.js"

const topic = "small-disk"
/** The space that the disk really has, and the space that it reports. */
const storedMiB = 24
const promisedMiB = 512
const refusesWithinMs = 120_000

class SmallDisk {
  readonly #home = temporaryDirectory("small-disk")
  readonly #store = join(this.#home, "store")
  readonly #lower = join(this.#home, "lower")
  readonly #mounts: string[] = []
  /** The data directory of the broker. */
  readonly directory = join(this.#home, "data")

  private constructor(private readonly isOverlay: boolean) {
    atEnd(() => this.#unmount())
  }

  /** Errors: `Skip`. */
  static async create(isOverlay: boolean): Promise<SmallDisk> {
    if (process.platform !== "linux" || process.getuid?.() !== 0) throw new Skip("small-disk needs root on Linux")
    for (const tool of ["losetup", "mkfs.ext4"]) if (!onPath(tool)) throw new Skip(`${tool} is missing`)
    const disk = new SmallDisk(isOverlay)
    for (const folder of [disk.#store, disk.#lower, disk.directory]) mkdirSync(folder)
    await disk.#mount("-t", "tmpfs", "-o", `size=${storedMiB}M`, "tmpfs", disk.#store)
    await runOk("truncate", ["-s", `${promisedMiB}M`, join(disk.#store, "image")])
    const format = [
      "-q",
      "-F",
      "-N",
      "2048",
      "-J",
      "size=4,location=1M",
      "-E",
      "lazy_itable_init=0,lazy_journal_init=0",
    ]
    await runOk("mkfs.ext4", [...format, join(disk.#store, "image")])
    // mkfs leaves holes for zeros. With space for the tables and the journal, only writes of data are refused later.
    await runOk("fallocate", ["-l", "8M", join(disk.#store, "image")])
    await disk.#mountData()
    return disk
  }

  async #mount(...options: string[]): Promise<void> {
    const result = spawnSync("mount", options, { encoding: "utf8" })
    if (result.status !== 0) throw new Skip(`this machine does not allow the mount: ${result.stderr.trim()}`)
    this.#mounts.push(options.at(-1)!)
  }

  async #mountData(): Promise<void> {
    await this.#mount("-o", "loop", join(this.#store, "image"), this.isOverlay ? this.#lower : this.directory)
    if (!this.isOverlay) return
    const [upper, work, empty] = ["upper", "work", "empty"].map((name) => join(this.#lower, name))
    for (const folder of [upper!, work!, empty!]) mkdirSync(folder, { recursive: true })
    const layers = `lowerdir=${empty},upperdir=${upper},workdir=${work}`
    await this.#mount("-t", "overlay", "overlay", "-o", layers, this.directory)
  }

  /** From now on the disk can store everything. */
  async grow(): Promise<void> {
    await runOk("mount", ["-o", "remount,size=1G", this.#store])
  }

  /** Drops data that is only in the page cache. All processes that use the file system must have ended. */
  async forgetCache(): Promise<void> {
    for (const path of this.#mounts.splice(1).reverse()) await runOk("umount", [path])
    await this.#mountData()
  }

  #unmount(): void {
    for (const path of this.#mounts.splice(0).reverse()) spawnSync("umount", ["-l", path], { stdio: "ignore" })
  }
}

export async function smallDisk(options: Readonly<Record<string, string>>): Promise<boolean> {
  const disk = await SmallDisk.create(options.overlay === "yes")
  const address = { host: "127.0.0.1", port: await freePort() }
  const start = { port: address.port, dataDirectory: join(disk.directory, "logs") }
  let broker = await BrokerProcess.start(start)
  const ledgers = await createLedgers(
    await WireClient.connect(address),
    topic,
    positive(options, "partitions", 4),
    4000,
  )
  const acknowledged = () => ledgers.reduce((sum, ledger) => sum + ledger.acknowledgedRecords, 0)
  const load = async () =>
    Load.start(await WireClient.connect(address), ledgers, { topic, batchesInFlight: 2, recordsPerBatchMax: 5 })
  const refused = await load()
  const untilMs = Date.now() + refusesWithinMs
  while (broker.isAlive && Date.now() < untilMs) await new Promise((resolve) => setTimeout(resolve, 100))
  if (broker.isAlive)
    throw new Error(`the broker still runs ${refusesWithinMs} ms after its disk became full:\n${broker.lastLines}`)
  await refused.finish()
  process.stdout.write(`small-disk: the broker stopped after ${acknowledged()} acknowledged records\n`)
  await disk.grow()
  broker = await BrokerProcess.start(start)
  const verify = async (): Promise<Findings> => {
    const [client, found] = [await WireClient.connect(address), noFindings()]
    for (const ledger of ledgers)
      await ledger.verify(client.readPartition(topic, ledger.partition, 0), new VerifiedUpTo(), found)
    client.close()
    return found
  }
  // This check still reads from the page cache.
  if (!isClean(await verify())) throw new Error("records are missing even before the power cut")
  const after = await load()
  await new Promise((resolve) => setTimeout(resolve, 2000))
  await after.finish()
  await broker.kill()
  await disk.forgetCache()
  broker = await BrokerProcess.start(start)
  const findings = await verify()
  await broker.stop()
  process.stdout.write(`small-disk: ${acknowledged()} acknowledged, ${findings.lost} lost, ${findings.gaps} gaps\n`)
  for (const example of findings.examples) process.stdout.write(`  ${example}\n`)
  return isClean(findings)
}
