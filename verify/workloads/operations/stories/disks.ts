/**
 * Stories about disks that are replaced, partly lost, or restored from an earlier copy.
 *
 * A copy is restored only if the node has restarted since the copy was made. Otherwise the node cannot notice that its
 * disk has older contents (`storage/recovery/life-record.ts`).
 */
import { replaceFile } from "../../../../src/broker/storage/files/checkpoint-files.js"
import { acceptMissingFile } from "../../../../src/broker/storage/journal/missing-folders.js"
import { returnMetadata } from "../copies.js"
import type { OperatedNode } from "../operated-node.js"
import type { NodeSpec } from "../options.js"
import type { Story } from "../stories.js"

const always = () => true
export const hasThreeControllers = (nodes: readonly NodeSpec[]): boolean =>
  nodes.filter(({ isController }) => isController).length === 3

export const diskStories: readonly Story[] = [
  {
    name: "a replica's folder is deleted",
    fits: always,
    async run(t) {
      const node = t.random.pick(t.brokers)
      // Until a checkpoint names the folder, the node cannot know that it existed.
      await t.pass(6000)
      await t.comesBack(node, t.drawEnding(), () =>
        t.onDisk(node, async (disk) => {
          const folders: string[] = []
          for (const path of node.directories)
            for (const name of await disk.list(path)) if (/^t-\d+$/.test(name)) folders.push(`${path}/${name}`)
          for (const folder of t.random.shuffle(folders).slice(0, t.random.between(1, folders.length)))
            await disk.removeDirectory(folder)
          // After a crash, the start would wait for folders whose records the journal has.
          for (const path of node.directories) await replaceFile(disk, path, acceptMissingFile, Buffer.alloc(0))
        }),
      )
    },
  },
  {
    name: "disks are replaced, one after the other",
    fits: always,
    async run(t) {
      const soleController = t.controllers.length === 1 ? t.controllers[0] : undefined
      const nodes = t.random.shuffle(t.nodes.filter((node) => node !== soleController))
      for (const node of nodes.slice(0, t.random.between(1, 3))) {
        const writing = t.write()
        await t.end(t.drawEnding(), node)
        node.machine.disk.replaceWithEmpty()
        t.start(node)
        await writing
        await t.healthy()
      }
    },
  },
  {
    name: "most controllers get empty disks, and one its former disk again",
    fits: hasThreeControllers,
    async run(t) {
      const [returning, lost] = t.random.shuffle(t.controllers) as [OperatedNode, OperatedNode]
      await t.end(t.drawCrash(), ...t.nodes)
      const former = returning.machine.disk.names.copy()
      for (const { machine } of [returning, lost]) machine.disk.replaceWithEmpty()
      t.start(...t.random.shuffle([...t.nodes]))
      await t.passes(1000, 10_000)
      await t.end("kill", returning)
      returning.machine.disk.replaceWith(former)
      t.start(returning)
      // The lost disk may have been the only one that counted as complete.
      if (!t.areStrong) await t.recovers()
    },
  },
  {
    name: "a disk returns to an earlier copy",
    fits: always,
    async run(t) {
      const soleController = t.controllers.length === 1 ? t.controllers[0] : undefined
      const node = t.random.pick(t.nodes.filter((each) => each !== soleController))
      let copy = node.machine.disk.names.copy()
      if (t.random.chance(0.5)) {
        await t.end("stop", node)
        copy = node.machine.disk.names.copy()
      } else await t.end(t.drawEnding(), node)
      t.start(node)
      await t.healthy()
      await t.write()
      const isWhole = t.random.chance(0.7)
      await t.comesBack(node, t.drawEnding(), async () => {
        if (isWhole) node.machine.disk.replaceWith(copy)
        else await returnMetadata(node, copy)
      })
    },
  },
  {
    name: "log.dirs changes",
    fits: always,
    async run(t) {
      for (const node of t.random.shuffle([...t.nodes]).slice(0, t.random.between(1, 2))) {
        await t.end(t.drawEnding(), node)
        const directories = t.random.shuffle([...node.directories])
        if (directories.length === 1 || t.random.chance(0.5))
          directories.splice(t.random.between(0, directories.length), 0, `/new${directories.length}`)
        node.directories = directories
        t.start(node)
        await t.healthy()
      }
    },
  },
]
