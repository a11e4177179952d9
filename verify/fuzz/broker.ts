/**
 * Runs the broker for the fuzz tests in its own process, which reports event-loop stalls and memory use.
 *
 * The broker uses a free loopback port and a temporary directory. A stall is measured in CPU time of the main
 * thread, so that other processes and threads on a busy machine do not count.
 */
import { type ChildProcess, fork } from "node:child_process"
import { mkdtempSync, rmSync } from "node:fs"
import { hostname, tmpdir } from "node:os"
import { join } from "node:path"
import { internalErrorMessage } from "../../src/core/base/assert.js"
import type { Logger } from "../../src/core/env/env.js"
import { Node } from "../../src/programs/node/node.js"
import { loadServerConfig } from "../../src/core/config/server-config.js"
import { createNodeEnv } from "../../src/core/env/node/index.js"
import { freePort } from "../harness/free-port.js"
import { threadCpuMs } from "../harness/thread-cpu.js"

export interface BrokerReport {
  /** Longest time without a turn of the event loop since the last report. */
  readonly stallMs: number
  readonly residentBytes: number
}

const probeMs = 5
const reportTimeoutMs = 30_000

/** Runs in the child process until the parent has ended. */
export async function serveFuzzedBroker(): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "ottla-fuzz-"))
  process.on("exit", () => rmSync(directory, { recursive: true, force: true }))
  process.on("disconnect", () => process.exit(0))
  const controllerPort = await freePort()
  const overrides = {
    listeners: `PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:${controllerPort}`,
    "controller.quorum.voters": `1@127.0.0.1:${controllerPort}`,
    "log.dirs": directory,
    // Fuzz clients do not wait for further group members.
    "group.initial.rebalance.delay.ms": "200",
  }
  const { config, errors } = loadServerConfig({ overrides })
  if (config === undefined) throw new Error(errors.join("; "))
  const end = (reason: string): void => {
    process.stderr.write(`fuzz: the broker ended: ${reason}\n`)
    process.exit(1)
  }
  // A server survives an internal error, but here it is a finding.
  const log: Logger["log"] = (_level, message, fields) => {
    if (message === internalErrorMessage) end(`${message}: ${Object.values(fields ?? {}).join(" ")}`)
  }
  const env = { ...createNodeEnv(), log: { log } }
  const broker = await Node.start(env, config, {
    hostname: hostname(),
    insecure: false,
    onFatal: end,
  })
  let stallMs = 0
  let lastMs = performance.now()
  let lastCpuMs = threadCpuMs()
  setInterval(() => {
    const nowMs = performance.now()
    const cpuMs = threadCpuMs()
    stallMs = Math.max(stallMs, Math.min(nowMs - lastMs - probeMs, cpuMs - lastCpuMs))
    lastMs = nowMs
    lastCpuMs = cpuMs
  }, probeMs)
  process.on("message", () => {
    process.send!({ stallMs, residentBytes: process.memoryUsage.rss() } satisfies BrokerReport)
    stallMs = 0
  })
  process.send!({ port: broker.endpoints[0]!.port, controllerPort })
}

/** The broker process as seen by the parent process. */
export class FuzzedBroker {
  exit: string | undefined
  readonly #asked: ((report: BrokerReport) => void)[] = []

  private constructor(
    private readonly child: ChildProcess,
    readonly port: number,
    readonly controllerPort: number,
  ) {
    child.on("exit", (code, signal) => {
      this.exit = `exit code ${code ?? signal}`
    })
    child.on("message", (message) => this.#asked.shift()?.(message as BrokerReport))
  }

  static start(program: string): Promise<FuzzedBroker> {
    const child = fork(program, ["--serve", "1"], { stdio: ["ignore", "inherit", "inherit", "ipc"] })
    return new Promise((resolve, reject) => {
      child.once("exit", (code) => reject(new Error(`the fuzzed broker did not start: exit code ${code}`)))
      child.once("message", (message) => {
        child.removeAllListeners("exit")
        const { port, controllerPort } = message as { port: number; controllerPort: number }
        resolve(new FuzzedBroker(child, port, controllerPort))
      })
    })
  }

  /** Reports arrive in the order of the requests. */
  report(): Promise<BrokerReport> {
    return new Promise((resolve, reject) => {
      if (this.exit !== undefined) return reject(new Error(`the fuzzed broker has ended: ${this.exit}`))
      const timer = setTimeout(
        () => reject(new Error(`the fuzzed broker did not report its state within ${reportTimeoutMs} ms`)),
        reportTimeoutMs,
      )
      this.#asked.push((report) => {
        clearTimeout(timer)
        resolve(report)
      })
      this.child.send("report")
    })
  }

  stop(): void {
    if (this.child.connected) this.child.disconnect()
  }
}
