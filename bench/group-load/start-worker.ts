/**
 * Starts `worker.ts`, which runs one load on consumer groups in its own process, and passes its events to the caller.
 *
 * After the last event the process must end without an error.
 */
import { once } from "node:events"
import { createInterface } from "node:readline"
import { fileURLToPath } from "node:url"
import { kill, start } from "../../verify/harness/processes.js"
import type { Context } from "../context.js"
import { cpuSeconds } from "../../verify/harness/machine.js"
import type { Server } from "../systems.js"
import type { GroupEvent, GroupTask } from "./tasks.js"

const workerPath = fileURLToPath(new URL("./worker.js", import.meta.url))
const errorCharactersMax = 10_000

/** Resolves when the process has ended. Rejects with its output if it fails. */
export async function runGroupLoad(task: GroupTask, onEvent: (event: GroupEvent) => void = () => {}): Promise<void> {
  const child = start(process.execPath, ["--enable-source-maps", workerPath, JSON.stringify(task)])
  let errors = ""
  child.stderr!.setEncoding("utf8").on("data", (text: string) => {
    if (errors.length < errorCharactersMax) errors += text
  })
  const ended = once(child, "close") as Promise<[number | null, string | null]>
  try {
    for await (const line of createInterface({ input: child.stdout! })) onEvent(JSON.parse(line) as GroupEvent)
    const [code, signal] = await ended
    if (code !== 0) throw new Error(`the load ${task.task} ended with ${signal ?? code}: ${errors.trim()}`)
  } finally {
    await kill(child)
  }
}

interface SteadyPart {
  /** CPU seconds of the broker. */
  readonly cpu: number | undefined
  readonly count: number
  readonly seconds: number
}

/** Runs a load whose steady part is the measured phase of `row`. */
export async function whileSteady(
  context: Context,
  row: string,
  server: Server,
  task: GroupTask,
  onEvent: (event: GroupEvent) => void = () => {},
): Promise<SteadyPart> {
  let before: number | undefined
  let endPhase: (() => void) | undefined
  let result: SteadyPart | undefined
  await runGroupLoad(task, (event) => {
    onEvent(event)
    if (event.event === "steady") [before, endPhase] = [cpuSeconds(server.pid), context.onPhase?.({ row })]
    if (event.event !== "done") return
    endPhase?.()
    const after = cpuSeconds(server.pid)
    const cpu = before === undefined || after === undefined ? undefined : after - before
    result = { cpu, count: event.count, seconds: event.seconds }
  })
  if (result === undefined) throw new Error("the load ended before it was done")
  return result
}
