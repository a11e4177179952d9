/** Sets the flags of V8's garbage collection for a process that runs a node. */
import * as v8 from "node:v8"
import { isNode } from "../../core/env/node/internals.js"

/** Call it after the code has loaded: when a flag has changed, V8 refuses all cached code, also that of Node. */
export function setCollectorFlags(): void {
  if (!isNode) return
  // V8 collects the whole heap of an idle process repeatedly to reduce its memory. In a node with ten thousand
  // partitions, this costs more than all other work, so a very long delay disables it. `--no-memory-reducer` has no
  // effect at this point. The first such collection is already scheduled, and frees what the start has left.
  v8.setFlagsFromString(`--gc-memory-reducer-start-delay-ms=${2 ** 31 - 1}`)
  // After one moment in which many requests wait, V8 would create the objects of all later requests in the old
  // generation. Each small collection then takes 5 ms instead of 0.6 ms.
  v8.setFlagsFromString("--no-allocation-site-pretenuring")
}
