/** Lists the codes that ACLs have in requests and metadata records. `any` and `match` occur only in filters. */

export const ResourceType = {
  any: 1,
  topic: 2,
  group: 3,
  cluster: 4,
  transactionalId: 5,
  delegationToken: 6,
  user: 7,
} as const

export const PatternType = { any: 1, match: 2, literal: 3, prefixed: 4 } as const

export const Operation = {
  any: 1,
  all: 2,
  read: 3,
  write: 4,
  create: 5,
  delete: 6,
  alter: 7,
  describe: 8,
  clusterAction: 9,
  describeConfigs: 10,
  alterConfigs: 11,
  idempotentWrite: 12,
  createTokens: 13,
  describeTokens: 14,
  twoPhaseCommit: 15,
} as const

export const Permission = { any: 1, deny: 2, allow: 3 } as const

export type ResourceTypeName = Exclude<keyof typeof ResourceType, "any">
export type OperationName = Exclude<keyof typeof Operation, "any">

/** The name of the only resource of the type `cluster`. */
export const clusterResource = "kafka-cluster"

/** The topic name whose ACLs apply to a subject of the schema registry. No prefix of a real topic matches it. */
export const subjectResource = (subject: string): string => `:subject:${subject}`

/** Only a user with an ACL for all names may describe this name. */
export const unusedName = "-ottla-permission-check"
