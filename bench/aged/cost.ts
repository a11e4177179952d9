/** Measures what an event costs. Bytes and CPU time depend far less on other programs than its duration does. */
import { readFileSync } from "node:fs"
import { cpuSeconds } from "../../verify/harness/machine.js"
import { MiB } from "../../verify/harness/aged-log.js"

export const ages = ["new", "aged"] as const
export type Age = (typeof ages)[number]

export interface Usage {
  /** From files and sockets. */
  readonly readMiB: number
  readonly cpuMs: number
}

export interface Cost extends Usage {
  /** In the unit of its row. */
  readonly value: number
}

/** The sum of these processes, since their start or since `before`. */
export function usageOf(processes: readonly { readonly pid: number }[], before?: Usage): Usage {
  let [readMiB, cpuMs] = [-(before?.readMiB ?? 0), -(before?.cpuMs ?? 0)]
  for (const { pid } of processes) {
    readMiB += Number(/rchar: (\d+)/.exec(readFileSync(`/proc/${pid}/io`, "latin1"))![1]) / MiB
    cpuMs += 1000 * cpuSeconds(pid)!
  }
  return { readMiB, cpuMs }
}
