/**
 * A bank as load for a cluster: two workers book orders exactly once while nodes and workers are killed.
 *
 * At the end each order must have its debit and its credit, once, for a reader that followed the whole run and for one
 * that reads everything afterwards.
 */
import { join } from "node:path"
import { Client } from "../../src/client/index.js"
import type { SeededRandom } from "../random.js"
import { repository } from "../work.js"
import { BankReader } from "./bank-reader.js"
import { type ClientCommand, ClientProcess } from "./client-process.js"
import type { Cluster } from "../../verify/harness/cluster.js"
import { Recorder } from "./recorder.js"
import type { ClusterView } from "./view.js"

const workers = ["bank-1", "bank-2"]
const orderTickMs = 25
const bookedMsMax = 60_000
const programs = join(repository, "build/compat/cluster/clients")

export interface BankReport {
  readonly summary: string
  readonly violations: readonly string[]
}

export class Bank {
  readonly #workers: ClientProcess[] = []
  readonly #recorder = new Recorder()
  readonly #client: Client
  #followed!: BankReader
  #producer!: ClientProcess
  #kills = 0

  private constructor(
    private readonly cluster: Cluster,
    private readonly name: string,
    private readonly partitions: number,
  ) {
    this.#client = new Client({ bootstrap: cluster.bootstrap, logger: {}, requestTimeout: 1_000 })
  }

  static async start(cluster: Cluster, view: ClusterView, name: string, partitions: number): Promise<Bank> {
    const bank = new Bank(cluster, name, partitions)
    for (const topic of [bank.#orders, bank.#entries]) {
      await view.ask((client) => client.createTopic(topic, partitions))
      await view.inSync(topic)
    }
    bank.#producer = await ClientProcess.start(
      bank.#command("bank-orders", "ottla-producer.js", [bank.#orders, `${partitions}`, `${orderTickMs}`]),
      bank.#recorder,
    )
    for (const worker of workers) bank.#workers.push(await bank.#startWorker(worker))
    bank.#followed = new BankReader(bank.#client, bank.#entries)
    return bank
  }

  get #orders(): string {
    return `${this.name}-orders`
  }

  get #entries(): string {
    return `${this.name}-entries`
  }

  #command(name: string, program: string, args: readonly string[]): ClientCommand {
    return { name, command: process.execPath, args: [join(programs, program), name, this.cluster.bootstrap, ...args] }
  }

  #startWorker(name: string): Promise<ClientProcess> {
    const args = [this.#orders, this.#entries, `${this.partitions}`]
    return ClientProcess.start(this.#command(name, "bank-worker.js", args), this.#recorder)
  }

  /** Kills one worker like `kill -9` and starts it again. */
  async killWorker(random: SeededRandom): Promise<void> {
    const index = random.int(workers.length)
    await this.#workers[index]!.kill()
    this.#kills++
    this.#workers[index] = await this.#startWorker(workers[index]!)
  }

  /** Ends the load and returns what is wrong. */
  async finish(): Promise<BankReport> {
    await this.#producer.stop()
    const ends = await this.#ends(this.#orders, false)
    const orders = ends.reduce((sum, end) => sum + end, 0)
    const deadlineMs = Date.now() + bookedMsMax
    while (this.#followed.book.booked < orders && Date.now() < deadlineMs)
      await new Promise((resolve) => setTimeout(resolve, 100))
    for (const worker of this.#workers) await worker.stop()
    const entryEnds = await this.#ends(this.#entries, true)
    const afterwards = new BankReader(this.#client, this.#entries)
    for (const reader of [this.#followed, afterwards]) await reader.readTo(entryEnds)
    await this.#client.close()
    const violations = [
      ...this.#followed.book.violations("a reader during the run", ends),
      ...afterwards.book.violations("a reader after the run", ends),
    ]
    return { violations, summary: `${orders} orders booked, ${this.#kills} workers killed` }
  }

  async #ends(topic: string, readCommitted: boolean): Promise<number[]> {
    const queries = Array.from({ length: this.partitions }, (_, partition) => ({ topic, partition }))
    const found = await this.#client.admin().listOffsets(queries, { readCommitted })
    return found.map((each) => {
      if (each.error !== undefined) throw each.error
      return Number(each.offset)
    })
  }
}
