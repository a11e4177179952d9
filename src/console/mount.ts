/** Mounts the console in an HTTP API. Its code is loaded when it is needed, so it does not delay the start. */
import type { Env, Timer } from "../env/env.js"
import type { Mount, MountedAnswer, MountedRequest } from "../http/mount.js"
import type { Problem } from "../http/problem.js"
import type { SimpleAnswer } from "../http/simple-requests.js"
import { failureAnswer } from "./answers.js"
import type { Histories } from "./load/histories.js"
import type { ConsoleOptions } from "./options.js"
import type { ConsoleServer } from "./server.js"

let code: typeof import("./server.js") | undefined
let historyCode: typeof import("./load/histories.js") | undefined

const loadHistoryCode = async () => (historyCode ??= await import("./load/histories.js"))

/** The time from the start of the server to the first sample for the charts. */
const recordingDelayMs = 10_000

/** Call it before a simulation that uses the console: the simulator does not wait for an import. */
export async function loadConsoleCode() {
  await loadHistoryCode()
  return (code ??= await import("./server.js"))
}

export class ConsoleMount implements Mount<MountedAnswer> {
  readonly name = "console"
  readonly #recording: Timer | undefined
  #server: ConsoleServer | undefined
  #histories: Histories | undefined
  #isClosed = false

  constructor(
    private readonly env: Env,
    private readonly options: ConsoleOptions,
  ) {
    if (options.recordsFromStart && options.own !== undefined)
      this.#recording = env.timers.after(recordingDelayMs, () => void this.#record())
  }

  async #record(): Promise<void> {
    try {
      await loadHistoryCode()
      this.#openHistories().startOwn()
    } catch (error) {
      this.env.log.log("debug", "the console cannot record the values of its charts", { error: String(error) })
    }
  }

  /** The code must be loaded. */
  #openHistories(): Histories {
    this.#histories ??= new historyCode!.Histories(this.env, this.options)
    if (this.#isClosed) this.#histories.close()
    return this.#histories
  }

  /** `/` is also a path of the registry. Java's clients accept text/html, but only browsers accept XHTML. */
  owns(path: string, header: MountedRequest["header"]): boolean {
    if (path !== "/") return path === "/console" || path.startsWith("/console/")
    return this.options.isAlone === true || header("accept")?.includes("application/xhtml+xml") === true
  }

  async answer(request: MountedRequest): Promise<MountedAnswer> {
    const { ConsoleServer } = await loadConsoleCode()
    this.#server ??= new ConsoleServer(this.env, this.options, { histories: this.#openHistories() })
    return this.#server.answer(request)
  }

  refusal(problem: Problem): SimpleAnswer {
    return failureAnswer(problem)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#recording?.cancel()
    this.#histories?.close()
  }
}
