/** Runs one broker of a machine in its own thread. `server-machine.ts` starts it and sends it messages. */
import { hostname } from "node:os"
import { parentPort, workerData } from "node:worker_threads"
import { Node, StartError } from "../node/node.js"
import { loadServerConfig } from "../../core/config/server-config.js"
import { createNodeEnv } from "../../core/env/node/index.js"
import { withObjects } from "../../core/env/node/objects/index.js"
import { NodeResources } from "../../core/env/node/resources.js"
import type { FromWorker, ToWorker, WorkerTask } from "./server-machine.js"
import { type Check, stillStarting } from "../../core/observe/health.js"
import { ForwardedCalls } from "./forwarded-calls.js"
import { reachingOwn } from "./own-addresses.js"

const send = (message: FromWorker) => parentPort?.postMessage(message)

/** The messages must be sent before the thread ends. */
const end = (message: FromWorker, code: number) => {
  send(message)
  setImmediate(() => process.exit(code))
}

async function run(task: WorkerTask): Promise<void> {
  // Keeps the thread alive while the broker waits for other nodes.
  setInterval(() => {}, 2 ** 30)
  const { config } = loadServerConfig({
    ...(task.properties !== undefined && { properties: task.properties }),
    overrides: task.overrides,
  })
  const base = reachingOwn(withObjects(createNodeEnv(task.log)), task.ownAddresses)
  const env = { ...base, resources: new NodeResources(task.nodes) }
  const textOf = (error: unknown) => (error instanceof Error ? (error.stack ?? error.message) : String(error))
  let readiness = (): Check[] => stillStarting("the broker starts")
  let node: Node | undefined
  const forwarded = new ForwardedCalls(send)
  try {
    parentPort?.on("message", (message: ToWorker) => {
      if (message.kind === "forwarded") return forwarded.receive(message)
      if (message.kind === "observe") {
        const { question, aspect } = message
        if (aspect === "checks") return send({ kind: "observed", question, samples: [], checks: readiness() })
        void (node?.metrics() ?? Promise.resolve([]))
          .catch(() => [])
          .then((samples) => send({ kind: "observed", question, samples, checks: [] }))
        return
      }
      if (node === undefined) return end({ kind: "failed", reason: "it was stopped during its start" }, 1)
      node.stop().then(
        () =>
          node!.hasLeftJournal
            ? end({ kind: "failed", reason: "the stop has left a journal" }, 1)
            : end({ kind: "stopped" }, 0),
        (error: unknown) => end({ kind: "failed", reason: `the stop was not clean: ${textOf(error)}` }, 1),
      )
    })
    node = await Node.start(env, config!, {
      hostname: hostname(),
      insecure: task.insecure,
      answerHttp: forwarded.ask,
      onProgress: (checks) => (readiness = checks),
      onFatal: (reason) => end({ kind: "failed", reason }, 1),
    })
    send({ kind: "ready", nodeId: node.nodeId, endpoints: node.endpoints, directories: node.directories })
  } catch (error) {
    end({ kind: "refused", reason: error instanceof StartError ? error.message : textOf(error) }, 1)
  }
}

await run(workerData as WorkerTask)
