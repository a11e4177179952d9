/**
 * Checks a cluster of `ottla security init` under load: all certificates are renewed, and then nodes are killed.
 *
 * The nodes run in network namespaces if this machine allows that, otherwise on loopback.
 */
import { X509Certificate } from "node:crypto"
import { once } from "node:events"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { connect, type TLSSocket } from "node:tls"
import { until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { NamespaceNetwork, namespacesArePossible } from "../cluster/namespaces.js"
import { kafkaTool } from "../kafka.js"
import { expect } from "../work.js"
import { CreatedCluster, loopbackPlace, ottla, portOffsets } from "./created-cluster.js"
import { expectStored, Load, partitions, topic } from "./load.js"

export const renewalUnderLoad: Check = {
  name: "security-cluster",
  about: "three nodes from ottla security init",
  needsBroker: false,
  async run() {
    const network = namespacesArePossible() === undefined ? await NamespaceNetwork.open(3) : undefined
    const places = [1, 2, 3].map((id) =>
      network
        ? { ...network.brokerListener(id).advertised, commandPrefix: network.commandPrefix(id) }
        : loopbackPlace(),
    )
    const cluster = new CreatedCluster(await Promise.all(places))
    try {
      await cluster.create()
      return `${network?.kind ?? "loopback"}: ${await exercise(cluster)}`
    } finally {
      await cluster.kill()
      await network?.close()
    }
  },
}

const read = (cluster: CreatedCluster, name: string): string => readFileSync(join(cluster.folder, name), "utf8")

async function exercise(cluster: CreatedCluster): Promise<string> {
  const { folder, adminFlags: admin } = cluster
  await ottla("topic", "create", topic, "--partitions", String(partitions), ...admin)
  expect(
    (await kafkaTool("kafka-topics", [...admin, "--describe"])).includes("ReplicationFactor: 3"),
    "Kafka's tool does not see three replicas",
  )
  await ottla("security", "add-client", "probe", "--dir", folder)
  const client = cluster.client()
  const load = new Load(client)
  try {
    await load.progress()
    await renew(cluster)
    await load.progress()
    const renewed = `${load.acknowledged.size} records during the renewal, none failed`
    for (const victim of [cluster.nodes[0]!, cluster]) {
      await victim.kill()
      if (victim !== cluster) await load.progress()
      await cluster.start()
      await until("a healthy cluster", () =>
        ottla("cluster", "health", ...admin).then(
          () => true,
          () => false,
        ),
      )
    }
    await load.progress()
    await load.stop()
    await expectStored(client, load.acknowledged)
    return `${renewed}; one node and then all were killed, none of ${load.acknowledged.size} records is lost`
  } finally {
    await Promise.all([load.stop(), client.close()])
  }
}

async function renew(cluster: CreatedCluster): Promise<void> {
  const own = read(cluster, "client-probe/client.pem")
  const open = async (host: string, port: number): Promise<TLSSocket> => {
    const socket = connect({ host, port, ca: read(cluster, "ca.pem"), key: own, cert: own }).on("error", () => {})
    await once(socket, "secureConnect")
    return socket.resume().unref()
  }
  const serials = (): string[] =>
    cluster.places.map((_, index) => new X509Certificate(read(cluster, `node-${index + 1}/node.pem`)).serialNumber)
  const served = async (expected: readonly string[]): Promise<void> => {
    for (const [index, { host, port }] of cluster.places.entries())
      for (const offset of Object.values(portOffsets))
        await until(`the certificate at ${host}:${port + offset}`, async () => {
          const socket = await open(host, port + offset)
          const { serialNumber } = socket.getPeerCertificate()
          socket.end()
          return serialNumber === expected[index]
        })
  }
  const before = serials()
  const existing = await Promise.all(cluster.places.map(({ host, port }) => open(host, port + portOffsets.broker)))
  writeFileSync(join(cluster.folder, "node-1/node.pem"), read(cluster, "node-1/node.pem").slice(0, 400))
  await until("a warning about the half-written file", () => cluster.nodes[0]!.output.includes("incomplete"))
  await served(before)
  await ottla("security", "renew", "--dir", cluster.folder)
  expect(
    serials().every((serial) => !before.includes(serial)),
    "a certificate has not changed",
  )
  await served(serials())
  expect(
    existing.every(({ destroyed }) => !destroyed),
    "the renewal has closed a connection",
  )
}
