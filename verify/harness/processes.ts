/** Runs other programs and creates temporary directories. Both are removed when this process ends. */
import { type ChildProcess, type SpawnOptions, spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"
import { fileURLToPath } from "node:url"
import { hangMs } from "./until.js"

/** The repository's root folder. This file runs in build/verify/harness/. */
export const repository: string = resolve(fileURLToPath(new URL("../../..", import.meta.url)))

const children = new Set<ChildProcess>()
const cleanups: (() => void)[] = []

/**
 * Registers a function that runs when the test program ends, for whatever reason. The last one registered runs first.
 * Returns a function that runs it earlier.
 */
export function atEnd(cleanup: () => void): () => void {
  cleanups.push(cleanup)
  return () => {
    const index = cleanups.indexOf(cleanup)
    if (index < 0) return
    cleanups.splice(index, 1)
    cleanup()
  }
}

/** Kills all child processes that still run, and runs all registered cleanups. Never throws. */
export function endEverything(): void {
  for (const child of children) child.kill("SIGKILL")
  for (const cleanup of cleanups.splice(0).reverse()) {
    try {
      cleanup()
    } catch (error) {
      process.stderr.write(`cleanup failed: ${error}\n`)
    }
  }
}

process.on("exit", endEverything)

/** Lets a signal end this program like an exit, which ends everything. `onSignal` runs before. */
export function exitOnSignals(onSignal?: () => void): void {
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
    process.on(signal, () => {
      onSignal?.()
      process.exit(1)
    })
}

export function temporaryDirectory(prefix: string): string {
  const path = mkdtempSync(join(tmpdir(), `ottla-${prefix}-`))
  if (process.env.OTTLA_COMPAT_KEEP !== "1") atEnd(() => rmSync(path, { recursive: true, force: true }))
  return path
}

/** Starts a child process that is killed when the test program ends. */
export function start(command: string, args: readonly string[], options: SpawnOptions = {}): ChildProcess {
  const child = spawn(command, args, options)
  children.add(child)
  child.once("exit", () => children.delete(child))
  return child
}

/** Sends the signal, and resolves when the process has ended. */
export async function kill(child: ChildProcess, signal: NodeJS.Signals = "SIGKILL"): Promise<void> {
  if (child.kill(signal)) await once(child, "exit")
}

export interface RunOptions {
  readonly input?: string | Buffer
  readonly cwd?: string
  /** Added to the variables of this process. */
  readonly env?: NodeJS.ProcessEnv
  readonly timeoutMs?: number
}

export interface RunResult {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

/** A child process may print at most this many bytes. The rest is dropped. */
const outputBytesMax = 256 * 1024 * 1024

/** Runs a program to its end. Rejects only if the program cannot be started or takes longer than `timeoutMs`. */
export function run(command: string, args: readonly string[], options: RunOptions = {}): Promise<RunResult> {
  return new Promise((resolve, reject) => {
    const child = start(command, args, {
      cwd: options.cwd,
      env: { ...process.env, ...options.env },
      stdio: ["pipe", "pipe", "pipe"],
    })
    const timeoutMs = options.timeoutMs ?? hangMs
    const timer = setTimeout(() => {
      child.kill("SIGKILL")
      reject(new Error(`${command} ${args.join(" ")}: not finished after ${timeoutMs} ms\n${tail(output())}`))
    }, timeoutMs)
    const chunks: { stdout: Buffer[]; stderr: Buffer[] } = { stdout: [], stderr: [] }
    const output = () => Buffer.concat(chunks.stdout).toString() + Buffer.concat(chunks.stderr).toString()
    let bytes = 0
    for (const name of ["stdout", "stderr"] as const) {
      child[name]!.on("data", (chunk: Buffer) => {
        bytes += chunk.length
        if (bytes <= outputBytesMax) chunks[name].push(chunk)
      })
    }
    child.once("error", (error) => {
      clearTimeout(timer)
      reject(error)
    })
    child.once("close", (code) => {
      clearTimeout(timer)
      resolve({
        code: code ?? 255,
        stdout: Buffer.concat(chunks.stdout).toString(),
        stderr: Buffer.concat(chunks.stderr).toString(),
      })
    })
    child.stdin!.on("error", () => {})
    child.stdin!.end(options.input ?? "")
  })
}

export const tail = (text: string, lines = 8): string => text.trimEnd().split("\n").slice(-lines).join("\n")

/** Like `run`, but throws if the exit code is not 0, with the end of the output. Resolves with stdout. */
export async function runOk(command: string, args: readonly string[], options: RunOptions = {}): Promise<string> {
  const result = await run(command, args, options)
  if (result.code !== 0) {
    throw new Error(`${command} ${args.join(" ")}: exit code ${result.code}\n${tail(result.stdout + result.stderr)}`)
  }
  return result.stdout
}
