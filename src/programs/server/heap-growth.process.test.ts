import assert from "node:assert/strict"
import { execFileSync } from "node:child_process"
import { test } from "node:test"
import type { HeapSpaceInfo } from "node:v8"
import { adjustHeapGrowth, smallHeapBytesMax } from "./heap-growth.js"

test("only a small old generation gets more room, with a flag that this V8 has", () => {
  const flags: string[] = []
  let spaces: Record<string, number> = {}
  let check = () => {}
  const after = (_: number, run: () => void) => {
    check = run
    return { cancel() {} }
  }
  adjustHeapGrowth(
    { after },
    {
      getHeapSpaceStatistics: () =>
        Object.entries(spaces).map(([name, bytes]) => ({ space_name: name, space_used_size: bytes }) as HeapSpaceInfo),
      setFlagsFromString: (flag) => void flags.push(flag),
    },
  )
  const flagsWith = (more: typeof spaces) => {
    spaces = { old_space: smallHeapBytesMax, ...more }
    check()
    return flags.splice(0).join()
  }
  assert.equal(flagsWith({}), "--heap-growing-percent=300")
  assert.equal(flagsWith({ new_space: 1 }), "")
  assert.equal(flagsWith({ large_object_space: 1 }), "--heap-growing-percent=0")
  assert.equal(String(execFileSync(process.execPath, [flagsWith({}), "--print", "'known'"])), "known\n")
  assert.equal(flagsWith({ large_object_space: 1 }), "--heap-growing-percent=0")
})
