/**
 * Asks the brokers what a caller may do with subjects.
 *
 * Kafka has no ACLs for subjects. The ACLs of the topic name `:subject:NAME` apply instead; no real topic has this
 * name. The brokers report the allowed operations in Metadata responses, so this works with any Kafka.
 */
import type { Lookup } from "../../client/cluster/lookup.js"
import { describeCluster } from "../../core/protocol/messages/describe-cluster.js"
import { Operation, subjectResource, clusterResource } from "../../core/security/acl.js"
import { errors } from "./errors.js"
import { isTopScope } from "./settings.js"
import type { CallerAudit } from "../../core/security/audit.js"

export type SubjectOperation = "describe" | "read" | "write" | "delete" | "alterConfigs"

/** A changed ACL applies after this time. For records, `serdeMsMax` is added. */
export const rightsMsMax = 500
/** Subjects in one request, and subjects whose rights are kept. */
const subjectsMax = { request: 2000, kept: 100_000 }
/** A longer name does not fit into a request. */
const nameBytesMax = 30_000

const has = (operations: number, operation: SubjectOperation): boolean =>
  (operations & (1 << Operation[operation])) !== 0

export class Rights {
  #known = new Map<string, number>()
  #sinceMs = Number.NEGATIVE_INFINITY

  /** `lookup` has the login of the caller. Undefined: the cluster has no security. */
  constructor(
    private readonly lookup: Lookup | undefined,
    private readonly audit: CallerAudit | undefined,
  ) {}

  /** The items whose subjects allow the operation. Errors: ClientError. */
  async filter<T>(
    operation: SubjectOperation,
    items: readonly T[],
    subjectOf: (item: T) => string,
  ): Promise<readonly T[]> {
    const { lookup } = this
    if (lookup === undefined) return items
    const nowMs = lookup.env.clock.monotonicMs()
    if (nowMs - this.#sinceMs > rightsMsMax || this.#known.size > subjectsMax.kept) {
      this.#known = new Map()
      this.#sinceMs = nowMs
    }
    const known = this.#known
    const nameOf = (item: T): string => subjectResource(subjectOf(item))
    const missing = [...new Set(items.map(nameOf))].filter(
      (name) => !known.has(name) && Buffer.byteLength(name) <= nameBytesMax,
    )
    while (missing.length > 0)
      for (const topic of (await lookup.metadata(missing.splice(0, subjectsMax.request), true)).topics)
        known.set(topic.name!, topic.topicAuthorizedOperations)
    return items.filter((item) => has(known.get(nameOf(item)) ?? 0, operation))
  }

  /** Errors: RegistryError 40301, ClientError. */
  async need(operation: SubjectOperation, subject: string): Promise<void> {
    const allowed = await this.filter(operation, [subject], String)
    if (allowed.length === 0) throw await this.refuse(operation, subject, `Subject: ${subject}`)
  }

  /** Reports a refusal to the audit log, and returns its error. Without `subject`, it is about the cluster. */
  async refuse(operation: SubjectOperation, subject: string | undefined, what: string): Promise<Error> {
    const [resourceType, resourceName] =
      subject === undefined ? ["cluster", clusterResource] : ["topic", subjectResource(subject)]
    await this.audit?.("request refused", [{ api: "SchemaRegistry", operation, resourceType, resourceName }])
    return errors.denied(titleOf(operation), what)
  }

  /** Everybody may read the settings of the whole registry. Changing them needs the right for the cluster. */
  async needForSettings(operation: "describe" | "alterConfigs", scope: string): Promise<void> {
    if (!isTopScope(scope)) return this.need(operation, scope)
    if (operation === "alterConfigs") await this.needForCluster()
  }

  /** Imports need it too, because they choose ids, which all subjects share, and remove soft-deleted schemas. */
  async needForCluster(): Promise<void> {
    const operation = "alterConfigs"
    if (this.lookup === undefined) return
    const answer = await this.lookup.ask(describeCluster, {
      includeClusterAuthorizedOperations: true,
      includeFencedBrokers: false,
    })
    if (!has(answer.clusterAuthorizedOperations, operation))
      throw await this.refuse(operation, undefined, "the cluster")
  }
}

const titleOf = (operation: string): string => operation[0]!.toUpperCase() + operation.slice(1)
