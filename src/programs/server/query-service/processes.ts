/**
 * Starts a process for each query (`query-process.ts`).
 *
 * A thread would not be enough: V8 ends the whole process if one large allocation exceeds the heap of a thread.
 */
import { fork } from "node:child_process"
import { readdir, rm } from "node:fs/promises"
import { join } from "node:path"
import type { LevelMemory } from "../../../core/env/log-levels.js"
import type { LoggerOptions } from "../../../core/env/node/logger.js"
import type { Launched, Launcher, Report, StoredQuery } from "../../../services/query/service/options.js"
import type { GatewayStartOptions } from "../gateway-start.js"
import type { HttpTask } from "../http-thread/thread.js"
import { type StateDirectory, usableDirectory } from "./state-directory.js"

export interface ProcessOptions {
  /** From this, the process builds the same login as the service. */
  readonly access: { readonly node: HttpTask } | { readonly flags: GatewayStartOptions }
  readonly log: Pick<LoggerOptions, "json" | "level">
  readonly directory: StateDirectory
  /** For the heap, and again for the stores. */
  readonly memoryBytes: number
  readonly schemasTopic?: string | undefined
  readonly state?: "memory" | "disk"
  readonly deadLetterTopic?: string | undefined
}

export interface QueryTask extends ProcessOptions {
  readonly stored: StoredQuery
}

export type ToQuery = QueryTask | { readonly logLevel: LevelMemory } | "stop"
export type FromQuery = Report | { readonly error: string }

/** Files of the bundle have another extension than those that tests run. */
const processFile = `./query-process${import.meta.url.endsWith(".mjs") ? ".mjs" : ".js"}`
/** The code needs a part of the heap. */
const heapMebibytesMin = 64
const logLevelIntervalMs = 500

function launch(task: QueryTask, onReport: (report: Report) => void): Launched {
  const heapMebibytes = Math.max(heapMebibytesMin, Math.ceil(task.memoryBytes / 2 ** 20))
  // The argument is for lists of processes.
  const child = fork(new URL(processFile, import.meta.url), [task.stored.query.id], {
    execArgv: [`--max-old-space-size=${heapMebibytes}`],
    serialization: "advanced",
    stdio: ["ignore", "ignore", "inherit", "ipc"],
  })
  const send = (message: ToQuery): void => {
    if (child.connected) child.send(message, () => {})
  }
  const ended = new Promise<string>((resolve) => {
    let failure: string | undefined
    child.on("message", (message: FromQuery) => {
      if ("error" in message) failure = message.error
      else onReport(message)
    })
    child.on("error", (error) => resolve(`its process could not be started: ${error.message}`))
    child.on("close", (code, signal) => {
      const isAborted = signal === "SIGABRT" || signal === "SIGTRAP" || code === 134
      const cause = isAborted ? `, probably because it needs a heap of more than ${heapMebibytes} MiB` : ""
      resolve(failure ?? `its process has ended with ${signal ?? `the code ${code}`}${cause}`)
    })
  })
  send(task)
  if (typeof task.log.level === "object") passOnLogLevel(task.log.level, send, ended)
  return { ended, stop: () => send("stop"), kill: () => void child.kill("SIGKILL") }
}

/** Sends each change of the log level until the process has ended, because processes share no memory. */
function passOnLogLevel(logLevel: LevelMemory, send: (message: ToQuery) => void, ended: Promise<unknown>): void {
  let sent: number | undefined
  const watching = setInterval(() => {
    if (logLevel[0] === sent) return
    sent = logLevel[0]
    send({ logLevel })
  }, logLevelIntervalMs).unref()
  void ended.then(() => clearInterval(watching))
}

export const processLauncher = (options: () => ProcessOptions): Launcher => ({
  launch: (stored, onReport) => launch({ ...options(), stored }, onReport),
  async keepOnly(applicationIds) {
    const path = usableDirectory(options().directory, false)
    if (path === undefined) return
    for (const name of await readdir(path))
      if (name.startsWith("ottla-sql-") && !applicationIds.has(name))
        await rm(join(path, name), { recursive: true, force: true })
  },
})
