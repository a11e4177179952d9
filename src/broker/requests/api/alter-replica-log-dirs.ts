/**
 * AlterReplicaLogDirs: starts moves of replicas to other log directories of this broker.
 *
 * Behaviour: the response comes when the move is accepted. The copy replaces the running replica when it has caught up
 *            (`replication/directory-moves.ts`). An unknown directory is LOG_DIR_NOT_FOUND; the present directory needs
 *            no move. A replica that the broker does not have is an error, but is later created in that directory.
 *            A cordoned directory is INVALID_REPLICA_ASSIGNMENT.
 * Source: KIP-113, KIP-1066.
 */
import { alterReplicaLogDirs } from "../../../core/protocol/messages/alter-replica-log-dirs.js"
import { handler } from "../services.js"

export const alterReplicaLogDirsHandler = handler(alterReplicaLogDirs, async (services, request) => {
  const byTopic = new Map<string, { partitionIndex: number; errorCode: number }[]>()
  for (const { path, topics } of request.dirs) {
    for (const { name, partitions } of topics) {
      const answers = byTopic.get(name) ?? []
      byTopic.set(name, answers)
      for (const partitionIndex of partitions) {
        answers.push({ partitionIndex, errorCode: await services.replicas.moveToDirectory(name, partitionIndex, path) })
      }
    }
  }
  return { results: [...byTopic].map(([topicName, partitions]) => ({ topicName, partitions })) }
})
