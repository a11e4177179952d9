/** Runs one node or three for the checks of folders and links, and reads their topics. */
import { join } from "node:path"
import { Client } from "../../src/client/index.js"
import { BrokerProcess, type Settings } from "../../verify/harness/broker-process.js"
import { type Voter, voterSettings } from "../../verify/harness/kafka-process.js"
import { freePort } from "../work.js"

const nodeCounts = [1, 3] as const

export class Site {
  readonly #clients: Client[] = []

  constructor(
    public nodes: readonly BrokerProcess[],
    public bootstrap: string = nodes[0]!.bootstrap,
  ) {}

  /** The data directories are in `home`. */
  static async start(count: number, home: string, settingsOf?: (own: Voter) => Promise<Settings>): Promise<Site> {
    const voters: Voter[] = []
    for (let nodeId = 1; nodeId <= count; nodeId++)
      voters.push({ nodeId, port: await freePort(), controllerPort: await freePort() })
    const nodes = voters.map(async (own) => {
      const settings = {
        ...voterSettings(own, voters),
        "default.replication.factor": String(count),
        "transaction.state.log.num.partitions": "1",
        ...(await settingsOf?.(own)),
      }
      return BrokerProcess.start({ port: own.port, dataDirectory: join(home, String(own.port)), settings })
    })
    return new Site(await Promise.all(nodes))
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
    this.nodes = await Promise.all(this.nodes.map(({ options }) => BrokerProcess.start(options)))
  }

  async end(how: "kill" | "stop" = "kill"): Promise<void> {
    await Promise.all(this.#clients.splice(0).map((client) => client.close()))
    await Promise.all(this.nodes.map((node) => node[how]()))
  }

  /** Ends the nodes after `steps`. */
  async run<T>(steps: (site: Site) => Promise<T>, how?: "stop"): Promise<T> {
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
