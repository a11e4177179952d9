/**
 * Sets up the machines of the rehearsal, and runs a cluster on them as docs/operate/tls.md says.
 *
 * Each machine has its own network namespace, address, host name and small file system. Applications and commands run
 * beside the bridge that connects them.
 */
import { appendFileSync, cpSync, readFileSync, writeFileSync } from "node:fs"
import { get } from "node:https"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { setTimeout as sleep } from "node:timers/promises"
import type * as library from "../../src/client/index.js"
import type { BrokerOptions } from "../../verify/harness/broker-process.js"
import { Cluster, type ClusterNode } from "../../verify/harness/cluster.js"
import { importFrom } from "../../verify/promises/releases.js"
import { NamespaceNetwork } from "../cluster/namespaces.js"
import { SmallFileSystem } from "../resources/small-file-system.js"
import { CreatedCluster, portOffsets } from "../security/created-cluster.js"
import { succeeded } from "../upgrade/stage.js"
import { expect, run, type RunResult, tail } from "../work.js"
import { SlowDisk } from "./slow-disk.js"

export interface Programs {
  /** The root of the installed package. */
  readonly current: string
  /** The root of the version with which the cluster begins. */
  readonly first: string
  /** The built example shop, which has the installed package. */
  readonly shop: string
  /** A Python with confluent-kafka. */
  readonly python: string
  /** The compiled `slow-syncs.c`. */
  readonly slowSyncs: string
}

export interface Machine {
  readonly id: number
  readonly disk: SmallFileSystem
  readonly slowDisk: SlowDisk
  readonly node: ClusterNode
}

export interface Login {
  readonly username: string
  readonly password: string
}

const firstIds = [1, 2, 3]
const machinesMax = 6
const clientPort = 9092
const diskSize = "256M"
const hostsFileBytes = 1024
/** How long a client may still connect to an address that it has just looked up. */
const lookUpMsMax = 500

/** The only settings beside those of `ottla security init`. They suit shared cores, small disks and a short run. */
const scaledSettings = [
  "offsets.topic.num.partitions=8",
  "transaction.state.log.num.partitions=8",
  "share.coordinator.state.topic.num.partitions=8",
  "ottla.log.dir.reserve.bytes=4000000",
  "ottla.balancer.throttle.bytes.per.second=15000000",
  "ottla.balancer.delay.ms=3000",
  "log.retention.check.interval.ms=1000",
  "log.segment.delete.delay.ms=1000",
  "log.cleaner.backoff.ms=1000",
]

export class Site {
  /** Those that belong to the cluster, in the order of their ids. */
  readonly machines: Machine[] = []
  /** The root of the version that a node gets at its next start. */
  installed: string
  readonly #files = new CreatedCluster([])
  #domain = "first.test"
  #lastId = 0
  #operator: { readonly client: library.Client; readonly admin: library.Admin } | undefined

  private constructor(
    readonly programs: Programs,
    readonly network: NamespaceNetwork,
    private readonly cluster: Cluster,
    private readonly logFile: string,
  ) {
    this.installed = programs.first
  }

  /** Resolves when three nodes run. */
  static async create(programs: Programs, logFile: string): Promise<Site> {
    const network = await NamespaceNetwork.open(machinesMax)
    const cluster = await Cluster.create({ count: machinesMax, network, optionsOf: ({ id }) => site.#optionsOf(id) })
    const site: Site = new Site(programs, network, cluster, logFile)
    for (const _ of firstIds) await site.#addMachine()
    await site.#ottla(["security", "init", "--hosts", site.bootstrap, "--out", site.#files.folder])
    for (const id of firstIds) appendFileSync(site.#settingsFile(id), `${scaledSettings.join("\n")}\n`)
    await Promise.all(site.machines.map((machine) => site.start(machine)))
    return site
  }

  get bootstrap(): string {
    return this.#files.bootstrap
  }

  get caFile(): string {
    return join(this.#files.folder, "ca.pem")
  }

  get admin(): library.Admin {
    if (this.#operator === undefined) {
      const client = this.#files.client(this.#logger("admin"))
      this.#operator = { client, admin: client.admin() }
    }
    return this.#operator.admin
  }

  hostOf({ id }: Machine): string {
    return `kafka${id}.${this.#domain}`
  }

  urlOf(machine: Machine): string {
    return `https://${this.hostOf(machine)}:${clientPort + portOffsets.https}`
  }

  /** Returns the body of a response of a node's HTTP API. Rejects unless the status is 200. */
  get(machine: Machine, path: string): Promise<string> {
    const url = `${this.urlOf(machine)}${path}`
    return new Promise((resolve, reject) => {
      get(url, { ca: readFileSync(this.caFile), agent: false }, (response) => {
        if (response.statusCode === 200) resolve(text(response))
        else reject(new Error(`${url} has the status ${response.resume().statusCode}`))
      }).on("error", reject)
    })
  }

  log(source: string, line: string): void {
    appendFileSync(this.logFile, `${new Date().toISOString().slice(11, -1)} ${source}: ${line}\n`)
  }

  /** Runs `ottla` as the administrator, and returns its output. Rejects unless the exit code is 0. */
  command(...words: string[]): Promise<string> {
    return this.#ottla([...words, ...this.#files.adminFlags])
  }

  /** Like `command`, for one that may fail. */
  attempt(...words: string[]): Promise<RunResult> {
    return this.#run([...words, ...this.#files.adminFlags])
  }

  async createTopic(name: string, partitions: number, configs: Record<string, string> = {}): Promise<void> {
    succeeded(await this.admin.createTopics([{ name, partitions, configs }]))
  }

  /** Creates a user who may use the topics, groups and transactional ids that begin with its name. */
  async createUser(username: string): Promise<Login> {
    const password = `password-of-${username}`
    await this.admin.setUser({ name: username, password })
    const resources = ["--topic", "--group", "--transactional-id"].flatMap((flag) => [flag, `${username}*`])
    await this.command("acl", "allow", username, "--operation", "all", ...resources)
    return { username, password }
  }

  /** Returns a client of the installed package, with its default settings. */
  async connect(login: Login): Promise<library.Client> {
    const { Client } = await importFrom<typeof library>(this.programs.current, "dist/client.mjs")
    return new Client({
      bootstrap: this.bootstrap,
      tls: { ca: readFileSync(this.caFile, "utf8") },
      sasl: { mechanism: "scram-sha-512", ...login },
      ...this.#logger(login.username),
    })
  }

  /** Copies the folder of the node to its machine, and starts the node there. Resolves when it is ready. */
  start({ id, disk, node }: Machine): Promise<void> {
    cpSync(join(this.#files.folder, `node-${id}`), disk.path, { recursive: true })
    return node.start()
  }

  #optionsOf(id: number): BrokerOptions {
    const machine = this.machines.find((each) => each.id === id)!
    const [host, folder] = [this.hostOf(machine), machine.disk.path]
    const named = ["unshare", "--uts", "sh", "-ec", 'hostname "$0"; exec "$@"', host]
    return {
      ...{ host, port: clientPort, httpPort: clientPort + portOffsets.https },
      ...{ folder, dataDirectory: join(folder, "data") },
      program: join(this.installed, "dist/ottla.js"),
      commandPrefix: [...this.network.commandPrefix(id), ...named],
      // Linux shares the cores between sessions, so a node that starts or copies does not starve the others.
      spawn: { detached: true, env: machine.slowDisk.env },
      onLine: (line) => this.log(`node ${id}`, line),
    }
  }

  /** Starts a further broker that is also a controller. */
  async addNode(): Promise<Machine> {
    const machine = await this.#addMachine()
    await this.#security("add-node", this.hostOf(machine), "--controller")
    await this.start(machine)
    return machine
  }

  /** Removes a stopped node from the cluster and from its files. */
  async removeNode(machine: Machine): Promise<void> {
    await this.command("cluster", "remove-node", String(machine.id))
    await this.#security("remove-node", String(machine.id))
    this.machines.splice(this.machines.indexOf(machine), 1)
    this.#publishNames()
  }

  /** Gives the machine a new IP address. Its name changes first, because a name without an address is a cut link. */
  renumber(machine: Machine): Promise<void> {
    return this.network.renumber(machine.id, () => {
      this.#publishNames()
      return sleep(lookUpMsMax)
    })
  }

  /** Stops all nodes, and starts them with other names and addresses than those in their metadata. */
  async renameAll(): Promise<void> {
    await this.#operator?.client.close()
    this.#operator = undefined
    await Promise.all(this.machines.map(({ node }) => node.stop()))
    const before = this.#domain
    this.#domain = "second.test"
    const files = [join(this.#files.folder, "nodes.json"), ...this.machines.map(({ id }) => this.#settingsFile(id))]
    for (const file of files) writeFileSync(file, readFileSync(file, "utf8").replaceAll(before, this.#domain))
    await this.#security("renew")
    for (const machine of this.machines) await this.renumber(machine)
    await Promise.all(this.machines.map((machine) => this.start(machine)))
  }

  async #addMachine(): Promise<Machine> {
    expect(this.#lastId < machinesMax, `the site has only ${machinesMax} machines`)
    const machine: Machine = {
      id: ++this.#lastId,
      node: this.cluster.node(this.#lastId),
      disk: await SmallFileSystem.mount("tmpfs", diskSize),
      slowDisk: new SlowDisk(this.programs.slowSyncs),
    }
    this.machines.push(machine)
    this.#publishNames()
    return machine
  }

  /** Writes the file that `command.ts` has mounted as /etc/hosts. It keeps its size, so no reader finds it empty. */
  #publishNames(): void {
    const lines = this.machines.map((each) => `${this.network.brokerListener(each.id).bind.host} ${this.hostOf(each)}`)
    const hosts = ["127.0.0.1 localhost", ...lines].join("\n").padEnd(hostsFileBytes, "\n")
    writeFileSync(join(tmpdir(), "hosts"), hosts, { flag: "r+" })
    const { places } = this.#files
    places.splice(0, places.length, ...this.machines.map((each) => ({ host: this.hostOf(each), port: clientPort })))
  }

  #settingsFile(id: number): string {
    return join(this.#files.folder, `node-${id}`, "server.properties")
  }

  #logger(source: string): Pick<library.ClientOptions, "logger"> {
    const log = (...parts: unknown[]): void => this.log(source, JSON.stringify(parts))
    return { logger: { info: log, warn: log, error: log } }
  }

  #security(...words: string[]): Promise<string> {
    return this.#ottla(["security", ...words, "--dir", this.#files.folder])
  }

  async #ottla(words: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.#run(words)
    expect(code === 0, `ottla ${words.join(" ")}: exit code ${code}\n${tail(stdout + stderr)}`)
    return stdout
  }

  async #run(words: readonly string[]): Promise<RunResult> {
    this.log("operator", `ottla ${words.join(" ")}`)
    // In production, commands do not take their CPU time from the nodes.
    const result = await run("nice", ["-n", "5", process.execPath, join(this.installed, "dist/ottla.js"), ...words])
    this.log("operator", `${result.stderr}${result.stdout}exit code ${result.code}`)
    return result
  }
}
