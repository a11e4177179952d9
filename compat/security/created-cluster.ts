/** Creates a cluster with `ottla security init`, and runs its nodes with their files unchanged. */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { Client, type ClientOptions } from "../../src/client/index.js"
import { Cluster } from "../../verify/harness/cluster.js"
import { freePortRange } from "../../verify/harness/free-port.js"
import type { BrokerProcess } from "../../verify/harness/broker-process.js"
import { repository, runOk, temporaryDirectory } from "../work.js"

export interface Place {
  readonly host: string
  readonly port: number
  readonly commandPrefix?: readonly string[]
}

/** Added to the port of a node. */
export const portOffsets = { client: 0, controller: 1, broker: 2, https: 3 } as const

export const ottla = (...args: string[]): Promise<string> =>
  runOk(process.execPath, [join(repository, "dist/ottla.js"), ...args])

export async function loopbackPlace(): Promise<Place> {
  return { host: "127.0.0.1", port: await freePortRange(Object.keys(portOffsets).length) }
}

export class CreatedCluster {
  readonly folder = temporaryDirectory("secured")
  #cluster: Cluster | undefined

  constructor(readonly places: Place[]) {}

  /** In the order of `places`. */
  get nodes(): BrokerProcess[] {
    return this.#cluster!.nodes.map(({ process }) => process)
  }

  get bootstrap(): string {
    return this.places.map(({ host, port }) => `${host}:${port}`).join(",")
  }

  /** With these, a command runs as the admin user. */
  get adminFlags(): string[] {
    return ["--bootstrap-server", this.bootstrap, "--command-config", join(this.folder, "admin.properties")]
  }

  /** A client of the admin user. */
  client(options: Pick<ClientOptions, "logger"> = {}): Client {
    const read = (name: string): string => readFileSync(join(this.folder, name), "utf8")
    const password = /password="(\w+)"/.exec(read("admin.properties"))![1]!
    return new Client({
      ...options,
      bootstrap: this.bootstrap,
      tls: { ca: read("ca.pem") },
      sasl: { mechanism: "scram-sha-512", username: "admin", password },
    })
  }

  async create(): Promise<void> {
    await ottla("security", "init", "--hosts", this.bootstrap, "--out", this.folder)
    this.#cluster = await Cluster.create({
      count: this.places.length,
      home: this.folder,
      optionsOf: ({ id, folder }) => ({ ...this.places[id - 1], folder }),
    })
    await this.start()
  }

  /** Starts the nodes that do not run. */
  start(): Promise<void> {
    return this.#cluster!.start()
  }

  async kill(): Promise<void> {
    await this.#cluster?.kill()
  }
}
