/** Gives a broker and its client separate cores, as they have on two machines. Uses `taskset`. */
import { spawnSync } from "node:child_process"

export interface Cores {
  readonly broker: string
  readonly client: string
}

/** Divides a list such as "0-2,7". Undefined: it has fewer than two cores. */
export function halves(list: string): Cores | undefined {
  const cores = list.split(",").flatMap((range) => {
    const [first = 0, last = first] = range.split("-").map(Number)
    return Array.from({ length: last - first + 1 }, (_, index) => first + index)
  })
  const half = cores.length >> 1
  return half === 0 ? undefined : { broker: cores.slice(0, half).join(), client: cores.slice(half).join() }
}

/** Undefined: `taskset` is missing, or this process has one core. */
export function separateCores(): Cores | undefined {
  const { stdout, status } = spawnSync("taskset", ["-pc", String(process.pid)], { encoding: "utf8" })
  return status === 0 ? halves(stdout.slice(stdout.lastIndexOf(" ")).trim()) : undefined
}

export const clientPrefix = ({ client }: Cores): string[] => ["taskset", "-c", client]

/** `taskset` fails if a thread ends meanwhile. */
const triesMax = 10

function allow(pid: number, list: string): void {
  for (let tries = 0; tries < triesMax; tries++)
    if (spawnSync("taskset", ["-apc", list, String(pid)]).status === 0) return
  throw new Error(`taskset cannot move process ${pid} to the cores ${list}`)
}

/** Keeps all threads of the broker on its cores during `work`. */
export async function onBrokerCores<T>(pid: number, { broker, client }: Cores, work: () => Promise<T>): Promise<T> {
  try {
    allow(pid, broker)
    return await work()
  } finally {
    allow(pid, `${broker},${client}`)
  }
}
