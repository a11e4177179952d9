import assert from "node:assert/strict"
import { test } from "node:test"
import { descriptionOf } from "./description.js"
import type { Definition, Registry } from "./registry.js"
import type { StoredState } from "./stored-state.js"

test("a runner that is silent is reported, and its lag grows, before it counts as gone", () => {
  const progress = { sourceTopic: "t", topic: "t", partition: 0, state: "MIRRORING", next: 5, sourceEnd: 5 }
  const report = { runner: "one", timeMs: 0, tasks: [], sourceProblem: null }
  const stored = { report, progress: new Map([["t", progress]]), skipped: [] } as unknown as StoredState
  const definition = { name: "m", id: "1", settings: {}, secrets: [] } as unknown as Definition
  const registry = { owners: () => new Map() } as unknown as Registry
  const at = (nowMs: number) => {
    const { sourceProblem, mirroredTopics } = descriptionOf(definition, registry, stored, nowMs)
    return [sourceProblem, mirroredTopics[0]!.partitions[0]!.lagMs]
  }
  assert.deepEqual(at(1000), [null, 0])
  assert.deepEqual(at(8000), ["the runner has not reported for 8 s", 8000])
})
