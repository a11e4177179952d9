/** Reads the CPU time of the process and of the current thread. */
import { existsSync, openSync, readFileSync, readSync } from "node:fs"

/** Its first number is the CPU time of the thread in nanoseconds, or 0 if the kernel does not count it. */
const threadFile = "/proc/thread-self/schedstat"
const threadFd = existsSync(threadFile) ? openSync(threadFile, "r") : undefined
const text = Buffer.alloc(64)

/** Returns the CPU time that this process has used. */
export function cpuMs(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}

/** Only Linux reports the time of one thread. Elsewhere this is the time of the whole process. */
export function threadCpuMs(): number {
  // This call also makes the kernel update the file, which is otherwise as old as the last tick.
  const ofProcessMs = cpuMs()
  if (threadFd === undefined) return ofProcessMs
  const length = readSync(threadFd, text, 0, text.length, 0)
  return Number.parseInt(text.toString("latin1", 0, length), 10) / 1e6 || ofProcessMs
}

/** The unit of the times in /proc. */
const tickMs = 10

/** Returns the time of the current thread, and on Linux that of all programs that this process has waited for. */
export function cpuMsWithChildren(): number {
  if (threadFd === undefined) return threadCpuMs()
  const stat = readFileSync("/proc/self/stat", "latin1")
  // The fields after the name of the program, which may contain spaces.
  const [user, system] = stat.slice(stat.lastIndexOf(")")).split(" ").slice(14)
  return threadCpuMs() + (Number(user) + Number(system)) * tickMs
}
