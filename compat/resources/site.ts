/** Runs one node or three for the checks of folders and links, and reads their topics. */
import { Client } from "../../src/client/index.js"
import type { BrokerProcess } from "../../verify/harness/broker-process.js"
import type { Cluster } from "../../verify/harness/cluster.js"

const nodeCounts = [1, 3] as const

export class Site {
  readonly #clients: Client[] = []

  constructor(
    private readonly cluster: Cluster,
    readonly bootstrap: string = cluster.bootstrap,
  ) {}

  get nodes(): readonly BrokerProcess[] {
    return this.cluster.processes
  }

  client(): Client {
    this.#clients.push(new Client({ bootstrap: this.bootstrap, logger: {} }))
    return this.#clients.at(-1)!
  }

  async values(topic: string): Promise<string[]> {
    const values: string[] = []
    for await (const { value } of this.client().consumer({ topics: [topic], until: "latest" }))
      values.push(String(value))
    return values
  }

  async killAndStart(): Promise<void> {
    await this.end()
    await this.cluster.start()
  }

  async end(how: "kill" | "stop" = "kill"): Promise<void> {
    await Promise.all(this.#clients.splice(0).map((client) => client.close()))
    await this.cluster[how]()
  }

  /** Starts the nodes, and ends them after `steps`. */
  async run<T>(steps: (site: Site) => Promise<T>, how?: "stop"): Promise<T> {
    await this.cluster.start()
    try {
      return await steps(this)
    } finally {
      await this.end(how)
    }
  }
}

/** Runs `steps` with one node and with three, and joins their results. */
export async function onOneAndThree(steps: (count: number) => Promise<string>): Promise<string> {
  const results: string[] = []
  for (const count of nodeCounts) results.push(`${count === 1 ? "1 node" : `${count} nodes`}: ${await steps(count)}`)
  return results.join("; ")
}
