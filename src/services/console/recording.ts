/** Starts to record the values of the charts some time after the start of a server, and loads the code for it then. */
import type { Env, Timer } from "../../core/env/env.js"
import type { Histories, HistoriesOptions } from "./load/histories.js"
import type { HistoryState } from "./load/history.js"

let code: typeof import("./load/histories.js") | undefined

export async function loadRecordingCode(): Promise<void> {
  code ??= await import("./load/histories.js")
}

/** The time from the start of the server to the first sample. */
const recordingDelayMs = 10_000

export class ChartRecording {
  readonly #timer: Timer | undefined
  #histories: Histories | undefined
  #isClosed = false

  constructor(
    private readonly env: Env,
    private readonly options: HistoriesOptions,
  ) {
    if (options.recordsFromStart && options.own !== undefined)
      this.#timer = env.timers.after(options.history === undefined ? recordingDelayMs : 0, () => void this.#record())
  }

  async #record(): Promise<void> {
    try {
      await loadRecordingCode()
      this.histories().startOwn()
    } catch (error) {
      this.env.log.log("debug", "the console cannot record the values of its charts", { error: String(error) })
    }
  }

  /** The code must be loaded. */
  histories(): Histories {
    this.#histories ??= new code!.Histories(this.env, this.options)
    if (this.#isClosed) this.#histories.close()
    return this.#histories
  }

  /** What was recorded with the server's own login. */
  state(): HistoryState | undefined {
    return this.#histories?.ownState()
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#histories?.close()
  }
}
