/**
 * `npm run compat -- manual-recovery`: runs the commands of docs/operate/recovery.md, while a producer and a consumer
 * continue.
 *
 * Only systemd, folders and ports are replaced; "Logs from a backup" is left out. Each acknowledged record must be in
 * its topic once, and the consumer must have received all.
 */
import { Client } from "../../src/client/index.js"
import type { Check } from "../check.js"
import { expectEqual } from "../work.js"
import { Machines, sections } from "./machines.js"

const topic = "orders"
/** Longer than the cluster has no leader in any section. */
const deliveryTimeoutMs = 300_000

/** Sends consecutive numbers and reads them as a member of a group. */
class Traffic {
  readonly #client: Client
  readonly acknowledged: number[] = []
  readonly seen = new Set<number>()
  #stopped = false
  readonly #work: Promise<unknown>

  constructor(bootstrap: string) {
    this.#client = new Client({ bootstrap, logger: { info() {}, warn() {}, error() {} } })
    this.#work = Promise.all([this.#produce(), this.#consume()])
    // `stop` awaits the result. Until then this prevents an unhandled rejection.
    this.#work.catch(() => {})
  }

  async #produce(): Promise<void> {
    const producer = this.#client.producer({ deliveryTimeout: deliveryTimeoutMs })
    for (let next = 0; !this.#stopped; next++) {
      await producer.send({ topic, value: String(next) })
      this.acknowledged.push(next)
      await new Promise((resolve) => setTimeout(resolve, 20))
    }
  }

  async #consume(): Promise<void> {
    const consumer = this.#client.consumer({ group: "billing", topics: [topic], from: "earliest" })
    while (!this.#stopped || this.seen.size < this.acknowledged.length) {
      for (const { value } of await consumer.poll({ timeout: 1000 })) this.seen.add(Number(value))
      await consumer.commit()
    }
  }

  /** Resolves when all acknowledged records have been consumed. */
  async stop(): Promise<void> {
    this.#stopped = true
    await this.#work
    await this.#client.close()
  }
}

async function valuesIn(bootstrap: string, count: number): Promise<number[]> {
  await using client = new Client({ bootstrap })
  const consumer = client.consumer({ topics: [topic], from: "earliest" })
  const values: number[] = []
  while (values.length < count) for (const { value } of await consumer.poll()) values.push(Number(value))
  return values
}

export const manualRecovery: Check = {
  name: "manual-recovery",
  about: "the commands of docs/operate/recovery.md",
  needsBroker: false,
  async run() {
    const machines = await Machines.prepare()
    machines.configure(1, [
      "node.id=1",
      `listeners=PLAINTEXT://127.0.0.1:${machines.port(1, 2)}`,
      `log.dirs=${machines.dataOf(1)}`,
    ])
    await machines.sh("the first node", `systemctl start ottla@1\nuntil ottla topic create ${topic}; do sleep 1; done`)
    const traffic = new Traffic(machines.bootstrap)
    const took: string[] = []
    for (const { title, commands } of sections("docs/operate/recovery.md", machines.adapt)) {
      // This section applies only if the records of all nodes are lost.
      if (commands === "" || title === "Logs from a backup") continue
      const beganMs = Date.now()
      await machines.sh(title, commands)
      took.push(`${title} ${Math.round((Date.now() - beganMs) / 1000)} s`)
      if (title.startsWith("Most controllers"))
        await machines.sh(
          `${title}, from a backup`,
          commands.replace(/--from \S+/, machines.adapt("--from /backup/metadata")),
        )
    }
    await traffic.stop()
    const values = await valuesIn(machines.bootstrap, traffic.acknowledged.length)
    expectEqual(values.join(), traffic.acknowledged.join(), "records in the topic")
    return `${values.length} records, each stored once and consumed; ${took.join(", ")}`
  },
}
