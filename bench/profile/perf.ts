/**
 * Records the stacks of the whole machine with Linux perf, and reads those of the brokers: all threads and the kernel.
 *
 * The whole machine is recorded because some rows start brokers during their measured phase. Samples come from a timer,
 * so no hardware counters are needed.
 */
import type { ChildProcess } from "node:child_process"
import { once } from "node:events"
import { rmSync } from "node:fs"
import { basename, join } from "node:path"
import { createInterface } from "node:readline"
import { kill, start } from "../../verify/harness/processes.js"
import { runLong } from "../run.js"
import { addTo, type Frame, type ProfileAt, type Recorder } from "./stacks.js"

/** About 1,000 samples per second and core. Not exactly, so that they do not fall together with timers of 1 ms. */
export const samplePeriodNs = 997_000
const recordOptions = ["record", "-q", "-a", "-g", "-e", "cpu-clock", "-c", String(samplePeriodNs), "-k", "monotonic"]
/** Otherwise perf copies every program that ran into a cache in the home folder. */
const withoutCache = ["--no-buildid", "--no-buildid-cache"]
const scriptOptions = ["script", "--no-inline", "-F", "comm,pid,tid,time,ip,sym,dso"]

/** V8 writes the names of compiled functions to this file, and perf looks for them there. */
const symbolFileOf = (pid: number): string => `/tmp/perf-${pid}.map`

/** Returns the reason if perf is missing or may not record the whole machine. */
export async function perfRecorder(folder: string): Promise<Recorder | { missing: string }> {
  const data = join(folder, "perf.data")
  const record = [...recordOptions, ...withoutCache, "-o", data]
  // perf would keep the data of an interrupted run under another name.
  rmSync(data, { force: true })
  try {
    await runLong("perf", [...record, "--", "true"])
  } catch (error) {
    return { missing: (error as Error).message.split("\n")[0]! }
  } finally {
    rmSync(data, { force: true })
  }
  let perf: ChildProcess
  return {
    description: "perf, all threads of the brokers with their time in the kernel",
    nodeOptions: ["--perf-basic-prof", "--interpreted-frames-native-stack"],
    start: async () => {
      // perf starts `cat` when it records, and ends when `cat` ends.
      perf = start("perf", [...record, "--", "cat"], { stdio: ["pipe", "pipe", "inherit"] })
      perf.stdin!.write("\n")
      await Promise.race([once(perf.stdout!, "data"), once(perf, "exit")])
    },
    finish: async (profileAt, brokerPids) => {
      perf.stdin!.end()
      await kill(perf, "SIGINT")
      try {
        const script = start("perf", [...scriptOptions, "-i", data], { stdio: ["ignore", "pipe", "inherit"] })
        const ended = once(script, "close")
        await readPerfScript(createInterface({ input: script.stdout! }), profileAt, brokerPids)
        if ((await ended)[0] !== 0) throw new Error("perf script has failed")
      } finally {
        for (const path of [data, ...[...brokerPids].map(symbolFileOf)]) rmSync(path, { force: true })
      }
    },
  }
}

const samplePattern = /^(\S.*?)\s+(\d+)\/(\d+)\s+(\d+\.\d+):/
const framePattern = /^\s+[0-9a-f]+ (.*) \((.*)\)$/
const kernelThreads = /^(kworker|ksoftirqd|kswapd|kcompactd|jbd2|rcu_|migration)/

/** Reads the output of `perf script`. Each sample is a line, a line for each frame, and an empty line. */
export async function readPerfScript(
  lines: AsyncIterable<string> | Iterable<string>,
  profileAt: ProfileAt,
  brokerPids: ReadonlySet<number>,
): Promise<void> {
  const seconds = samplePeriodNs / 1e9
  let frames: Frame[] = []
  let addSample: (() => void) | undefined
  for await (const line of lines) {
    const frame = addSample && framePattern.exec(line)
    if (frame) frames.push(frameOf(frame[1]!, frame[2]!))
    if (line.startsWith("\t")) continue
    addSample?.()
    addSample = undefined
    const [, program, pid, threadId, time] = samplePattern.exec(line) ?? []
    const profile = time === undefined ? undefined : profileAt(Number(time))
    if (profile === undefined) continue
    if (brokerPids.has(Number(pid))) {
      frames = []
      addSample = () => profile.add({ frames, isMainThread: pid === threadId, seconds })
    } else if (pid !== "0") addTo(profile.others, otherName(program!), seconds)
  }
  addSample?.()
}

/** librdkafka gives each of its threads a name. */
const otherName = (program: string): string =>
  kernelThreads.test(program) ? "kernel threads" : program.startsWith("rdk") ? "rdkafka_performance" : program

function frameOf(symbol: string, file: string): Frame {
  if (file === "[kernel.kallsyms]") return { name: symbol, kind: "kernel" }
  if (symbol.includes("wasm-function[")) return { name: symbol, kind: "builtin" }
  // The mark after the colon tells which compiler has made the code.
  const [, name, place] = /^(?:JS|LazyCompile|Function|Eval|Script):[~^+*]?(.*?) ?(\S*)$/.exec(symbol) ?? []
  if (place !== undefined) return { name: `${name || "(anonymous)"} ${basename(place)}`.trim(), kind: "javascript" }
  if (/^(Builtins_|Builtin:|BytecodeHandler:|RegExp)/.test(symbol)) return { name: symbol, kind: "builtin" }
  // Compiled code of a process that has no file with names.
  if (/perf-\d+\.map$|^\/\/anon/.test(file) && symbol === "[unknown]") return { name: "(no name)", kind: "javascript" }
  return { name: symbol === "[unknown]" ? `[${basename(file).replace(/^\[|\]$/g, "")}]` : symbol, kind: "native" }
}
