/** `ottla queue work`: runs a program for each record of a queue. No shell reads the arguments or the record. */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { accessSync, constants, statSync } from "node:fs"
import { delimiter, join } from "node:path"
import type { ConsumerRecord, QueueContext } from "../../client/index.js"
import { outliveReaders } from "../broken-pipe.js"
import { UsageError } from "../errors.js"
import { whenAskedToStop } from "../run-until-stopped.js"
import { runSession, type SessionFlags } from "../session.js"

export interface WorkFlags extends SessionFlags {
  readonly topic?: readonly string[]
  readonly from?: "earliest" | "latest"
  readonly concurrency?: number
  readonly attempts?: number
  readonly delay?: number
  readonly timeout?: number
  readonly idle?: number
  readonly deadLetterTopic?: string
}

/** The end of a program's standard error that a dead letter gets as its reason. */
const reasonBytesMax = 500
/** A longer key is left out, because the system limits the size of a variable. */
const keyBytesMax = 32 << 10

export const work = (flags: WorkFlags, group: string, command: readonly string[]): Promise<void> =>
  runSession(
    flags,
    async ({ client, admin, say }) => {
      const { topic: topics = [], from, concurrency = 1, attempts, delay, idle, deadLetterTopic } = flags
      if (topics.length === 0) throw new UsageError("name the topic of the queue with --topic")
      if (command.length === 0) throw new UsageError("name the program after --, such as: -- ./resize.sh")
      // Otherwise a wrong name would turn every record into a dead letter.
      if (!isProgram(command[0]!)) throw new UsageError(`${command[0]} is not a program that can be run`)
      for (const { error } of await admin.describeTopics(topics)) if (error !== undefined) throw error
      outliveReaders()
      const stop = new AbortController()
      whenAskedToStop(() => stop.abort())
      let running = 0
      let idleTimer: NodeJS.Timeout | undefined
      const changed = (more: number): void => {
        clearTimeout(idleTimer)
        running += more
        if (running === 0 && idle !== undefined) idleTimer = setTimeout(() => stop.abort(), idle).unref()
      }
      const handler = (record: ConsumerRecord, context: QueueContext): Promise<void> => {
        changed(1)
        return runFor(record, context, command, flags.timeout).finally(() => changed(-1))
      }
      const retry = { ...(attempts !== undefined && { attempts }), ...(delay !== undefined && { delayMs: delay }) }
      const queue = client.queue({ group, topics, from })
      const run = queue.run(handler, { concurrency, retry, deadLetterTopic, signal: stop.signal })
      const announce = (): void => {
        say(`group ${group} waits for records of ${topics.join(", ")}`)
        changed(0)
      }
      // The run reports the same errors.
      queue.ready({ signal: stop.signal }).then(announce, () => {})
      await run
      return undefined
    },
    { allowAutoTopicCreation: true },
  )

function isProgram(name: string): boolean {
  if (process.platform === "win32") return true
  const paths = name.includes("/") ? [name] : (process.env.PATH ?? "").split(delimiter).map((each) => join(each, name))
  return paths.some((path) => {
    try {
      accessSync(path, constants.X_OK)
      return statSync(path).isFile()
    } catch {
      return false
    }
  })
}

/** Rejects with the reason if the program fails. */
async function runFor(
  { topic, partition, offset, key, value }: ConsumerRecord,
  { attempt, signal }: QueueContext,
  [program, ...args]: readonly string[],
  timeoutMs: number | undefined,
): Promise<void> {
  const hasKey = key !== null && key.length <= keyBytesMax && !key.includes(0)
  const env = {
    ...process.env,
    OTTLA_TOPIC: topic,
    OTTLA_PARTITION: String(partition),
    OTTLA_OFFSET: String(offset),
    OTTLA_KEY: hasKey ? key.toString() : undefined,
    OTTLA_ATTEMPT: String(attempt),
  }
  // In its own process group it does not get the Ctrl-C of the terminal, and its children can be killed with it.
  const detached = process.platform !== "win32"
  const child = spawn(program!, args, { env, stdio: ["pipe", "inherit", "pipe"], detached })
  const closed = once(child, "close")
  // The program need not read its input.
  child.stdin.on("error", () => {})
  child.stdin.end(value ?? "")
  let errorText = Buffer.alloc(0)
  child.stderr.on("data", (bytes: Buffer) => {
    process.stderr.write(bytes)
    errorText = Buffer.concat([errorText, bytes]).subarray(-reasonBytesMax)
  })
  let killedFor: string | undefined
  const kill = (reason: string): void => {
    killedFor = reason
    child.stderr.destroy()
    try {
      process.kill(detached ? -child.pid! : child.pid!, "SIGKILL")
    } catch {
      // It has just ended.
    }
  }
  const abort = (): void => kill("was killed, because the worker has stopped or lost the lock")
  signal.addEventListener("abort", abort)
  const timer = timeoutMs === undefined ? undefined : setTimeout(kill, timeoutMs, `was killed after ${timeoutMs} ms`)
  try {
    const [code, signalName] = await closed
    if (code === 0) return
    const ending = killedFor ?? (code === null ? `was ended by ${signalName}` : `ended with exit code ${code}`)
    const said = errorText.toString().trim()
    throw new Error(`${program} ${ending}${said === "" ? "" : `: ${said}`}`)
  } finally {
    clearTimeout(timer)
    signal.removeEventListener("abort", abort)
  }
}
