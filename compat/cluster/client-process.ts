/**
 * Runs a load client as a child process and records the events that it prints.
 *
 * When `stop` resolves, all its events are in the recorder.
 */
import { RunningTool } from "../../verify/harness/running-tool.js"
import { start, tail } from "../work.js"
import { parseClientLine } from "./client-lines.js"
import type { Recorder } from "./recorder.js"

const errorsKeptMax = 200

export interface ClientCommand {
  readonly name: string
  readonly command: string
  readonly args: readonly string[]
  readonly cwd?: string
  /** True: the client sends nothing and reads all records. */
  readonly isReader?: boolean
  /** For programs that do not print the lines of `client-lines.ts`: records the events in a line of their output. */
  readonly take?: (line: string, recorder: Recorder) => void
}

export class ClientProcess extends RunningTool {
  /** Errors that the client reported and handled itself. */
  readonly errors: string[] = []
  readonly isReader: boolean
  #isReady: boolean
  #failure: Error | undefined

  private constructor({ name, command, args, cwd, isReader = false, take }: ClientCommand, recorder: Recorder) {
    super(name, start(command, args, { cwd, stdio: ["ignore", "pipe", "pipe"] }))
    this.isReader = isReader
    this.#isReady = take !== undefined
    this.onLine((line, stream) => {
      if (stream === "stderr") return
      try {
        if (take === undefined) this.#take(line, recorder)
        else take(line, recorder)
      } catch (error) {
        this.#failure ??= error as Error
      }
    })
  }

  static async start(client: ClientCommand, recorder: Recorder): Promise<ClientProcess> {
    const started = new ClientProcess(client, recorder)
    await started.until("it is ready", () => started.#isReady)
    return started
  }

  #take(line: string, recorder: Recorder): void {
    const parsed = parseClientLine(line)
    if ("event" in parsed) recorder.note(this.name, parsed.event, parsed.atUs)
    else if (parsed.remark === "ready") this.#isReady = true
    else this.errors.push(`${parsed.atUs} ${parsed.text}`)
    if (this.errors.length > errorsKeptMax) this.errors.shift()
  }

  override get lastLines(): string {
    return [...this.errors.slice(-30), tail(this.stderr)].join("\n")
  }

  /** Throws if the process ended by itself or printed an invalid line. */
  expectFine(): void {
    if (this.#failure !== undefined) throw this.#failure
    this.expectAlive()
  }

  /** After SIGTERM, the client sends no new records and waits for outstanding responses. */
  override async end(signal: NodeJS.Signals): Promise<number | null> {
    this.expectFine()
    const code = await super.end(signal)
    // A killed client may leave half a line.
    if (signal !== "SIGKILL") this.expectFine()
    return code
  }
}
