/** Runs the built `ottla` command as a child process: as a broker on free ports, or with any arguments. */
import type { SpawnOptions } from "node:child_process"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { freePort } from "./free-port.js"
import { repository, start, temporaryDirectory } from "./processes.js"
import { RunningTool } from "./running-tool.js"

export const ownProgram: string = join(repository, "dist/ottla.js")

/** The line that a broker, a gateway, a registry and a console print when they accept requests. */
export const readyLine = /^ottla is ready: .*/m

export const startOttla = (args: readonly string[], options: SpawnOptions = {}): RunningTool =>
  new RunningTool(`ottla ${args[0]}`, start(process.execPath, [ownProgram, ...args], options))

/** Broker settings, with Kafka's names. */
export type Settings = Readonly<Record<string, string>>

/** Each of `lines` is `name=value`. */
export const settingsOf = (lines: readonly string[]): Settings =>
  Object.fromEntries(lines.map((line) => line.split(/=(.*)/s, 2)))

export interface BrokerOptions {
  /** `dist/ottla.js` of another build. */
  readonly program?: string | undefined
  /** The host that clients connect to. Default: 127.0.0.1. */
  readonly host?: string
  /** Default: a free port. */
  readonly port?: number | undefined
  /** The port of the HTTP API and the metrics, unless the settings have `ottla.http.listeners`. Default: a free one. */
  readonly httpPort?: number
  /** It is kept when the broker ends. Default: a new temporary directory. */
  readonly dataDirectory?: string
  readonly settings?: Settings
  /** A folder with `server.properties`, which has the listeners and the data directory. The broker runs in it. */
  readonly folder?: string
  /** More arguments of `ottla server start`. */
  readonly flags?: readonly string[]
  /** The program of Node.js. Default: that of this process. */
  readonly node?: string
  readonly nodeOptions?: readonly string[]
  /** Words to put before the command, for example to run it in a network namespace. */
  readonly commandPrefix?: readonly string[]
  readonly spawn?: SpawnOptions
  /** Gets each line of the output. */
  readonly onLine?: (line: string) => void
  /** Kills the process, also during its start. */
  readonly killed?: AbortSignal | undefined
}

/** A start with these options has the same addresses and data again. */
export interface ChosenOptions extends BrokerOptions {
  readonly host: string
  readonly port: number
  readonly httpPort: number
  readonly dataDirectory: string
}

function flagsOf({ host, port, httpPort, dataDirectory, settings, folder }: ChosenOptions): string[] {
  const http = { "ottla.http.listeners": `http://127.0.0.1:${httpPort}` }
  const set = (defaults: Settings): string[] =>
    Object.entries({ ...defaults, ...settings }).flatMap(([name, value]) => ["--set", `${name}=${value}`])
  if (folder !== undefined) {
    const hasHttp = /^ottla\.http\.listeners/m.test(readFileSync(join(folder, "server.properties"), "utf8"))
    return ["--config", "server.properties", ...set(hasHttp ? {} : http)]
  }
  const insecure = host === "127.0.0.1" ? [] : ["--insecure"]
  return [...insecure, ...set({ listeners: `PLAINTEXT://127.0.0.1:${port}`, "log.dirs": dataDirectory, ...http })]
}

const nameOf = ({ settings }: BrokerOptions): string =>
  settings?.["node.id"] === undefined ? "the broker" : `node ${settings["node.id"]}`

export class BrokerProcess extends RunningTool {
  readonly port: number
  readonly bootstrap: string
  /** The address of the HTTP API at `httpPort`. */
  readonly url: string

  /** Starts the process, and does not wait for it. */
  constructor(readonly options: ChosenOptions) {
    const { commandPrefix = [], nodeOptions = [], program = ownProgram, flags = [], killed } = options
    const [command, ...words] = [...commandPrefix, options.node ?? process.execPath, ...nodeOptions, program]
    const args = [...words, "server", "start", ...flagsOf(options), ...flags]
    super(nameOf(options), start(command!, args, { cwd: options.folder, ...options.spawn }))
    this.port = options.port
    this.bootstrap = `${options.host}:${options.port}`
    this.url = `http://127.0.0.1:${options.httpPort}`
    if (options.onLine !== undefined) this.onLine(options.onLine)
    if (killed?.aborted) this.child.kill("SIGKILL")
    killed?.addEventListener("abort", () => this.child.kill("SIGKILL"))
  }

  /** Resolves when the broker accepts requests. Rejects with the end of its output if it ends or hangs before. */
  static async start(options: BrokerOptions = {}): Promise<BrokerProcess> {
    const broker = new BrokerProcess({
      ...options,
      host: options.host ?? "127.0.0.1",
      port: options.port ?? (await freePort()),
      httpPort: options.httpPort ?? (await freePort()),
      dataDirectory: options.dataDirectory ?? join(temporaryDirectory("broker"), "data"),
    })
    try {
      await broker.printed(readyLine)
    } catch (error) {
      await broker.kill()
      throw error
    }
    return broker
  }

  /** Sends SIGTERM, as an operator would. Rejects if the process does not exit with code 0. */
  override async stop(withinMs?: number): Promise<void> {
    this.expectAlive()
    const code = (await this.end("SIGTERM", withinMs)) ?? this.child.signalCode
    if (code !== 0) throw new Error(`the broker stopped with exit code ${code}, expected 0:\n${this.lastLines}`)
  }
}
