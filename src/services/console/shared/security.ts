/** Defines the calls for users, ACLs and quotas. */
import type { QuotaName } from "../../../core/protocol/quotas.js"
import type { OperationName, ResourceTypeName } from "../../../core/security/acl.js"
import type { Call, Nothing, Preview, Previewed } from "./calls.js"

export interface Listing<Row> {
  readonly rows: readonly Row[]
  /** Why there are no rows. `disabled`: the cluster has no authorizer. `unsupported`: the brokers lack the request. */
  readonly refusal: "disabled" | "forbidden" | "unsupported" | null
  readonly mayChange: boolean
}

export interface ScramUser {
  readonly name: string
  readonly mechanisms: readonly string[]
}

export interface Acl {
  readonly principal: string
  readonly permission: "allow" | "deny"
  readonly operation: OperationName
  readonly resourceType: ResourceTypeName
  readonly resourceName: string
  readonly patternType: "literal" | "prefixed"
  readonly host: string
}

export interface Resource {
  readonly type: ResourceTypeName
  readonly name: string
}

/** Null is the default: it applies to each one without its own quota. */
export interface QuotaEntity {
  readonly user?: string | null
  readonly clientId?: string | null
  readonly ip?: string | null
}

export interface Quota {
  readonly entity: QuotaEntity
  readonly quota: QuotaName
  readonly limit: number
}

export interface ThrottledClient extends Quota {
  readonly broker: number
  readonly client: QuotaEntity
  readonly rate: number
  readonly lastThrottleMs: number
}

export type SecurityCalls = Previewed<"security.deleteUser", { readonly name: string }, Preview<ScramUser | null>> &
  Previewed<"security.deleteAcl", Acl, Preview<{ readonly exists: boolean }>> &
  Previewed<"security.deleteQuota", Omit<Quota, "limit">, Preview<{ readonly limit: number | null }>> & {
    "security.users": Call<Nothing, Listing<ScramUser>>
    "security.setPassword": Call<{ readonly name: string; readonly password: string; readonly isNew: boolean }, null>
    /** With `resource`: the ACLs that apply to it. */
    "security.acls": Call<{ readonly resource?: Resource | undefined }, Listing<Acl>>
    "security.createAcls": Call<{ readonly acls: readonly Acl[] }, null>
    "security.quotas": Call<Nothing, Listing<Quota>>
    "security.setQuota": Call<Quota, null>
    "security.throttled": Call<Nothing, Listing<ThrottledClient>>
  }
