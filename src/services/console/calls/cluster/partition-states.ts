/** Completes the metadata of partitions for the rules of health. A healthy cluster needs no further request. */
import type { PartitionState } from "../../../../client/admin/cluster-state.js"
import { allows, answerMsMax, type TopicMetadata, withoutResult } from "../../../../client/admin/diagnosis/inquirer.js"
import { nameOf } from "../../../../client/cluster/routing.js"
import type { UserClients } from "../../handler.js"
import { effectiveMinIsr } from "../../../../core/base/min-isr.js"

const setting = "min.insync.replicas"
const options = { timeout: answerMsMax }
const none: readonly never[] = []

/** Only the controller knows reassignments. */
export async function partitionStates(
  user: UserClients,
  topics: readonly TopicMetadata[],
  mayAskController: boolean,
): Promise<PartitionState[]> {
  const behind = topics.filter(({ partitions }) =>
    partitions.some((each) => each.isrNodes.length < each.replicaNodes.length),
  )
  const leaderless = topics.filter(({ partitions }) => partitions.some(({ leaderId }) => leaderId < 0))
  const [minIsrs, eligible, moves] = await Promise.all([
    minIsrsOf(user, behind),
    eligibleLeadersOf(user, leaderless),
    mayAskController && behind.length > 0
      ? user.admin.listPartitionReassignments(undefined, options).catch(withoutResult)
      : none,
  ])
  const moving = new Map(moves?.map((each) => [nameOf(each), each]))
  return topics.flatMap(({ name, partitions }) =>
    partitions.map(({ partitionIndex: partition, leaderId: leader, replicaNodes: replicas, isrNodes: isr }) => {
      const topic = name!
      const move = moving.size === 0 ? undefined : moving.get(nameOf({ topic, partition }))
      const wantedMinIsr = minIsrs.get(topic) ?? 1
      return {
        topic,
        partition,
        leader,
        replicas,
        isr,
        // If the eligible leaders are unknown, the page must not propose a recovery that can lose records.
        complete: leader >= 0 ? isr : [...isr, ...(eligible.get(nameOf({ topic, partition })) ?? replicas)],
        minIsr: effectiveMinIsr(wantedMinIsr, replicas, move?.adding ?? none),
        wantedMinIsr,
        adding: move?.adding ?? none,
        removing: move?.removing ?? none,
      }
    }),
  )
}

async function minIsrsOf({ admin }: UserClients, topics: readonly TopicMetadata[]): Promise<Map<string, number>> {
  const resources = topics
    .filter(({ topicAuthorizedOperations }) => allows(topicAuthorizedOperations, "describeConfigs"))
    .map(({ name }) => ({ type: "topic", name: name!, keys: [setting] }) as const)
  const found = new Map<string, number>()
  for (const each of (await admin.describeConfigs(resources, options).catch(withoutResult)) ?? none) {
    const value = each.error === undefined ? each.configs.find(({ name }) => name === setting)?.value : undefined
    if (value != null) found.set(each.name, Number(value))
  }
  return found
}

async function eligibleLeadersOf({ admin }: UserClients, topics: readonly TopicMetadata[]) {
  const found = new Map<string, readonly number[]>()
  const names = topics.map(({ name }) => name!)
  for (const each of (await admin.describeTopics(names, options).catch(withoutResult)) ?? none)
    for (const { partition, eligibleLeaders } of each.error === undefined ? each.partitions : none)
      found.set(nameOf({ topic: each.name, partition }), eligibleLeaders)
  return found
}
