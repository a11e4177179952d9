/**
 * Runs several brokers as threads of one process that share no data.
 *
 * If a broker cannot start when the process starts, the whole process ends, because the next attempt would fail too. A
 * thread that ends later is started again while the others continue. The first broker stops last: it may be the
 * controller, which the other brokers need to hand over their leaderships when they stop.
 */
import { Worker } from "node:worker_threads"
import type { Logger } from "../../core/env/env.js"
import { backoffMs } from "../../core/env/waiting.js"
import type { Series } from "../../core/observe/exposition.js"
import type { Check } from "../../core/observe/health.js"
import type { BrokerEndpoint } from "./broker-addresses.js"
import type { AnswerForwarded } from "../../core/protocol/messages/forward-http.js"
import { type ForwardedCall, type ForwardedResult, resultOf } from "./forwarded-calls.js"
import type { Overrides } from "./machine-config.js"
import type { LoggerOptions } from "../../core/env/node/logger.js"
import type { OwnAddress } from "./own-addresses.js"

export interface WorkerTask {
  readonly properties: string | undefined
  readonly overrides: Overrides
  readonly insecure: boolean
  readonly log: Pick<LoggerOptions, "json" | "level">
  readonly ownAddresses: readonly OwnAddress[]
  /** The number of brokers in the process. */
  readonly nodes: number
}

export interface ReadyBroker {
  readonly nodeId: number
  readonly endpoints: readonly BrokerEndpoint[]
  readonly directories: readonly string[]
}

export type FromWorker =
  | ({ readonly kind: "ready" } & ReadyBroker)
  /** The settings are refused. */
  | { readonly kind: "refused"; readonly reason: string }
  /** The broker has stopped because of an error. */
  | { readonly kind: "failed"; readonly reason: string }
  | { readonly kind: "stopped" }
  | ForwardedCall
  | ({ readonly kind: "observed"; readonly question: number } & Observation)

/** Metrics or the readiness of a broker. Metrics can take a while, readiness must not. */
export interface Observation {
  readonly samples: readonly Series[]
  readonly checks: readonly Check[]
}
export type Aspect = keyof Observation

export type ToWorker =
  | { readonly kind: "stop" }
  | ForwardedResult
  | { readonly kind: "observe"; readonly question: number; readonly aspect: Aspect }

/** Time limit for a broker's response. */
const observationMsMax: Readonly<Record<Aspect, number>> = { samples: 10_000, checks: 2_000 }
/** Pause before a thread starts again. It doubles each time if the thread ends soon, up to the second value. */
const restartDelayMs = 1000
const restartDelayMaxMs = 30_000
/** After this time a thread counts as stable. */
const steadyMs = 60_000

export class Machine {
  readonly #brokers: BrokerThread[]

  constructor(tasks: readonly WorkerTask[], log: Logger, answerHttp: AnswerForwarded) {
    this.#brokers = tasks.map((task) => new BrokerThread(task, log, answerHttp))
  }

  /** Resolves when all brokers are ready. Rejects with the reason of the first refusal. */
  start(): Promise<ReadyBroker[]> {
    return Promise.all(this.#brokers.map((broker) => broker.start()))
  }

  /** The state of all brokers. One that does not respond is not ready. */
  async observe(aspect: Aspect): Promise<Observation> {
    const found = await Promise.all(this.#brokers.map((broker) => broker.observe(aspect)))
    return { samples: found.flatMap(({ samples }) => samples), checks: found.flatMap(({ checks }) => checks) }
  }

  /** False: a broker did not stop cleanly. */
  async stop(): Promise<boolean> {
    const [first, ...others] = this.#brokers
    const clean = await Promise.all(others.map((broker) => broker.stop()))
    return [...clean, await first!.stop()].every(Boolean)
  }
}

/** Files of the bundle have another extension than those that tests run. */
const workerFile = `./server-worker${import.meta.url.endsWith(".mjs") ? ".mjs" : ".js"}`

class BrokerThread {
  #worker: Worker | undefined
  #stopping = false
  #ended: Promise<void> = Promise.resolve()
  #stoppedCleanly = false
  #failures = 0
  #questions = 0
  readonly #observing = new Map<number, (observation: Observation) => void>()

  constructor(
    private readonly task: WorkerTask,
    private readonly log: Logger,
    private readonly answerHttp: AnswerForwarded,
  ) {}

  start(): Promise<ReadyBroker> {
    return new Promise((resolve, reject) => {
      const worker = new Worker(new URL(workerFile, import.meta.url), { workerData: this.task })
      this.#worker = worker
      let isReady = false
      let readyAtMs = 0
      const ended = (reason: string) => {
        if (!isReady) reject(new Error(reason))
        else if (!this.#stopping)
          this.log.log("error", "the thread of a broker has ended and is started again", { reason })
      }
      worker.on("message", (message: FromWorker) => {
        if (message.kind === "forwarded")
          return void resultOf(this.answerHttp, message).then((result) => worker.postMessage(result))
        if (message.kind === "observed") return this.#observing.get(message.question)?.(message)
        if (message.kind === "ready") {
          isReady = true
          readyAtMs = performance.now()
          resolve(message)
        } else if (message.kind === "stopped") this.#stoppedCleanly = true
        else ended(message.reason)
      })
      worker.on("error", (error: Error) => ended(error.stack ?? error.message))
      this.#ended = new Promise((done) => {
        worker.on("exit", (code) => {
          if (!isReady) reject(new Error(`the thread of the broker ended with code ${code}`))
          else {
            if (performance.now() - readyAtMs >= steadyMs) this.#failures = 0
            this.#againLater()
          }
          done()
        })
      })
    })
  }

  #againLater(): void {
    if (this.#stopping) return
    const delayMs = backoffMs(++this.#failures, restartDelayMs, restartDelayMaxMs)
    setTimeout(() => {
      if (this.#stopping) return
      this.start().then(
        ({ nodeId }) => this.log.log("info", "the thread of a broker runs again", { nodeId }),
        (error: unknown) => {
          this.log.log("error", "the thread of a broker could not be started again", {
            reason: (error as Error).message,
          })
          this.#againLater()
        },
      )
    }, delayMs)
  }

  observe(aspect: Aspect): Promise<Observation> {
    const question = this.#questions++
    return new Promise<Observation>((resolve) => {
      const timer = setTimeout(
        () =>
          resolve({
            samples: [],
            checks: [
              { name: "broker's thread", isOk: false, detail: `no response within ${observationMsMax[aspect]} ms` },
            ],
          }),
        observationMsMax[aspect],
      )
      this.#observing.set(question, (observation) => {
        clearTimeout(timer)
        resolve(observation)
      })
      this.#send({ kind: "observe", question, aspect })
    }).finally(() => this.#observing.delete(question))
  }

  #send(message: ToWorker): void {
    this.#worker?.postMessage(message)
  }

  async stop(): Promise<boolean> {
    this.#stopping = true
    this.#send({ kind: "stop" })
    await this.#ended
    return this.#stoppedCleanly
  }
}
