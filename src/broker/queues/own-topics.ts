/** Creates and writes the topics in which a broker stores the dead letters and the outcomes of a queue. */
import { letterTopicFor, type TopicDurability } from "../../core/config/letter-topics.js"
import type { BrokerPeers } from "../../core/net/broker-peers.js"
import { PeerError } from "../../core/net/peer.js"
import { errorByCode, Errors } from "../../core/protocol/errors.js"
import { storeLetters } from "../../core/protocol/messages/queue-definitions.js"
import type { Identity } from "../../core/security/identity.js"
import { resourceTypes } from "../metadata/image.js"
import { machinesIn } from "../metadata/machines.js"
import { groupOverrides, queueTopics } from "../metadata/queues.js"
import { appendLetters, type Letters, lettersTimeoutMs, type LettersResult } from "../requests/api/store-letters.js"
import type { Services } from "../requests/services.js"

export const errorOf = (what: string, { errorCode, errorMessage }: LettersResult): Error =>
  new Error(`${what}: ${errorMessage ?? errorByCode(errorCode)?.name ?? errorCode}`)

export async function sendBatch(
  services: Services,
  peers: BrokerPeers,
  leader: number,
  letters: Letters,
): Promise<LettersResult> {
  if (leader === services.nodeId) return appendLetters(services, letters)
  try {
    const answer = await peers.of(leader)?.request(storeLetters, letters, { timeoutMs: 2 * lettersTimeoutMs })
    answer?.release()
    return answer?.response ?? { errorCode: Errors.LEADER_NOT_AVAILABLE }
  } catch (error) {
    if (!(error instanceof PeerError)) throw error
    return { errorCode: Errors.NETWORK_EXCEPTION, errorMessage: error.message }
  }
}

/** The topic is as durable as those of the queue. Its own `configs` replace the derived ones. Returns the failure. */
export async function createForQueue(
  { image, configs, topics }: Services,
  groupId: string,
  author: Identity,
  { name, partitions = -1, configs: own }: { name: string; partitions?: number; configs?: Record<string, string> },
): Promise<LettersResult | undefined> {
  const sources = queueTopics(groupOverrides(image(), groupId)).flatMap((source): TopicDurability[] => {
    const first = image().topics.get(source)?.partitions[0]
    if (first === undefined) return []
    const settings = configs.describe(resourceTypes.topic, source).map((each) => [each.name, each.value ?? ""])
    return [{ replicas: first.replicas.length - first.addingReplicas.length, settings: Object.fromEntries(settings) }]
  })
  const { replicas, settings } = letterTopicFor(sources)
  const topic = {
    name,
    numPartitions: partitions,
    replicationFactor: Math.min(replicas, machinesIn(image()).count),
    mayGrow: true,
    assignments: [],
    configs: Object.entries({ ...settings, ...own }).map(([setting, value]) => ({ name: setting, value })),
  }
  return (await topics.create([topic], { identity: author, clientId: null })).get(name)
}
