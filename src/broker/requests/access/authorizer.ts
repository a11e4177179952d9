/**
 * Decides which operations a sender may perform on a resource, with the rules of Kafka's StandardAuthorizer.
 *
 * Sets of operations are bit sets of their codes, as in `authorizedOperations` (KIP-430). Handlers use `access.ts`.
 */
import { AclIndex, type PatternAcls, senderKey, wildcard } from "../../metadata/acl-index.js"
import type { MetadataImage } from "../../metadata/image.js"
import { Operation, type OperationName, PatternType, Permission, ResourceType } from "../../../core/security/acl.js"
import type { AuthorizationPolicy } from "../../../core/security/authorization-policy.js"
import { type Identity, userPrincipal } from "../../../core/security/identity.js"

export const operationSet = (...names: OperationName[]): number =>
  names.reduce((set, name) => set | (1 << Operation[name]), 0)

const allOperations = -1
const write = operationSet("write")
const describe = operationSet("describe")
const describeConfigs = operationSet("describeConfigs")
const alterConfigs = operationSet("alterConfigs")
const clusterAction = operationSet("clusterAction")
const implyingDescribe = operationSet("read", "write", "delete", "alter")

/** Kafka tests this name first when it asks whether a sender may write to any topic. */
const sampleTopic = "hardcode"

export class Authorizer {
  readonly #index = new AclIndex()
  readonly #senderKeys = new WeakMap<Identity, readonly string[]>()
  #isLoaded = false

  constructor(
    readonly policy: AuthorizationPolicy,
    private readonly image: () => Pick<MetadataImage, "acls">,
  ) {}

  /** The node has the committed ACLs. Until then ACLs allow nothing, because one that denies may be missing. */
  onLoaded(): void {
    this.#isLoaded = true
  }

  get isLoaded(): boolean {
    return this.#isLoaded
  }

  /** The result is valid until the next call. A call after each change keeps the work of one call small. */
  updatedIndex({ acls } = this.image()): AclIndex {
    return this.#index.update(acls)
  }

  isUnrestricted({ principal }: Identity): boolean {
    return !this.policy.isEnforced || this.policy.superUsers.has(principal)
  }

  /** The result can include operations that the type of resource does not have. */
  operations(identity: Identity, resourceType: number, name: string): number {
    if (this.isUnrestricted(identity)) return allOperations
    const asNode = identity.isNode && resourceType === ResourceType.cluster ? clusterAction : 0
    if (!this.#isLoaded) return asNode
    const patterns = this.updatedIndex().ofResource(resourceType, name)
    if (patterns.length === 0 && this.policy.allowsWithoutAcl) return allOperations
    return asNode | allowedBy(patterns, this.#keysOf(identity))
  }

  /** Whether there is a topic name that the sender may write to (KIP-679). */
  allowsAnyTopicWrite(identity: Identity): boolean {
    const { topic } = ResourceType
    if (this.operations(identity, topic, sampleTopic) & write) return true
    if (!this.#isLoaded) return false
    const index = this.updatedIndex()
    const senders = this.#keysOf(identity)
    for (const sender of senders)
      for (const { patternType, resourceName: name } of index.topicWritesOf(sender)) {
        const patterns =
          patternType === PatternType.prefixed
            ? index.ofPrefix(topic, name)
            : index.ofResource(topic, name === wildcard ? "" : name)
        if (allowedBy(patterns, senders) & write) return true
      }
    return false
  }

  #keysOf(identity: Identity): readonly string[] {
    let keys = this.#senderKeys.get(identity)
    if (keys === undefined) {
      const principals = [identity.principal, userPrincipal(wildcard)]
      keys = principals.flatMap((principal) => [senderKey(principal, identity.address), senderKey(principal, wildcard)])
      this.#senderKeys.set(identity, keys)
    }
    return keys
  }
}

/** An ACL that denies has priority. Only an ACL that allows implies other operations. */
function allowedBy(patterns: readonly PatternAcls[], senders: readonly string[]): number {
  let allowed = 0
  let denied = 0
  for (const pattern of patterns)
    for (const sender of senders) {
      const acls = pattern.get(sender)
      if (acls === undefined) continue
      for (const { operation, permissionType } of acls) {
        const operations = operation === Operation.all ? allOperations : 1 << operation
        if (permissionType === Permission.allow) allowed |= operations
        else denied |= operations
      }
    }
  if (allowed & implyingDescribe) allowed |= describe
  if (allowed & alterConfigs) allowed |= describeConfigs
  return allowed & ~denied
}
