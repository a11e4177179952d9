/**
 * Reads the CPU time and memory of a process, describes the machine, and prepares memory and page cache before a run.
 *
 * The figures of a process come from /proc, so they exist only on Linux. Elsewhere they are undefined, never estimated.
 */
import {
  closeSync,
  existsSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statfsSync,
  statSync,
  writeFileSync,
  writeSync,
} from "node:fs"
import { spawnSync } from "node:child_process"
import { availableParallelism, cpus, release, totalmem } from "node:os"
import { join } from "node:path"

/** The unit of CPU time in /proc, on every architecture that Node.js supports. */
const ticksPerSecond = 100
const gib = 2 ** 30

/** The places of user and system time in /proc/PID/stat after the name: of the process, and of its ended children. */
const ownTimesAt = [11, 12]
const childrenTimesAt = [13, 14]

function tickSeconds(pid: number, places: readonly number[]): number | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "latin1")
    // The name of the command can contain spaces, so the fields are counted after its closing parenthesis.
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ")
    return places.reduce((sum, at) => sum + Number(fields[at]), 0) / ticksPerSecond
  } catch {
    return undefined
  }
}

export interface ThreadTimes {
  readonly runningSeconds: number
  /** The thread could run, but no core was free. */
  readonly runnableSeconds: number
}

/** The times of one thread since its start, exact to the nanosecond. The main thread has the id of the process. */
export function threadTimes(pid: number, threadId: number = pid): ThreadTimes | undefined {
  try {
    const [running, runnable] = readFileSync(`/proc/${pid}/task/${threadId}/schedstat`, "latin1").split(" ")
    return { runningSeconds: Number(running) / 1e9, runnableSeconds: Number(runnable) / 1e9 }
  } catch {
    return undefined
  }
}

/**
 * User and system CPU seconds of all threads of a process since its start. Undefined if /proc or the process does not
 * exist.
 */
export function cpuSeconds(pid: number): number | undefined {
  const rounded = tickSeconds(pid, ownTimesAt)
  if (rounded === undefined) return undefined
  try {
    const threads = readdirSync(`/proc/${pid}/task`).map((id) => threadTimes(pid, Number(id))?.runningSeconds ?? 0)
    // The exact sum lacks the threads that have ended, and the ticks are rounded down. The larger value is closer.
    return Math.max(
      rounded,
      threads.reduce((sum, each) => sum + each, 0),
    )
  } catch {
    return rounded
  }
}

/** CPU seconds of all child processes of this process that have ended, in steps of 10 ms. */
export const endedChildrenCpuSeconds = (): number | undefined => tickSeconds(process.pid, childrenTimesAt)

/** The command line of each running child of this process, by its process id. Empty without /proc. */
export function childCommands(): Map<number, readonly string[]> {
  const words = (path: string, separator: string): string[] => {
    try {
      return readFileSync(path, "utf8").split(separator).filter(Boolean)
    } catch {
      return []
    }
  }
  const pids = words(`/proc/self/task/${process.pid}/children`, " ")
  return new Map(pids.map((pid) => [Number(pid), words(`/proc/${pid}/cmdline`, "\0")]))
}

export const residentBytes = (pid: number): number | undefined => statusBytes(pid, /^VmRSS:\s+(\d+) kB/m)

/** Resident memory without mapped files. */
export const anonymousBytes = (pid: number): number | undefined => statusBytes(pid, /^RssAnon:\s+(\d+) kB/m)

function statusBytes(pid: number, line: RegExp): number | undefined {
  try {
    const match = line.exec(readFileSync(`/proc/${pid}/status`, "latin1"))
    return match === null ? undefined : Number(match[1]) * 1024
  } catch {
    return undefined
  }
}

/**
 * Writes and deletes a file of this size, so that this machine already has the memory pages of the run. If a hypervisor
 * has taken free memory back, the first use of a page costs more than all the work that is measured.
 */
export function warmMemory(directory: string, bytes: number): void {
  const path = join(directory, ".warm")
  try {
    writeFile(path, bytes)
  } finally {
    rmSync(path, { force: true })
  }
}

/** Writes a file of at least this size, without a sync. */
export function writeFile(path: string, bytes: number): void {
  const chunk = Buffer.alloc(8 << 20, 1)
  const file = openSync(path, "w")
  try {
    for (let written = 0; written < bytes; written += chunk.length) writeSync(file, chunk)
  } finally {
    closeSync(file)
  }
}

/**
 * Waits until all written data is on the disk, so that the write-back of one step does not run during the next step.
 * With `paths`, it waits only for their file systems.
 */
export function settleDisk(paths: readonly string[] = []): void {
  spawnSync("sync", paths.length === 0 ? [] : ["-f", ...paths])
}

/** The writes and flushes that the block devices of these paths have completed. NaN if a path has no such device. */
export const diskWrites = (paths: readonly string[]): number => diskCounter(paths, 4)

/** Like `diskWrites`, for the written bytes. */
export const diskWrittenBytes = (paths: readonly string[]): number => 512 * diskCounter(paths, 6)

function diskCounter(paths: readonly string[], field: number): number {
  let writes = 0
  for (const device of new Set(paths.map((path) => statSync(path).dev))) {
    const [major, minor] = [(device >> 8) & 0xfff, (device & 0xff) | ((device >>> 12) & 0xfff00)]
    const file = `/sys/dev/block/${major}:${minor}/stat`
    writes += existsSync(file) ? Number(readFileSync(file, "latin1").trim().split(/\s+/)[field]) : Number.NaN
  }
  return writes
}

/** Empties the page cache. Returns undefined on success, otherwise the reason why it is not possible. */
export function dropCaches(): string | undefined {
  settleDisk()
  try {
    writeFileSync("/proc/sys/vm/drop_caches", "1")
    return undefined
  } catch {
    return "dropping the page cache needs root on Linux"
  }
}

export function freeDiskBytes(directory: string): number {
  const { bavail, bsize } = statfsSync(directory)
  return bavail * bsize
}

function congestionControl(): string {
  const path = "/proc/sys/net/ipv4/tcp_congestion_control"
  return existsSync(path) ? `, TCP with ${readFileSync(path, "latin1").trim()}` : ""
}

/** Virtual machines give the same name to processors of very different speed. */
function generation(): string {
  const text = existsSync("/proc/cpuinfo") ? readFileSync("/proc/cpuinfo", "latin1") : ""
  const [, family, model] = /^cpu family\s*: (\d+)\nmodel\s*: (\d+)/m.exec(text) ?? []
  return family === undefined ? "" : `, family ${family} model ${model}`
}

/** Describes the machine in one line, without names of hosts or paths. */
export function machineLine(directory: string, nodeVersion: string = process.version): string {
  const model = cpus()[0]?.model.trim() ?? "unknown processor"
  const type =
    spawnSync("findmnt", ["-fno", "FSTYPE", "-T", directory], { encoding: "utf8" }).stdout?.trim() || "unknown"
  const memory = Math.round(totalmem() / gib)
  return `${availableParallelism()} cores (${model}${generation()}), ${memory} GiB, ${process.platform} ${release().split("-")[0]}, file system ${type}${congestionControl()}, Node ${nodeVersion}`
}
