/** Grows a cluster of the Helm chart from one broker to three, by the steps of docs/operate/kubernetes.md. */
import assert from "node:assert/strict"
import type { RunningTool } from "../../verify/harness/running-tool.js"
import { eventually } from "../../verify/harness/until.js"
import { withHosts } from "./hosts.js"
import { namespace, preparePod } from "./pods.js"
import { install, withNamespace } from "./release.js"

const config = "--command-config /mnt/shared/config/client.properties"

export const growChart = (): Promise<string> =>
  withNamespace((server) => {
    const domain = `ottla-nodes.${namespace}.svc.cluster.local`
    const names = [0, 1, 2].map((at) => [`ottla-${at}`, `ottla-${at}.${domain}`])
    return withHosts(names, async (hosts) => {
      let nodes: RunningTool[] = []
      const shell = (script: string): Promise<string> => hosts[0]!.run(["sh", "-ec", script])
      async function deploy(values: object): Promise<void> {
        const { replicas, template } = await install(server, values, "--reuse-values")
        await nodes[0]?.stop()
        const pods = await Promise.all(
          hosts.slice(0, replicas).map((host) => preparePod(server, template.spec, host, "")),
        )
        nodes = pods.map(({ host, command }) => host.start(command))
        await eventually("the pods are ready", () => Promise.all(pods.map((pod) => pod.probe())))
      }
      let records = 0
      /** Writes to a topic, to the offsets of groups and to the state of transactions. */
      async function write(): Promise<void> {
        const producer = "--num-records 1 --record-size 1 --throughput -1 --transactional-id t"
        const tool = `/opt/kafka/bin/kafka-producer-perf-test.sh --bootstrap-server $OTTLA_BOOTSTRAP ${config}`
        await shell(`${tool} --topic old ${producer}`)
        assert.match(await shell(`ottla consume old --group g --offset earliest --count 1 ${config}`), /^.\n$/)
        records++
      }
      /** The number of replicas and `min.insync.replicas` of each topic. */
      async function copies(): Promise<Record<string, string>> {
        const text = await shell(
          `/opt/kafka/bin/kafka-topics.sh --describe --bootstrap-server $OTTLA_BOOTSTRAP ${config}`,
        )
        const topics = text.matchAll(/^Topic: (\S+).*ReplicationFactor: (\d).*min.insync.replicas=(\d)/gm)
        return Object.fromEntries([...topics].map(([, name, replicas, minimum]) => [name, `${replicas}/${minimum}`]))
      }
      try {
        const settings = {
          "offsets.topic.num.partitions": 2,
          "transaction.state.log.num.partitions": 2,
          "ottla.balancer.delay.ms": 1000,
        }
        await deploy({ replicas: 1, racks: { nodeLabel: "" }, settings })
        await shell(`ottla topic create old ${config}`)
        await write()
        await assert.rejects(deploy({ replicas: 3 }), /set controllers=1/)
        await deploy({ replicas: 3, controllers: 1 })
        await shell(`ottla topic create new ${config}`)
        await write()
        assert.equal((await copies()).new, "3/2")
        const hasGrown = async () => assert.deepEqual([...new Set(Object.values(await copies()))], ["3/2"])
        await eventually("the older topics have three replicas", hasGrown)
        const grown = await copies()
        await shell(`ottla cluster health ${config}`)
        await nodes[2]!.stop()
        await write()
        return `${Object.keys(grown).length} topics have 3 replicas and min.insync.replicas=2; ${records} transactions and commits on the way`
      } finally {
        await Promise.all(nodes.map((node) => node.kill()))
      }
    })
  })
