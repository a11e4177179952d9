/**
 * Decides which operations a sender may perform on a resource, with the rules of Kafka's StandardAuthorizer.
 *
 * Sets of operations are bit sets of their codes, as in `authorizedOperations` (KIP-430). Handlers use `access.ts`.
 */
import { isValidTopicName } from "../../../core/base/ids.js"
import { AclIndex, type PatternAcls, senderKey, wildcard } from "../../metadata/acl-index.js"
import type { MetadataImage } from "../../metadata/image.js"
import { Operation, type OperationName, PatternType, Permission, ResourceType } from "../../../core/security/acl.js"
import type { AuthorizationPolicy } from "../../../core/security/authorization-policy.js"
import { brokerItself, type Identity, userPrincipal } from "../../../core/security/identity.js"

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

/** Writable topics whose operations are remembered for one sender. With more, it starts again. */
export const rememberedTopicsMax = 256

/** What is known about the sender of one connection. */
interface KnownSender {
  readonly keys: readonly string[]
  /** Its operations by topic, for the ACLs of this version. */
  readonly ofTopics: Map<string, number>
  aclsVersion: number
}

export class Authorizer {
  readonly #index = new AclIndex()
  readonly #senders = new WeakMap<Identity, KnownSender>()
  #acls: MetadataImage["acls"] | undefined
  /** Increases with each change of the ACLs. */
  #aclsVersion = 0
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
    if (acls !== this.#acls) this.#aclsVersion++
    this.#acls = acls
    return this.#index.update(acls)
  }

  isUnrestricted(identity: Identity): boolean {
    return !this.policy.isEnforced || identity === brokerItself || this.policy.superUsers.has(identity.principal)
  }

  /** The result can include operations that the type of resource does not have. */
  operations(identity: Identity, resourceType: number, name: string): number {
    if (this.isUnrestricted(identity)) return allOperations
    const asNode = identity.isNode && resourceType === ResourceType.cluster ? clusterAction : 0
    if (!this.#isLoaded) return asNode
    const index = this.updatedIndex()
    const { keys, ofTopics } = this.#known(identity)
    if (resourceType !== ResourceType.topic) return asNode | this.#allowed(index.ofResource(resourceType, name), keys)
    // Producers ask for the same topics in each request.
    let operations = ofTopics.get(name)
    if (operations === undefined) {
      operations = this.#allowed(index.ofResource(resourceType, name), keys)
      if (ofTopics.size >= rememberedTopicsMax) ofTopics.clear()
      if (operations & write && isValidTopicName(name)) ofTopics.set(name, operations)
    }
    return operations
  }

  #allowed(patterns: readonly PatternAcls[], senders: readonly string[]): number {
    return patterns.length === 0 && this.policy.allowsWithoutAcl ? allOperations : allowedBy(patterns, senders)
  }

  /** Whether there is a topic name that the sender may write to (KIP-679). */
  allowsAnyTopicWrite(identity: Identity): boolean {
    const { topic } = ResourceType
    if (this.operations(identity, topic, sampleTopic) & write) return true
    if (!this.#isLoaded) return false
    const index = this.updatedIndex()
    const senders = this.#known(identity).keys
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

  #known(identity: Identity): KnownSender {
    let sender = this.#senders.get(identity)
    if (sender === undefined) {
      const principals = [identity.principal, userPrincipal(wildcard)]
      const keys = principals.flatMap((principal) => [
        senderKey(principal, identity.address),
        senderKey(principal, wildcard),
      ])
      this.#senders.set(identity, (sender = { keys, ofTopics: new Map(), aclsVersion: this.#aclsVersion }))
    }
    if (sender.aclsVersion !== this.#aclsVersion) sender.ofTopics.clear()
    sender.aclsVersion = this.#aclsVersion
    return sender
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
