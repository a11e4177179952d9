import { test } from "node:test"
import { byTier } from "../../../../verify/harness/series.js"
import { withBalancedNodes } from "../fixtures/balanced-nodes.js"
import { faults, runWorkers, workers } from "../fixtures/usual-workers.js"

let seed = 0

for (const [row, [name, habits]] of Object.entries(workers).entries())
  for (const fault of faults) {
    // No server can tell this from the worker's next poll.
    if (name === "gathering" && fault === "repeated GET") continue
    // A seek without an id cannot choose among several members.
    if (name === "identified" && fault === "seek") continue
    const isInShortRun = fault === faults[(row + 1) % faults.length]
    const seeds = Array.from({ length: byTier(isInShortRun ? 1 : 0, 13) }, () => ++seed)
    if (seeds.length === 0) continue
    test(`${name} workers handle each record: ${fault}`, async () => {
      for (const each of seeds)
        await withBalancedNodes((nodes) => runWorkers(nodes, habits, fault), each).catch((cause: Error) => {
          throw new Error(`seed ${each}: ${cause.message}`, { cause })
        })
    })
  }
