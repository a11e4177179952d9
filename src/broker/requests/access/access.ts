/** Tells a handler what the sender of its request may do, and writes refusals to the audit log. */
import {
  clusterResource,
  Operation,
  type OperationName,
  ResourceType,
  type ResourceTypeName,
} from "../../../core/security/acl.js"
import type { NodeServices, RequestContext } from "../services.js"
import { operationSet } from "./authorizer.js"

/** The operations that each type of resource has. Source: Kafka's AclEntry. */
const supportedOperations = {
  topic: operationSet("read", "write", "create", "delete", "alter", "describe", "describeConfigs", "alterConfigs"),
  group: operationSet("read", "delete", "describe", "describeConfigs", "alterConfigs"),
  cluster: operationSet(
    "create",
    "alter",
    "describe",
    "clusterAction",
    "describeConfigs",
    "alterConfigs",
    "idempotentWrite",
  ),
} as const

/** Refusals of one request that the audit log gets. A request can name any number of resources. */
export const auditedRefusalsMax = 20

type AccessServices = Pick<NodeServices, "authorizer" | "audit">
export type Sender = Pick<RequestContext, "identity" | "api" | "clientId">

export class Access {
  /** The sender may do everything. */
  readonly isUnrestricted: boolean
  #refusals = 0

  constructor(
    private readonly services: AccessServices,
    private readonly sender: Sender,
  ) {
    this.isUnrestricted = services.authorizer.isUnrestricted(sender.identity)
  }

  /** For a resource that the sender has asked for. A refusal is written to the audit log. */
  may(operation: OperationName, type: ResourceTypeName, name: string): boolean {
    if (this.allows(operation, type, name)) return true
    const { identity, api, clientId } = this.sender
    if (this.#refusals++ < auditedRefusalsMax)
      this.services.audit.record("request refused", identity, {
        api: api.name,
        clientId,
        operation,
        resourceType: type,
        resourceName: name,
      })
    return false
  }

  mayCluster(operation: OperationName): boolean {
    return this.may(operation, "cluster", clusterResource)
  }

  /** Like `may`, without the audit log: for filtering a list, and where another permission is enough too. */
  allows(operation: OperationName, type: ResourceTypeName, name: string): boolean {
    return this.isUnrestricted || (this.#operations(type, name) & (1 << Operation[operation])) !== 0
  }

  allowsCluster(operation: OperationName): boolean {
    return this.allows(operation, "cluster", clusterResource)
  }

  allowsAnyTopicWrite(): boolean {
    return this.services.authorizer.allowsAnyTopicWrite(this.sender.identity)
  }

  /** The value of `authorizedOperations` in responses. */
  authorizedOperations(type: keyof typeof supportedOperations, name: string): number {
    return this.#operations(type, name) & supportedOperations[type]
  }

  /** As in Kafka, only a sender that may describe the cluster learns them. */
  clusterAuthorizedOperations(): number {
    return this.allowsCluster("describe") ? this.authorizedOperations("cluster", clusterResource) : 0
  }

  #operations(type: ResourceTypeName, name: string): number {
    return this.services.authorizer.operations(this.sender.identity, ResourceType[type], name)
  }
}

export const accessOf = (services: AccessServices, context: Sender): Access => new Access(services, context)
