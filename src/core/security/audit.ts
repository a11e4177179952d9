/** Defines the events of the audit log. `node/security/audit-log.ts` writes them. */
import type { Identity } from "./identity.js"

export const auditEvents = ["login refused", "request refused", "session ended", "changed"] as const
export type AuditEvent = (typeof auditEvents)[number]

/** Longer texts are cut. */
export const textCharactersMax = 1000

export type ReportedLine = Readonly<Record<string, string | number | undefined>>
/** Reports a decision about one caller that was made outside a broker. It also resolves if no broker responds. */
export type CallerAudit = (event: AuditEvent, lines: readonly ReportedLine[]) => Promise<void>

export interface Audit {
  /** Never waits or throws. `details` must not contain secrets. */
  record(event: AuditEvent, identity: Identity, details: Readonly<Record<string, unknown>>): void
}
