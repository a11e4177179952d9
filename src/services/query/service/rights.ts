/**
 * Decides what a caller and what the author of a query may do.
 *
 * The brokers answer for a caller, on its own connection. The service keeps no password, so for an absent author it
 * reads the ACLs. It does not know the author's address: an ACL must allow all hosts, and denies for any host.
 */
import type { Acl } from "../../../client/admin/acls.js"
import type { Admin } from "../../../client/admin/admin.js"
import type { Cluster } from "../../../client/cluster/cluster.js"
import { BrokerError, ClientError } from "../../../client/errors.js"
import { Errors } from "../../../core/protocol/errors.js"
import { describeCluster } from "../../../core/protocol/messages/describe-cluster.js"
import { metadata } from "../../../core/protocol/messages/metadata.js"
import { Operation, subjectResource } from "../../../core/security/acl.js"
import type { PlannedQuery, SeenTopic } from "../contract.js"

export type Need = readonly [operation: "read" | "write", topic: string]

export const needsOf = ({ sourceTopics, topic, subjects }: PlannedQuery): Need[] => [
  ...sourceTopics.map((source): Need => ["read", source]),
  ["write", topic],
  ...subjects.map((subject): Need => ["write", subjectResource(subject)]),
]

export const denied = (message: string): ClientError => new ClientError("TOPIC_AUTHORIZATION_FAILED", message, false)

/** As the user of `cluster` sees them now. The brokers also report the rights for a topic that does not exist. */
export async function seenTopics(cluster: Cluster, names: readonly string[]): Promise<Map<string, SeenTopic>> {
  const { topics } = await cluster.askAny(metadata, {
    topics: [...new Set(names)].map((name) => ({ name, topicId: "AAAAAAAAAAAAAAAAAAAAAA" })),
    allowAutoTopicCreation: false,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: true,
  })
  const seen = topics.map(
    ({ name, topicId, partitions, errorCode, topicAuthorizedOperations }): SeenTopic => ({
      name: name!,
      topicId,
      partitions: partitions.length,
      replicationFactor: partitions[0]?.replicaNodes.length ?? 0,
      leaderIds: partitions.toSorted((a, b) => a.partitionIndex - b.partitionIndex).map(({ leaderId }) => leaderId),
      errorCode,
      may: (operation) => (topicAuthorizedOperations & (1 << Operation[operation])) !== 0,
    }),
  )
  return new Map(seen.map((each) => [each.name, each]))
}

/** Errors: ClientError. */
export async function requireOfCaller(cluster: Cluster, needs: readonly Need[]): Promise<Map<string, SeenTopic>> {
  const seen = await seenTopics(
    cluster,
    needs.map(([, topic]) => topic),
  )
  for (const [operation, topic] of needs)
    if (!seen.get(topic)?.may(operation)) throw denied(`you may not ${operation} the topic ${topic}`)
  return seen
}

const clusterQuestion = { includeClusterAuthorizedOperations: false, includeFencedBrokers: false, asksForLoad: true }

/** Undefined: the brokers do not tell it, as Apache Kafka. */
export const principalOf = async (cluster: Cluster): Promise<string | undefined> =>
  (await cluster.askAny(describeCluster, clusterQuestion)).principal || undefined

/** Keeps the answers of the brokers, so each check needs a new one. */
export class AuthorRights {
  readonly #acls = new Map<string, Promise<Acl[] | undefined>>()
  #settings: Promise<Map<string, string | null>> | undefined

  constructor(
    private readonly cluster: Cluster,
    private readonly admin: Admin,
  ) {}

  /** Returns the first need that is not met. Errors: ClientError. */
  async lacking(author: string, needs: readonly Need[]): Promise<Need | undefined> {
    for (const need of needs) if (!(await this.allows(author, need))) return need
    return undefined
  }

  async allows(author: string, [operation, topic]: Need): Promise<boolean> {
    if (!this.#acls.has(topic)) this.#acls.set(topic, this.#readAcls(topic))
    const all = await this.#acls.get(topic)
    if (all === undefined) return true
    const own = all.filter(
      (acl) => [author, "User:*"].includes(acl.principal) && [operation, "all"].includes(acl.operation),
    )
    if (own.some(({ host }) => host === "*") && own.every(({ permission }) => permission === "allow")) return true
    this.#settings ??= this.#readSettings()
    const settings = await this.#settings
    if (all.length === 0 && settings.get("allow.everyone.if.no.acl.found") === "true") return true
    return (settings.get("super.users") ?? "").split(";").some((each) => each.trim() === author)
  }

  /** Undefined: the cluster has no authorizer. */
  async #readAcls(resourceName: string): Promise<Acl[] | undefined> {
    try {
      return await this.admin.describeAcls({ resourceType: "topic", resourceName, patternType: "match" })
    } catch (error) {
      if (error instanceof BrokerError && error.errorCode === Errors.SECURITY_DISABLED) return undefined
      throw error
    }
  }

  /** Apache Kafka hides these values. Then only ACLs count. */
  async #readSettings(): Promise<Map<string, string | null>> {
    const { brokers } = await this.cluster.askAny(describeCluster, clusterQuestion)
    const keys = ["super.users", "allow.everyone.if.no.acl.found"]
    const [found] = await this.admin.describeConfigs([{ type: "broker", name: String(brokers[0]?.brokerId), keys }])
    if (found!.error === undefined) return new Map(found!.configs.map(({ name, value }) => [name, value]))
    if (found!.error.code === "CLUSTER_AUTHORIZATION_FAILED") return new Map()
    throw found!.error
  }
}
