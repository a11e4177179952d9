/** Names the certificates of a node that expire soon or have expired. Listeners with the same one share a line. */
import type { Condition } from "../../../core/observe/conditions.js"
import type { CertificateStore } from "../../../core/security/tls/certificate-store.js"

type Stores = readonly (readonly [listener: string, store: Pick<CertificateStore, "validity" | "authorityValidity">])[]

const subjects = [
  {
    of: "validity",
    what: "the certificate",
    afterEnd: "reached",
    remedy: "renew it (`ottla security renew`) and replace its files, which needs no restart",
  },
  {
    of: "authorityValidity",
    what: "the authority (CA) of the certificate",
    // Clients may trust a newer certificate of the authority.
    afterEnd: "near",
    remedy: "give all nodes and clients a new certificate of the authority",
  },
] as const

export function* certificateConditions(stores: Stores, nowMs: number): Iterable<Condition> {
  for (const { of, what, afterEnd, remedy } of subjects) {
    const byEnd = new Map<number, string[]>()
    for (const [listener, { [of]: validity }] of stores)
      if (validity !== undefined && nowMs >= validity.warnsMs)
        byEnd.set(validity.endMs, [...(byEnd.get(validity.endMs) ?? []), listener])
    for (const [endMs, listeners] of byEnd) {
      const hasExpired = endMs < nowMs
      const whose = `${listeners.length === 1 ? "listener" : "listeners"} ${listeners.join(", ")}`
      const text = `${what} of ${whose} ${hasExpired ? "has expired" : "expires"} at ${new Date(endMs).toISOString()}`
      yield { kind: "certificate", level: hasExpired ? afterEnd : "near", text, remedy }
    }
  }
}
