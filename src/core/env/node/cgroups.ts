/** Reads the limits that Linux's control groups (version 1 and 2) set for this process. */
import { posix } from "node:path"

/** Undefined: the file cannot be read. */
export type ReadText = (path: string) => string | undefined

/** Infinity: no limit. */
export interface GroupLimits {
  readonly memoryBytes: number
  readonly cores: number
}

const root = "/sys/fs/cgroup"

export function groupLimits(read: ReadText): GroupLimits {
  const memory: number[] = []
  const cores: number[] = []
  for (const [, names = "", group = ""] of (read("/proc/self/cgroup") ?? "").matchAll(/^\d+:([^:]*):(\/.*)$/gm)) {
    const controllers = names.split(",")
    for (const folder of withParents(group)) {
      const numbers = (file: string): number[] =>
        (read(posix.join(root, names, folder, file)) ?? "").split(" ").map(Number)
      if (names === "") {
        const [quota = 0, period = 0] = numbers("cpu.max")
        cores.push(quota / period)
        memory.push(...numbers("memory.max"), ...numbers("memory.high"))
      }
      if (controllers.includes("memory")) memory.push(...numbers("memory.limit_in_bytes"))
      if (controllers.includes("cpu")) cores.push(numbers("cpu.cfs_quota_us")[0]! / numbers("cpu.cfs_period_us")[0]!)
    }
  }
  return { memoryBytes: lowest(memory), cores: lowest(cores) }
}

/** The limits of parents apply too. A container may see its own group as the root, under the path of the host. */
const withParents = (group: string): string[] =>
  group === "/" ? [group] : [group, ...withParents(posix.dirname(group))]

/** "max", -1 and a number near 2^63 mean no limit. */
const lowest = (values: readonly number[]): number =>
  Math.min(...values.filter((value) => value > 0 && value <= Number.MAX_SAFE_INTEGER))
