/**
 * Stories about settings that differ between nodes, or change while a broker is stopped.
 *
 * Stories that change the flush policy end with a power cut of at least one broker. Only this shows whether the broker
 * had really synced the records that it reported as synced.
 */
import type { FlushPolicy } from "../operator.js"
import type { Story } from "../stories.js"

const policies = ["flush", "replicated"] as const
/**
 * After a topic changes to `flush`, its earlier records are synced within this time once its brokers know the change.
 */
const syncedWithinMs = 3000

export const settingsStories: readonly Story[] = [
  {
    name: "the files of nodes differ",
    fits: () => true,
    async run(t) {
      for (const node of t.nodes) {
        if (t.random.chance(0.4)) continue
        await t.end(t.drawEnding(), node)
        node.settings = {
          ...(t.random.chance(0.8) && { "ottla.flush.policy": t.random.pick(policies) }),
          ...(t.random.chance(0.5) && { "min.insync.replicas": String(t.random.between(1, 2)) }),
        }
        t.start(node)
        await t.healthy()
      }
      await t.createTopic("by-files", { "min.insync.replicas": String(t.options.minInsyncReplicas) })
      await t.healthy()
      await t.write()
      await t.comesBack(t.random.pick(t.brokers), "power")
    },
  },
  {
    name: "min.insync.replicas is larger than the number of replicas",
    fits: () => true,
    async run(t) {
      const replicas = t.usualReplicas
      const few = t.random.shuffle(replicas).slice(0, t.random.between(1, replicas.length - 1))
      const minimum = t.random.between(few.length + 1, replicas.length)
      await t.createTopic("few", { "min.insync.replicas": String(minimum) }, few.length)
      t.minimums.set("few", 1)
      const named = new RegExp(`fewer replicas than min\\.insync\\.replicas: few \\(${few.length} of ${minimum}\\);`)
      await t.warns(named)
      // As in Apache Kafka, all replicas are sufficient.
      await t.records.write(1, ["few"])
      if (t.random.chance(0.5)) await t.reassign("few")
      else await t.alterTopic("few", { "min.insync.replicas": String(few.length) })
      await t.warns(named, false)
      await t.records.write(1, ["few"])
      await t.alterTopic("few", { "min.insync.replicas": "1" })
      await t.reassign("few")
    },
  },
  {
    name: "min.insync.replicas is set in files, where the cluster overrules it",
    fits: () => true,
    async run(t) {
      const setForCluster = (value: string) =>
        t.until("the cluster's value is set", async () => {
          const changes = [{ name: "min.insync.replicas", value }]
          const [result] = await t.admin((admin) =>
            admin.incrementalAlterConfigs([{ type: "broker", name: "", changes }]),
          )
          return result!.error?.message
        })
      // The cluster overrules the files only if its own min.insync.replicas was set explicitly.
      await setForCluster("1")
      for (const node of t.nodes) {
        await t.end(t.drawEnding(), node)
        node.settings = { ...node.settings, "min.insync.replicas": "2" }
        t.start(node)
        await t.healthy()
      }
      const named = /min\.insync\.replicas=2 .* node \d+ .*ottla config set broker min\.insync\.replicas=2$/
      await t.warns(named)
      await setForCluster("2")
      await t.warns(named, false)
    },
  },
  {
    name: "settings of a topic change while a broker is away",
    fits: () => true,
    async run(t) {
      const node = t.random.pick(t.brokers)
      const isPaused = t.random.chance(0.6)
      if (isPaused) node.machine.pause(t.random.magnitude(500, 15_000))
      else await t.end(t.drawEnding(), node)
      const writing = t.write()
      let policy: FlushPolicy = "flush"
      let minimum = 1
      for (let changes = t.random.between(1, 3); changes > 0; changes--) {
        policy = t.random.pick(policies)
        minimum = t.random.pick([1, 2, 2])
        await t.alterTopic("t", {
          "ottla.flush.policy": policy,
          "min.insync.replicas": String(minimum),
        })
      }
      // A stopped broker gets no new replicas.
      if (isPaused && t.random.chance(0.3)) await t.createTopic("meanwhile", {})
      if (!isPaused) t.start(node)
      await writing
      await t.healthy()
      await t.pass(syncedWithinMs)
      t.policies.set("t", policy)
      t.minimums.set("t", minimum)
      if (t.areSynced && t.random.chance(0.7)) {
        await t.end("power", ...t.nodes)
        t.start(...t.nodes)
      } else await t.comesBack(t.random.pick(t.brokers), "power")
    },
  },
]
