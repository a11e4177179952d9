/**
 * Stories about data on few disks: metadata that only one controller has, and records that one of two brokers has not
 * synced.
 *
 * In each story, the nodes with less data start first.
 */
import { returnMetadata } from "../copies.js"
import type { OperatedNode } from "../operated-node.js"
import { type Operator, policySetting } from "../operator.js"
import type { NodeSpec } from "../options.js"
import type { Story } from "../stories.js"
import { hasThreeControllers } from "./disks.js"

/** Time for a follower to learn the committed offset. */
const reportedWithinMs = 2000
const slowSyncMs = 8000

/**
 * Only two brokers are in sync, and both stop: `node` loses its unsynced records. It returns first, and must not become
 * leader.
 */
async function loseLastTwo(
  t: Operator,
  node: OperatedNode,
  other: OperatedNode,
  away: OperatedNode[],
  atPowerCut = () => {},
): Promise<void> {
  await t.end("kill", other)
  await t.end("power", node)
  atPowerCut()
  t.start(node)
  await t.passes(1000, 12_000)
  t.start(other, ...away)
}

async function leaveInSync(t: Operator, away: readonly OperatedNode[]): Promise<void> {
  for (const node of away) {
    await t.end("stop", node)
    await t.leavesIsr(node)
  }
}

async function restartWithPolicy(t: Operator, node: OperatedNode, policy: "flush" | "replicated"): Promise<void> {
  await t.end(t.drawEnding(), node)
  node.settings = { ...node.settings, [policySetting]: policy }
  t.start(node)
  await t.healthy()
}

const areApart = (nodes: readonly NodeSpec[]): boolean =>
  !nodes.some(({ isBroker, isController }) => isBroker && isController)

export const weakMomentStories: readonly Story[] = [
  {
    name: "controllers go on without a change that only a third one has",
    // A broker that is not a controller also has the change, and could not follow the others.
    fits: (nodes) => hasThreeControllers(nodes) && nodes.length === 3,
    async run(t) {
      const { leaderId } = await t.admin((admin) => admin.describeQuorum())
      const leader = t.controllers.find(({ id }) => id === leaderId)!
      const [away, follower] = t.random.shuffle(t.controllers.filter((each) => each !== leader)) as [
        OperatedNode,
        OperatedNode,
      ]
      const [older, newest] = t.random.shuffle([leader, follower]) as [OperatedNode, OperatedNode]
      const copy = older.machine.disk.names.copy()
      await t.end(t.drawEnding(), away)
      await t.alterTopic("t", { "retention.ms": "600001" })
      await t.pass(reportedWithinMs)
      // The leader stops last, so that there is no election in between.
      await t.end("stop", follower)
      await t.end("stop", leader)
      await returnMetadata(older, copy)
      t.start(away, older)
      await t.until("two controllers go on", () =>
        away.process === undefined || older.process === undefined ? "they start" : undefined,
      )
      await t.refuses(
        newest,
        /here all metadata below offset \d+ is committed.*delete the data of node \d+ and start it again/,
      )
      // The change is not needed.
      newest.machine.disk.replaceWithEmpty()
      t.start(newest)
      if (!t.areStrong) await t.recovers()
    },
  },
  {
    name: "only the file of one broker has a weaker policy",
    fits: areApart,
    async run(t) {
      const [node, other, ...away] = t.random.shuffle(t.brokers) as [OperatedNode, OperatedNode, ...OperatedNode[]]
      // An earlier story may have weakened it too. Then neither of the two is known to have all records.
      if (other.settings[policySetting] === "replicated") await restartWithPolicy(t, other, "flush")
      await restartWithPolicy(t, node, "replicated")
      await t.createTopic("by-one-file", { "min.insync.replicas": "2" })
      await t.healthy()
      await leaveInSync(t, away)
      await t.records.write(t.random.between(1, t.options.recordsMax), ["by-one-file"])
      await loseLastTwo(t, node, other, away)
    },
  },
  {
    name: "a topic has a weaker policy for a moment, and a disk is slow to sync",
    fits: areApart,
    async run(t) {
      await t.alterTopic("t", { "ottla.flush.policy": "flush", "min.insync.replicas": "2" })
      await t.healthy()
      await t.pass(reportedWithinMs)
      const [node, other, ...away] = t.random.shuffle(t.brokers) as [OperatedNode, OperatedNode, ...OperatedNode[]]
      await leaveInSync(t, away)
      const { options } = node.machine.disk
      const { syncLatencyNs } = options
      options.syncLatencyNs = { least: slowSyncMs * 1e6, spread: 0 }
      await t.alterTopic("t", { "ottla.flush.policy": "replicated" })
      // The broker knows the change one sync later, and its directory two syncs after that.
      await t.pass(slowSyncMs + t.random.int(slowSyncMs))
      const writing = t.records.write(t.random.between(1, t.options.recordsMax), ["t"])
      await Promise.race([writing, t.passes(500, 3000)])
      await t.alterTopic("t", { "ottla.flush.policy": "flush" })
      await loseLastTwo(t, node, other, away, () => void Object.assign(options, { syncLatencyNs }))
      await writing
      await t.healthy()
      await t.pass(reportedWithinMs)
      t.policies.set("t", "flush")
      t.minimums.set("t", 2)
    },
  },
]
