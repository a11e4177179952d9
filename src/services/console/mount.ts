/** Mounts the console in an HTTP API. Its code is loaded when it is needed, so it does not delay the start. */
import type { Env } from "../../core/env/env.js"
import type { Mount, MountedAnswer, MountedRequest } from "../../core/http/mount.js"
import type { Problem } from "../../core/http/problem.js"
import type { SimpleAnswer } from "../../core/http/simple-requests.js"
import { failureAnswer } from "./answers.js"
import type { ConsoleOptions } from "./options.js"
import { ChartRecording, loadRecordingCode } from "./recording.js"
import type { ConsoleServer } from "./server.js"

let code: typeof import("./server.js") | undefined

/** Call it before a simulation that uses the console: the simulator does not wait for an import. */
export async function loadConsoleCode() {
  await loadRecordingCode()
  return (code ??= await import("./server.js"))
}

export class ConsoleMount implements Mount<MountedAnswer> {
  readonly name = "console"
  readonly #recording: ChartRecording
  #server: ConsoleServer | undefined

  constructor(
    private readonly env: Env,
    private readonly options: ConsoleOptions,
  ) {
    this.#recording = new ChartRecording(env, options)
  }

  /** `/` is also a path of the registry. Java's clients accept text/html, but only browsers accept XHTML. */
  owns(path: string, header: MountedRequest["header"]): boolean {
    if (path !== "/") return path === "/console" || path.startsWith("/console/")
    return this.options.isAlone === true || header("accept")?.includes("application/xhtml+xml") === true
  }

  async answer(request: MountedRequest): Promise<MountedAnswer> {
    const { ConsoleServer } = await loadConsoleCode()
    this.#server ??= new ConsoleServer(this.env, this.options, this.#recording.histories())
    return this.#server.answer(request)
  }

  refusal(problem: Problem): SimpleAnswer {
    return failureAnswer(problem)
  }

  async close(): Promise<void> {
    this.#recording.close()
  }
}
