/** Measures the memory that this process still refers to. When garbage is freed depends on the load of the machine. */
import { setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"

setFlagsFromString("--expose-gc")
export const collectGarbage = runInNewContext("gc") as () => void

/** The second collection finishes what the first one frees in the background. */
export function liveBufferBytes(): number {
  for (const _ of [1, 2]) collectGarbage()
  return process.memoryUsage().arrayBuffers
}
