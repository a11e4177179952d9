/** Counts the system calls and the instructions of all threads of a process with `perf stat`. */
import { once } from "node:events"
import { run, start } from "../../../verify/harness/processes.js"
import { RunningTool } from "../../../verify/harness/running-tool.js"
import type { Column, Counts } from "./columns.js"

const columnByEvent: Readonly<Record<string, Column>> = {
  "raw_syscalls:sys_enter": "system calls",
  instructions: "instructions",
}

/** Reads `perf stat -x,`. "not counted" is 0: the process has slept. Unsupported events are left out. */
export function parsePerfStat(output: string): Counts {
  const counts: Partial<Record<Column, number>> = {}
  for (const [event, column] of Object.entries(columnByEvent))
    for (const [, value = 0] of output.matchAll(new RegExp(`^(?:(\\d+)|<not counted>),,[^,]*${event}`, "gm")))
      counts[column] = (counts[column] ?? 0) + Number(value)
  return counts
}

/** Returns the events that this user can count on this machine. Without `perf` there are none. */
export async function countableEvents(): Promise<string[]> {
  const events: string[] = []
  for (const [event, column] of Object.entries(columnByEvent)) {
    const result = await run("perf", ["stat", "-x,", "-e", event, "true"]).catch(() => undefined)
    if ((parsePerfStat(result?.stderr ?? "")[column] ?? 0) > 0) events.push(event)
  }
  return events
}

/** Resolves when `perf` counts. The result stops it, and returns the counts. */
export async function startPerfStat(pid: number, events: readonly string[]): Promise<() => Promise<Counts>> {
  if (events.length === 0) return async () => ({})
  // It counts while its command runs, and `cat` shows with an echo that it runs.
  const perf = start("perf", ["stat", "-x,", "-e", events.join(","), "-p", String(pid), "cat"])
  const tool = new RunningTool("perf stat", perf)
  perf.stdin!.on("error", () => {}).write("\n")
  await Promise.race([once(perf.stdout!, "data"), tool.ended()])
  return async () => {
    perf.stdin!.end()
    await tool.ended()
    const counts = parsePerfStat(tool.output)
    if (Object.keys(counts).length < events.length) throw new Error(`perf stat has failed: ${tool.output}`)
    return counts
  }
}
