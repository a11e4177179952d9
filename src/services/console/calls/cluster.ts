/** Answers the calls for the overview, brokers and the quorum. */
import * as v from "valibot"
import { askBroker, metadataOf } from "../../../client/admin/diagnosis/inquirer.js"
import { Errors } from "../../../core/protocol/errors.js"
import { describeLogDirs } from "../../../core/protocol/messages/describe-log-dirs.js"
import type { Handlers, UserClients } from "../handler.js"
import { listBrokers } from "../load/brokers.js"
import type { ClusterCalls, Replica } from "../shared/cluster.js"
import { clusterWarnings, summaryOf } from "./cluster/summary.js"

const broker = v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(2 ** 31 - 1))

const known = (bytes: number): number | null => (bytes < 0 ? null : bytes)

async function directoriesOf(user: UserClients, id: number) {
  const answer = await askBroker(user, id, describeLogDirs, { topics: null })
  return answer?.errorCode === Errors.NONE ? answer.results : undefined
}

export const clusterHandlers: Handlers<ClusterCalls> = {
  "cluster.id": {
    kind: "read",
    input: v.strictObject({}),
    run: async (user) => (await metadataOf(user, [])).clusterId,
  },

  "cluster.describe": { kind: "read", input: v.strictObject({}), run: summaryOf },

  "cluster.warnings": { kind: "read", input: v.strictObject({}), run: clusterWarnings },

  "cluster.disks": {
    kind: "read",
    input: v.strictObject({ broker: v.exactOptional(broker) }),
    async run(user, { broker }) {
      const { ids, mayDescribeCluster } = await listBrokers(user.lookup.cluster)
      if (!mayDescribeCluster) return null
      const disksOf = async (id: number) => ({
        id,
        directories:
          (await directoriesOf(user, id))?.map(({ logDir, errorCode, isCordoned, topics, totalBytes, usableBytes }) => {
            const replicas = topics.flatMap(({ partitions }) => partitions)
            return {
              path: logDir,
              isOffline: errorCode !== Errors.NONE,
              isCordoned,
              replicas: replicas.length,
              bytes: replicas.reduce((sum, { partitionSize }) => sum + partitionSize, 0),
              totalBytes: known(totalBytes),
              freeBytes: known(usableBytes),
            }
          }) ?? null,
      })
      return Promise.all(ids.filter((id) => id === (broker ?? id)).map(disksOf))
    },
  },

  "cluster.replicas": {
    kind: "read",
    input: v.strictObject({ broker }),
    async run(user, { broker }) {
      const { ids, mayDescribeCluster } = await listBrokers(user.lookup.cluster)
      const [{ topics }, directories] = await Promise.all([
        metadataOf(user, null),
        mayDescribeCluster && ids.includes(broker) ? directoriesOf(user, broker) : undefined,
      ])
      const stored = new Map<string, Pick<Replica, "bytes" | "directory">>()
      for (const { logDir, topics } of directories ?? [])
        for (const { name, partitions } of topics)
          for (const { partitionIndex, partitionSize, isFutureKey } of partitions)
            if (!isFutureKey) stored.set(`${name} ${partitionIndex}`, { bytes: partitionSize, directory: logDir })
      return topics.flatMap(({ name, partitions }) =>
        partitions
          .filter(({ replicaNodes }) => replicaNodes.includes(broker))
          .sort((a, b) => a.partitionIndex - b.partitionIndex)
          .map(
            ({ partitionIndex, leaderId, isrNodes }): Replica => ({
              topic: name!,
              partition: partitionIndex,
              role:
                leaderId === broker ? "leader" : leaderId >= 0 && isrNodes.includes(broker) ? "in sync" : "not in sync",
              leader: known(leaderId),
              ...(stored.get(`${name} ${partitionIndex}`) ?? { bytes: null, directory: null }),
            }),
          ),
      )
    },
  },
}
