/**
 * A story about controllers whose disks are full for a while.
 *
 * Soon after there is free space, the quorum must accept changes and write metadata snapshots again.
 */
import { snapshotRetryMs } from "../../../../src/broker/raft/raft-log.js"
import { ViolationError } from "../../../history.js"
import { metadataFolder } from "../copies.js"
import type { OperatedNode } from "../operated-node.js"
import type { Operator } from "../operator.js"
import type { Story } from "../stories.js"

const snapshotEveryBytes = 500
/** Time for changes to be accepted after there is free space. */
const goesOnWithinMs = 10_000

const change = (t: Operator) => t.alterTopic("t", { "segment.bytes": String((1 << 30) - t.random.int(1 << 20)) })

const snapshotsOf = ({ machine }: OperatedNode): string[] =>
  machine.disk.paths().filter((path) => path.includes(`/${metadataFolder}/`) && path.endsWith(".checkpoint"))

export const fullDiskStories: readonly Story[] = [
  {
    name: "disks of controllers are full",
    fits: () => true,
    async run(t) {
      for (const node of t.controllers) {
        await t.end(t.drawEnding(), node)
        const { settings } = node
        node.settings = { ...settings, "metadata.log.max.record.bytes.between.snapshots": String(snapshotEveryBytes) }
        t.start(node)
        await t.healthy()
        node.settings = settings
      }
      const full = t.random.shuffle(t.controllers).slice(0, t.random.between(1, t.controllers.length))
      const roomBytes = full.map(({ machine }) => machine.disk.options.capacityBytes)
      for (const { machine } of full)
        machine.disk.options.capacityBytes = machine.disk.usedBytes + t.random.magnitude(1, 16 * snapshotEveryBytes)
      let isFull = true
      const changing = (async () => {
        while (isFull) {
          await change(t)
          await t.pass(1000)
        }
      })()
      await t.passes(2000, 60_000)
      for (const [index, { machine }] of full.entries()) machine.disk.options.capacityBytes = roomBytes[index]!
      isFull = false
      const freeMs = t.world.nowMs
      await changing
      await change(t)
      const goesOnMs = t.world.nowMs - freeMs
      if (goesOnMs > goesOnWithinMs)
        throw new ViolationError(`the quorum accepts changes only ${goesOnMs} ms after there is room`)
      const before = new Map(full.map((node) => [node, snapshotsOf(node).at(-1)]))
      await t.until(
        "snapshots are written again",
        async () => {
          await t.pass(1000)
          await change(t)
          const late = full.find((node) => snapshotsOf(node).at(-1) === before.get(node))
          return late && `the latest snapshot of node ${late.id} is still ${before.get(late)}`
        },
        snapshotRetryMs + goesOnWithinMs,
      )
    },
  },
]
