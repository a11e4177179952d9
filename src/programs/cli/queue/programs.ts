/** Runs the program of `ottla queue work` for records. No shell reads the arguments or the record. */
import { isUtf8 } from "node:buffer"
import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { accessSync, constants, statSync } from "node:fs"
import type { Socket } from "node:net"
import { delimiter, join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import type { Readable } from "node:stream"
import type { Codec, ConsumerRecord, JobContext } from "../../../client/index.js"
import { resultBytesMax } from "../../../core/config/results-topics.js"
import { CommandError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"

/** The end of a program's standard error that a dead letter gets as its reason. */
const reasonBytesMax = 500
/** A longer key is left out, because the system limits the size of a variable. */
const keyBytesMax = 32 << 10
/** How long the standard error of a program that has ended is awaited. A child of the program can keep it open. */
const lastWordsMs = 100
/** In its own process group a program gets no Ctrl-C from the terminal, and its children can be killed with it. */
const detached = process.platform !== "win32"

export function isProgram(io: Io, name: string): boolean {
  if (process.platform === "win32") return true
  const paths = name.includes("/") ? [name] : (io.env.PATH ?? "").split(delimiter).map((each) => join(each, name))
  return paths.some((path) => {
    try {
      accessSync(path, constants.X_OK)
      return statSync(path).isFile()
    } catch {
      return false
    }
  })
}

/** Stores the output of a program as a JSON string. A job whose output it refuses is done without a result. */
export const outputCodec: Codec<unknown, Buffer | undefined> = {
  encode(output) {
    if (output!.length > resultBytesMax)
      throw new Error(
        `the program has written more than ${resultBytesMax} bytes. Store them elsewhere, and print their place`,
      )
    if (!isUtf8(output!)) throw new Error("the output of the program is not UTF-8. Pipe it through base64")
    return Buffer.from(JSON.stringify(output!.toString()))
  },
  decode: (bytes) => JSON.parse(bytes.toString()),
}

/** Reads until the pipe is closed, but keeps only enough to see that the output is too large. */
function outputOf(pipe: Readable): Promise<Buffer> {
  const chunks: Buffer[] = []
  let bytes = 0
  pipe.on("data", (chunk: Buffer) => {
    if (bytes <= resultBytesMax) chunks.push(chunk)
    bytes += chunk.length
  })
  return new Promise((resolve) => pipe.once("close", () => resolve(Buffer.concat(chunks))))
}

export class Programs {
  readonly #running = new Set<ChildProcess>()

  constructor(
    private readonly io: Io,
    private readonly command: readonly string[],
    private readonly timeoutMs: number | undefined,
    private readonly keepsOutput: boolean,
  ) {}

  get count(): number {
    return this.#running.size
  }

  killAll(): void {
    for (const child of this.#running) kill(child)
  }

  /**
   * Returns the program's output, if that is kept. Rejects with the reason if the program fails. Errors: CommandError
   * if it cannot be started.
   */
  async runFor(record: ConsumerRecord, { attempt, signal }: JobContext): Promise<Buffer | undefined> {
    const { timeoutMs } = this
    const [program, ...args] = this.command
    const env = variablesOf(this.io, record, attempt)
    const child = spawn(program!, args, {
      env,
      stdio: ["pipe", this.keepsOutput ? "pipe" : "inherit", "pipe"],
      detached,
    })
    if (child.pid === undefined) {
      const [{ code }] = await once(child, "error")
      const advice = code === "ENOENT" ? ". If it is a script, check its line with #!" : ""
      throw new CommandError(`${program} cannot be started (${code})${advice}`)
    }
    const closed = new Promise((resolve) => child.once("close", resolve))
    const output = child.stdout === null ? undefined : outputOf(child.stdout)
    // The program need not read its input.
    child.stdin!.on("error", () => {})
    child.stdin!.end(record.value ?? "")
    let errorText = Buffer.alloc(0)
    child.stderr!.on("data", (bytes: Buffer) => {
      this.io.stderr.write(bytes)
      errorText = Buffer.concat([errorText, bytes]).subarray(-reasonBytesMax)
    })
    let killedFor: string | undefined
    const killFor = (reason: string): void => {
      killedFor = reason
      kill(child)
      child.stdout?.destroy()
    }
    const abort = (): void => killFor("was killed, because the worker has stopped or lost the lock")
    signal.addEventListener("abort", abort)
    const timer =
      timeoutMs === undefined ? undefined : setTimeout(killFor, timeoutMs, `was killed after ${timeoutMs} ms`)
    this.#running.add(child)
    try {
      const [code, signalName] = await once(child, "exit")
      // As in a shell's $(...), the output includes what the program's children write later.
      const whole = code === 0 ? await output : undefined
      if (code === 0 && (whole === undefined || killedFor === undefined)) return whole
      await Promise.race([closed, sleep(lastWordsMs)])
      const ending = killedFor ?? (code === null ? `was ended by ${signalName}` : `ended with exit code ${code}`)
      const said = errorText.toString().trim()
      throw new Error(`${program} ${ending}${said === "" ? "" : `: ${said}`}`)
    } finally {
      this.#running.delete(child)
      const pipe = child.stderr as Socket
      pipe.unref()
      child.stdout?.destroy()
      clearTimeout(timer)
      signal.removeEventListener("abort", abort)
    }
  }
}

function variablesOf(io: Io, { topic, partition, offset, key }: ConsumerRecord, attempt: number): NodeJS.ProcessEnv {
  const hasKey = key !== null && key.length <= keyBytesMax && !key.includes(0)
  return {
    ...io.env,
    OTTLA_TOPIC: topic,
    OTTLA_PARTITION: String(partition),
    OTTLA_OFFSET: String(offset),
    OTTLA_KEY: hasKey ? key.toString() : undefined,
    OTTLA_ATTEMPT: String(attempt),
  }
}

function kill({ pid }: ChildProcess): void {
  try {
    process.kill(detached ? -pid! : pid!, "SIGKILL")
  } catch {
    // It has just ended.
  }
}
