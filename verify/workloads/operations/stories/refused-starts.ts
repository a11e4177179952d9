/**
 * Stories about mistakes with log directories: the node refuses to start, and its operator follows the error message.
 *
 * A message that does not name the directory, setting or command that helps is a violation, because the operator has no
 * other information.
 */
import { copyDirectory, metadataFolder } from "../copies.js"
import type { OperatedNode } from "../operated-node.js"
import type { Operator } from "../operator.js"
import type { Story } from "../stories.js"
import { hasThreeControllers } from "./disks.js"
import { homeOf, tried } from "./restoring.js"
import { allowMetadataFetch } from "../../../../src/programs/node/restore/restore-metadata.js"

const always = () => true

/** Adds a directory at a random position. */
const withDirectory = (t: Operator, { directories }: OperatedNode, path: string): string[] =>
  directories.toSpliced(t.random.between(0, directories.length), 0, path)

/** A single controller cannot be replaced, because no other one has the metadata. */
const drawReplaceable = (t: Operator): OperatedNode =>
  t.random.pick(t.nodes.filter((node) => t.controllers.length > 1 || !node.spec.isController))

export const refusedStartStories: readonly Story[] = [
  {
    name: "two nodes get each other's disks",
    fits: always,
    async run(t) {
      const [one, other] = t.random.shuffle([...t.nodes]) as [OperatedNode, OperatedNode]
      await t.end(t.drawEnding(), one, other)
      one.machine.disk.swapWith(other.machine.disk)
      for (const [node, owner] of [
        [one, other],
        [other, one],
      ] as const)
        await t.refuses(
          node,
          new RegExp(`/\\w+ belongs to node ${owner.id}, and this is node ${node.id}: correct .*log.dirs`),
        )
      one.machine.disk.swapWith(other.machine.disk)
      t.start(one, other)
    },
  },
  {
    name: "log.dirs gets a copy of a log directory",
    fits: always,
    async run(t) {
      const node = t.random.pick(t.nodes)
      const { directories } = node
      await t.end(t.drawEnding(), node)
      copyDirectory(node, t.random.pick(directories), "/copy")
      node.directories = withDirectory(t, node, "/copy")
      await t.refuses(node, /\/copy.* have the same directory\.id.*remove the copy from log\.dirs/)
      node.directories = directories
      t.start(node)
    },
  },
  {
    name: "metadata.log.dir names a directory without the metadata log",
    fits: always,
    async run(t) {
      const node = t.random.pick(t.nodes)
      await t.end(t.drawEnding(), node)
      node.directories = withDirectory(t, node, "/metadata")
      const { settings } = node
      node.settings = { ...settings, "metadata.log.dir": "/metadata" }
      const [, right] = await t.refuses(node, /set metadata\.log\.dir=(\S+)$/)
      node.settings = { ...settings, "metadata.log.dir": right! }
      t.start(node)
      await t.healthy()
      node.settings = settings
    },
  },
  {
    name: "a log directory is missing for a while",
    fits: always,
    async run(t) {
      const node = drawReplaceable(t)
      const { directories } = node
      const home = homeOf(node)
      await t.end(t.drawEnding(), node)
      const others = directories.filter((path) => path !== home)
      node.directories = others.length > 0 ? others : ["/spare"]
      t.start(node)
      await t.healthy()
      await t.write()
      await t.end(t.drawEnding(), node)
      node.directories = [...new Set([...directories, ...node.directories])]
      const [, former] = await t.refuses(node, /each have a metadata log.*: move (\S+) out of the log directories$/)
      await t.onDisk(node, async (disk) => {
        await disk.rename(former!, "/former")
        await disk.syncDirectory(former!.slice(0, former!.lastIndexOf("/")))
      })
      t.start(node)
    },
  },
  {
    name: "the folder of the metadata log is deleted",
    fits: hasThreeControllers,
    async run(t) {
      const node = t.random.pick(t.controllers)
      const home = homeOf(node)
      // Until a checkpoint names the folder, the node cannot know that it existed.
      await t.end("stop", node)
      await t.onDisk(node, (disk) => disk.removeDirectory(`${home}/${metadataFolder}`))
      // A new metadata log is made in the first directory. If that is another one, its id has no vote before the other
      // controllers accept it, so that the lost votes do not matter.
      if (node.directories[0] !== home) return t.start(node)
      await t.refuses(node, new RegExp(`${home}/${metadataFolder} is missing.*ottla cluster restore`))
      // These steps are in docs/operate/recovery.md.
      await t.removeVoter(node)
      await t.until(`node ${node.id} may fetch the metadata`, () => tried(node, home, allowMetadataFetch))
      t.start(node)
    },
  },
]
