/** The worker threads of an application. Thread 0 has created the application, and is not among them. */
import { types } from "node:util"
import { ConfigError } from "../../client/errors.js"
import { thrownText } from "../../client/thrown-text.js"
import type { Env, StartThread } from "../../core/env/env.js"
import { deferred, within } from "../../core/env/waiting.js"
import { StreamsError } from "../errors.js"
import type { ThreadMetrics } from "../observe/metrics.js"
import type { Plan } from "../plan/plan.js"
import type { Page, PageRequest } from "../queries/pages.js"
import type { Endpoint, StreamsConfig } from "../runtime/options.js"
import type { ProcessId } from "../runtime/process-id.js"
import type { StreamThread, ThreadEvents } from "../runtime/thread.js"
import { type FromWorker, type Preparation, receivedError, shapeOf, type ToWorker, unloadable } from "./messages.js"
import type { Renewable } from "../../client/options/renewable.js"

/** These options are used only by thread 0. */
const ownOptions = new Set(["logger", "onStateChange", "onRestore", "http", "threads", "threadModule"])
/** Time limit for importing the module. */
const loadingMs = 60_000
/** A busy worker is asked again after this time. */
const readingMs = 2_000
/** Time limit for the last commit and for saving the stores. */
const closingMs = 300_000

const hasFunction = (value: unknown): boolean =>
  typeof value === "function" ||
  (typeof value === "object" && value !== null && !types.isUint8Array(value) && Object.values(value).some(hasFunction))

class Worker {
  state: StreamThread["state"] = "starting"
  metrics: ThreadMetrics | undefined
  readonly prepared = deferred()
  readonly #ended = deferred()
  readonly #port: ReturnType<StartThread>
  readonly #reads = new Map<number, (answer: Extract<FromWorker, { kind: "page" }>) => void>()
  #nextId = 0
  #phase: "loading" | "prepared" | "running" | "closed" = "loading"

  constructor(
    private readonly env: Env,
    startThread: StartThread,
    { index, module }: Preparation,
    private readonly events: ThreadEvents,
  ) {
    this.#port = startThread(module, (reason) => {
      const text = `worker thread ${index} has stopped: ${thrownText(reason)}`
      if (this.#phase === "loading") events.failed(unloadable(module, reason))
      else if (this.#phase !== "closed") events.failed(new StreamsError("THREAD_FAILED", text, reason))
      this.#phase = "closed"
      this.prepared.resolve()
      this.#ended.resolve()
    })
    this.#port.receive((message: FromWorker) => this.#receive(message))
  }

  get isLoading(): boolean {
    return this.#phase === "loading"
  }

  send(message: ToWorker): void {
    if (message.kind === "start" && this.#phase === "prepared") this.#phase = "running"
    this.#port.send(message)
  }

  #receive(message: FromWorker): void {
    switch (message.kind) {
      case "prepared":
        if (this.isLoading) this.#phase = "prepared"
        this.prepared.resolve()
        break
      case "status":
        this.state = message.state
        this.metrics = message.metrics
        this.events.changed()
        break
      case "restoring":
        this.events.restoring(message.event)
        break
      case "log":
        this.env.log.log(message.level, message.message, { ...message.fields })
        break
      case "page":
        this.#reads.get(message.id)?.(message)
        break
      case "failed":
        this.events.failed(receivedError(message.error))
        break
      case "closed":
        this.#terminate()
        break
    }
  }

  /** Empty: the worker does not run, or has not answered in time. */
  async read(request: PageRequest): Promise<Page[]> {
    if (this.#phase !== "running") return []
    const id = this.#nextId++
    let answer: Extract<FromWorker, { kind: "page" }> | undefined
    const answered = new Promise<unknown>((resolve) => this.#reads.set(id, (message) => resolve((answer = message))))
    this.send({ kind: "read", id, request })
    await within(this.env.timers, readingMs, answered)
    this.#reads.delete(id)
    if (answer?.error !== undefined) throw receivedError(answer.error)
    return answer?.page === undefined ? [] : [answer.page]
  }

  /** The module may have left timers or sockets open, so the thread does not end by itself. */
  #terminate(): void {
    this.#phase = "closed"
    this.#port.terminate()
  }

  async close(): Promise<void> {
    if (this.#phase === "running") {
      this.send({ kind: "close" })
      await within(this.env.timers, closingMs, this.#ended.promise)
    }
    if (this.#phase === "running") this.env.log.log("warn", `a worker thread has not closed within ${closingMs} ms`)
    this.#terminate()
    await this.#ended.promise
  }
}

export class Workers {
  readonly all: Worker[] = []

  constructor(
    private readonly env: Env,
    private readonly plan: Plan,
    private readonly options: Renewable<StreamsConfig>,
    private readonly events: ThreadEvents,
  ) {}

  /** Resolves when each worker has found the topology, or after `events.failed`. Errors: ConfigError. */
  async prepare(startThread: StartThread | undefined): Promise<void> {
    const { env, options, events } = this
    if (startThread === undefined) throw new ConfigError("threads: this environment has no worker threads")
    const given = Object.entries(options).filter(([name]) => !ownOptions.has(name))
    const common = {
      ...{ kind: "prepare" as const, module: String(options.threadModule), shape: shapeOf(this.plan) },
      options: Object.fromEntries(given.filter(([, value]) => !hasFunction(value))),
      functions: given.flatMap(([name, value]) => (hasFunction(value) ? name : [])),
    }
    for (let index = 1; index < options.threads!; index++) {
      const worker = new Worker(env, startThread, { ...common, index }, events)
      this.all.push(worker)
      worker.send({ ...common, index })
    }
    await within(env.timers, loadingMs, Promise.all(this.all.map(({ prepared }) => prepared.promise)))
    if (this.all.some(({ isLoading }) => isLoading))
      throw unloadable(common.module, `it was not loaded within ${loadingMs} ms`)
  }

  start(process: ProcessId, endpoint: Endpoint | undefined): void {
    for (const worker of this.all) worker.send({ kind: "start", process, endpoint })
  }

  async read(request: PageRequest): Promise<Page[]> {
    return (await Promise.all(this.all.map((worker) => worker.read(request)))).flat()
  }

  /** Does not reject. */
  async close(): Promise<void> {
    await Promise.all(this.all.map((worker) => worker.close()))
  }
}
