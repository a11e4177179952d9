/** Defines the calls for users, ACLs and quotas. */
export type SecurityCalls = Record<never, never>
