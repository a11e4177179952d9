/** Defines the settings that decide about requests in addition to the ACLs. */

export interface AuthorizationPolicy {
  /** False: every request is allowed. */
  readonly isEnforced: boolean
  /** False: the node has no security settings, and anonymous requests for ACLs get SECURITY_DISABLED. */
  readonly isConfigured: boolean
  /** Principals that may do everything. */
  readonly superUsers: ReadonlySet<string>
  /** `allow.everyone.if.no.acl.found` */
  readonly allowsWithoutAcl: boolean
}
