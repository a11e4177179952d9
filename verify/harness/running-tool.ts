/** Controls a running child process: collects its output, waits for a condition, and stops or kills it. */
import type { ChildProcess } from "node:child_process"
import { createInterface } from "node:readline"
import { tail } from "./processes.js"
import { type Condition, hangMs, until } from "./until.js"

/** At least this many of the last characters are kept, and at most twice as many. */
const keptCharacters = 1024 * 1024

const trimmed = (text: string): string => (text.length > 2 * keptCharacters ? text.slice(-keptCharacters) : text)

type LineListener = (line: string, stream: "stdout" | "stderr") => void

export class RunningTool {
  stdout = ""
  stderr = ""
  /** The lines of stdout and stderr. */
  output = ""
  readonly #closed: Promise<void>
  readonly #listeners: LineListener[] = []
  #isEnding = false

  constructor(
    readonly name: string,
    readonly child: ChildProcess,
  ) {
    this.#closed = new Promise((resolve) => child.once("close", () => resolve()))
    child.on("error", (error) => this.#add("stderr", error.message))
    for (const stream of ["stdout", "stderr"] as const) {
      const input = child[stream]
      if (input !== null) createInterface({ input }).on("line", (line) => this.#add(stream, line))
    }
  }

  #add(stream: "stdout" | "stderr", line: string): void {
    for (const text of [stream, "output"] as const) this[text] = trimmed(`${this[text]}${line}\n`)
    for (const listener of this.#listeners) listener(line, stream)
  }

  get pid(): number {
    return this.child.pid!
  }

  get isAlive(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null
  }

  get lastLines(): string {
    return tail(this.output, 20)
  }

  onLine(listener: LineListener): void {
    this.#listeners.push(listener)
  }

  /** Throws if the process has ended without a call of `kill`, `end` or `stop`. */
  expectAlive(): void {
    if (!this.isAlive && !this.#isEnding) throw new Error(`${this.name} ended by itself:\n${this.lastLines}`)
  }

  /** Like the function `until`, but also rejects if the process ends by itself. */
  until<T>(what: string, read: Condition<T>, withinMs = hangMs, everyMs = 50): Promise<T> {
    const readWhileAlive: Condition<T> = async () => {
      if (this.isAlive || this.#isEnding) return read()
      await this.#closed
      const found = await read()
      if (found !== undefined && found !== false) return found
      throw new Error(`${this.name} ended during the wait until ${what}:\n${this.lastLines}`)
    }
    return until(`${this.name}: ${what}`, readWhileAlive, { withinMs, everyMs, state: () => `\n${this.lastLines}` })
  }

  /** Resolves with the first match in the output. */
  printed(pattern: RegExp): Promise<RegExpExecArray> {
    return this.until(`it prints ${pattern}`, () => pattern.exec(this.output) ?? undefined, hangMs, 5)
  }

  /** Resolves with the exit code when the process has ended. Null: a signal has ended it. */
  async ended(): Promise<number | null> {
    await this.#closed
    return this.child.exitCode
  }

  /** Sends the signal, and resolves like `ended`. If the process does not end in time, kills it and rejects. */
  async end(signal: NodeJS.Signals, withinMs = hangMs): Promise<number | null> {
    this.#isEnding = true
    this.child.kill(signal)
    let isLate = false
    const timer = setTimeout(() => {
      isLate = true
      this.child.kill("SIGKILL")
    }, withinMs)
    const code = await this.ended()
    clearTimeout(timer)
    if (isLate) throw new Error(`${this.name} did not stop within ${withinMs} ms:\n${this.lastLines}`)
    return code
  }

  async kill(): Promise<void> {
    await this.end("SIGKILL")
  }

  async stop(): Promise<void> {
    await this.end("SIGTERM")
  }

  /** Sends SIGSTOP: the process does not run, but its connections stay open. */
  pause(): void {
    this.child.kill("SIGSTOP")
  }

  resume(): void {
    this.child.kill("SIGCONT")
  }
}
