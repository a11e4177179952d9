/** Starts one node or three, and crashes all of them at once: with kill -9, or with a power cut of their disks. */
import { setTimeout as pause } from "node:timers/promises"
import { settingsOf } from "../../verify/harness/broker-process.js"
import { WireClient } from "../../verify/harness/wire-client.js"
import { Cluster, nodeCount } from "../../verify/harness/cluster.js"
import { positive } from "../options.js"
import { ForgetfulDisk } from "../power-cut/forgetful-disk.js"
import type { SeededRandom } from "../random.js"
import { expect, tail } from "../work.js"

export class Nodes {
  #lastStartMs = 0

  private constructor(
    private readonly cluster: Cluster,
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
    const settings = settingsOf(options.settings?.split(",") ?? [])
    const disks: ForgetfulDisk[] = []
    while (losesPower && disks.length < count) disks.push(await ForgetfulDisk.create(random.int(2 ** 31)))
    const folders = losesPower ? disks.map(({ directory }) => directory) : undefined
    return new Nodes(await Cluster.create({ count, home: options["data-directory"], folders, settings }), disks, random)
  }

  get count(): number {
    return this.cluster.nodes.length
  }

  get output(): string {
    return this.cluster.nodes.map(({ id, output }) => `node ${id}:\n${tail(output, 20)}`).join("\n")
  }

  async start(): Promise<void> {
    const startedMs = Date.now()
    await this.cluster.start()
    this.#lastStartMs = Date.now() - startedMs
  }

  connect(): Promise<WireClient> {
    return WireClient.connect(this.cluster.node(1).address)
  }

  crash(): Promise<void> {
    this.cluster.expectAlive()
    return this.#crash(() => [this.cluster.kill()])
  }

  /** The first third of a start only loads code, so the crash comes later. */
  async crashDuringStart(): Promise<void> {
    const killer = new AbortController()
    const starts = this.cluster.nodes.map((node) => node.start({ killed: killer.signal }))
    const due = pause((this.#lastStartMs * (33 + this.random.int(67))) / 100)
    // A start that fails before the crash is an error.
    await Promise.race([due, Promise.all([due, ...starts])])
    await this.#crash(() => {
      killer.abort()
      return starts.map((start, index) => start.then(() => this.cluster.nodes[index]!.kill()))
    })
  }

  /** The disks stop first, so that the end of a process cannot write anything. */
  async #crash(kill: () => readonly Promise<void>[]): Promise<void> {
    await Promise.all(this.disks.map((disk) => disk.cut()))
    await Promise.allSettled(kill())
    await Promise.all(this.disks.map((disk) => disk.restart(this.random.int(2 ** 31))))
  }

  stop(): Promise<void> {
    return this.cluster.stop()
  }
}
