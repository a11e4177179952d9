/** Stories about machines that change: one gets fewer cores, others are cloned. */
import type { Story } from "../stories.js"

const always = () => true
const secondProcess = /two processes run as node \d+|another running broker has node\.id=\d+/

export const machineStories: readonly Story[] = [
  {
    name: "a machine gets fewer cores",
    fits: always,
    async run(t) {
      const node = t.random.pick(t.brokers)
      const restart = async (cores: number) => {
        await t.end(t.drawEnding(), node)
        node.cores = cores
        t.start(node)
        await t.healthy()
      }
      await restart(t.random.between(2, 3))
      const added = node.process!.map(({ nodeId }) => nodeId).slice(1)
      const others = t.usualReplicas.filter((id) => id !== node.id)
      await t.reassign("t", [t.random.pick(added), ...others].slice(0, t.options.replicationFactor))
      await t.write()
      await t.end(t.drawEnding(), node)
      node.cores = 1
      if (t.random.chance(0.5)) {
        node.brokersAsked = 1
        const [, count] = await t.refuses(node, /^\/\S+ .*: start with --brokers (\d+);.*ottla cluster drain/)
        node.brokersAsked = Number(count)
      }
      t.start(node)
      await t.healthy()
      await t.records.check()
      // The other solution that the error message names: without partitions, these brokers need not run.
      await t.reassign("t")
      node.brokersAsked = 1
      await t.passes(1000, 5000)
      await t.end("stop", node)
      t.start(node)
      await t.healthy()
      await t.until("the others are removed", () =>
        t.admin(async (admin) => {
          const { brokers } = await admin.describeCluster({ includeFenced: true })
          const left = brokers.find(({ id }) => added.includes(id))
          if (left !== undefined) await admin.unregisterBroker(left.id)
          return left && `broker ${left.id} is still registered`
        }),
      )
    },
  },
  {
    name: "a clone of a node is started beside it",
    fits: always,
    async run(t) {
      const node = t.random.pick(t.nodes)
      const clone = t.addClone(node)
      if (t.random.chance(0.5)) {
        await t.write()
        await t.end(t.drawEnding(), node)
        t.start(node)
        await t.healthy()
      }
      const writing = t.write()
      await t.refuses(clone, secondProcess)
      await writing
    },
  },
  {
    name: "a clone of a node runs in its place for a while",
    fits: always,
    async run(t) {
      const node = t.random.pick(t.nodes.filter((each) => t.controllers.length > 1 || !each.spec.isController))
      await t.end(t.drawEnding(), node)
      const clone = t.addClone(node)
      t.start(clone)
      await t.passes(1000, 15_000)
      const writing = t.write()
      // One of the two ends; the operator keeps the original.
      await t.oneRefuses([node, clone], secondProcess)
      await writing
      await t.end(t.drawEnding(), clone)
      if (node.reason !== undefined) t.start(node)
    },
  },
]
