/**
 * FindCoordinator: returns the broker that coordinates a group, a transactional id or a share partition.
 *
 * Behaviour: it is the leader of the partition of `__consumer_offsets`, `__transaction_state` or `__share_group_state`
 *            to which the key hashes. The first request creates the topic and waits for it. An empty group id has a
 *            coordinator too, for commits without a group.
 * Versions: v1+ has key types and error messages (KIP-98), v4+ several keys (KIP-699), v6+ share groups (KIP-932).
 */
import { coordinatorPartition } from "../../../core/base/coordinator-key.js"
import { consumerOffsetsTopic } from "../../coordinator/group/group-coordinator.js"
import { shareStateTopic } from "../../coordinator/share/contract.js"
import { transactionStateTopic } from "../../coordinator/transaction/transaction-coordinator.js"
import { isAlive } from "../../metadata/image.js"
import { errorByCode, Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import { findCoordinator } from "../../../core/protocol/messages/find-coordinator.js"
import { type Access, accessOf } from "../access/access.js"
import { refusals } from "../access/refusals.js"
import { endpointFor, handler, type RequestContext, type Services } from "../services.js"

const keyTypes = { group: 0, transaction: 1, share: 2 } as const
const shareKeysSince = 6
/** The topic with the state of each type of key. */
const topics: ReadonlyMap<number, string> = new Map([
  [keyTypes.group, consumerOffsetsTopic],
  [keyTypes.transaction, transactionStateTopic],
  [keyTypes.share, shareStateTopic],
])

interface Found {
  readonly nodeId: number
  readonly host: string
  readonly port: number
  readonly errorCode: ErrorCode
}

const nowhere = (errorCode: ErrorCode): Found => ({ nodeId: -1, host: "", port: -1, errorCode })

export const findCoordinatorHandler = handler(findCoordinator, async (services, request, context) => {
  if (services.outdatedMetadata.isOutdated && !(await services.outdatedMetadata.catchesUp(context))) return "close"
  const { version } = context
  const { keyType } = request
  const keys = version < 4 ? [request.key] : request.coordinatorKeys
  const topic = topics.get(keyType)
  const access = accessOf(services, context)
  const refused = new Map(keys.map((key) => [key, refusalOf(access, keyType, key, version)]))
  if (topic !== undefined && [...refused.values()].includes(undefined)) await services.internalTopics.ensure(topic)
  const find = (key: string): Found => refused.get(key) ?? coordinatorOf(services, context, topic!, key)
  if (version < 4) {
    const found = find(request.key)
    return {
      ...found,
      errorMessage: found.errorCode === Errors.NONE ? "NONE" : meaning(found.errorCode),
      coordinators: [],
    }
  }
  const coordinators = keys.map((key) => {
    const found = find(key)
    return { key, ...found, errorMessage: topic !== undefined ? "" : meaning(found.errorCode) }
  })
  return { errorCode: Errors.NONE, errorMessage: null, nodeId: 0, host: "", port: 0, coordinators }
})

function refusalOf(access: Access, keyType: number, key: string, version: number): Found | undefined {
  if (!topics.has(keyType)) return nowhere(Errors.INVALID_REQUEST)
  if (keyType === keyTypes.share) {
    if (version < shareKeysSince) return nowhere(Errors.INVALID_REQUEST)
    if (!access.mayCluster("clusterAction")) return nowhere(refusals.cluster.errorCode)
    return isShareKey(key) ? undefined : nowhere(Errors.INVALID_REQUEST)
  }
  const type = keyType === keyTypes.group ? "group" : "transactionalId"
  return access.may("describe", type, key) ? undefined : nowhere(refusals[type].errorCode)
}

const meaning = (errorCode: ErrorCode): string =>
  Object.values(refusals).find((each) => each.errorCode === errorCode)?.errorMessage ??
  errorByCode(errorCode)?.message ??
  ""

/** "groupId:topicId:partition" */
const isShareKey = (key: string): boolean => /^.+:[A-Za-z0-9_-]{22}:\d+$/.test(key)

function coordinatorOf(services: Services, { listenerName }: RequestContext, topic: string, key: string): Found {
  const image = services.image()
  const partitions = image.topics.get(topic)?.partitions ?? []
  const leader = partitions[coordinatorPartition(key, partitions.length)]?.leader ?? -1
  if (!isAlive(image, leader)) return nowhere(Errors.COORDINATOR_NOT_AVAILABLE)
  const endpoint = endpointFor(image, leader, listenerName)
  return endpoint === undefined
    ? nowhere(Errors.COORDINATOR_NOT_AVAILABLE)
    : { nodeId: leader, host: endpoint.host, port: endpoint.port, errorCode: Errors.NONE }
}
