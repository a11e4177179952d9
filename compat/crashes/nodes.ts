/** Starts one node or three, and crashes all of them at once: with kill -9, or with a power cut of their disks. */
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import { parseAddress, WireClient } from "../../verify/harness/wire-client.js"
import { Cluster, nodeCount } from "../cluster/cluster.js"
import { plainNetwork } from "../cluster/open-network.js"
import { positive } from "../options.js"
import { ForgetfulDisk } from "../power-cut/forgetful-disk.js"
import type { SeededRandom } from "../random.js"
import { expect, freePort, temporaryDirectory } from "../work.js"

type Launch = (killed?: AbortSignal) => Promise<BrokerProcess>

const usualSettings = {
  "transaction.state.log.num.partitions": "3",
  "log.segment.delete.delay.ms": "100",
  "ottla.http.listeners": "",
}
/** A restarted cluster waits for an election and for the end of the old sessions. */
const shortWaits = {
  "broker.session.timeout.ms": "1000",
  "broker.heartbeat.interval.ms": "100",
  "controller.quorum.election.timeout.ms": "300",
  "controller.quorum.election.backoff.max.ms": "200",
}

export class Nodes {
  #running: readonly BrokerProcess[] = []
  #lastStartMs = 0

  private constructor(
    private readonly launches: readonly Launch[],
    private readonly disks: readonly ForgetfulDisk[],
    private readonly random: SeededRandom,
  ) {}

  /** Errors: `Skip` if the machine cannot mount the disks. */
  static async create(
    options: Readonly<Record<string, string>>,
    losesPower: boolean,
    random: SeededRandom,
  ): Promise<Nodes> {
    const count = positive(options, "nodes", 1)
    expect(count === 1 || count === nodeCount, `--nodes ${count}: use 1 or ${nodeCount}`)
    const given = options.settings?.split(",").map((one) => one.split("=")) ?? []
    const settings: Record<string, string> = { ...usualSettings, ...Object.fromEntries(given) }
    const disks: ForgetfulDisk[] = []
    while (losesPower && disks.length < count) disks.push(await ForgetfulDisk.create(random.int(2 ** 31)))
    const home = options["data-directory"] ?? temporaryDirectory("crashes")
    if (count === 1) {
      const start = {
        port: await freePort(),
        dataDirectory: disks[0] ? join(disks[0].directory, "logs") : home,
        settings,
      }
      return new Nodes([(killed) => BrokerProcess.start({ ...start, killed })], disks, random)
    }
    const directories = Array.from(
      { length: count },
      (_, index) => disks[index]?.directory ?? join(home, `node-${index + 1}`),
    )
    const { nodes } = new Cluster({
      network: await plainNetwork(),
      directories,
      settings: { ...shortWaits, ...settings },
    })
    return new Nodes(
      nodes.map((node) => (killed) => node.start(killed).then(() => node.process)),
      disks,
      random,
    )
  }

  get count(): number {
    return this.launches.length
  }

  get output(): string {
    return this.#running.map(({ lastLines }, index) => `node ${index + 1}:\n${lastLines}`).join("\n")
  }

  async start(): Promise<void> {
    const startedMs = Date.now()
    this.#running = await Promise.all(this.launches.map((launch) => launch()))
    this.#lastStartMs = Date.now() - startedMs
  }

  connect(): Promise<WireClient> {
    return WireClient.connect(parseAddress(this.#running[0]!.bootstrap))
  }

  crash(): Promise<void> {
    expect(
      this.#running.every(({ isAlive }) => isAlive),
      "a node ended by itself",
    )
    return this.#crash(() => this.#running.map((node) => node.kill()))
  }

  /** The first third of a start only loads code, so the crash comes later. */
  async crashDuringStart(): Promise<void> {
    const killer = new AbortController()
    const starts = this.launches.map((launch) => launch(killer.signal))
    const due = pause((this.#lastStartMs * (33 + this.random.int(67))) / 100)
    // A start that fails before the crash is an error.
    await Promise.race([due, Promise.all([due, ...starts])])
    await this.#crash(() => {
      killer.abort()
      return starts.map(async (start) => (await start).kill())
    })
  }

  /** The disks stop first, so that the end of a process cannot write anything. */
  async #crash(kill: () => readonly Promise<void>[]): Promise<void> {
    await Promise.all(this.disks.map((disk) => disk.cut()))
    await Promise.allSettled(kill())
    await Promise.all(this.disks.map((disk) => disk.restart(this.random.int(2 ** 31))))
  }

  async stop(): Promise<void> {
    await Promise.all(this.#running.map((node) => node.stop()))
  }
}
