/** Gives the steps of the upgrade check the client and the commands of one version, connected to the cluster. */
import { join } from "node:path"
import type * as ottla from "ottla/client"
import { runOk, start } from "../../verify/harness/processes.js"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { until } from "../../verify/harness/until.js"
import { checkout } from "../../verify/promises/releases.js"
import { expectEqual } from "../work.js"
import type { UpgradedCluster } from "./cluster.js"

/** Writes one kind of data with the release. Returns the step that checks it with the current version. */
export type DataKind = (old: Stage) => Promise<(now: Stage) => Promise<void>>

export const waitMsMax = 90_000

/** A super user, for the HTTP port. */
export const rootLogin = { username: "root", password: "the password of root" }

export const numbered = (count: number, prefix = "v"): string[] =>
  Array.from({ length: count }, (_, index) => `${prefix}${index}`)

export const valuesOf = (records: readonly ottla.ConsumerRecord[]): string[] =>
  records.map(({ value }) => String(value))

/** Throws the first error of an admin call. */
export function succeeded<Item extends { readonly error?: Error | undefined }>(
  results: readonly Item[],
): Exclude<Item, { readonly error: Error }>[] {
  for (const { error } of results) if (error !== undefined) throw error
  return results as Exclude<Item, { readonly error: Error }>[]
}

export const waitFor = (what: string, isDone: () => boolean | Promise<boolean>): Promise<unknown> =>
  until(what, isDone, { withinMs: waitMsMax, everyMs: 250 })

async function accepted(request: string, response: Response): Promise<Response> {
  if (!response.ok) throw new Error(`${request}: ${await response.text()}`)
  return response
}

export const quietLogger = { info(): void {}, warn(): void {}, error(): void {} }

export class Stage {
  readonly client: ottla.Client
  readonly admin: ottla.Admin
  readonly producer: ottla.Producer

  constructor(
    readonly root: string,
    readonly library: typeof ottla,
    readonly cluster: UpgradedCluster,
  ) {
    this.client = this.connect({ bootstrap: cluster.bootstrap })
    this.admin = this.client.admin()
    this.producer = this.client.producer()
  }

  connect(options: ottla.ClientOptions): ottla.Client {
    // The client of ebdbab7 has no logger.
    const quiet = this.cluster.hasLaterFeatures || this.root === checkout ? { logger: quietLogger } : {}
    return new this.library.Client({ ...quiet, ...options })
  }

  async createTopic(name: string, configs: Record<string, string> = {}): Promise<void> {
    succeeded(await this.admin.createTopics([{ name, configs }]))
  }

  async send(topic: string, values: readonly string[]): Promise<void> {
    await this.producer.sendAll(values.map((value) => ({ topic, key: "k", value })))
  }

  async offset(topic: string, at: ottla.OffsetAt): Promise<bigint> {
    return succeeded(await this.admin.listOffsets([{ topic, partition: 0, at }]))[0]!.offset
  }

  /** All committed records. The client of ebdbab7 cannot do this. */
  async read(topic: string): Promise<ottla.ConsumerRecord[]> {
    await using consumer = this.client.consumer({ topics: [topic], until: "latest", isolationLevel: "read_committed" })
    const records: ottla.ConsumerRecord[] = []
    for await (const record of consumer) records.push(record)
    return records
  }

  /** Waits until the topic has as many records, and compares them. */
  async expectValues(topic: string, values: readonly string[]): Promise<void> {
    await waitFor(`${topic} has ${values.length} records`, async () => (await this.read(topic)).length >= values.length)
    expectEqual(valuesOf(await this.read(topic)), values, `records of ${topic}`)
  }

  /** Sends JSON to the HTTP API of node 1. Rejects if the status is an error. */
  async post(path: string, body: object, headers: Record<string, string> = {}): Promise<Response> {
    return accepted(`POST ${path}`, await this.request(1, path, body, headers))
  }

  async get(path: string): Promise<Response> {
    return accepted(`GET ${path}`, await this.request(1, path))
  }

  /** A request with a body is a POST. Resolves with any status. */
  request(nodeId: number, path: string, body?: object, headers: Record<string, string> = {}): Promise<Response> {
    const authorization = `Basic ${btoa(`${rootLogin.username}:${rootLogin.password}`)}`
    const type = body === undefined ? {} : { "content-type": "application/json" }
    return fetch(`http://${this.cluster.address(nodeId, "http")}${path}`, {
      method: body === undefined ? "GET" : "POST",
      headers: { ...headers, ...type, authorization },
      body: body === undefined ? null : JSON.stringify(body),
      signal: AbortSignal.timeout(waitMsMax),
    })
  }

  commandLine(...words: string[]): string[] {
    return [join(this.root, "dist/ottla.js"), ...words, "-b", this.cluster.bootstrap]
  }

  command(...words: string[]): Promise<string> {
    return runOk(process.execPath, this.commandLine(...words), { env: { OTTLA_PROFILE: "" }, timeoutMs: waitMsMax })
  }

  /** Runs Node with these arguments until `work` is done, and then sends it the signal. */
  async whileRunning(args: readonly string[], signal: NodeJS.Signals, work: () => Promise<unknown>): Promise<void> {
    const env = { ...process.env, OTTLA_PROFILE: "" }
    const tool = new RunningTool(args.join(" "), start(process.execPath, args, { env }))
    try {
      await Promise.race([work(), tool.ended().then(() => tool.expectAlive())])
    } finally {
      await tool.end(signal)
    }
  }
}
