/**
 * Starts worker threads that import a module of the program.
 *
 * A worker loads no file of this package by its path. The module imports the package, which registers its function with
 * `serveThread`. So it also works in a program that a bundler has built.
 */
import { isAbsolute } from "node:path"
import { pathToFileURL } from "node:url"
import { type MessagePort, parentPort, Worker, workerData } from "node:worker_threads"
import type { StartThread, ThreadPort } from "../env.js"

/** `loaded` resolves with the exports of the module. */
type Serve = (port: ThreadPort, loaded: Promise<Record<string, unknown>>) => void

const program = `import("node:worker_threads").then(async ({ workerData }) => {
  const loaded = import(workerData.ottlaModule)
  await loaded.catch(() => {})
  if (workerData.serve) return workerData.serve(loaded)
  await loaded
  throw new Error("it does not import ottla/streams")
}).catch((error) => process.nextTick(() => { throw error }))`

const portOf = (port: MessagePort | Worker): ThreadPort => ({
  send: (message) => port.postMessage(message, []),
  receive: (listener) => void port.on("message", (message: unknown) => listener(message as never)),
})

export const startThread: StartThread = (module, ended) => {
  const ottlaModule = isAbsolute(module) ? pathToFileURL(module).href : module
  const worker = new Worker(program, { eval: true, workerData: { ottlaModule } })
  let failure: unknown
  worker.on("error", (error) => (failure ??= error))
  worker.on("exit", (code) => ended(failure ?? new Error(`it has ended with the exit code ${code}`)))
  return { ...portOf(worker), terminate: () => void worker.terminate() }
}

/** Whether `startThread` has started this thread. */
export const isStartedThread: boolean = typeof workerData?.ottlaModule === "string"

export function serveThread(serve: Serve): void {
  if (isStartedThread) workerData.serve ??= (loaded: Parameters<Serve>[1]) => serve(portOf(parentPort!), loaded)
}
