/** Defines the events of the audit log. `node/security/audit-log.ts` writes them. */
import type { Identity } from "./identity.js"

export type AuditEvent = "login refused" | "request refused" | "session ended" | "changed"

export interface Audit {
  /** Never waits or throws. `details` must not contain secrets. */
  record(event: AuditEvent, identity: Identity, details: Readonly<Record<string, unknown>>): void
}
