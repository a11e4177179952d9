/**
 * Stories about clusters that lose the metadata of most or all controllers and continue with a copy.
 *
 * The steps with `ottla cluster restore` and `recover` follow docs/operate/recovery.md.
 */
import { writeBackup } from "../../../../src/programs/node/restore/metadata-copy.js"
import {
  allowMetadataFetch,
  type RestoreOptions,
  restoreMetadata,
} from "../../../../src/programs/node/restore/restore-metadata.js"
import { BufferPool } from "../../../../src/core/base/buffer-pool.js"
import { SharedReceiveBuffer } from "../../../../src/core/net/frame-reader.js"
import { PeerConnection } from "../../../../src/core/net/peer-connection.js"
import { metadataFolder } from "../copies.js"
import type { OperatedNode } from "../operated-node.js"
import type { Story } from "../stories.js"
import { hasThreeControllers } from "./disks.js"

/** The directory that contains or contained the node's metadata log. */
export const homeOf = ({ machine, directories }: OperatedNode): string =>
  directories.find((path) => machine.disk.names.find(`${path}/${metadataFolder}`) !== undefined) ?? directories[0]!

/** Runs a command on the machine of a stopped node. */
async function onStopped(
  node: OperatedNode,
  home: string,
  command: (options: RestoreOptions) => Promise<unknown>,
): Promise<void> {
  const { machine } = node
  const env = machine.restart()
  const shared = new SharedReceiveBuffer()
  const pool = new BufferPool(0)
  await command({
    env,
    config: node.config(),
    hostname: machine.name,
    connect: (address) => new PeerConnection(address, { env, clientId: "restore", shared, pool }),
    home,
  })
  machine.crash("kill")
}

/** Returns the error of the command; undefined if it succeeded. */
export const tried = (...[node, home, command]: Parameters<typeof onStopped>): Promise<string | undefined> =>
  onStopped(node, home, command).then(
    () => undefined,
    (error: Error) => {
      node.machine.crash("kill")
      return error.message
    },
  )

export const restoringStories: readonly Story[] = [
  {
    name: "most controllers lose their disks, and an intact one continues",
    fits: hasThreeControllers,
    async run(t) {
      const [intact, ...lost] = t.random.shuffle(t.controllers) as [OperatedNode, ...OperatedNode[]]
      await t.end(t.drawEnding(), ...t.nodes)
      for (const { machine } of lost) machine.disk.replaceWithEmpty()
      const home = homeOf(intact)
      await onStopped(intact, home, (options) => restoreMetadata({ ...options, from: home }))
      t.start(...t.nodes)
      await t.recovers()
    },
  },
  {
    name: "all controllers lose their metadata, and an older backup continues",
    fits: () => true,
    async run(t) {
      const { endOffset, ...backup } = await t.admin((admin) => admin.readClusterMetadata())
      // The cluster continues: it has new leaders, epochs and producers that are not in the backup.
      for (let rounds = t.random.pick([1, 1, 4]); rounds > 0; rounds--) {
        const node = t.random.pick(t.brokers)
        await t.end(t.drawEnding(), node)
        const writing = t.write()
        t.start(node)
        await writing
        await t.healthy()
      }
      // Its replicas lack the last records, and the backup does not contain this information.
      const late = t.options.replicationFactor === 3 ? t.random.pick(t.brokers) : undefined
      if (late !== undefined) {
        await t.end(t.drawEnding(), late)
        await t.write()
      }
      await t.end(t.drawEnding(), ...t.nodes)
      const [first, ...others] = t.random.shuffle(t.controllers) as [OperatedNode, ...OperatedNode[]]
      const homes = new Map(t.controllers.map((each) => [each, homeOf(each)]))
      for (const [each, home] of homes)
        await t.onDisk(each, (disk) => disk.removeDirectory(`${home}/${metadataFolder}`))
      await onStopped(first, homes.get(first)!, async (options) => {
        const copy = { ...backup, endOffset: Number(endOffset), createdMs: t.world.nowMs }
        await writeBackup(options.env.disk, "/backup", copy)
        await restoreMetadata({ ...options, from: "/backup" })
      })
      t.start(first)
      for (const each of others) {
        await t.until(`node ${each.id} may fetch the metadata`, () => tried(each, homes.get(each)!, allowMetadataFetch))
      }
      t.start(...t.nodes.filter((each) => each !== first))
      await t.recovers(late)
    },
  },
]
