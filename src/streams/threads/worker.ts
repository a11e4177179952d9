/** The program of a worker thread: finds the topology in the module of the application, and runs one member. */
import { ConfigError } from "../../client/errors.js"
import type { Env, ThreadPort, Timer } from "../../core/env/env.js"
import { Topology } from "../dsl/topology.js"
import { TopologyError } from "../errors.js"
import { Meter } from "../observe/metrics.js"
import type { Plan } from "../plan/plan.js"
import { readPage } from "../queries/pages.js"
import { type StreamsConfig, settingsOf } from "../runtime/options.js"
import { StreamThread } from "../runtime/thread.js"
import { findStore } from "../stores/queries.js"
import { type FromWorker, type Preparation, sentError, shapeOf, type ToWorker, unloadable } from "./messages.js"

type Exports = Record<string, unknown>

const statusMs = 1_000

/** Errors: ConfigError; TopologyError. */
function planIn(exported: Exports, { module, shape, options }: Preparation): Plan {
  const topologies = [...new Set(Object.values(exported))].filter((each) => each instanceof Topology)
  if (topologies.length === 0) throw unloadable(module, "it exports no topology")
  const plans = topologies.map((each) => each.plan(options.group as string))
  const equal = plans.filter((plan) => shapeOf(plan) === shape)
  if (equal.length === 1) return equal[0]!
  if (equal.length > 1) throw unloadable(module, "it exports several topologies with the same operators")
  const [own, wanted] = [shapeOf(plans[0]!).split("\n"), shape.split("\n")]
  const line = wanted.findIndex((text, index) => text !== own[index])
  throw new TopologyError(
    `the topology that ${module} exports differs from that of the application: it has "${own[line]?.trim() ?? ""}" ` +
      `instead of "${wanted[line]?.trim()}". Build the whole topology in this module, and in the same way in each thread`,
  )
}

export function runWorker(env: Env, port: ThreadPort, loaded: Promise<Exports>, loadLmdb: () => unknown): void {
  const send = (message: FromWorker) => port.send(message)
  const failed = (error: unknown) => send({ kind: "failed", error: sentError(error) })
  let prepared: { plan: Plan; settings: ReturnType<typeof settingsOf>; index: number } | undefined
  let running: { thread: StreamThread; meter: Meter } | undefined
  let timer: Timer | undefined
  let reportedState = ""

  const report = (): void => {
    timer?.cancel()
    timer = env.timers.after(statusMs, report)
    reportedState = running!.thread.state
    send({ kind: "status", state: running!.thread.state, metrics: running!.meter.take() })
  }

  async function prepare(message: Preparation): Promise<void> {
    const { module, functions, index } = message
    const namespace = await loaded.catch((error: unknown) => Promise.reject(unloadable(module, error)))
    // The exports of a CommonJS module are the properties of its default export.
    const exported: Exports = { ...(namespace.default as object), ...namespace }
    const plan = planIn(exported, message)
    const options = { ...message.options }
    for (const name of functions) {
      options[name] = (exported.options as Exports | undefined)?.[name]
      if (options[name] === undefined)
        throw new ConfigError(
          `${name}: a function cannot be sent to a worker thread. Add to ${module}: export const options = { ${name} }`,
        )
    }
    const to = (level: "info" | "warn" | "error") => (text: string, fields?: object) =>
      send({ kind: "log", level, message: text, fields: { ...fields, thread: index } })
    const logger = { info: to("info"), warn: to("warn"), error: to("error") }
    prepared = { plan, index, settings: settingsOf({ ...options, logger } as unknown as StreamsConfig) }
    send({ kind: "prepared" })
  }

  async function handle(message: ToWorker): Promise<void> {
    if (message.kind === "prepare") return prepare(message)
    if (message.kind === "close") {
      await running?.thread.close().catch(failed)
      if (running !== undefined) report()
      return send({ kind: "closed" })
    }
    const { plan, settings, index } = prepared!
    if (message.kind === "read") {
      const { id, request } = message
      try {
        return send({ kind: "page", id, page: readPage(running!.thread, findStore(plan, request.store), request) })
      } catch (error) {
        return send({ kind: "page", id, error: sentError(error) })
      }
    }
    const { endpoint, process } = message
    const thread: StreamThread = new StreamThread(
      env,
      plan,
      { ...settings, endpoint },
      { index, loadLmdb, process },
      {
        changed: () => thread.state !== reportedState && report(),
        restoring: (event) => send({ kind: "restoring", event }),
        failed,
      },
    )
    running = { thread, meter: new Meter(thread, index, plan) }
    running.meter.start()
    thread.start()
    report()
  }

  port.receive((message: ToWorker) => void handle(message).catch(failed))
}
