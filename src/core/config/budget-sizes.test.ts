import assert from "node:assert/strict"
import { test } from "node:test"
import { brokersThatFit, type BudgetSizes, budgetSizes } from "./budget-sizes.js"
import { loadServerConfig } from "./server-config.js"

const MiB = 1 << 20
const sizesOf = (
  descriptors: number,
  memoryMiB: number,
  nodes = 1,
  overrides: Record<string, string> = {},
): BudgetSizes =>
  budgetSizes(
    { nodes, limits: { descriptors, memoryBytes: memoryMiB * MiB, heapBytes: 4096 * MiB } },
    loadServerConfig({ overrides }).config!,
  )

test("the budgets of all nodes of a process fit into its limits", () => {
  for (const [descriptors, memoryMiB, nodes] of [
    [1024, 256, 1],
    [4096, 2048, 8],
    [65_536, 16_384, 64],
  ] as const) {
    const sizes = sizesOf(descriptors, memoryMiB, nodes)
    assert.ok(
      nodes * (sizes.filesInUse + sizes.connections + 2 * sizes.spareConnections) + sizes.httpConnections < descriptors,
    )
    const bytes = Object.entries(sizes).filter(([name]) => /^(?!http).*Bytes$/.test(name))
    assert.ok(nodes * bytes.reduce((sum, [, each]) => sum + each, 0) < (memoryMiB * MiB) / 2)
  }
})

test("an ordinary machine has the full sizes", () => {
  const { openFiles, httpConnections, requestBytes, hotCacheBytes, framePoolBytes } = sizesOf(65_536, 4096)
  assert.deepEqual(
    [openFiles, httpConnections, requestBytes, hotCacheBytes, framePoolBytes],
    [4096, 2000, 256 * MiB, 128 * MiB, 64 * MiB],
  )
})

test("a setting has priority over the limits, also with its default value", () => {
  const sizes = sizesOf(1024, 256, 1, {
    "ottla.hot.cache.bytes": String(128 * MiB),
    "ottla.http.connections.max": "500",
  })
  assert.deepEqual([sizes.hotCacheBytes, sizes.httpConnections], [128 * MiB, 500])
})

test("the number of brokers follows cores and memory", () => {
  assert.deepEqual(
    [100, 600, 9000].map((memoryMiB) => brokersThatFit(4, memoryMiB * MiB)),
    [1, 2, 4],
  )
})

test("max.connections takes descriptors from files, but not from other nodes", () => {
  const usual = sizesOf(1024, 256)
  const raised = sizesOf(1024, 256, 1, { "max.connections": "800" })
  assert.deepEqual([raised.filesInUse, raised.spareConnections], [64, usual.spareConnections])
  assert.equal(raised.connections + raised.filesInUse, usual.connections + usual.filesInUse)
  assert.equal(sizesOf(65_536, 256, 1, { "max.connections": "5000" }).connections, 5000)
})
