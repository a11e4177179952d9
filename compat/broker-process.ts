/**
 * Runs one Ottla broker as a child process on a data directory that is kept when the process ends.
 *
 * When `start` resolves, the broker accepts requests. When `kill` or `stop` resolves, the process has ended.
 */
import type { ChildProcess } from "node:child_process"
import { existsSync } from "node:fs"
import { join } from "node:path"
import { repository, Skip, start, tail } from "./work.js"

export interface BrokerOptions {
  readonly port: number
  readonly dataDirectory: string
  /** Broker settings, with Kafka's names. */
  readonly settings?: Readonly<Record<string, string>>
  /** The host that clients connect to. Default: 127.0.0.1. */
  readonly host?: string
  /** Words to put before the command, for example to run it in a network namespace. */
  readonly commandPrefix?: readonly string[]
  /** A folder with `server.properties`. The broker runs in it, without other settings and without `--insecure`. */
  readonly folder?: string
  readonly readyTimeoutMs?: number
  /** Kills the process, also during its start. */
  readonly killed?: AbortSignal | undefined
}

/** Only this many characters of a broker's output are kept. The oldest are dropped. */
const outputCharactersMax = 256 * 1024

export class BrokerProcess {
  #output = ""
  readonly #exited: Promise<void>

  private constructor(
    readonly child: ChildProcess,
    readonly options: BrokerOptions,
  ) {
    for (const stream of [child.stdout!, child.stderr!]) {
      stream.on("data", (chunk: Buffer) => {
        this.#output = (this.#output + chunk.toString()).slice(-outputCharactersMax)
      })
    }
    this.#exited = new Promise((resolve) => child.once("exit", () => resolve()))
  }

  /**
   * Resolves when the broker has printed that it is ready. Rejects with the last lines of its output if the process
   * ends first or is not ready in time.
   */
  static async start(options: BrokerOptions): Promise<BrokerProcess> {
    const program = join(repository, "dist/ottla.js")
    if (!existsSync(program)) throw new Skip("dist/ottla.js is missing: run `npm run build`")
    const settings = {
      listeners: `PLAINTEXT://127.0.0.1:${options.port}`,
      "log.dirs": options.dataDirectory,
      ...options.settings,
    }
    const args = Object.entries(settings).flatMap(([name, value]) => ["--set", `${name}=${value}`])
    const host = options.host ?? "127.0.0.1"
    const insecure = host === "127.0.0.1" ? [] : ["--insecure"]
    const given = options.folder === undefined ? [...insecure, ...args] : ["--config", "server.properties"]
    const line = [...(options.commandPrefix ?? []), process.execPath, program, "server", "start", ...given]
    const child = start(line[0]!, line.slice(1), { cwd: options.folder, stdio: ["ignore", "pipe", "pipe"] })
    options.killed?.addEventListener("abort", () => child.kill("SIGKILL"))
    const broker = new BrokerProcess(child, options)
    await broker.#ready(options.readyTimeoutMs ?? 30_000)
    return broker
  }

  get bootstrap(): string {
    return `${this.options.host ?? "127.0.0.1"}:${this.options.port}`
  }

  get port(): number {
    return this.options.port
  }

  get pid(): number {
    return this.child.pid!
  }

  get isAlive(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null
  }

  /** The last 20 lines of the output. */
  get output(): string {
    return tail(this.#output, 20)
  }

  /** All output that is still kept. */
  get wholeOutput(): string {
    return this.#output
  }

  #ready(timeoutMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const failed = (why: string) => {
        finish()
        reject(new Error(`the broker ${why}:\n${this.output}`))
      }
      const onData = () => {
        if (!this.#output.includes("ottla is ready")) return
        finish()
        resolve()
      }
      const onExit = () => failed("ended before it was ready")
      const timer = setTimeout(() => {
        this.child.kill("SIGKILL")
        failed(`was not ready after ${timeoutMs} ms`)
      }, timeoutMs)
      const finish = () => {
        clearTimeout(timer)
        this.child.off("exit", onExit)
        this.child.stdout!.off("data", onData)
      }
      this.child.stdout!.on("data", onData)
      this.child.once("exit", onExit)
    })
  }

  /** Sends SIGKILL and waits until the process has ended. */
  async kill(): Promise<void> {
    this.child.kill("SIGKILL")
    await this.#exited
  }

  /** Sends SIGSTOP: the process does not run, but its connections stay open. */
  pause(): void {
    this.child.kill("SIGSTOP")
  }

  resume(): void {
    this.child.kill("SIGCONT")
  }

  /** Sends SIGTERM, as an operator would. Throws if the process does not exit with code 0. */
  async stop(timeoutMs = 20_000): Promise<void> {
    if (!this.isAlive) throw new Error(`the broker ended by itself:\n${this.output}`)
    this.child.kill("SIGTERM")
    const timer = setTimeout(() => this.child.kill("SIGKILL"), timeoutMs)
    await this.#exited
    clearTimeout(timer)
    if (this.child.exitCode !== 0) {
      throw new Error(
        `the broker stopped with exit code ${this.child.exitCode ?? this.child.signalCode}, expected 0:\n${this.output}`,
      )
    }
  }
}
